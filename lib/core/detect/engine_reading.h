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
/// Of a canary: the tokens in each event of its stream but the first. It is missing if the node
/// does not report its count of tokens.
inline constexpr const char* kTokensPerEvent = "tokens_per_event";

/// Nothing: there is no reading of that name and type.
template <typename Type>
std::optional<Type> reading_in(const Values& readings, const char* name) {
  const auto reading = readings.find(name);
  const Type* value = reading == readings.end() ? nullptr : std::get_if<Type>(&reading->second);
  return value == nullptr ? std::nullopt : std::optional(*value);
}

/// The mean time between two events of a canary's stream. That is a step of the engine, which may
/// write several tokens. Returns nullopt if there were not two events.
inline std::optional<Duration> step_time_in(const Values& readings) {
  const std::optional<Duration> token = reading_in<Duration>(readings, "tpot");
  if (!token) return std::nullopt;
  const double tokens = reading_in<double>(readings, kTokensPerEvent).value_or(1);
  return std::chrono::duration_cast<Duration>(*token * tokens);
}

}  // namespace fettle::core
