#include "core/detect/outage/outage_judge.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

/// By how much a counter has grown; 0 if it was reset.
std::int64_t growth_of(std::uint64_t before, std::uint64_t now) {
  return static_cast<std::int64_t>(std::max(before, now) - before);
}

bool is_more_than_comments(std::uint64_t bytes, Duration within) {
  const auto seconds = static_cast<std::uint64_t>(within / std::chrono::seconds(1));
  return bytes > OutageJudge::kIdleBytesPerSecond * (seconds + 1);
}

constexpr std::uint16_t kRequestTimeout = 408, kTooManyRequests = 429;

/// As DirectorLook::unanswered counts it.
bool is_error(const EndedRequest& request) {
  constexpr std::uint16_t kFirstServerError = 500;
  return request.ending == Ending::Failed || request.ending == Ending::Cut ||
         request.status >= kFirstServerError;
}

/// Its client waited, got at most a header and comments, and left.
bool was_given_up(const EndedRequest& request) {
  constexpr std::uint64_t kHeaderBytes = 1024;
  const std::uint64_t body = request.bytes - std::min(request.bytes, kHeaderBytes);
  return request.ending == Ending::Left && request.took >= OutageJudge::kPatienceMin &&
         !is_more_than_comments(body, request.took);
}

}  // namespace

void OutageJudge::keep(const std::set<std::string>& nodes) {
  std::erase_if(nodes_, [&](const auto& node) { return !nodes.contains(node.first); });
  for (const std::string& name : nodes) nodes_.try_emplace(name);
}

NodeWork* OutageJudge::node_at(const std::string& server) {
  const auto name = names_.find(server);
  const auto node = name == names_.end() ? nodes_.end() : nodes_.find(name->second);
  return node == nodes_.end() ? nullptr : &node->second;
}

void OutageJudge::probed(const Sample& sample, Outcome counted) {
  const auto found = nodes_.find(sample.node);
  if (found == nodes_.end()) return;
  NodeWork& node = found->second;
  if (!sample.canary && sample.from != From::Each) return node.take_readings(sample);
  if (!sample.canary) {
    node.take_health(sample, counted);
  } else if (counted != Outcome::CannotProbe && counted != Outcome::Nothing) {
    take_canary(node, sample.outcome, sample.at + sample.latency);
    if (counted == Outcome::Pass) parts_.overtaken(sample.at);
  }
  // A probe that passes speaks for rare users only if a probe saw their fault.
  if (counted == Outcome::Refused || (node.canary_fails && sample.canary)) {
    node.is_broken = true;
  } else if (counted == Outcome::Pass && !node.canary_fails &&
             std::exchange(node.is_broken, false)) {
    ledger_.end_streak();
  }
}

void OutageJudge::take_canary(NodeWork& node, Outcome outcome, Time at) {
  const bool passed = outcome == Outcome::Pass || outcome == Outcome::Slow ||
                      outcome == Outcome::Warned || outcome == Outcome::Differs;
  node.canary_fails = !passed && node.canary_has_passed;
  const bool alone = node.counted ? node.running == 0 : node.has_counters(at);
  if (passed) {
    node.canary_has_passed = posts_ = true;
    node.lives(at);
    if (!node.gets_traffic) return;
    passed_canaries_.add(at);
    canary_passed_at_ = at;
  } else if (node.canary_fails && !is_slowness(outcome) && outcome != Outcome::Full) {
    node.failed_canaries.add(at);
    canary_failed_at_ = at;
  } else if (node.canary_fails && alone) {
    // It waited behind no user. Where users cannot be counted, the counters tell if it stood still.
    node.has_work(at);
    node.late_canaries.add(at);
  }
}

