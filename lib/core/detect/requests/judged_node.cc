#include "core/detect/requests/judged_node.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/check.h"

namespace fettle::core {
namespace {

using Says = CanaryRecord::Says;

/// The share of Failed among the newest results. Zero: there are too few, or too few clients.
double newest_failed_share(const RequestTable& table) {
  constexpr double kResults = 10;
  double failed = 0, all = 0;
  std::set<std::uint64_t> clients;
  for (const RequestTable::Row& row : table.rows() | std::views::reverse) {
    const bool fails = row.result == RequestTable::Result::Failed;
    if (!fails && row.result != RequestTable::Result::Served) continue;
    if (fails) ++failed, clients.insert(row.client);
    if (++all == kResults) break;
  }
  return clients.size() < JudgedNode::kManyClients ? 0 : failed / kResults;
}

}  // namespace

void JudgedNode::review(const Setting& setting, Time now) {
  const auto seen = double(table.seen() + peers.seen);
  errors = find_errors(table, peers.tables, setting.outlier, breaker.since());
  silent = silence.find(table, peers.silences, seen, setting.outlier.pause, now);
  slow = slowness.find(peers.speeds, seen, setting.outlier.latency, now);
  Breaker::Signs signs{.suspicion = suspicion(setting, now),
                       .gets_requests = in_traffic && !diverted_at,
                       .served_at = table.served_at()};
  const DivertCause cause = breaker.cause();
  if (breaker.is_open()) {
    signs.proof = in_traffic ? proof(setting, now) : Conviction::None;
    signs.common = cause == DivertCause::Failures ? errors.common
                   : cause == DivertCause::Canary ? false
                                                  : silent.common || slow.common;
    signs.recovered = has_recovered(now);
    signs.canary = canary_sign(now);
  }
  breaker.review(signs, now);
  if (cause == DivertCause::Waiting && breaker.state() == Breaker::State::HalfOpen) {
    table.excuse();
    silence.update(table, now);
    silent = {};
  }
}

/// The node's newest canary. One that fails at most peers too says nothing.
CanaryRecord::Result JudgedNode::canary(Time now) const {
  CanaryRecord::Result own = canaries.newest(now).value_or(CanaryRecord::Result{});
  if (own.says < Says::Rejected) return own;
  const auto fails = [now](const JudgedNode& peer) -> std::optional<double> {
    const auto theirs = peer.canaries.newest(now);
    if (!theirs || theirs->says == Says::Nothing) return std::nullopt;
    return theirs->says >= Says::Rejected ? 1 : 0;
  };
  if (most_peers_reach(peers.nodes, fails).value_or(1) > 0) own.says = Says::Nothing;
  return own;
}

DivertCause JudgedNode::suspicion(const Setting& setting, Time now) const {
  if (!in_traffic) return DivertCause::None;
  const bool may_divert = setting.posts || !setting.logged;  // GETs alone do not
  const bool failed_anew = errors.new_failures >= setting.outlier.failures;
  if (errors.shows(TestFinding::Suspect) && failed_anew && may_divert) return DivertCause::Failures;
  if (silent.shows(TestFinding::Suspect)) return DivertCause::Waiting;
  const bool slow_anew = slow.times >= kDivertsAt && slowness.slow_at() > breaker.since();
  if (slow.shows(TestFinding::Suspect) && slow_anew && may_divert) return DivertCause::Slow;
  // Users who are served outweigh a canary's errors, and a trial is there to find that out.
  const CanaryRecord::Result own = canary(now);
  const bool errs = own.says == Says::Error && table.served_began() < own.since &&
                    (breaker.state() != Breaker::State::HalfOpen || own.since > breaker.since());
  return errs || own.says == Says::Wrong ? DivertCause::Canary : DivertCause::None;
}

Breaker::Canary JudgedNode::canary_sign(Time now) const {
  using Canary = Breaker::Canary;
  const CanaryRecord::Result own = canary(now);
  const DivertCause cause = breaker.cause();
  if (own.says == Says::Wrong) return Canary::Objects;
  if (cause == DivertCause::Canary || !canaries.newest(now)) return Canary::CannotTell;
  if (own.began < breaker.since()) return Canary::Awaited;
  if (own.says == Says::Passes) {
    const bool too_slow = cause != DivertCause::Failures && slowness.slow_at() > breaker.since();
    if (!too_slow) return Canary::Passes;
    return slow.times >= kDivertsAt ? Canary::Objects : Canary::CannotTell;
  }
  // A full queue rejects the canary, or lets it wait. That says nothing of errors.
  const bool full = cause == DivertCause::Failures && own.says < Says::Error &&
                    table.running() > 0 && silent.level < TestFinding::Suspect &&
                    breaker.state() == Breaker::State::Open;
  return own.says == Says::Nothing || full ? Canary::CannotTell : Canary::Objects;
}

/// A conviction needs a second witness: the canary, a trial, or requests that keep coming.
Conviction JudgedNode::proof(const Setting& setting, Time now) const {
  const Breaker::Canary sign = canary_sign(now);
  if (breaker.cause() == DivertCause::Waiting || breaker.cause() == DivertCause::Slow) {
    const bool canary_waits = sign == Breaker::Canary::Awaited || canary(now).says == Says::Late;
    const bool tried = breaker.failed_trial() || !diverted_at || table.abandoned() > 0;
    const bool confirmed = canary_waits || (sign == Breaker::Canary::CannotTell && tried);
    return silent.shows(TestFinding::Proof) && confirmed ? Conviction::Stalled : Conviction::None;
  }
  const bool peers_serve = peers.served_at > errors.first || !table.ended_at().ns;
  if (breaker.cause() != DivertCause::Failures || !errors.shows(TestFinding::Suspect) ||
      !peers_serve) {
    return Conviction::None;
  }
  // A node that may have a request running may only be full.
  if (errors.rejections && may_run && table.rejects_as_full()) return Conviction::None;
  const bool by_canary = sign == Breaker::Canary::Objects && canary(now).says != Says::Late &&
                         now - breaker.since() >= Breaker::kFirstHold;
  // Where clients stick, one with broken requests may be alone at this node.
  const bool tried =
      errors.clients >= kManyClients || (breaker.failed_trial() && !setting.sticky && !leaks);
  const bool nearly_all =
      errors.failures * 10 >= errors.rows * 9 && errors.failures >= kFailuresMin;
  const bool by_users = errors.level == TestFinding::Proof && nearly_all && tried &&
                        errors.last - errors.first >= Breaker::kFirstHold;
  if (!by_canary && !by_users) return Conviction::None;
  return errors.rejections ? Conviction::Unavailable : Conviction::Errors;
}

bool JudgedNode::has_recovered(Time now) const {
  const Says says = canary(now).says;
  if (says == Says::Wrong) return false;
  switch (breaker.cause()) {
    case DivertCause::Canary:
      return says <= Says::Passes;
    case DivertCause::Failures:
      return (died_at > breaker.since() && says < Says::Rejected) ||
             (errors.level < TestFinding::Suspect && says < Says::Error);
    default:
      return died_at > breaker.since() ||
             (silent.level < TestFinding::Suspect && slowness.quick_at() > breaker.since() &&
              table.served_at() > breaker.since());
  }
}

/// Where clients stick, a server may hold their conversations, which a pause is not worth.
DivertCause JudgedNode::suspected(const Setting& setting) const {
  const DivertCause cause = breaker.cause();
  const bool proven = breaker.state() == Breaker::State::Failed || slow.shows(TestFinding::Proof);
  const bool pauses = cause == DivertCause::Waiting || cause == DivertCause::Slow;
  const bool held_back =
      setting.sticky && pauses && !proven && !FETTLE_MUTANT(judge_pause_moves_sessions);
  return held_back || !in_traffic ? DivertCause::None : cause;
}

Evidence JudgedNode::evidence(Time now) {
  return probes.evidence(table, silence, peers.silences, peers.served_at, now);
}

UsersSay JudgedNode::say(Time now) const {
  const bool stands = silent.level >= TestFinding::Suspect &&
                      seconds_in(now - peers.served_at) < silent.seconds &&
                      (in_traffic || !FETTLE_MUTANT(judge_isolation_erases_evidence));
  const auto as = [&](Outcome outcome, const char* why) {
    return UsersSay{outcome, why, stands ? silent.requests : 0, table.running()};
  };
  // Out of traffic a node has no users, so only a canary or a trial can show that it is well.
  const bool fresh = in_traffic && errors.last > returned_at &&
                     now - std::max(errors.last, peers.served_at) < kQuietAfter;
  if (breaker.cause() == DivertCause::Failures && diverted_at && canary(now).says >= Says::Error) {
    return as(Outcome::BadStatus, "requests fail here, and so does its canary");
  }
  if (errors.shows(TestFinding::Proof) && errors.failures >= kFailuresMin && !errors.rejections &&
      fresh) {
    return errors.clients < kManyClients
               ? as(Outcome::Warned, "requests of one or two clients fail here")
               : as(Outcome::BadStatus, "requests fail here, and not at its peers");
  }
  const Time timed_at = std::max(slowness.slow_at(), slowness.quick_at());
  if (slow.shows(TestFinding::Proof) && in_traffic && timed_at > returned_at &&
      now - timed_at < kQuietAfter) {
    return slow.times >= 2 * kDivertsAt
               ? as(Outcome::Crawls, "requests take ten times as long as usual")
               : as(Outcome::Slow, "requests take far longer than usual");
  }
  if (stands) return as(Outcome::NoProgress, "it has requests and answers none, and its peers do");
  if (!in_traffic || table.ended_at() <= returned_at || now - table.ended_at() >= kQuietAfter) {
    return as(Outcome::Nothing, "no request that tells something has ended there lately");
  }
  const double failed = newest_failed_share(table);
  if (failed >= 0.9)
    return as(Outcome::BadStatus, "nearly all requests fail here, and at its peers too");
  if (failed >= 0.5)
    return as(Outcome::Nothing,
              "half of the requests fail here, and no peer shows whose fault it is");
  return as(Outcome::Pass, "");
}

}  // namespace fettle::core
