#include "core/detect/outage/outage_judge.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "core/detect/activity/waiting_parts.h"

namespace fettle::core {
namespace {

constexpr Duration kOutageMinute = RequestLedger::kSpread;

bool any_node(const ServiceRecord& service, const auto& is_so) {
  return std::ranges::any_of(service.nodes.all(),
                             [&](const auto& node) { return is_so(*node.second); });
}

/// Of those that get traffic.
bool most_nodes(const ServiceRecord& service, const auto& is_so) {
  int more = 0;
  for (const auto& [name, node] : service.nodes.all()) {
    if (node->balancer.gets_traffic) more += is_so(*node) ? 1 : -1;
  }
  return more > 0;
}

/// Such nodes accept each job, so their responses show nothing.
bool queues_stall(const ServiceRecord& service) {
  return most_nodes(service, [](const WorkRecord& node) { return node.activity.queue_stalls; });
}

/// Held requests follow a passed canary to the node, and one of them may hang it again. So that
/// canary ends no outage until the node shows life with them.
bool held_requests_wait(const ServiceRecord& service) {
  return service.balancer().held > 0 || any_node(service, [&](const WorkRecord& node) {
           return node.balancer.gets_traffic && node.balancer.running > 0 &&
                  node.lived_at() <= service.balancer().released_at;
         });
}

/// A request waits, or a probe fails at a node in traffic.
bool is_service_in_doubt(const ServiceRecord& service) {
  return service.balancer().held > 0 || any_node(service, [](const WorkRecord& node) {
           const bool probes_fail = node.probes.canary_fails || node.probes.health_fails();
           return node.waiting() > 0 || (node.balancer.gets_traffic && probes_fail);
         });
}

Time canary_served_at(const ServiceRecord& service) {
  return service.ledger().newest(RequestLedger::Entry::CanaryPassed);
}

Time silent_since(const WorkRecord& node) {
  return std::max(node.assessment.since, node.lived_at());
}

/// The entries of the last minute that came after the node's newest sign of life.
std::int64_t in_silence(const WorkRecord& node, RequestLedger::Entry entry, Time now) {
  return node.ledger.count(entry, std::max(node.lived_at(), now - kOutageMinute));
}

/// Users or canaries of this host have waited there for kSilenceCountsAfter. Counters show that
/// only up to when they were read.
bool keeps_waiting(const WorkRecord& node, Time now) {
  using enum RequestLedger::Entry;
  const Time known = node.has_counters(now) ? node.counters.read_at() : now;
  return silent_since(node) <= known - OutageJudge::kSilenceCountsAfter &&
         node.waiting() + in_silence(node, GivenUp, now) + in_silence(node, CanaryLate, now) > 0;
}

/// Else the node may be writing one long response. The gateway's generous estimate for a large
/// prompt outweighs counters that stand, but only for a while, or the alert would come late.
bool fails_waiting_requests(const WorkRecord& node, bool at_gateway, Time now) {
  constexpr Duration kPromptExcusesFor = std::chrono::seconds(75);
  const Assessment& found = node.assessment;
  const Duration silence = now - silent_since(node);
  return found.state == Assessment::State::Hung || found.requests.stall || found.is_blocked ||
         (found.counters.stall && (!at_gateway || silence >= kPromptExcusesFor)) ||
         silence >= node.balancer.hang_after;
}

/// Its requests wait in vain, however few they are. A proxy is idle while its engine works, so
/// without a canary only a pile of requests can tell.
bool is_hopeless_at(const WorkRecord& node, Time now) {
  if (node.waiting() == 0) return false;
  const ProcessActivity& activity = node.activity;
  const bool piles_up = node.waiting() >= RequestLedger::kLostMin && node.lived_at() != Time{} &&
                        node.probes.canary_passed_at == Time{};
  const bool is_idle = activity.idle_for >= OutageJudge::kSilenceCountsAfter && !node.prepares() &&
                       (piles_up || !activity.may_be_proxy) &&
                       now - activity.read_at < kOutageMinute;
  const Time since = std::max(silent_since(node), node.balancer.progress.newest().trickled);
  const Duration overdue = now - since - node.balancer.served.usual_wait(since);
  return overdue >= (is_idle || node.is_stuck() ? kOutageMinute : node.balancer.hang_after);
}

/// Its processes compile or load. Beside a GPU that cannot be read, a stuck load shows only in
/// that the CPU rests, and the canary finds no model.
bool gets_ready(const WorkRecord& node) {
  return node.prepares() || (node.balancer.pauses.unloaded_at > silent_since(node) &&
                             node.assessment.report.signs.contains(ActivitySign::CpuRests));
}

/// Clients may give up behind one long response, or cancel a batch together.
bool may_excuse_giving_up(const WorkRecord& node) {
  constexpr Duration kTogetherWithin = std::chrono::seconds(5);
  using enum RequestLedger::Entry;
  const Time since = silent_since(node);
  const bool first_still_runs =
      node.waiting() > 0 && node.balancer.progress.waits().open_since <= since + kTogetherWithin;
  return first_still_runs ||
         node.ledger.newest(GivenUp) - kTogetherWithin <= node.ledger.oldest(GivenUp, since);
}

}  // namespace

void OutageJudge::Tally::add_failed(const RequestLedger& ledger, RequestLedger::Entry entry,
                                    Time now) {
  const std::int64_t count = ledger.count(entry, now - kOutageMinute);
  if (count == 0) return;
  failed += count;
  failing_for = std::max(failing_for, now - ledger.oldest(entry, now - kOutageMinute));
}

void OutageJudge::Tally::add_still(const WorkRecord& node, bool at_gateway, bool with_canaries,
                                   Time now) {
  using enum RequestLedger::Entry;
  const Duration silence = now - silent_since(node);
  still_for = std::min(still_for.value_or(silence), silence);
  const bool waits_in_vain = is_hopeless_at(node, now);
  is_hopeless = is_hopeless || waits_in_vain;
  const bool fails = waits_in_vain || fails_waiting_requests(node, at_gateway, now);
  const bool holds_all_up = gets_ready(node) && silence >= kOutageMinute && served == 0;
  if (holds_all_up || fails) {
    still += std::min(node.waiting(), std::int64_t(node.balancer.progress.waits().lasting));
    if (served == 0) still += node.elsewhere.waiting();
  }
  if (fails || !may_excuse_giving_up(node)) still += in_silence(node, GivenUp, now);
  if (with_canaries) still += in_silence(node, CanaryLate, now);
}

OutageJudge::Tally OutageJudge::tally(const ServiceRecord& service, Time now) {
  using enum RequestLedger::Entry;
  const RequestLedger& ledger = service.ledger();
  const Time minute_ago = now - kOutageMinute;
  Tally all{.served = ledger.count(Whole, minute_ago) + ledger.count(CanaryPassed, minute_ago)};
  for (const auto entry : {Failed, Unsaved, Unlogged}) all.add_failed(ledger, entry, now);
  served_at_ = std::max(served_at_, ledger.newest(Whole));
  // A failing node gets extra canaries, so these count only while they fail at most nodes.
  const bool canaries_count =
      most_nodes(service, [](const WorkRecord& node) { return node.probes.canary_fails; });
  std::vector<const WorkRecord*> silent;
  for (const auto& [name, node] : service.nodes.all()) {
    all.canary_failed_at = std::max(all.canary_failed_at, node->ledger.newest(CanaryFailed));
    if (canaries_count && node->balancer.gets_traffic)
      all.add_failed(node->ledger, CanaryFailed, now);
    if (keeps_waiting(*node, now)) {
      silent.push_back(node.get());
    } else {
      all.served += node->ledger.count(Begun, minute_ago);
      served_at_ = std::max(served_at_, node->ledger.newest(Begun));
    }
  }
  for (const WorkRecord* node : silent) {
    // What is left at an isolated node is no outage while the others serve.
    const bool gets_traffic = node->balancer.gets_traffic;
    if (gets_traffic || all.served == 0)
      all.add_still(*node, service.balancer().is_gateway, canaries_count && gets_traffic, now);
  }
  add_held(service, all, now);
  return all;
}

/// Requests that wait for a node count a minute after the time that is usual for that.
void OutageJudge::add_held(const ServiceRecord& service, Tally& all, Time now) {
  const ServiceRecord::Balancer& balancer = service.balancer();
  const std::optional<Duration> usual = balancer.usual_hold;
  if (usual && now - balancer.held_since < *usual + (kOutageMinute - kTimeToRepair))
    hold_usual_until_ = now;
  const Duration held_for = now - std::max({balancer.held_since, served_at_, hold_usual_until_});
  if (balancer.held == 0 || held_for < kTimeToRepair) return;
  all.still += balancer.held;
  all.still_for = std::max(all.still_for.value_or(held_for), held_for);
  const auto is_up = [](const WorkRecord& node) {
    return (node.balancer.gets_traffic && !node.counters.is_asleep()) || node.balancer.running > 0;
  };
  if (held_for >= kOutageMinute && !any_node(service, is_up)) all.is_hopeless = true;
}

OutageJudge::Outage OutageJudge::find_outage(const ServiceRecord& service, const Tally& all,
                                             Time now) const {
  if (queues_stall(service))
    return {{"jobs wait in a queue, and nothing works on them"}, Outage::By::Queue, kOutageMinute};
  const RequestLedger::Sum minute{.served = all.served, .lost = all.failed + all.still};
  // A canary that passes speaks for the users only if it saw their fault.
  const bool canary_saw = now - all.canary_failed_at < kOutageMinute;
  const Time good_at = std::max(served_at_, canary_saw ? canary_served_at(service) : Time{});
  const bool goes_on = good_at - bad_at_ < std::chrono::seconds(1);
  const bool most = minute.lost > minute.served;
  const bool lasts = (all.still > 0 || all.failing_for >= kTimeToRepair) && goes_on;
  if (minute.lost >= (all.is_hopeless ? 1 : RequestLedger::kLostMin) && most && lasts) {
    return {.harm = {minute.in_words() + " failed or stood still within a minute",
                     service.errors().commonest(now - kOutageMinute)},
            .age = std::max(all.failing_for, all.still_for.value_or(Duration{0}))};
  }
  if (std::string starves = starvation_.finding(service, now); !starves.empty()) {
    // A dead model is no overload.
    const bool has_dead_part = any_node(service, [now](const WorkRecord& node) {
      return !find_waiting_parts(node, now).suspected.empty();
    });
    return {{std::move(starves)},
            Outage::By::Starvation,
            starvation_.age(now),
            has_dead_part ? "" : Starvation::advice(service, now)};
  }
  const RequestLedger& ledger = service.ledger();
  const bool is_own = ledger.lasts(ledger.streak());
  const auto streak = is_own ? ledger.streak() : service.joint_streak.find(ledger);
  if (!streak || ledger.lost_at() < lapsed_at_) return {};
  return {{std::to_string(streak->lost) + " requests in a row failed or got nothing",
           service.errors().commonest(streak->first_loss)},
          is_own ? Outage::By::Streak : Outage::By::JointStreak,
          std::min(now - std::max(streak->first_loss, lapsed_at_), RequestLedger::kKeptFor)};
}

bool OutageJudge::is_over(const ServiceRecord& service, const Tally& all, Time now) const {
  const RequestLedger& ledger = service.ledger();
  if (queues_stall(service)) return false;
  if (outage_.by == Outage::By::Queue) return true;
  if (outage_.by == Outage::By::Starvation && !starvation_.is_over(service, now)) return false;
  if (outage_.by == Outage::By::Streak && ledger.lasts(ledger.streak())) return false;
  if (outage_.by == Outage::By::JointStreak) {
    if (service.joint_streak.served_at() > ledger.lost_at()) return true;
    if (service.joint_streak.find(ledger)) return false;
  }
  const std::int64_t bad = all.failed + all.still;
  const bool users_failed = now - failed_at_ < kOutageMinute;
  const bool canary_counts = !users_failed && !held_requests_wait(service);
  const Time good_at = std::max(served_at_, canary_counts ? canary_served_at(service) : Time{});
  const bool few_fail = good_at > bad_at_ - kOverAfter && all.served > 0 && all.served >= 2 * bad;
  return few_fail || good_at - bad_at_ >= kOverAfter;
}

Time OutageJudge::last_trouble(const ServiceRecord& service) const {
  return std::max({bad_at_, in_doubt_at_, service.ledger().lost_at()});
}

/// The streak of losses stays, so one more makes the outage present again.
void OutageJudge::lapse(ServiceRecord& service, Time now) {
  const Time ended = last_trouble(service);
  if (std::max(canary_served_at(service), service.ledger().served_at()) <= ended) {
    lesser_.keep_unproven(
        {outage_.harm.clause + ", and no user has tried since", outage_.harm.error});
  }
  lapsed_at_ = now;
  lapsed_after_ = now - ended;
  outage_ = {};
  starvation_.clear();
  service.parts.forget_losses();
}

void OutageJudge::end(ServiceRecord& service) {
  outage_ = {};
  starvation_.clear();
  service.forget_losses();
  service.parts.forget_losses();
}

std::optional<Duration> OutageJudge::lapsed_after(Time now) const {
  // It must not shorten the downtime of a later outage.
  const bool is_news =
      now - lapsed_at_ < kOverAfter && std::max(bad_at_, in_doubt_at_) < lapsed_at_;
  return is_news ? std::optional(lapsed_after_) : std::nullopt;
}

const std::string& OutageJudge::judge(ServiceRecord& service, Time now) {
  if (service.balancer().paused) {
    *this = {};
    for (const auto& [name, part] : service.parts.all()) service.parts.report(name, false);
    end(service);
    return outage_.harm.clause;
  }
  starvation_.follow(service);
  const Tally all = tally(service, now);
  failed_at_ = std::max(failed_at_, service.failed_at());
  const bool users_failed = now - failed_at_ < kOutageMinute;
  bad_at_ = std::max({bad_at_, failed_at_, users_failed ? Time{} : all.canary_failed_at});
  if (all.still > 0) bad_at_ = now;
  if (queues_stall(service) || is_service_in_doubt(service)) in_doubt_at_ = now;
  if (outage_.harm.clause.empty()) {
    outage_ = find_outage(service, all, now);
  } else if (is_over(service, all, now)) {
    end(service);
  } else if (now - last_trouble(service) >= kLapsesAfter) {
    lapse(service, now);
  }
  service.has_outage = !outage_.harm.clause.empty();
  if (!service.has_outage) lesser_.judge(service, now);
  return outage_.harm.clause;
}

}  // namespace fettle::core
