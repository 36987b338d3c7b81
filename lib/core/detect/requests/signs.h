// What the three tests and the canary mean for a node's circuit breaker. Pure.
//
//   cause     opens it                       convicts                        ends it
//   Failures  errors: Suspect; or Doubt,     the canary fails too; or        errors below Suspect
//             and the canary fails alike     nearly all fail after a trial
//   Waiting   silence: Suspect               a stall for 20 s, while a       responses move at the
//                                            canary or a request waits       usual speed
//   Slow      slowness: Suspect, 5 times     (the probe `traffic` says it)   a quick timing
//   Canary    a wrong response or an error   (the canary's own verdict)      a good response
//
// Requests that have all timed out for two minutes open it and convict.
// A canary that passes and the back-off end it too (circuit_breaker.h).
#pragma once

#include "core/detect/requests/canary_record.h"
#include "core/detect/requests/circuit_breaker.h"
#include "core/detect/requests/errors.h"
#include "core/detect/requests/silence.h"
#include "core/detect/requests/slowness.h"

namespace fettle::core {

/// A node is diverted for slowness at so many times its usual time.
inline constexpr double kDivertsAtTimes = 5;
/// No fewer failures change a verdict.
inline constexpr std::size_t kVerdictFailures = 4;

/// All that is known of a node at one poll.
struct NodeFindings {
  BalancerSetting setting;
  ErrorFinding errors;
  SilenceFinding silence;
  SlownessFinding slowness;
  std::optional<CanaryRecord::Result> canary;  // nothing: this host sends none
  std::optional<bool> peers_canaries_fail;     // most of them; nothing: none has a result

  bool in_traffic = true;  // apart from a diversion
  bool diverted = false;
  bool bound = false;        // requests have reached the node during a diversion
  bool may_be_full = false;  // it rejects as a full node does, and requests may run there
  std::uint64_t running = 0;
  bool all_time_out = false;     // for two minutes, also in a trial if it has peers
  Time served_at, served_began;  // as in Progress
  Time peers_served_at;
  Time restarted_at;  // its present process began; zero: not known

  [[nodiscard]] CanaryRecord::Says canary_says() const {
    return canary ? canary->says : CanaryRecord::Says::Nothing;
  }
  /// A canary that is called for will give the engine work.
  [[nodiscard]] bool has_canary() const {
    return canary_says() == CanaryRecord::Says::Passes || canary_says() == CanaryRecord::Says::Late;
  }
  /// It is slow enough for a diversion, by a timing that is newer than `since`.
  [[nodiscard]] bool is_slow_since(Time since) const {
    return slowness.shows(TestFinding::Suspect) && slowness.times >= kDivertsAtTimes &&
           slowness.slow_until > since;
  }
  /// Requests stand still there, and a peer has served its own meanwhile.
  [[nodiscard]] bool stands_alone(Time now) const {
    return silence.level >= TestFinding::Suspect &&
           seconds_in(now - peers_served_at) < silence.seconds;
  }
};

/// The figures of the test for that cause, with a key of the probe `director`. A canary has none.
[[nodiscard]] std::optional<Measurement> measurement_of(const NodeFindings& node,
                                                        DivertCause cause);

[[nodiscard]] CircuitBreaker::Signs signs_of(const NodeFindings& node,
                                             const CircuitBreaker& breaker, Time now);

}  // namespace fettle::core
