#include "spec/up_service.h"

#include <algorithm>
#include <sstream>

#include "core/model/unit_name.h"

namespace fettle::spec {
namespace up_service {
namespace {

Value* value_at(Value& map, std::string_view key) {
  const auto found = std::ranges::find(map.map, key, &Value::Entry::key);
  return found == map.map.end() ? nullptr : &found->value;
}

std::string text_at(Value& map, std::string_view key) {
  const Value* found = value_at(map, key);
  return found == nullptr ? "" : found->text;
}

Value* only_item(Value& map, std::string_view key) {
  Value* list = value_at(map, key);
  return list != nullptr && list->list.size() == 1 ? list->list.data() : nullptr;
}

/// A local node on a host that is not the member's can only be an example.
bool is_example(Value& service, const std::string& member) {
  Value* node = only_item(service, "nodes");
  if (node == nullptr) return false;
  const std::string host = text_at(*node, "host");
  return !host.empty() && host != member && text_at(*node, "address").starts_with("127.0.0.1:");
}

void copy_keys(Value& to, const Value& from, const std::vector<std::string>& except) {
  for (const Value::Entry& entry : from.map) {
    if (std::ranges::count(except, entry.key) > 0) continue;
    std::erase_if(to.map, [&](const Value::Entry& one) { return one.key == entry.key; });
    to.map.push_back(entry);
  }
}

std::vector<Value>::iterator item_named(Value& list, const std::string& name) {
  return std::ranges::find(list.list, name, [](Value& one) { return text_at(one, "name"); });
}

void merge(Value& service, Value& own) {
  Value* probes = value_at(service, "probes");
  Value* own_probes = value_at(own, "probes");
  if (probes != nullptr && own_probes != nullptr) {
    for (Value& probe : probes->list) {
      const auto same = item_named(*own_probes, text_at(probe, "name"));
      if (same != own_probes->list.end()) {
        copy_keys(probe, *same, {});
        own_probes->list.erase(same);
      }
      own_probes->list.push_back(probe);
    }
  }
  copy_keys(service, own, {"name", "engine", "nodes", "traffic"});
  Value* traffic = value_at(service, "traffic");
  if (const Value* more = value_at(own, "traffic"); more != nullptr && traffic != nullptr)
    copy_keys(*traffic, *more, {"kind", "listen", "hosts"});
  if (const Value* node = only_item(own, "nodes")) {
    copy_keys(*only_item(service, "nodes"), *node,
              {"name", "address", "host", "unit", "container", "restart_command", "restart_user"});
  }
}

}  // namespace
}  // namespace up_service

std::vector<std::string> up_comments(const std::vector<core::SourceFile>& files,
                                     const std::string& label) {
  const std::string prefix = "# " + label + ": ";
  std::vector<std::string> texts;
  for (const core::SourceFile& file : files) {
    if (!file.text.starts_with(kUpHeading)) continue;
    std::istringstream lines(file.text);
    for (std::string line; std::getline(lines, line) && line.starts_with('#');) {
      if (line.starts_with(prefix)) texts.push_back(line.substr(prefix.size()));
    }
  }
  return texts;
}

void merge_up_service(Value& generated, Value& own) {
  using namespace up_service;
  Value* service = only_item(generated, "services");
  Value* node = service == nullptr ? nullptr : only_item(*service, "nodes");
  Value* services = value_at(own, "services");
  if (node == nullptr || services == nullptr || text_at(*node, "unit") != core::kUpUnit) return;
  auto found = item_named(*services, text_at(*service, "name"));
  if (found == services->list.end()) {
    found = std::ranges::find_if(
        services->list, [&](Value& one) { return is_example(one, text_at(*node, "host")); });
  }
  if (found == services->list.end()) return;
  merge(*service, *found);
  services->list.erase(found);

  // --receiver takes the place of the recipe's.
  Value* given = only_item(generated, "receivers");
  Value* receivers = value_at(own, "receivers");
  if (given == nullptr || receivers == nullptr) return;
  const auto same = item_named(*receivers, text_at(*given, "name"));
  if (same != receivers->list.end()) receivers->list.erase(same);
}

}  // namespace fettle::spec
