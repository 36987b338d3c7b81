// The names of the text readings in which a host's probes name a problem before it matters. Each is
// left out while there is none.
#pragma once

#include <string>

#include "core/model/value.h"

namespace fettle::core {

/// Of `gpu` and `system`: why the node might not start again (core/repair/start_obstacles.h).
inline constexpr const char* kStartObstacle = "start_obstacle";
/// Of `gpu`: what stands in the way of a reset.
inline constexpr const char* kResetObstacle = "reset_obstacle";
/// Of `gpu`: what gives the Xids if the kernel's log does not.
inline constexpr const char* kXidSource = "xid_source";
/// Of `process`: why idle processes cannot confirm a hang.
inline constexpr const char* kIdleUnknown = "idle_unknown";
/// Of `process`: what shows that the node has parts which the spec does not list.
inline constexpr const char* kUnlistedParts = "unlisted_parts";
/// Of `process`: the limit of a spin on this host now, with its reason. Left out if it has none.
inline constexpr const char* kSpinLimit = "spin_limit";
/// Of `process`, and a flag: jobs have waited in the node's queue for a minute while it rests.
inline constexpr const char* kQueueStalls = "queue_stalls";

/// Empty if it is left out.
inline std::string text_reading(const Values& readings, const char* name) {
  const auto found = readings.find(name);
  const auto* text = found == readings.end() ? nullptr : std::get_if<std::string>(&found->second);
  return text == nullptr ? "" : *text;
}

}  // namespace fettle::core
