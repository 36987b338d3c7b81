#include "core/detect/record/node_conditions.h"

#include <algorithm>
#include <ranges>

#include "core/detect/activity/usage_meter.h"
#include "core/detect/engine_counters.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {
namespace {

/// Observers take turns, so one member's readings may be this far apart.
constexpr Duration kReadingStandsFor = std::chrono::seconds(30);

template <typename Reading>
void append_reading(std::deque<Reading>& readings, const Reading& newest) {
  constexpr Duration kKeptFor = std::chrono::minutes(2);  // longer than a canary takes
  readings.push_back(newest);
  while (readings.size() > NodeConditions::kReadingsMax ||
         (readings.size() > 1 && newest.at - readings[1].at > kKeptFor)) {
    readings.pop_front();
  }
}

}  // namespace

void NodeConditions::take(const Question& question, const Sample& sample,
                          const std::set<ActivitySign>& workers) {
  if (question.from == From::Director) {
    if (!sample.running) return balancer_.clear();
    const auto running = static_cast<double>(*sample.running);
    if (balancer_.empty() || balancer_.back().running != running) {
      append_reading(balancer_, {sample.at, running});
    }
  } else if (question == kProcess) {
    take_process(sample, workers);
  } else if (const auto counters = EngineCounters::in(sample.readings);
             is_progress(question) && counters.running) {
    // An engine may respond only after its present step, so the end of the probe counts.
    append_reading(gauges_, {sample.at + sample.latency, *counters.running, counters.waiting});
  }
}

void NodeConditions::take_process(const Sample& sample, const std::set<ActivitySign>& workers) {
  constexpr double kRestsBelowCores = 0.1;
  const Values& readings = sample.readings;
  const auto flag = [&](const char* name) { return reading_in<bool>(readings, name) == true; };
  const auto gpu = reading_in<std::string>(readings, "gpu");
  const auto cores = reading_in<double>(readings, "cpu");
  Host host{sample.at, reading_in<double>(readings, kContention)};
  if (workers.contains(ActivitySign::CpuNeighbour)) host.other = HostCause::CpuNeighbour;
  if (workers.contains(ActivitySign::GpuNeighbour)) host.other = HostCause::GpuNeighbour;
  if (gpu != "none" && flag(kGpuContended)) host.other = HostCause::GpuNeighbour;
  if (gpu != "none" && flag(kGpuHot)) host.other = HostCause::Heat;
  if (flag(kPreparing)) host.other = HostCause::Loading;
  append_reading(host_, host);
  if (cores && *cores < kRestsBelowCores) rested_at_ = sample.at;
  works_ = cores >= UsageMeter::kBusyCores || gpu == "busy" || flag(kPreparing);
  long_idle_ = reading_in<Duration>(readings, "idle") >= UsageMeter::kIdleFor;
  gpu_shared_ = flag(kGpuShared);
}

std::optional<double> NodeConditions::most_at_balancer(Span span) const {
  double most = 0;
  for (const Count& count : std::views::reverse(balancer_)) {
    if (count.at <= span.to) most = std::max(most, count.running);
    if (count.at <= span.from) return most;
  }
  return std::nullopt;
}

std::optional<double> NodeConditions::load(Span canary) const {
  std::optional<double> during;
  std::optional<double> around;
  for (const Count& count : gauges_) {
    if (count.at <= canary.from) {
      if (canary.from - count.at <= kReadingStandsFor) around = count.running;
    } else if (count.at < canary.to) {
      during = std::max(during.value_or(0), count.running - 1);
    }
  }
  return during ? during : std::max(around, most_at_balancer(canary));
}

Duration NodeConditions::alone_for(Span canary, bool may_queue) const {
  const Duration whole = canary.to - canary.from;
  bool alone = false;
  bool accompanied = false;
  Time since = kNever;
  Duration longest{0};
  for (const Count& count : gauges_) {
    if (count.at <= canary.from || count.at >= canary.to) continue;
    if (count.running > 1 || (may_queue && count.waiting > 0.0)) {
      accompanied = true;
      since = kNever;
    } else if (!may_queue || count.waiting) {
      alone = true;
      since = std::min(since, count.at);
      longest = std::max(longest, count.at - since);
    }
  }
  if (accompanied) return longest;
  // Requests that pass by this load balancer would leave the node's processes no rest.
  const bool rested = rested_at_ && canary.from - *rested_at_ <= kReadingStandsFor;
  return alone || (rested && most_at_balancer(canary) == 0.0 && load(canary) == 0.0) ? whole
                                                                                     : Duration{0};
}

HostCause NodeConditions::host_cause(Span canary) const {
  // A reading is of one second, which a short canary does not fill.
  const double limit = kContendedFrom * std::clamp(seconds_in(canary.to - canary.from), 0.25, 1.0);
  HostCause cause = HostCause::Unseen;
  for (const Host& host : host_) {
    if (host.at < canary.from || host.at > canary.to + kHostLag) continue;
    if (host.other != HostCause::None) cause = std::max(cause, host.other);
    if (!host.contention) continue;
    const bool contended = *host.contention >= limit;
    cause = std::max(cause, contended ? HostCause::CpuNeighbour : HostCause::None);
  }
  return cause;
}

bool NodeConditions::is_idle(Time now) const {
  // A request that is refused at once may still be counted for one poll.
  constexpr Duration kPoll = std::chrono::seconds(2);
  const auto requests = std::min(load({now, now}), load({now - kPoll, now - kPoll}));
  return !works_ && (requests ? *requests == 0 : long_idle_);
}

}  // namespace fettle::core