void OutageJudge::polled(const DirectorWatch& watch, const DirectorLook& look, bool logged,
                         const std::vector<std::string>& stalled, Time at) {
  if (watch.paused) {
    std::set<std::string> names;
    for (const auto& [name, node] : nodes_) names.insert(name);
    *this = {};
    keep(names);
  }
  hang_after_ = watch.hang_after > Duration{0} ? watch.hang_after : kHangAfter;
  if (servers_ != watch.servers) {
    servers_ = watch.servers;
    names_.clear();
    for (const auto& [name, server] : servers_) names_[server] = name;
  }
  const bool same_process = std::exchange(process_, look.process) == look.process;
  const std::int64_t errors = growth_of(std::exchange(errors_, look.unanswered), look.unanswered);
  take_queue(watch, look, at);
  if (same_process && errors > 0 && !(look.rescues && logged)) {
    unlogged_.add(at, errors);
    if (!logged || unlogged_.count(at) >= kFailedMin) failed_at_ = at;
  }
  for (const auto& [name, server] : servers_) {
    NodeWork* node = node_at(server);
    if (node == nullptr) continue;
    const auto seen = look.servers.find(server);
    if (!same_process) node->counts.reset();
    const bool shown = seen != look.servers.end();
    node->counted =
        shown && look.counts_running && !seen->second.may_run && at >= node->bypassed_until;
    node->running = shown ? static_cast<std::int64_t>(seen->second.running) : 0;
    node->waiting = std::min(node->waiting, node->running);
    if (!shown) continue;
    const ServerLook& there = seen->second;
    node->stalled =
        look.rescues ? std::optional(std::ranges::binary_search(stalled, server)) : std::nullopt;
    node->gets_traffic = there.view.sends && !there.view.diverted &&
                         there.view.admin != ServerAdmin::Drain &&
                         there.view.admin != ServerAdmin::Maint;
    take_counts(*node, there.counts, logged, at);
    if (there.running > 0) node->has_work(at);
    if (there.running > 0 || node->used_at.ns == 0) node->used_at = at;
  }
  if (look.requests && at - listed_ >= kListEvery) take_running(*look.requests, at);
}

/// Requests that wait for a node count a minute after the time that is usual for that.
void OutageJudge::take_queue(const DirectorWatch& watch, const DirectorLook& look, Time at) {
  if (queued_ == 0) {
    queued_since_ = at;
  } else {
    released_at_ = at;
  }
  queued_ = static_cast<std::int64_t>(look.waiting);
  const std::optional<Duration> usual = watch.gateway.usual_hold();
  if (usual && at - queued_since_ < *usual + (RecentCount::kWindow - kTimeToRepair))
    queue_usual_until_ = at;
}

void OutageJudge::take_counts(NodeWork& node, const ServerCounts& counts, bool logged, Time at) {
  const auto before = std::exchange(node.counts, counts);
  if (logged || !before) return;
  const std::int64_t began = growth_of(before->answers, counts.answers);
  const std::int64_t left = growth_of(before->given_up, counts.given_up);
  node.headers.add(at, began - growth_of(before->broken_off, counts.broken_off));
  // Without a log and without counters, a header cannot be told from a response.
  if (began > 0 && !node.has_counters(at)) node.lives(at);
  if (began > 0 && !node.stands_still(at)) served_at_ = at;
  if (began > 0) node.used_at = at;
  if (left > 0) node.has_work(at);
  node.given_up.add(at, left);
}

void OutageJudge::take_running(const RequestsLook& requests, Time at) {
  const Duration between = at - std::exchange(listed_, at);
  const auto before = std::exchange(bytes_, {});
  starvation_.listed(requests.running, at);
  parts_.listed(requests.running, hang_after_, at);
  std::map<const NodeWork*, std::set<std::uint64_t>> waiting;
  for (const RequestLook& request : requests.running) {
    NodeWork* node = node_at(request.server);
    if (node == nullptr || !request.speaks) continue;
    if (!request.client_paced) waiting[node].insert(request.id);
    if (request.answered == 0) continue;  // its first bytes are the header
    bytes_[request.id] = request.answered;
    const auto known = before.find(request.id);
    if (known == before.end()) continue;
    const auto more = static_cast<std::uint64_t>(growth_of(known->second, request.answered));
    if (more > 0) node->grew_at = at;
    if (!is_more_than_comments(more, between)) continue;
    node->lives(at);
    ledger_.end_streak();
  }
  for (auto& [name, node] : nodes_) {
    node.listed(std::move(waiting[&node]), hang_after_, at);
    if (!requests.whole) node.waiting = node.running;
    if (node.waiting == 0) node.rest_unless_abandoned(at);
  }
}

