#include "spec/common_keys.h"

#include <algorithm>

#include "spec/keys.h"

namespace fettle::spec {
namespace {

bool map_has_key(const Value& map, std::string_view key) {
  return std::ranges::count(map.map, key, &Value::Entry::key) > 0;
}

void add_gateway_keys(Value& service, const Value& common) {
  const auto is_gateway = [](const Value::Entry& one) {
    return one.key == "kind" && one.value.text == "gateway";
  };
  const auto own = std::ranges::find(service.map, "traffic", &Value::Entry::key);
  if (own == service.map.end() || std::ranges::none_of(own->value.map, is_gateway)) return;
  for (const Value::Entry& entry : common.map) {
    if (!map_has_key(own->value, entry.key)) own->value.map.push_back(entry);
  }
}

}  // namespace

CommonKeys take_common_keys(Section section, Value& root) {
  CommonKeys common{section.report.file, {.kind = Value::Kind::Map}};
  if (map_has_key(root, "services")) return common;
  const auto is_common = [](const Value::Entry& entry) {
    return std::ranges::count(kCommonKeyNames, entry.key) > 0;
  };
  std::ranges::copy_if(root.map, std::back_inserter(common.root.map), is_common);
  if (std::erase_if(root.map, is_common) == 0) return common;
  const std::size_t mistakes = section.report.diagnostics.size();
  {
    Reader reader(section.report, common.root, "");
    core::ServiceSpec service;
    take_keys(section, reader, service);
  }
  // Each service would report a mistake again, with the name of its own file.
  if (section.report.diagnostics.size() > mistakes) common.root.map.clear();
  return common;
}

Value with_common_keys(const Section& section, Value service) {
  for (const CommonKeys& common : section.common_keys) {
    for (const Value::Entry& entry : common.root.map) {
      if (entry.key == "traffic") {
        add_gateway_keys(service, entry.value);
      } else if (entry.key != "probes" && !map_has_key(service, entry.key)) {
        service.map.push_back(entry);
      }
    }
  }
  return service;
}

void parse_common_probes(const Section& section, std::vector<core::ProbeSpec>& probes) {
  for (const CommonKeys& common : section.common_keys) {
    Report report = section.report;
    report.file = common.file;
    // A mistake there is reported for one service only.
    const bool is_wrong = std::ranges::any_of(report.diagnostics, [&](const Diagnostic& one) {
      return one.file == common.file && one.path.starts_with("probes");
    });
    if (is_wrong) continue;
    Section there{report, section.spec, section.names, section.references, section.engines};
    Reader reader(report, common.root, "");
    reader.take_rest();
    parse_probes(there, reader, probes);
  }
}

}  // namespace fettle::spec
