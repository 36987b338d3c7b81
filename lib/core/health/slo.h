// Slo: how available a service was, in figures: by the requests of its users, and by the times in
// which nobody answered, beside what it promises. Pure, but for watch_budget().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/health/history.h"
#include "core/state/applying.h"

namespace fettle::core {

/// Of a million requests, or of a million seconds, so many may be lost: `99.99%` allows 100.
/// Nothing: that is no share from 50% up to 99.9999%.
std::optional<std::uint32_t> allowed_loss(std::string_view availability);

/// The tallies that a window of this length is counted in.
const Stretches& stretches_for(std::int64_t ms);

/// How a service fared in the newest stretches of time: whole days, or hours if `window` is at most
/// two days, or five minutes each if it is at most six hours. The one that goes on counts as one.
struct Fared {
  WallTime from;        // what is known of it begins here
  std::int64_t ms = 0;  // until now
  std::int64_t window_ms = 0;
  Tally sum;  // with the outage that goes on

  /// An estimate of the requests that found no gateway: as many a second as while one ran.
  std::uint64_t refused() const;
  /// Of its requests, the refused ones too, and of the time; nothing: there was none.
  std::optional<double> of_requests() const;
  std::optional<double> of_time() const;
  std::optional<double> of_time_without_planned() const;
  /// Mean times between two outages and until one is over: MTBF and MTTR.
  std::optional<double> ms_between() const;
  std::optional<double> ms_down() const;
  /// How much of what `allowed` lets it lose is lost; 1: all of it. By requests if there were any,
  /// and else by the downtime that was not planned.
  double spent(std::uint32_t allowed) const;
  /// The same in tenths, rounded down: replicas decide by it.
  std::uint64_t tenths_spent(std::uint32_t allowed) const;

 private:
  /// What is lost, and of how much.
  std::pair<std::uint64_t, std::uint64_t> loss() const;
};
Fared fared(const State& state, const std::string& service, Duration window);

/// The service loses its budget so fast that it will not last, or has none left: people are told,
/// or that it is over.
void watch_budget(Applying& ap, const std::string& service);
/// It must be watched also while no requests are counted: something is told, or nobody counts any.
bool needs_watch(const State& state, const std::string& service);
/// When that may be over.
Time budget_due(const State& state);

}  // namespace fettle::core
