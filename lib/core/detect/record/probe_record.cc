#include "core/detect/record/probe_record.h"

#include <algorithm>
#include <ranges>

#include "core/detect/engine_reading.h"
#include "core/detect/track_since.h"
#include "core/model/work_facts.h"

namespace fettle::core {

void FailureStreak::add(Outcome failure, Time start, Time end) {
  if (failure != outcome && !(is_death(failure) && is_death(outcome))) alike_since = end;
  since = std::min(since, end);
  outcome = failure;
  began = start;
  ended = end;
}

void ProbeRecord::count(const Sample& sample, Outcome counted) {
  const Time ended = sample.at + sample.latency;
  std::erase_if(failing,
                [ended](const auto& one) { return ended - one.second.ended > kGoneAfter; });
  if (!is_on_site(sample.from)) probed_at = ended;
  if (sample.from == From::Host || counted == Outcome::CannotProbe) return;
  if (counted == Outcome::Pass || counted == Outcome::Nothing) {
    const auto before = failing.extract(sample.probe);
    if (counted == Outcome::Pass && before && before.mapped().outcome == Outcome::Timeout)
      responded_again_at = ended;
    return;
  }
  FailureStreak& failures = failing[sample.probe];
  failures.from = sample.from;
  failures.canary = sample.canary;
  failures.add(counted, sample.at, ended);
}

bool ProbeRecord::health_fails() const {
  return std::ranges::any_of(failing | std::views::values, [](const FailureStreak& probe) {
    return probe.from == From::Each && !probe.canary;
  });
}

std::optional<Time> ProbeRecord::failed_at(Outcome outcome) const {
  std::optional<Time> newest;
  for (const auto& [name, probe] : failing) {
    if (probe.outcome == outcome && !is_on_site(probe.from))
      newest = std::max(newest, {probe.began});
  }
  return newest;
}

Time ProbeRecord::stall_since() const {
  Time since = kNever;
  for (const auto& [name, probe] : failing) {
    if (probe.outcome == Outcome::NoProgress && probe.from == From::Turn)
      since = std::min(since, probe.alike_since);
  }
  return since;
}

void ProbeRecord::take_health(const Question& question, const Sample& sample, Outcome seen) {
  const Time ended = sample.at + sample.latency;
  if (seen == Outcome::Timeout) health_timed_out_at = ended;
  if (question.fault_class != FaultClass::Service || seen == Outcome::CannotProbe) return;
  const bool is_unavailable =
      seen == Outcome::BadStatus &&
      reading_in<double>(sample.readings, "status") == double{FailedRequest::kUnavailable};
  const bool fails = seen == Outcome::Timeout || is_unavailable;
  if (!fails && sample.probe != health.probe) return;
  if (seen == Outcome::Pass && health.fails_since != kNever) health.recovered_at = ended;
  health.probe = sample.probe;
  health.is_silent = seen == Outcome::Timeout;
  track_since(health.fails_since, fails, sample.at);
}

/// Some servers respond only between two requests, so there a long response blocks the probe too.
void ProbeRecord::count_health(const Sample& sample, Outcome counted, bool has_requests) {
  constexpr Duration kAtOnce = std::chrono::milliseconds(500);
  if (counted == Outcome::Timeout && quick_beside_work.contains(sample.probe))
    blocked.insert(sample.probe);
  if (sample.outcome != Outcome::Timeout) blocked.erase(sample.probe);
  if (counted != Outcome::Pass) return;
  if (sample.latency >= kAtOnce) {
    quick_beside_work.erase(sample.probe);
  } else if (has_requests) {
    quick_beside_work.insert(sample.probe);
  }
}

}  // namespace fettle::core
