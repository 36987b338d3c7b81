// Findings: what an observer knows about a failing probe beyond its outcome.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "core/model/activity.h"
#include "core/model/gates.h"
#include "core/model/model.h"
#include "core/model/time.h"

namespace fettle::core {

/// The length of HangLimit::Counters, if the options of a probe of kind `engine` give one.
inline std::optional<Duration> longest_prefill_in(const Options& options) {
  const auto option = options.find("longest_prefill");
  const auto* time = option == options.end() ? nullptr : std::get_if<Duration>(&option->second);
  return time == nullptr ? std::nullopt : std::optional(*time);
}

/// Those options leave the limit to Fettle. Else an operator's `longest_prefill` is the limit.
inline bool goes_by_steps(const Options& options) {
  return options.contains("by_steps") ? flag_option(options, "by_steps")
                                      : !longest_prefill_in(options);
}

struct Findings {
  bool unavailable = false;   // the response was 503, as while a model loads
  bool bad_response = false;  // a canary got status 200 with an error or with nothing in it
  bool queued = false;        // a probe timed out while the heartbeat moved, or peers waited too
  bool frozen = false;        // the heartbeat stood still with work for longer than a prefill
  bool rank_frozen = false;   // the same of one rank, while another one moved
  bool after_canary = false;  // the node died right after a canary that has never passed there
  bool has_served = false;    // with `unavailable`: the same process has passed this probe before
  bool preparing = false;     // work waits while the node's processes compile or load from disk
  bool accepted = false;      // a health probe timed out, although its connection was accepted
  bool host_cause = false;    // a recent canary was slow, and the host showed a cause
  /// Of the probe `progress`: when its counters confirm a hang. Silence, with no length: never.
  std::optional<AppliedLimit> limit;
  ActivityReport activity{};   // of the probe `process`
  bool one_runner = false;     // with NoProgress: as StepFacts::one_runner
  bool broken_stream = false;  // with `bad_response`: as Sample::broken_stream
  friend bool operator==(const Findings&, const Findings&) = default;
};

template <typename Archive>
void fields(Archive& ar, Findings& v) {
  ar(v.unavailable, v.bad_response, v.queued, v.frozen, v.rank_frozen, v.after_canary);
  since(ar, kGateNoDeadEnd, v.has_served, v.preparing);
  since(ar, kGateNoHarm, v.accepted);
  since(ar, kGateStepTimes, v.limit, v.host_cause);
  since(ar, kGateActivity, v.activity);
  since(ar, kGateRunners, v.one_runner);
  since(ar, kGateBrokenStreams, v.broken_stream);
}

}  // namespace fettle::core