void OutageJudge::ended(const EndedRequest& request, Time at) {
  NodeWork* node = node_at(request.server);
  if (node != nullptr && request.speaks) node->used_at = at;
  const bool error = is_error(request);
  const bool is_full = request.status == kTooManyRequests;
  if (request.is_attempt && (error || is_full || request.overtaken)) return;
  if (error) unlogged_.add(at, -1);
  posts_ = posts_ || request.speaks;
  // A load balancer's own 408 is for a client that sent no request.
  const bool failed = error || is_full || (request.status == kRequestTimeout && node != nullptr);
  if (failed || has_starved(request)) {
    take_loss({.server = request.server,
               .result = failed ? Rescue::Lost : Rescue::Unserved,
               .origin = request.origin,
               .speaks = request.speaks,
               .model = request.model,
               .status = request.status},
              at);
  }
  if (failed) {
    if (counts(request.speaks)) failed_.add(failed_at_ = at);
    return;
  }
  const bool is_whole = request.ending == Ending::Whole;
  const bool is_served =
      is_whole || (request.ending == Ending::Left && request.is_attempt && request.bytes > 0);
  if (is_served) parts_.served(request, at);
  if (!counts(request.speaks)) return;
  if (is_served) {
    starvation_.served(request, at);
    ledger_.served(at);
    repeats_.served(request);
  }
  if (is_whole) served_.add(served_at_ = at);
  if (node == nullptr) return;
  if (is_whole) {
    node->lives(at);
    node->usual_wait.add(seconds_in(request.streamed ? request.first_token : request.took), at);
  } else if (was_given_up(request)) {
    node->has_work(at - request.took);
    node->given_up.add(at);
  }
}

/// A fatal request is refused while the service is healthy.
void OutageJudge::rescued(const RescuedRequest& request, Time at) {
  if (is_saved(request.result) || request.result == Rescue::Ended ||
      request.result == Rescue::Refused)
    return;
  // A repeat begins no outage, but it shows that one goes on.
  if (repeats_.repeats(request, at) && outage_.harm.clause.empty()) return;
  take_loss(request, at);
  const bool only_waited = request.result == Rescue::Unserved && request.server.empty();
  if (counts(request.speaks) && !only_waited) failed_.add(failed_at_ = at);
}

bool OutageJudge::counts(bool speaks) const { return speaks || !posts_; }

void OutageJudge::take_loss(const RescuedRequest& request, Time at) {
  parts_.lost(request, at);
  if (!counts(request.speaks)) return;
  ledger_.lost(at);
  user_errors_.add({request.status, request.error}, request.identity, at);
  if (request.result == Rescue::Unserved) starvation_.gave_up(at);
}

bool OutageJudge::needs_requests(Time now) const {
  return now - listed_ >= kListEvery && std::ranges::any_of(nodes_, [now](const auto& entry) {
           const NodeWork& node = entry.second;
           return node.silent_since && now - *node.silent_since >= 2 * kListEvery;
         });
}

