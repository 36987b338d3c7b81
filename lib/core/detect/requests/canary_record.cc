#include "core/detect/requests/canary_record.h"

#include <utility>

#include "core/detect/record/probe_record.h"

namespace fettle::core {
namespace {

CanaryRecord::Says says_of(const Sample& sample, Outcome counted, bool has_passed) {
  using Says = CanaryRecord::Says;
  if (sample.outcome == Outcome::Timeout && counted != Outcome::Nothing) return Says::Late;
  switch (counted) {
    case Outcome::Pass:
    case Outcome::Slow:
    case Outcome::Differs:  // only the group can tell whether that is this node's fault
      return Says::Passes;
    case Outcome::Warned:  // a model on the CPU may not have been asked at all
      return sample.host.text.empty() ? Says::Passes : Says::Nothing;
    case Outcome::Nothing:
      return Says::Nothing;
    case Outcome::Crawls:
      return Says::Late;
    case Outcome::Nonsense:
    case Outcome::WrongModel:
    case Outcome::BadBody:
      return Says::Wrong;
    case Outcome::BadStatus:
    case Outcome::Reset:
      return has_passed ? Says::Error : Says::Nothing;
    default:
      return has_passed ? Says::Rejected : Says::Nothing;
  }
}

}  // namespace

void CanaryRecord::take(const Sample& sample, Outcome counted) {
  Result& result = results_[sample.probe];
  Says says = says_of(sample, counted, result.has_passed);
  // A canary that was not sent, as after a runner's death, is no second witness.
  const bool only_remembers = says == Says::Nothing && result.says == Says::Wrong;
  if (says == Says::Passes || says == Says::Wrong) {
    looks_wrong_ = false;
  } else if (result.says == Says::Wrong) {
    says = Says::Wrong;
  }
  result = {.says = says,
            .began = only_remembers ? result.began : sample.at,
            .ended = sample.at + sample.latency,
            .holds_at = sample.at + sample.latency,
            .since = says == result.says ? result.since : sample.at,
            .has_passed = result.has_passed || says == Says::Passes,
            .full = counted == Outcome::Full,
            .has_server_error = counted == Outcome::BadStatus &&
                                sample.cause.status >= FailedRequest::kFirstServerError};
  pace_ = says == Says::Passes ? sample.pace : 0;
  if (responses_ < pace_) responses_ = 0;
}

std::optional<CanaryRecord::Result> CanaryRecord::worst(Time now) const {
  std::optional<Result> found;
  for (const auto& [probe, result] : results_) {
    if (now - result.holds_at > ProbeRecord::kGoneAfter) continue;
    if (!found || std::pair(result.says, result.began) > std::pair(found->says, found->began))
      found = result;
  }
  if (found && looks_wrong_) found->says = Says::Wrong;
  return found;
}

bool CanaryRecord::count_response() {
  if (pace_ == 0 || ++responses_ < pace_) return false;
  responses_ = 0;
  return true;
}

}  // namespace fettle::core
