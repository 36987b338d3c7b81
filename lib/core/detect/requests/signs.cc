#include "core/detect/requests/signs.h"

#include <tuple>

namespace fettle::core {
namespace signs {

using Says = CanaryRecord::Says;
using Canary = CircuitBreaker::Canary;

/// A canary that no peer passes may be wrong itself.
bool canary_accuses(const NodeFindings& node, Says least) {
  return node.canary_says() >= least && node.peers_canaries_fail == false;
}

/// The canary fails as users' requests do. A full queue rejects it too, which says nothing of
/// errors.
bool canary_confirms_errors(const NodeFindings& node) {
  return canary_accuses(node, node.errors.rejections ? Says::Rejected : Says::Error);
}

/// One or two clients may be all that fail, because they stick to this node.
bool blames_clients(const NodeFindings& node) {
  const bool few = node.setting.logged ? node.bound && node.errors.clients < kManyClients
                                       : node.bound || node.setting.sticky;
  return few && !canary_confirms_errors(node);
}

DivertCause suspicion(const NodeFindings& node, const CircuitBreaker& breaker) {
  const Time since = breaker.since();
  const bool only_gets = node.setting.logged && !node.setting.inference;
  const ErrorFinding& errors = node.errors;
  const bool users_fail = errors.shows(TestFinding::Suspect) && errors.enough_since > since;
  const bool both_fail = errors.shows(TestFinding::Doubt) && errors.last > since &&
                         canary_confirms_errors(node) && node.served_began < node.canary->since;
  if ((users_fail || both_fail) && !only_gets && !blames_clients(node))
    return DivertCause::Failures;
  if (node.silence.shows(TestFinding::Suspect) || node.all_time_out) return DivertCause::Waiting;
  if (node.is_slow_since(since) && !only_gets) return DivertCause::Slow;
  if (canary_accuses(node, Says::Wrong)) return DivertCause::Canary;
  // Users who are served outweigh a canary's errors, and a trial is there to find that out.
  const bool on_trial = breaker.state() == CircuitBreaker::State::HalfOpen;
  const bool errs = canary_accuses(node, Says::Error) && node.served_began < node.canary->since &&
                    (!on_trial || node.canary->since > since);
  return errs ? DivertCause::Canary : DivertCause::None;
}

/// What the canary has found since the breaker opened.
Canary canary_sign(const NodeFindings& node, const CircuitBreaker& breaker) {
  const Says says = node.canary_says();
  if (says >= Says::Rejected && node.peers_canaries_fail == true) return Canary::CannotTell;
  if (says == Says::Wrong) return Canary::Objects;
  if (!node.canary || breaker.cause() == DivertCause::Canary) return Canary::CannotTell;
  if (node.canary->began < breaker.since()) return Canary::Awaited;
  if (says == Says::Nothing) return Canary::CannotTell;
  if (breaker.cause() == DivertCause::Failures) {
    if (says == Says::Passes) return Canary::Passes;
    return says >= Says::Error || node.running == 0 ? Canary::Objects : Canary::CannotTell;
  }
  if (says != Says::Passes) return Canary::Objects;
  if (node.slowness.slow_until <= breaker.since()) return Canary::Passes;
  // A canary without a past is not timed, and older responses do not show the speed of now.
  const bool is_slow =
      node.slowness.times >= kDivertsAtTimes && node.slowness.slow_until >= node.canary->began;
  return is_slow ? Canary::Objects : Canary::CannotTell;
}

bool has_recovered(const NodeFindings& node, const CircuitBreaker& breaker, Canary canary) {
  if (canary == Canary::Objects && node.canary_says() >= Says::Rejected) return false;
  if (breaker.cause() == DivertCause::Canary) return node.canary_says() < Says::Error;
  if (node.restarted_at > breaker.since()) return true;
  if (breaker.cause() == DivertCause::Failures) {
    return node.errors.level < TestFinding::Suspect && !canary_confirms_errors(node);
  }
  // A response that stood still was slow for that alone, so a node that has completed all is tried.
  const bool drained =
      node.running == 0 && canary == Canary::CannotTell && breaker.cause() == DivertCause::Waiting;
  return node.silence.level < TestFinding::Suspect && node.served_at > breaker.since() &&
         (node.slowness.quick_until > breaker.since() || drained);
}

/// A conviction needs a second witness: the canary, a trial, or a sign of a stall that lasts.
Conviction proof(const NodeFindings& node, const CircuitBreaker& breaker, Canary canary, Time now) {
  if (node.all_time_out) return Conviction::Stalled;
  const bool waits =
      canary == Canary::Awaited || node.canary_says() == Says::Late ||
      (canary == Canary::CannotTell && node.silence.overdue && node.stands_alone(now));
  if (node.silence.stalled && waits && node.silence.shows(TestFinding::Proof))
    return Conviction::Stalled;
  const ErrorFinding& errors = node.errors;
  if (breaker.cause() != DivertCause::Failures || !errors.shows(TestFinding::Doubt) ||
      node.peers_served_at <= errors.first || (errors.rejections && node.may_be_full)) {
    return Conviction::None;
  }
  const bool by_canary = canary_confirms_errors(node) && node.canary->began >= breaker.since() &&
                         now - breaker.since() >= CircuitBreaker::kFirstHold;
  // Where clients stick, one with broken requests may be alone at this node.
  const bool not_one_client = (node.setting.logged && errors.clients >= kManyClients) ||
                              (breaker.failed_trial() && !node.setting.sticky && !node.bound);
  const bool nearly_all =
      errors.failures >= kVerdictFailures && errors.failures * 10 >= errors.rows * 9;
  const bool by_users = errors.level == TestFinding::Proof && nearly_all && not_one_client &&
                        errors.last - errors.first >= CircuitBreaker::kFirstHold;
  if (!by_canary && !by_users) return Conviction::None;
  return errors.rejections ? Conviction::Unavailable : Conviction::Errors;
}

bool is_common(const NodeFindings& node, DivertCause cause) {
  if (cause == DivertCause::Canary) return node.peers_canaries_fail == true;
  if (cause == DivertCause::Failures) return node.errors.common || blames_clients(node);
  const bool stands = node.all_time_out || node.silence.shows(TestFinding::Suspect);
  return !stands && (node.silence.common || node.slowness.common);
}

}  // namespace signs

std::optional<Measurement> measurement_of(const NodeFindings& node, DivertCause cause) {
  using Of = Measurement::Of;
  const auto& [errors, silence] = std::tie(node.errors, node.silence);
  if (cause == DivertCause::Failures && errors.rows > 0) {
    return Measurement{Of::FailedShare, double(errors.failures) / double(errors.rows),
                       errors.usual_share, errors.limit_share,
                       errors.rejections ? "outlier.failures" : "outlier.errors"};
  }
  if (cause == DivertCause::Waiting && silence.seconds > 0) {
    return Measurement{Of::Pause, silence.seconds, silence.usual, silence.limit, "outlier.pause"};
  }
  if (cause != DivertCause::Slow) return std::nullopt;
  return Measurement{Of::Slowdown, node.slowness.times, 1,
                     std::max(kDivertsAtTimes, node.setting.outlier.latency), "outlier.latency"};
}

CircuitBreaker::Signs signs_of(const NodeFindings& node, const CircuitBreaker& breaker, Time now) {
  CircuitBreaker::Signs found{.gets_requests = node.in_traffic && !node.diverted,
                              .served_at = node.served_at};
  if (node.in_traffic) found.suspicion = signs::suspicion(node, breaker);
  if (!breaker.is_open()) return found;
  found.canary = signs::canary_sign(node, breaker);
  if (node.in_traffic) found.proof = signs::proof(node, breaker, found.canary, now);
  const bool writes_nonsense =
      node.canary_says() == CanaryRecord::Says::Wrong && node.peers_canaries_fail != true;
  found.common = signs::is_common(node, breaker.cause()) && !writes_nonsense;
  found.recovered = signs::has_recovered(node, breaker, found.canary);
  return found;
}

}  // namespace fettle::core