OutageJudge::Tally OutageJudge::tally(Time now) const {
  Tally all{.served = served_.count(now) + passed_canaries_.count(now)};
  const auto add_failed = [&](const RecentCount& failed) {
    all.failed += failed.count(now);
    if (failed.count(now) > 0) all.failing_for = std::max(all.failing_for, failed.age(now));
    all.old = all.old || failed.count(now) > failed.count(now, kTimeToRepair);
  };
  add_failed(failed_);
  add_failed(unlogged_);
  // A failing node gets extra canaries, so these count only while they fail at most nodes.
  int failing = 0;
  for (const auto& [name, node] : nodes_) {
    if (node.gets_traffic) failing += node.canary_fails ? 1 : -1;
    if (!node.stands_still(now)) all.served += node.headers.count(now);
  }
  for (const auto& [name, node] : nodes_) {
    const bool canaries_count = node.gets_traffic && failing > 0;
    if (canaries_count) add_failed(node.failed_canaries);
    // What is left at an isolated node is no outage while the others serve.
    const bool spared = !node.gets_traffic && all.served > 0;
    if (!node.stands_still(now) || spared) continue;
    const Duration silent_for = now - node.silent_since.value_or(now);
    all.still_for = std::min(all.still_for.value_or(silent_for), silent_for);
    const bool holds_all_up =
        node.prepares && silent_for >= RecentCount::kWindow && all.served == 0;
    const bool is_hopeless = node.is_hopeless(now, hang_after_);
    all.is_hopeless = all.is_hopeless || is_hopeless;
    const bool hung = holds_all_up || is_hopeless || node.hangs(now, hang_after_);
    if (hung) all.still += node.waiting;
    if (hung || !node.first || node.first->empty()) all.still += node.given_up.count(now);
    if (canaries_count) all.still += node.late_canaries.count(now);
  }
  add_queue(all, now);
  return all;
}

void OutageJudge::add_queue(Tally& all, Time now) const {
  const Duration queued_for = now - std::max({queued_since_, served_at_, queue_usual_until_});
  if (queued_ == 0 || queued_for < kTimeToRepair) return;
  all.still += queued_;
  all.still_for = std::max(all.still_for.value_or(queued_for), queued_for);
  const auto is_up = [](const auto& one) {
    return one.second.gets_traffic || one.second.running > 0;
  };
  if (queued_for >= RecentCount::kWindow && std::ranges::none_of(nodes_, is_up))
    all.is_hopeless = true;
}

/// Such nodes accept each job, so their responses show nothing.
bool OutageJudge::queues_stall() const {
  int stalled = 0;
  for (const auto& [name, node] : nodes_) {
    if (node.gets_traffic) stalled += node.queue_stalls ? 1 : -1;
  }
  return stalled > 0;
}

OutageJudge::Outage OutageJudge::find_outage(const Tally& all, Time now) const {
  if (queues_stall())
    return {{"jobs wait in a queue, and nothing works on them"},
            Outage::By::Queue,
            RecentCount::kWindow};
  const RequestLedger::Sum minute{.served = all.served, .lost = all.failed + all.still};
  // A canary that passes speaks for the users only if it saw their fault.
  const bool canary_saw = now - canary_failed_at_ < RecentCount::kWindow;
  const Time good_at = std::max(served_at_, canary_saw ? canary_passed_at_ : Time{});
  const bool goes_on = good_at - bad_at_ < std::chrono::seconds(1);
  const bool most = minute.lost > minute.served;
  const bool lasts = (all.still > 0 || all.old) && goes_on;
  if (minute.lost >= (all.is_hopeless ? 1 : kFailedMin) && most && lasts) {
    return {.harm = {minute.in_words() + " failed or stood still within a minute",
                     user_errors_.commonest(now - RecentCount::kWindow)},
            .age = std::max(all.failing_for, all.still_for.value_or(Duration{0}))};
  }
  if (std::string starves = starvation_.finding(now); !starves.empty())
    return {{std::move(starves)},
            Outage::By::Starvation,
            starvation_.age(now),
            starvation_.advice(now)};
  const RequestLedger::Sum& streak = ledger_.streak();
  if (!ledger_.lasts(streak)) return {};
  return {{std::to_string(streak.lost) + " requests in a row failed or got nothing",
           user_errors_.commonest(streak.first_loss)},
          Outage::By::Streak,
          std::min(now - streak.first_loss, RequestLedger::kKeptFor)};
}

