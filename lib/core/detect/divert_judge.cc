#include "core/detect/divert_judge.h"

#include <algorithm>

namespace fettle::core {
namespace {

/// So many clients fail only if the node does.
constexpr std::size_t kManyClients = 3;
/// A request may have been on its way while the load balancer was changed.
constexpr Duration kOnItsWay = std::chrono::seconds(1);

Duration doubled(Duration first, std::uint32_t times) {
  constexpr std::uint32_t kTimesMax = 8;
  return std::min(first * (1U << std::min(times, kTimesMax)), DivertJudge::kHoldMax);
}

/// The node has a canary, and the one that was sent `since` has had no result yet.
bool is_outstanding(const CanaryResults::Finding& canary, Time since, Time at) {
  return canary.ended < since && canary.ended.ns != 0 &&
         at - canary.ended < CanaryResults::kValidFor;
}

}  // namespace

void DivertJudge::watch(const std::map<std::string, std::string>& servers, bool diverts) {
  diverts_ = diverts;
  const auto is_known = [&](const auto& entry) {
    const auto known = nodes_.find(entry.second);
    return known != nodes_.end() && known->second.name == entry.first;
  };
  if (servers.size() == nodes_.size() && std::ranges::all_of(servers, is_known)) return;
  std::map<std::string, Node> kept;
  std::set<std::string> names;
  for (const auto& entry : servers) {
    const auto& [node, server] = entry;
    kept.emplace(server, is_known(entry) ? nodes_.at(server) : Node{.name = node});
    names.insert(server);
  }
  nodes_ = std::move(kept);
  standstills_.watch(names);
  streaks_.watch(names);
  canaries_.watch(names);
}

void DivertJudge::take(const DirectorLook& look, bool logged, Time began, Time now) {
  logged_ = logged;
  sticky_ = look.sticky;
  costly_ = look.costly;
  standstills_.take(look, logged, began, now);
  for (auto& [server, node] : nodes_) {
    const auto found = look.servers.find(server);
    node.in_traffic = found != look.servers.end() && found->second.view.sends;
    node.running = found == look.servers.end() ? 0 : found->second.running;
    node.may_run = !look.counts_running || (found != look.servers.end() && found->second.may_run);
    node.backup = found != look.servers.end() && found->second.view.backup;
    node.steered = found != look.servers.end() && found->second.view.steered;
    const bool diverted = node.in_traffic && found->second.view.diverted;
    if (diverted && node.cause != DivertCause::None && !node.diverted_since) {
      node.diverted_since = now;
    }
    if (!diverted) node.diverted_since.reset();
    const bool stands = standstills_.standing(server) > 0;
    node.stands_since = stands ? std::optional(node.stands_since.value_or(now)) : std::nullopt;
    if (!logged) node.slow = standstills_.slow_in_a_row(server);
    node.drained = node.diverted_since && (node.drained || (node.running == 0 && !node.may_run));
  }
  suspects_ = false;
  for (auto& [server, node] : nodes_) review(server, node, now);
}

void DivertJudge::ended(const std::string& server, EndedRequest request,
                        std::optional<bool> crawled, Time at) {
  const auto found = nodes_.find(server);
  if (found == nodes_.end() || (logged_ && !request.speaks)) return;
  Node& node = found->second;
  if (!logged_) request.client = 0;  // counters do not tell clients apart
  if (logged_ && request.ending == Ending::Whole) {
    standstills_.completed(server, request.streamed, at);
  }
  if (crawled) node.slow = *crawled ? node.slow + 1 : 0;
  if (node.cause == DivertCause::None) {
    constexpr double kWeight = 0.1;
    overload_ += ((is_overload(request) ? 1 : 0) - overload_) * kWeight;
  }
  const bool failed = streaks_.ended(server, request, at);
  const bool later = node.diverted_since && at - request.took > *node.diverted_since + kOnItsWay;
  if (failed && later && !node.steered && (logged_ || node.drained)) node.leaked = true;
  if (canaries_.ended(server, request, at)) wanted_.try_emplace(node.name, std::chrono::seconds(1));
  if (logged_) review(server, node, at);  // counted requests come with a poll, which reviews all
}

void DivertJudge::probed(const std::string& server, const Sample& sample, Outcome counted) {
  const auto found = nodes_.find(server);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  // Its port is closed: what fails after the next start is another process.
  if (sample.from == From::Each && counted == Outcome::Refused) node.restarted = true;
  if (!canaries_.probed(server, sample, counted)) return;
  if (counted == Outcome::Pass) node.canary_refuted = false;
  const Time at = sample.at + sample.latency;
  if (node.waited > Duration{0} && node.cause == DivertCause::None &&
      canaries_.of(server, at).says == Says::Passes) {
    const Duration before = at < node.pardoned_until ? node.pardoned : Duration{0};
    node.pardoned = std::min(2 * (before + std::exchange(node.waited, {})), kPardonMax);
    node.pardoned_until = at + kHoldMax;
  }
  review(server, node, at);
}

void DivertJudge::doubted(const std::string& server, Time at) {
  const auto found = nodes_.find(server);
  if (found == nodes_.end()) return;
  canaries_.doubted(server, at);
  review(server, found->second, at);
}

void DivertJudge::overruled(const std::string& server, Time at) {
  const auto found = nodes_.find(server);
  if (found == nodes_.end()) return;
  found->second.paused_until = at + kPauseAfterOperator;
  end(server, found->second, at);
}

void DivertJudge::review(const std::string& server, Node& node, Time at) {
  review_stall(server, node, at);
  if (node.conviction != Conviction::Stalled) review_conviction(server, node, at);
  if (node.cause != DivertCause::None) {
    if (is_acquitted(server, node, at)) {
      streaks_.acquit(server, at);
      end(server, node, at);
      node.returned.reset();
    } else if (overloads_peers(server, node, at)) {
      node.paused_until = at + kPauseAfterOverload;
      end(server, node, at);
    } else if (!node.in_traffic || is_over(server, node, at)) {
      end(server, node, at);
    }
  }
  // Users' failures say more than a canary's: they rule out a trial, and can convict.
  const bool open = node.cause == DivertCause::None || node.cause == DivertCause::Canary;
  if (open && node.in_traffic && at >= node.paused_until) {
    const DivertCause cause = find_cause(server, node, at);
    const bool stronger = node.cause == DivertCause::None || cause == DivertCause::Failures;
    if (cause != DivertCause::None && stronger) suspect(server, node, cause, at);
  }
  if (node.cause == DivertCause::None && node.conviction != Conviction::Stalled) return;
  suspects_ = true;
  if (diverts_) call_canary(server, node, at);
}

/// Twice the evidence where a diversion costs more: warm caches, or a request at a reload.
DivertCause DivertJudge::find_cause(const std::string& server, const Node& node, Time at) const {
  const std::uint32_t times = sticky_ || costly_ ? 2 : 1;
  const Streak* streak = streaks_.suspicious(server, at);
  // A node that refuses requests while it works on others is only full.
  const bool full = streak != nullptr && streak->unavailable && !streak->only_not_found &&
                    node.running > 0 && standstills_.standing(server) == 0;
  if (streak != nullptr && streak->fresh >= 2 * times && !full) return DivertCause::Failures;
  const bool pardoned =
      at < node.pardoned_until && at - node.stands_since.value_or(at) < node.pardoned;
  if (standstills_.standing(server) >= kStanding * times && !pardoned && !peers_stand(server)) {
    return DivertCause::Waiting;
  }
  if (node.slow >= kSlowInARow * times) return DivertCause::Slow;
  const CanaryResults::Finding canary = canaries_.of(server, at);
  const bool error = canary.says == Says::Error && !node.canary_refuted;
  return error || canary.says == Says::Wrong ? DivertCause::Canary : DivertCause::None;
}

/// Requests stand at most of the peers too: the cause is common, or this host stood still.
bool DivertJudge::peers_stand(const std::string& server) const {
  std::size_t peers = 0, standing = 0;
  for (const auto& [other, node] : nodes_) {
    if (other == server || !node.in_traffic || node.diverted_since || node.backup) continue;
    ++peers;
    if (standstills_.standing(other) > 0) ++standing;
  }
  return peers == 0 || standing * 2 > peers;
}

void DivertJudge::suspect(const std::string& server, Node& node, DivertCause cause, Time at) {
  if (node.cause == DivertCause::None) {
    // A node that was well after its last pause is not held out beyond the end of this one.
    const bool pauses = cause == DivertCause::Waiting && at < node.pardoned_until;
    const bool relapse = node.returned && at - *node.returned < kRelapseWithin && !pauses;
    node.relapses = relapse ? node.relapses + 1 : 0;
    node.since = at;
    node.leaked = false;
  }
  node.cause = cause;
  if (cause == DivertCause::Failures) streaks_.suspect(server, at);
  news_ = news_ || diverts_;
}

void DivertJudge::end(const std::string& server, Node& node, Time at) {
  if (const auto diverted = std::exchange(node.diverted_since, std::nullopt)) {
    node.returned = at;
    if (at - node.since >= kFirstHold) node.tested = at;
  }
  if (node.cause != DivertCause::None) {
    node.waited = node.cause == DivertCause::Waiting && serves_again(server, node) ? at - node.since
                                                                                   : Duration{0};
  }
  if (node.cause == DivertCause::Canary) {
    node.canary_refuted = canaries_.of(server, at).says == Says::Error;
  }
  if (node.cause == DivertCause::Waiting || node.cause == DivertCause::Slow)
    standstills_.excuse(server);
  streaks_.let_through(server);
  node.slow = 0;
  news_ = news_ || (diverts_ && node.cause != DivertCause::None);
  node.cause = DivertCause::None;
}

/// Users' requests no longer show the fault.
bool DivertJudge::serves_again(const std::string& server, const Node& node) const {
  if (node.cause == DivertCause::Failures) {
    const Streak* streak = streaks_.longest(server);
    return streak == nullptr || !streak->suspected;
  }
  if (node.cause == DivertCause::Waiting) {
    return standstills_.standing(server) == 0 && standstills_.alive_at(server) > node.since;
  }
  return node.cause == DivertCause::Slow && node.slow == 0;
}

bool DivertJudge::is_over(const std::string& server, const Node& node, Time at) const {
  const CanaryResults::Finding canary = canaries_.of(server, at);
  const Duration age = at - node.since;
  const bool serves = serves_again(server, node);
  if (serves && !node.diverted_since) return true;
  if (node.cause == DivertCause::Canary && canary.says < Says::Error) return true;
  if (node.diverted_since && node.relapses > 0 && age < doubled(kFirstHold, node.relapses - 1)) {
    return false;
  }
  const bool trial = age >= doubled(kFirstHold, node.relapses);
  if (node.cause == DivertCause::Canary) return canary.says == Says::Error && trial;
  if (node.cause == DivertCause::Failures && serves) return true;
  const bool refuted = node.canary_refuted && node.cause != DivertCause::Failures;
  const bool awaited =
      node.cause == DivertCause::Waiting && !serves && is_outstanding(canary, node.since, at);
  if ((canary.says == Says::Nothing && !awaited) || refuted) return serves || trial;
  if (age >= kHoldMax && canary.says != Says::Late) return true;
  if (canary.began < node.since) {
    constexpr Duration kOverdue = std::chrono::seconds(90);
    if (trial && age >= kOverdue) return true;
    // A canary that takes seconds would keep a node out that has long been well. After a relapse
    // it must decide: the responses of a node that creeps move too.
    constexpr Duration kQuick = std::chrono::milliseconds(500);
    return serves && canary.usual > kQuick && !costly_ && node.relapses == 0;
  }
  // The requests that still creep there are trial enough, and a reload makes them uncounted.
  const bool creeps = (costly_ || node.relapses > 0) && node.running > 0;
  if (canary.says == Says::Slow) return node.cause == DivertCause::Failures || (trial && !creeps);
  return canary.says == Says::Passes;
}

bool DivertJudge::overloads_peers(const std::string& server, const Node& node, Time at) const {
  constexpr double kOverloaded = 0.25;
  if (!node.diverted_since || node.cause == DivertCause::Canary) return false;
  const bool completes =
      node.cause == DivertCause::Failures
          ? serves_again(server, node)
          : standstills_.alive_at(server) > std::max(node.since, at - kRelapseWithin);
  return completes && (overload_ >= kOverloaded || peers_stand(server));
}

bool DivertJudge::is_acquitted(const std::string& server, const Node& node, Time at) const {
  const Streak* streak = streaks_.longest(server);
  if (node.cause != DivertCause::Failures || streak == nullptr) return false;
  if (canaries_.of(server, at).says >= Says::Error) return false;
  constexpr double kBeyondChance = 3;
  const bool moved = double(streak->moved) >= 1 + (kBeyondChance * streak->expected);
  return moved || (node.leaked && streak->clients.size() < kManyClients);
}

Conviction DivertJudge::find_conviction(const std::string& server, const Node& node,
                                        Time at) const {
  const Streak* streak = node.cause == DivertCause::Failures ? streaks_.longest(server) : nullptr;
  if (streak == nullptr || !streak->suspected || is_acquitted(server, node, at)) {
    return Conviction::None;
  }
  // Behind a gateway all users have one address. Where they stick, one may be alone at this node.
  const bool many = streak->clients.size() >= kManyClients;
  if (!many && (!streak->clients_served || node.leaked)) return Conviction::None;
  constexpr std::uint32_t kServed = 3, kAfterTrials = 6, kWithoutTrials = 20;
  // It may only be full of long responses.
  const bool busy = node.running > 0 || node.may_run;
  const bool works = busy && standstills_.standing(server) == 0;
  if (streak->served < kServed || (streak->unavailable && works)) return Conviction::None;
  const bool failed_again = node.tested && *node.tested > streak->began &&
                            streak->count >= kAfterTrials && (many || !sticky_);
  const CanaryResults::Finding canary = canaries_.of(server, at);
  // A full queue refuses the canary. That does not confirm errors, which may have come by chance.
  const Says confirms = busy && !streak->unavailable ? Says::Error : Says::Refused;
  const bool canary_fails = at - node.since >= kFirstHold && canary.says >= confirms &&
                            canary.says != Says::Late && canary.began >= node.since;
  const bool long_streak =
      many && streak->count >= kWithoutTrials && at - streak->began >= kFirstHold;
  // Errors end at once and good responses late, so at a long queue a few errors make a streak.
  const bool most_fail = streak->count > node.running + streak->shed;
  const bool users_fail = most_fail && (failed_again || long_streak);
  if (!users_fail && !canary_fails) return Conviction::None;
  return streak->unavailable ? Conviction::Unavailable : Conviction::Errors;
}

/// Only where a canary can tell when the node may return.
void DivertJudge::review_stall(const std::string& server, Node& node, Time at) {
  const bool stalled = node.conviction == Conviction::Stalled;
  const bool stands = node.conviction == Conviction::None && node.cause == DivertCause::Waiting &&
                      node.diverted_since && at - node.since >= kStalledAfter &&
                      standstills_.alive_at(server) < node.since;
  if (!stalled && !stands) return;
  const CanaryResults::Finding canary = canaries_.of(server, at);
  const bool waits = is_outstanding(canary, node.since, at) || canary.says == Says::Late;
  constexpr Duration kWorksFor = std::chrono::seconds(16);  // observers take turns at its counters
  const bool is_stalled = waits && (stalled || at - canaries_.worked_at(server) >= kWorksFor);
  if (is_stalled == stalled) return;
  node.conviction = is_stalled ? Conviction::Stalled : Conviction::None;
  news_ = true;
}

/// A conviction lasts while the canary fails too. Else it ends with a good response, with a new
/// process, or after its time: only users' requests can tell then whether the fault is over.
void DivertJudge::review_conviction(const std::string& server, Node& node, Time at) {
  if (node.conviction == Conviction::None) {
    node.conviction = find_conviction(server, node, at);
    if (node.conviction == Conviction::None) return;
    const bool again = node.convictions > 0 && at - node.convicted_at < 2 * kHoldMax;
    node.convictions = again ? node.convictions + 1 : 1;
    node.convicted_at = at;
    node.canary_objected = node.restarted = false;
    news_ = true;
  }
  const Says canary = canaries_.of(server, at).says;
  if (canary >= Says::Refused) {
    node.canary_objected = true;
    return;
  }
  const Streak* streak = streaks_.longest(server);
  const bool recovered =
      streak == nullptr || !streak->suspected || (node.canary_objected && canary != Says::Nothing);
  const bool served_out =
      node.restarted || at - node.convicted_at >= doubled(kFirstSentence, node.convictions - 1);
  // A node that could not leave traffic needs no trial: its requests still fail.
  const bool still_fails = node.in_traffic && !node.diverted_since;
  if (!recovered && (!served_out || still_fails)) return;
  node.conviction = Conviction::None;
  end(server, node, at);
  news_ = true;
}

void DivertJudge::call_canary(const std::string& server, const Node& node, Time at) {
  constexpr Duration kAtOnce = std::chrono::milliseconds(100);
  const CanaryResults::Finding canary = canaries_.of(server, at);
  const bool asked = canary.began >= node.since;
  if (asked && canary.says == Says::Passes) return;
  const bool resumed = node.cause == DivertCause::Waiting && serves_again(server, node) &&
                       standstills_.alive_at(server) > canary.began;
  const Duration pause = std::chrono::seconds(at - node.since < kRelapseWithin ? 1 : 5);
  if (!asked && at - node.since < std::chrono::seconds(1)) {
    wanted_[node.name] = kAtOnce;
  } else if (resumed || !asked || at - canary.ended >= pause) {
    wanted_[node.name] = resumed ? kAtOnce : pause;
  }
}

void DivertJudge::describe(const std::string& server, ServerView& view, Time at) const {
  constexpr Duration kServingFor = std::chrono::minutes(1);
  const Node& node = nodes_.at(server);
  view.serving = node.cause == DivertCause::None && node.conviction == Conviction::None &&
                 at - standstills_.alive_at(server) < kServingFor;
  view.suspected = diverts_ ? node.cause : DivertCause::None;
  view.convicted = node.conviction;
}

std::optional<UsersSay> DivertJudge::say(const std::string& server, Time at) const {
  const auto found = nodes_.find(server);
  if (found == nodes_.end() || !found->second.diverted_since) return std::nullopt;
  const Node& node = found->second;
  const CanaryResults::Finding canary = canaries_.of(server, at);
  const auto saying = [&](Outcome outcome, std::uint64_t unanswered) {
    return UsersSay{outcome, "diverted: " + std::string(in_plain_words(node.cause)), unanswered,
                    node.running};
  };
  if (node.cause == DivertCause::Failures) {
    return canary.says >= Says::Error ? std::optional(saying(Outcome::BadStatus, 0)) : std::nullopt;
  }
  if (node.cause == DivertCause::Canary || at - node.since < kFirstHold) return std::nullopt;
  if (canary.crawls && canary.began >= node.since) return saying(Outcome::Crawls, 0);
  const bool stands =
      standstills_.standing(server) > 0 && standstills_.alive_at(server) < node.since;
  return stands ? std::optional(saying(Outcome::NoProgress, node.running)) : std::nullopt;
}

}  // namespace fettle::core
