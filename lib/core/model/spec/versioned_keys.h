// The keys of a service whose default depends on the `version` of its file: off in version 1, and
// on from version 2. The versions differ in nothing else. The parser, `fettle doctor` and the check
// of the engine level all read this table.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "core/model/gates.h"
#include "core/model/model.h"

namespace fettle::core {

inline constexpr int kNewestSpecVersion = 2;

struct VersionedKey {
  const char* name;
  bool ServiceSpec::* value;
  std::uint32_t gate;
  /// Whether the old default can leave a node of this service unrepaired, and how.
  bool (*matters)(const ServiceSpec&);
  const char* old_effect;
};

/// The service has a canary to time, and nodes that Fettle restarts.
inline bool could_restart_slow_nodes(const ServiceSpec& service) {
  return service.builtin == BuiltIn::Restart && !service.observes &&
         (service.discover.from == NodeSource::Compose ||
          std::ranges::any_of(service.nodes,
                              [](const auto& node) { return !node.unit.empty(); })) &&
         std::ranges::any_of(service.probes, &ProbeSpec::asks_model);
}

inline constexpr std::array kVersionedKeys{
    VersionedKey{"restart_slow", &ServiceSpec::restart_slow, kGateRestartInPlace,
                 could_restart_slow_nodes, "a node that has become slow is not restarted"},
    VersionedKey{"quiet_crashes", &ServiceSpec::quiet_crashes, kGateOneStory,
                 [](const ServiceSpec& /*any*/) { return false; }, ""}};

/// One warning for each old default that matters to the service, and that nobody has chosen.
inline std::vector<std::string> old_default_warnings(const ServiceSpec& service) {
  std::vector<std::string> warnings;
  for (const VersionedKey& key : kVersionedKeys) {
    if (service.chosen_keys.contains(key.name) || !key.matters(service)) continue;
    warnings.push_back(std::string("with `version: 1`, ") + key.old_effect +
                       ": write `version: 2`, or `" + key.name + ": false` to keep that");
  }
  return warnings;
}

}  // namespace fettle::core