/// Held requests follow a passed canary to the node, and one of them may hang it again. So that
/// canary ends no outage until the node shows life with them.
bool OutageJudge::held_requests_wait() const {
  return queued_ > 0 || std::ranges::any_of(nodes_, [this](const auto& entry) {
           const NodeWork& node = entry.second;
           return node.gets_traffic && node.running > 0 && node.lived_at <= released_at_;
         });
}

bool OutageJudge::is_over(const Tally& all, Time now) const {
  if (queues_stall()) return false;
  if (outage_.by == Outage::By::Queue) return true;
  if (outage_.by == Outage::By::Starvation && !starvation_.is_over(now)) return false;
  if (outage_.by == Outage::By::Streak && ledger_.lasts(ledger_.streak())) return false;
  const std::int64_t bad = all.failed + all.still;
  const bool users_failed = now - failed_at_ < RecentCount::kWindow;
  const bool canary_counts = !users_failed && !held_requests_wait();
  const Time good_at = std::max(served_at_, canary_counts ? canary_passed_at_ : Time{});
  const bool few_fail = good_at > bad_at_ - kOverAfter && all.served > 0 && all.served >= 2 * bad;
  return few_fail || good_at - bad_at_ >= kOverAfter;
}

/// The lost share is no news beside a part that fails. It ends below a twentieth.
void OutageJudge::update_warnings(Time now) {
  constexpr std::int64_t kEndsAtOneIn = 20;
  const bool part_failed = warnings_.size() > warnings_.count("");
  warnings_ = parts_.judge(now);
  if (part_failed && warnings_.empty()) ledger_ = {};
  if (!lost_share_.clause.empty()) {
    const RequestLedger::Sum recent = ledger_.sum(now, RequestLedger::kKeptFor / 2);
    if (recent.lost * kEndsAtOneIn < recent.lost + recent.served) lost_share_ = {};
  } else if (warnings_.empty() && ledger_.loses_a_tenth(now)) {
    const RequestLedger::Sum all = ledger_.sum(now, RequestLedger::kKeptFor);
    lost_share_ = {all.in_words() + " failed or got nothing in 6 minutes",
                   user_errors_.commonest(all.first_loss)};
  }
  if (!lost_share_.clause.empty()) warnings_[""] = lost_share_;
}

const std::string& OutageJudge::judge(Time now) {
  for (auto& [name, node] : nodes_) {
    if (node.running == 0) node.rest_unless_abandoned(now);
  }
  const Tally all = tally(now);
  const bool users_failed = now - failed_at_ < RecentCount::kWindow;
  bad_at_ = all.still > 0
                ? now
                : std::max({bad_at_, failed_at_, users_failed ? Time{} : canary_failed_at_});
  if (outage_.harm.clause.empty()) {
    outage_ = find_outage(all, now);
  } else if (is_over(all, now)) {
    outage_ = {};
    ledger_ = {};
    parts_.forget_losses();
    starvation_.clear();
    failed_.clear();
    unlogged_.clear();
    for (auto& [name, node] : nodes_) node.failed_canaries.clear();
  }
  if (outage_.harm.clause.empty()) update_warnings(now);
  return outage_.harm.clause;
}

std::vector<std::string> OutageJudge::bypassed(Time now) const {
  std::vector<std::string> names;
  for (const auto& [name, node] : nodes_) {
    if (now < node.bypassed_until) names.push_back(name);
  }
  return names;
}

Values OutageJudge::requests_at(const std::string& name, Time now) const {
  const auto node = nodes_.find(name);
  if (node == nodes_.end() || !node->second.counted) return {};
  return {{"requests.running", double(node->second.running)},
          {"requests.idle", std::chrono::floor<std::chrono::seconds>(now - node->second.used_at)}};
}

}  // namespace fettle::core
