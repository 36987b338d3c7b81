#include "core/detect/record/probe_record.h"

#include "core/detect/engine_reading.h"
#include "core/detect/track_since.h"
#include "core/model/work_facts.h"

namespace fettle::core {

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
  if (counted != Outcome::Pass) {
    if (counted != Outcome::CannotProbe && counted != Outcome::Nothing)
      failing.insert(sample.probe);
    return;
  }
  failing.erase(sample.probe);
  if (sample.latency >= kAtOnce) {
    quick_beside_work.erase(sample.probe);
  } else if (has_requests) {
    quick_beside_work.insert(sample.probe);
  }
}

}  // namespace fettle::core
