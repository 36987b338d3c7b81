#include "spec/old_forms.h"

#include <algorithm>
#include <initializer_list>

#include "core/repair/own_playbooks.h"

namespace fettle::spec {
namespace {

/// The entry `key` of a map, or null. It is const if the map is.
template <typename Map>
auto* entry_in(Map& value, std::string_view key) {
  const auto found = std::ranges::find(value.map, key, &Value::Entry::key);
  return found == value.map.end() ? nullptr : &*found;
}

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

/// Calls `change` with the value `key` of each item in the list `list`, and with its path.
template <typename Change>
void change_each(Value& root, const std::string& list, const std::string& key,
                 const Change& change) {
  Value::Entry* items = entry_in(root, list);
  for (std::size_t i = 0; items != nullptr && i < items->value.list.size(); ++i) {
    Value::Entry* entry = entry_in(items->value.list[i], key);
    if (entry == nullptr) continue;
    std::string path = list;
    change(entry->value, path.append("[").append(std::to_string(i)).append("].").append(key));
  }
}

bool is_status(std::string_view text) {
  const bool digits = text.find_first_not_of("0123456789") == std::string_view::npos;
  return text.size() == 3 && digits && text >= "100" && text <= "599";
}

}  // namespace

bool translate_member_file(Report& report, Value& root) {
  Value::Entry* old = entry_in(root, kNodeName);
  if (old == nullptr) return false;
  if (entry_in(root, "name") != nullptr) {
    report.add(old->place, kNodeName, "both `name` and `node_name` are given", "`name` alone");
    std::erase_if(root.map, [](const Value::Entry& entry) { return entry.key == kNodeName; });
    return false;
  }
  report.warn(old->place, kNodeName, "`node_name` is deprecated: write `name`");
  old->key = "name";
  const Value::Entry* spec = entry_in(root, "spec");
  if (spec != nullptr && entry_in(root, "tls") == nullptr) {
    report.warn(spec->place, "spec",
                "with `node_name` these files are applied only once. With `name` a new "
                "stand-alone member applies them at every start and reload");
  }
  return true;
}

void translate_spec_file(Report& report, Value& root) {
  change_each(root, "services", "builtin", [&](Value& value, const std::string& path) {
    if (!match_word(value.text, {"true"})) return;
    report.warn(value.place, path, "`builtin: true` is deprecated: write `builtin: isolate`");
    value.text = "isolate";
  });
  change_each(root, "playbooks", "name", [&](Value& value, const std::string& path) {
    if (!core::is_reserved(value.text) || !is_name(value.text)) return;
    value.text = unreserved(value.text);
    report.warn(value.place, path,
                "names that begin with builtin- or operator- are reserved: write `name: " +
                    value.text + "`, as this playbook is called now");
  });
}

std::string unreserved(std::string name) {
  if (core::is_reserved(name)) name[name.find('-')] = '_';
  return name;
}

std::optional<std::string> pass_for_statuses(std::string_view statuses) {
  if (statuses == "200-299") return "";
  if (is_status(statuses)) return "status == " + std::string(statuses);
  const std::size_t dash = statuses.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::string low(statuses.substr(0, dash));
  const std::string high(statuses.substr(dash + 1));
  if (!is_status(low) || !is_status(high) || low > high) return std::nullopt;
  return "status >= " + low + " && status <= " + high;
}

void take_expect_status(Reader& reader, core::ProbeSpec& probe) {
  if (probe.kind != "http" || !reader.has(kExpectStatus)) return;
  const Value& value = *reader.take(kExpectStatus);
  const auto pass = pass_for_statuses(value.text);
  if (!pass) {
    return reader.wrong(value, kExpectStatus, value.describe() + " does not fit",
                        "a status such as 200, or a range such as 200-299");
  }
  if (reader.has("pass")) {
    return reader.wrong(value, kExpectStatus, "both `pass` and `expect_status` are given",
                        "`pass` alone");
  }
  probe.pass = *pass;
  reader.report().warn(value.place, reader.path_of(kExpectStatus),
                       pass->empty()
                           ? "`expect_status` is deprecated: leave it out, since "
                             "200-299 passes by default"
                           : "`expect_status` is deprecated: write `pass: " + *pass + "`");
}

bool replaces_engine_probes(Reader& service) {
  const Value::Entry* probes = entry_in(service.value(), "probes");
  if (probes == nullptr) return false;
  const auto has_old_kind = [](const Value& probe) {
    const Value::Entry* kind = entry_in(probe, "kind");
    return kind != nullptr && match_word(kind->value.text, {"http", "tcp"}).has_value();
  };
  const auto expects = [](const Value& probe) { return entry_in(probe, kExpectStatus) != nullptr; };
  const std::vector<Value>& list = probes->value.list;
  if (!std::ranges::all_of(list, has_old_kind) || std::ranges::none_of(list, expects)) return false;
  service.report().warn(probes->place, service.path_of("probes"),
                        "with `expect_status` these probes replace the engine's, and without it "
                        "they add to them. To keep only these, list them under `engines`");
  return true;
}

bool is_unlimited_exec(Reader& reader, const core::PlaybookSpec& playbook) {
  const auto is_old_key = [](const Value::Entry& entry) {
    return is_among(entry.key, {"name", "mode", "priority", "trigger", "steps"});
  };
  const auto is_old_step = [](const core::StepSpec& step) {
    return step.node.empty() && is_among(step.action, {"exec.run", "notify.send", "traffic.isolate",
                                                       "traffic.restore", "wait.healthy"});
  };
  const bool by_itself =
      playbook.mode == core::Mode::Enforce && playbook.trigger.verdict != core::Trigger::Manual;
  const bool runs_program = std::ranges::find(playbook.steps, "exec.run",
                                              &core::StepSpec::action) != playbook.steps.end();
  if (!by_itself || !runs_program || !std::ranges::all_of(reader.value().map, is_old_key) ||
      !std::ranges::all_of(playbook.steps, is_old_step)) {
    return false;
  }
  reader.report().warn(reader.value().place, reader.path_of("limits"),
                       "`exec.run` without `limits` is deprecated, since nothing limits how often "
                       "it runs: write `limits: {max_attempts: 3}`, or another number");
  return true;
}

}  // namespace fettle::spec
