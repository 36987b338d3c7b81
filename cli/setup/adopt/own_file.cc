#include "cli/setup/adopt/own_file.h"

#include "base/text.h"
#include "core/model/unit_name.h"
#include "spec/common_keys.h"
#include "spec/up_service.h"

namespace fettle::cli::setup::adopt {
namespace {

using spec::Value;
using spec::edit::Files;

/// A Null value if the map lacks the key.
const Value& value_at(const Value& map, std::string_view key) {
  static const Value kNull;
  const auto found = std::ranges::find(map.map, key, &Value::Entry::key);
  return found == map.map.end() ? kNull : found->value;
}

void put(Value& map, const std::string& key, Value value) {
  std::erase_if(map.map, [&](const Value::Entry& one) { return one.key == key; });
  map.map.push_back({.key = key, .value = std::move(value)});
}

/// A word without quotes stays so, since it may be a number or `true`.
std::string flow_text(const Value& value) {
  const auto word = [](const std::string& text, bool quoted) {
    return !quoted && core::is_name(text) ? text : '"' + json_part(text) + '"';
  };
  Words parts;
  for (const Value& item : value.list) parts.push_back(flow_text(item));
  for (const Value::Entry& one : value.map)
    parts.push_back(word(one.key, false) + ": " + flow_text(one.value));
  if (value.kind == Value::Kind::List) return "[" + joined(parts) + "]";
  if (value.kind == Value::Kind::Map) return "{" + joined(parts) + "}";
  return value.kind == Value::Kind::Null ? "null" : word(value.text, value.quoted);
}

std::vector<Value> documents_of(const core::SourceFile& file) {
  std::vector<spec::Diagnostic> ignored;  // the parser of the spec reports them
  spec::AliasBudget budget;
  return spec::read_documents(file.name, file.text, ignored, budget);
}

Status write_changed_keys(Files& files, const spec::edit::Path& path, const Value& before,
                          const Value& after, const Words& except) {
  for (const Value::Entry& entry : after.map) {
    const std::string text = flow_text(entry.value);
    if (has(except, entry.key) || text == flow_text(value_at(before, entry.key))) continue;
    FETTLE_CHECK(spec::edit::remove_key(files, path, entry.key));
    FETTLE_CHECK(spec::edit::set_key(files, path, entry.key, text));
  }
  return {};
}

/// Merges as `fettle up` does, and writes the result into the files.
Status move_service(const std::string& name, Value own_root, Files& proposed, Files& own) {
  Value root = documents_of(proposed.front()).front();
  const Value before =
      *std::ranges::find(value_at(root, "services").list, name,
                         [](const Value& one) { return value_at(one, "name").text; });
  const Value& old_node = value_at(before, "nodes").list.front();
  Value node = old_node, service = before;
  for (const char* key : {"host", "unit"})
    put(node, key, {.kind = Value::Kind::Scalar, .text = core::kUpUnit});
  put(service, "nodes", {.kind = Value::Kind::List, .list = {node}});
  put(root, "services", {.kind = Value::Kind::List, .list = {service}});
  const std::size_t receivers = value_at(own_root, "receivers").list.size();
  spec::merge_up_service(root, own_root);
  if (!value_at(own_root, "services").list.empty())
    return fail(Code::Conflict, "It has another service than " + name + ".");
  service = value_at(root, "services").list.front();
  FETTLE_CHECK(write_changed_keys(proposed, {"services", name}, before, service, {"nodes"}));
  FETTLE_CHECK(
      write_changed_keys(proposed, {"services", name, "nodes", value_at(node, "name").text},
                         old_node, value_at(service, "nodes").list.front(), {"host", "unit"}));
  FETTLE_CHECK(spec::edit::remove_key(own, {}, "services"));
  const Value& left = value_at(own_root, "receivers");
  if (left.list.size() == receivers) return {};
  FETTLE_CHECK(spec::edit::remove_key(own, {}, "receivers"));
  return left.list.empty() ? Status{} : spec::edit::set_key(own, {}, "receivers", flow_text(left));
}

/// A service's own key would win over the file's key for all services.
Status remove_overridden_keys(const std::string& name, const Value& own_root, Files& proposed) {
  for (const Value::Entry& entry : own_root.map) {
    if (entry.key == "route") {
      FETTLE_CHECK(spec::edit::remove_key(proposed, {}, "route"));
    } else if (entry.key == "traffic" && !value_at(entry.value, "keep_alive").text.empty()) {
      FETTLE_CHECK(spec::edit::remove_key(proposed, {"services", name, "traffic"}, "keep_alive"));
    } else if (entry.key != "traffic" && entry.key != "probes" &&
               std::ranges::count(spec::kCommonKeyNames, entry.key) > 0) {
      FETTLE_CHECK(spec::edit::remove_key(proposed, {"services", name}, entry.key));
    }
  }
  return {};
}

/// The maps that hold a program's `command`.
std::vector<spec::edit::Path> places_of_programs(const Value& root) {
  std::vector<spec::edit::Path> all;
  const auto add_probes = [&](const Value& parent, spec::edit::Path path) {
    path.insert(path.end(), {"probes", ""});
    for (const Value& probe : value_at(parent, "probes").list) {
      path.back() = value_at(probe, "name").text;
      if (!value_at(probe, "command").list.empty()) all.push_back(path);
    }
  };
  add_probes(root, {});
  for (const Value& service : value_at(root, "services").list)
    add_probes(service, {"services", value_at(service, "name").text});
  for (const Value& playbook : value_at(root, "playbooks").list) {
    const std::string name = value_at(playbook, "name").text;
    for (const Value& step : value_at(playbook, "steps").list) {
      const std::string id = value_at(step, "id").text;
      if (value_at(step, "action").text == "exec.run")
        all.push_back({"playbooks", name, "steps", id, "input"});
      if (value_at(value_at(step, "compensate"), "action").text == "exec.run")
        all.push_back({"playbooks", name, "steps", id, "compensate", "input"});
    }
  }
  return all;
}

}  // namespace

void name_user_of_programs(const std::string& user, core::SourceFile& own) {
  Files files{own};
  for (const Value& root : documents_of(own)) {
    for (const spec::edit::Path& path : places_of_programs(root)) {
      if (spec::edit::has_key(files, path, "user")) continue;
      std::ignore = spec::edit::set_key(files, path, "user", spec::edit::scalar(user));
    }
  }
  own = std::move(files.front());
}

Status combine_files(const std::string& service, core::SourceFile& proposed,
                     core::SourceFile& own) {
  Files proposed_files{proposed}, own_files{own};
  for (const Value& root : documents_of(own)) {
    FETTLE_CHECK(remove_overridden_keys(service, root, proposed_files));
    if (value_at(root, "services").kind == Value::Kind::Null) continue;
    FETTLE_CHECK(move_service(service, root, proposed_files, own_files));
  }
  proposed = std::move(proposed_files.front());
  own = std::move(own_files.front());
  return {};
}

Words parts_for_all_services(const core::SourceFile& own, const core::Spec& spec) {
  Words parts;
  for (const Value& root : documents_of(own)) {
    for (const Value::Entry& entry : root.map) {
      const bool is_common = std::ranges::count(spec::kCommonKeyNames, entry.key) > 0;
      if (is_common || has({"route", "engines"}, entry.key)) parts.push_back("`" + entry.key + "`");
    }
  }
  for (const core::PlaybookSpec& playbook : spec.playbooks) {
    if (playbook.file == own.name && playbook.trigger.services.empty())
      parts.push_back("the playbook " + playbook.name);
  }
  return parts;
}

}  // namespace fettle::cli::setup::adopt
