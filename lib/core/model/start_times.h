// The times of restarts and starts, as plain arithmetic. In each function, `longest_good` is the
// node's longest start that ended in service, or zero if none is known.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/model/hang_limits.h"
#include "core/model/time.h"

namespace fettle::core {

inline constexpr Duration kRestartBackOff = std::chrono::seconds(30);
inline constexpr Duration kRestartBackOffMax = std::chrono::hours(1);
/// The longest pause between restarts while no node of the service serves.
inline constexpr Duration kOutageBackOffMax = std::chrono::minutes(5);
/// An operator is alerted after this many restarts in a row did not help.
inline constexpr std::uint32_t kRestartsInVainMax = 2;
/// Restarts end after this many of them came with harm to the host or to another node.
inline constexpr std::uint32_t kHarmfulStartsMax = 2;

/// `length`, doubled `times` times, but at most `limit`.
constexpr Duration doubled(Duration length, std::uint64_t times, Duration limit) {
  for (; times > 0 && length < limit; --times) length *= 2;
  return std::min(length, limit);
}

constexpr Duration longest_back_off(bool service_serves) {
  return service_serves ? kRestartBackOffMax : kOutageBackOffMax;
}

/// The time from the failure of a restart to the next one, after `failed` of them in a row.
constexpr Duration pause_after_failed_restarts(std::uint32_t failed, bool service_serves) {
  return doubled(kRestartBackOff, failed - std::min(failed, kRestartsInVainMax),
                 longest_back_off(service_serves));
}

/// A time of patience with a start, after `hung_before` hung starts in a row were restarted.
constexpr Duration start_patience(Duration at_first, std::uint32_t hung_before) {
  return doubled(at_first, hung_before, std::chrono::hours(48));
}

/// How long a start may load nothing: twice a good start, and at least `least`. The part of that
/// start in which it was seen to load counts only one and a half times, because a slower load would
/// be seen too.
constexpr Duration start_stall_limit(Duration longest_good, Duration loaded, Duration least) {
  const Duration usual = (2 * longest_good) - (std::min(loaded, longest_good) / 2);
  return std::max<Duration>(least, std::chrono::ceil<std::chrono::seconds>(usual));
}

/// How long a start keeps other starts off its GPUs at most.
constexpr Duration gpu_turn_length(Duration longest_good, Duration start_period) {
  constexpr Duration kUnknownTurnMin = std::chrono::minutes(1);
  return longest_good > Duration{0} ? 2 * longest_good : std::max(start_period, kUnknownTurnMin);
}

}  // namespace fettle::core
