#include "api/traffic/traffic_history.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace fettle::api {
namespace {

constexpr core::Duration kBriefStep = std::chrono::minutes(5);
/// The oldest point of a chart is a mean that reaches back a little further.
constexpr std::int64_t kSpareSteps = 6;

/// How much a counter has grown. `before` becomes `now`.
double growth_of_counter(double& before, double now) {
  const double grown = now < before ? now : now - before;
  before = now;
  return grown;
}

}  // namespace

Quantities::Quantities() { values_.fill(std::numeric_limits<double>::quiet_NaN()); }

std::optional<double> Quantities::operator[](Quantity which) const {
  const double value = values_.at(static_cast<std::size_t>(which));
  return std::isnan(value) ? std::nullopt : std::optional(value);
}

void TrafficSpan::add(const TrafficSpan& other) {
  seconds += other.seconds;
  for (std::size_t i = 0; i < Quantities::kSize; ++i) {
    const auto which = static_cast<Quantity>(i);
    if (const auto more = other.sums[which]) sums.add(which, *more);
  }
  for (const auto& [ms, count] : other.sums.first_tokens) sums.first_tokens[ms] += count;
}

std::optional<double> TrafficSpan::per_second(Quantity which) const {
  if (!sums[which] || seconds <= 0) return std::nullopt;
  return *sums[which] / seconds;
}

std::optional<double> TrafficSpan::ratio(Quantity part, Quantity whole) const {
  if (!sums[part] || sums[whole].value_or(0) <= 0) return std::nullopt;
  return *sums[part] / *sums[whole];
}

std::optional<double> TrafficSpan::first_token_quantile(double share) const {
  double all = 0;
  for (const auto& [ms, count] : sums.first_tokens) all += count;
  double below = 0;
  for (const auto& [ms, count] : sums.first_tokens) {
    below += count;
    if (below >= share * all) return ms;
  }
  return std::nullopt;
}

void TrafficSteps::add(const TrafficSpan& span, core::Time now) {
  const std::int64_t number = now.ns / step.count();
  if (spans_.empty() || spans_.back().first != number) spans_.emplace_back(number, TrafficSpan{});
  spans_.back().second.add(span);
  while (spans_.front().first <= number - count_) spans_.pop_front();
}

TrafficSpan TrafficSteps::sum(core::Time until, std::int64_t steps) const {
  TrafficSpan all;
  if (until.ns < 0) return all;
  const std::int64_t last = until.ns / step.count();
  auto one = std::ranges::upper_bound(spans_, last - steps, {},
                                      &std::pair<std::int64_t, TrafficSpan>::first);
  for (; one != spans_.end() && one->first <= last; ++one) all.add(one->second);
  return all;
}

TrafficHistory::TrafficHistory(bool is_brief)
    : fine(kFineStep, (is_brief ? kMinuteSteps : kFineSteps) + kSpareSteps),
      coarse(is_brief ? kBriefStep : kCoarseStep,
             std::chrono::hours(1) / (is_brief ? kBriefStep : kCoarseStep)) {}

void TrafficHistory::read(const Quantities& reading, bool restart, core::Time now) {
  const std::optional<core::Time> before = std::exchange(read_at_, now);
  if (restart) counted_ = {};
  TrafficSpan span{.seconds = std::chrono::duration<double>(now - before.value_or(now)).count()};
  for (std::size_t i = 0; i < Quantities::kSize; ++i) {
    const auto which = static_cast<Quantity>(i);
    const std::optional<double> value = reading[which];
    if (!value) continue;
    double counted = counted_[which].value_or(0);
    const double grown = growth_of_counter(counted, *value);
    counted_.set(which, counted);
    span.sums.set(which, which >= Quantity::Running ? *value * span.seconds : before ? grown : 0);
  }
  for (const auto& [ms, count] : reading.first_tokens) {
    const double grown = growth_of_counter(counted_.first_tokens[ms], count);
    if (grown > 0 && before) span.sums.first_tokens[ms] = grown;
  }
  newest_ = reading;
  fine.add(span, now);
  coarse.add(span, now);
}

TrafficSpan TrafficHistory::last_hour(core::Time now) const {
  return coarse.sum(now, std::chrono::hours(1) / coarse.step);
}

void ServiceHistory::read(const ServiceReading& reading, core::Time now) {
  const bool restart = std::exchange(process_, reading.process) != reading.process;
  since = since.value_or(now);
  all.read(reading.all, restart, now);
  std::erase_if(nodes, [&](const auto& one) { return !reading.nodes.contains(one.first); });
  for (const auto& [name, node] : reading.nodes) {
    const bool is_brief = nodes.size() >= kChartedNodesMax;
    nodes.try_emplace(name, is_brief).first->second.read(node, restart, now);
  }
}

}  // namespace fettle::api
