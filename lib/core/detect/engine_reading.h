// The numbers that a probe of kind `engine` has read from a node's own metrics.
#pragma once

#include <optional>
#include <variant>

#include "core/model/sample.h"

namespace fettle::core {

/// Readings of an engine's counters.
inline constexpr const char* kHeartbeat = "heartbeat";
inline constexpr const char* kRunning = "running";
inline constexpr const char* kWaiting = "waiting";
inline constexpr const char* kMemory = "kv";
inline constexpr const char* kAsleep = "asleep";
/// Requests that the director on this host has there, if the node answers none of them.
inline constexpr const char* kGiven = "given";
/// The counters have just shown users who bypass the load balancer (footprint/bypass_watch.h).
inline constexpr const char* kBypassed = "bypassed";
inline constexpr Duration kBypassLastsFor = std::chrono::minutes(10);
/// Of the probe `process`: Findings::preparing.
inline constexpr const char* kPreparing = "preparing";
/// Of the probe `process`: the seconds that its threads waited for a core in the last second. From
/// kContendedFrom on, other programs slow the node down. It is missing where it was not read.
inline constexpr const char* kContention = "contention";
inline constexpr double kContendedFrom = 1.0 / 3;
/// Of the probe `process`: the fields of GpuRivals.
inline constexpr const char* kGpuShared = "gpu_shared";
inline constexpr const char* kGpuContended = "gpu_contended";
inline constexpr const char* kGpuHot = "gpu_hot";
/// Of the probes `process` and `director`: for how long work has waited in vain. The fault that
/// they report began that much earlier.
inline constexpr const char* kWaited = "waited";

/// Nothing: there is no reading of that name and type.
template <typename Type>
std::optional<Type> reading_in(const Values& readings, const char* name) {
  const auto reading = readings.find(name);
  const Type* value = reading == readings.end() ? nullptr : std::get_if<Type>(&reading->second);
  return value == nullptr ? std::nullopt : std::optional(*value);
}

}  // namespace fettle::core
