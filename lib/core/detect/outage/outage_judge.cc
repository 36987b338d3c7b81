#include "core/detect/outage/outage_judge.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

/// By how much a counter has grown; 0 if it was reset.
std::int64_t growth_of(std::uint64_t before, std::uint64_t now) {
  return static_cast<std::int64_t>(std::max(before, now) - before);
}

bool is_more_than_comments(std::uint64_t bytes, Duration within) {
  const auto seconds = static_cast<std::uint64_t>(within / std::chrono::seconds(1));
  if (FETTLE_MUTANT(outage_comments_are_life)) return bytes > 0;
  return bytes > OutageJudge::kIdleBytesPerSecond * (seconds + 1);
}

constexpr std::uint16_t kTooManyRequests = 429;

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
  if (FETTLE_MUTANT(outage_cancelled_is_given_up)) return request.ending == Ending::Left;
  return request.ending == Ending::Left && request.took >= OutageJudge::kPatienceMin &&
         !is_more_than_comments(body, request.took);
}

}  // namespace

void OutageJudge::Node::lives(Time at) {
  lived_at = at;
  silent_since.reset();
  given_up.clear();
  late_canaries.clear();
  first.reset();
}

void OutageJudge::Node::rest_unless_abandoned(Time now) {
  if (given_up.count(now) + late_canaries.count(now) > 0) return;
  silent_since.reset();
  first.reset();
}

bool OutageJudge::Node::has_counters(Time now) const {
  return read_at && now - *read_at < RecentCount::kWindow;
}

/// Counters prove a standstill only up to when they were read.
bool OutageJudge::Node::stands_still(Time now) const {
  const Time known = read_at && has_counters(now) ? *read_at : now;
  return silent_since && known - *silent_since >= kStandsAfter;
}

bool OutageJudge::Node::hangs(Time now, Duration hang_after) const {
  if (FETTLE_MUTANT(outage_silence_is_a_stall)) return true;
  if (!blocked.empty() && !FETTLE_MUTANT(outage_blocked_health_is_silence)) return true;
  if (now - silent_since.value_or(now) >= hang_after && !FETTLE_MUTANT(outage_no_hang_after))
    return true;
  return FETTLE_MUTANT(outage_gateway_is_not_asked) ? has_counters(now)
                                                    : stalled.value_or(has_counters(now));
}

void OutageJudge::Node::listed(std::set<std::uint64_t> ids, Duration hang_after, Time now) {
  waiting = std::ssize(ids);
  if (!silent_since || FETTLE_MUTANT(outage_queue_behind_long_response_counts)) return;
  if (first && !first->empty() && !hangs(now, hang_after)) given_up.clear();
  if (first) std::erase_if(ids, [this](std::uint64_t id) { return !first->contains(id); });
  first = std::move(ids);
}

void OutageJudge::keep(const std::set<std::string>& nodes) {
  std::erase_if(nodes_, [&](const auto& node) { return !nodes.contains(node.first); });
  for (const std::string& name : nodes) nodes_.try_emplace(name);
}

OutageJudge::Node* OutageJudge::node_at(const std::string& server) {
  const auto name = names_.find(server);
  const auto node = name == names_.end() ? nodes_.end() : nodes_.find(name->second);
  return node == nodes_.end() ? nullptr : &node->second;
}

void OutageJudge::probed(const Sample& sample, Outcome counted) {
  const auto node = nodes_.find(sample.node);
  if (node == nodes_.end()) return;
  if (const auto prepares = reading_in<bool>(sample.readings, kPreparing))
    node->second.prepares = *prepares;
  if (!sample.canary && sample.from == From::Each)
    return take_health(node->second, sample, counted);
  if (!sample.canary) return take_counters(node->second, sample);
  if (counted == Outcome::CannotProbe || counted == Outcome::Nothing) return;
  take_canary(node->second, sample.outcome, sample.at + sample.latency);
}

/// Some servers respond only between two requests, so there a long response blocks it too.
void OutageJudge::take_health(Node& node, const Sample& sample, Outcome counted) {
  constexpr Duration kAtOnce = std::chrono::milliseconds(500);
  if (counted == Outcome::Timeout && node.respond_beside_work.contains(sample.probe)) {
    node.blocked.insert(sample.probe);
  }
  if (sample.outcome != Outcome::Timeout) node.blocked.erase(sample.probe);
  if (counted != Outcome::Pass) return;
  if (sample.latency >= kAtOnce) {
    node.respond_beside_work.erase(sample.probe);
  } else if (node.running > 0) {
    node.respond_beside_work.insert(sample.probe);
  }
}

void OutageJudge::take_counters(Node& node, const Sample& sample) {
  const EngineCounters now = EngineCounters::of(sample);
  if (!now.heartbeat) return;
  if (now.moved_since(std::exchange(node.counters, now)) &&
      !FETTLE_MUTANT(outage_counters_are_no_life))
    node.lives(sample.at);
  node.read_at = sample.at;
}

void OutageJudge::take_canary(Node& node, Outcome outcome, Time at) {
  const bool passed = outcome == Outcome::Pass || outcome == Outcome::Slow ||
                      outcome == Outcome::Warned || outcome == Outcome::Differs;
  node.canary_fails =
      !passed && (node.canary_has_passed || FETTLE_MUTANT(outage_unproven_canary_counts));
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
  } else if (node.canary_fails && (alone || FETTLE_MUTANT(outage_queued_canary_counts))) {
    // It waited behind no user. Where users cannot be counted, the counters tell if it stood still.
    node.has_work(at);
    node.late_canaries.add(at);
  }
}

void OutageJudge::polled(const DirectorWatch& watch, const DirectorLook& look, bool logged,
                         const std::vector<std::string>& stalled, Time at) {
  hang_after_ = watch.hang_after > Duration{0} ? watch.hang_after : kHangAfter;
  if (servers_ != watch.servers) {
    servers_ = watch.servers;
    names_.clear();
    for (const auto& [name, server] : servers_) names_[server] = name;
  }
  const bool same_process = std::exchange(process_, look.process) == look.process;
  const std::int64_t errors = growth_of(std::exchange(errors_, look.unanswered), look.unanswered);
  const auto queued = static_cast<std::int64_t>(watch.gateway.planned_start ? 0 : look.waiting);
  if (std::exchange(queued_, queued) == 0) queued_since_ = at;
  if (same_process && errors > 0 && !(look.rescues && logged) &&
      !FETTLE_MUTANT(outage_unlogged_errors_are_lost)) {
    unlogged_.add(at, errors);
    if (!logged || unlogged_.count(at) >= kFailedMin) failed_at_ = at;
  }
  for (const auto& [name, server] : servers_) {
    Node* node = node_at(server);
    if (node == nullptr) continue;
    const auto seen = look.servers.find(server);
    if (!same_process) node->counts.reset();
    const bool shown = seen != look.servers.end();
    node->counted = shown && look.counts_running && !seen->second.may_run;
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

void OutageJudge::take_counts(Node& node, const ServerCounts& counts, bool logged, Time at) {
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
  std::map<const Node*, std::set<std::uint64_t>> waiting;
  for (const RequestLook& request : requests.running) {
    Node* node = node_at(request.server);
    if (node == nullptr || !request.speaks) continue;
    if (!request.client_paced || FETTLE_MUTANT(outage_idle_connections_wait))
      waiting[node].insert(request.id);
    if (request.answered == 0) continue;  // its first bytes are the header
    bytes_[request.id] = request.answered;
    const auto known = before.find(request.id);
    if (known == before.end()) continue;
    const auto more = static_cast<std::uint64_t>(growth_of(known->second, request.answered));
    if (is_more_than_comments(more, between) && !FETTLE_MUTANT(outage_tokens_are_no_life))
      node->lives(at);
  }
  for (auto& [name, node] : nodes_) {
    node.listed(std::move(waiting[&node]), hang_after_, at);
    if (!requests.whole) node.waiting = node.running;
    if (node.waiting == 0) node.rest_unless_abandoned(at);
  }
}

void OutageJudge::ended(const EndedRequest& request, Time at) {
  Node* node = node_at(request.server);
  if (node != nullptr && request.speaks) node->used_at = at;
  const bool error = is_error(request);
  if (request.is_attempt && (error || request.overtaken) &&
      !FETTLE_MUTANT(outage_failed_attempt_counts))
    return;
  if (error) unlogged_.add(at, -1);
  posts_ = posts_ || request.speaks;
  if (posts_ && !request.speaks && !FETTLE_MUTANT(outage_gets_are_service)) return;
  if (request.ending == Ending::Whole ||
      (request.ending == Ending::Left && request.is_attempt && request.bytes > 0))
    starvation_.served(request, at);
  if (has_starved(request)) starvation_.gave_up(at);
  if (error || (request.status == kTooManyRequests && !FETTLE_MUTANT(outage_full_is_no_failure))) {
    failed_.add(at);
    failed_at_ = at;
  } else if (request.ending == Ending::Whole) {
    served_.add(at);
    served_at_ = at;
    if (node != nullptr) node->lives(at);
  } else if (node != nullptr && was_given_up(request) &&
             !FETTLE_MUTANT(outage_given_up_is_no_failure)) {
    node->has_work(at - request.took);
    node->given_up.add(at);
  }
}

/// A fatal request is refused while the service is well.
void OutageJudge::rescued(const RescuedRequest& request, Time at) {
  if (request.result == Rescue::Unserved) starvation_.gave_up(at);
  if (request.result == Rescue::Ended ||
      (request.result == Rescue::Unserved && request.server.empty()))
    return;
  if (is_saved(request.result) ||
      (request.result == Rescue::Refused && !FETTLE_MUTANT(outage_refused_body_counts)))
    return;
  failed_.add(at);
  failed_at_ = at;
}

bool OutageJudge::needs_requests(Time now) const {
  return now - listed_ >= kListEvery && std::ranges::any_of(nodes_, [now](const auto& entry) {
           const Node& node = entry.second;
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
    if (!node.stands_still(now) || FETTLE_MUTANT(outage_headers_are_service))
      all.served += node.headers.count(now);
  }
  for (const auto& [name, node] : nodes_) {
    const bool canaries_count =
        node.gets_traffic && (failing > 0 || FETTLE_MUTANT(outage_one_nodes_canaries_count));
    if (canaries_count) add_failed(node.failed_canaries);
    // What is left at an isolated node is no outage while the others serve.
    const bool spared =
        !node.gets_traffic && all.served > 0 && !FETTLE_MUTANT(outage_isolated_node_counts);
    if (!node.stands_still(now) || spared) continue;
    const Duration silent_for = now - node.silent_since.value_or(now);
    all.still_for = std::min(all.still_for.value_or(silent_for), silent_for);
    const bool holds_all_up =
        node.prepares && silent_for >= RecentCount::kWindow && all.served == 0;
    const bool hung = holds_all_up || node.hangs(now, hang_after_);
    if (hung) all.still += node.waiting;
    if (hung || !node.first || node.first->empty()) all.still += node.given_up.count(now);
    if (canaries_count) all.still += node.late_canaries.count(now);
  }
  const Duration queued_for = now - std::max(queued_since_, served_at_);
  if (queued_ > 0 && queued_for >= kTimeToRepair && !FETTLE_MUTANT(outage_no_server_is_none)) {
    all.still += queued_;
    all.still_for = std::max(all.still_for.value_or(queued_for), queued_for);
  }
  return all;
}

void OutageJudge::look_for_starvation(Time now) {
  outage_ = starvation_.finding(now);
  starves_ = !outage_.empty();
  if (!starves_) return;
  advice_ = starvation_.advice(now);
  age_when_found_ = starvation_.age(now);
}

const std::string& OutageJudge::judge(Time now) {
  for (auto& [name, node] : nodes_) {
    if (node.running == 0) node.rest_unless_abandoned(now);
  }
  const Tally all = tally(now);
  const std::int64_t bad = all.failed + all.still;
  const bool users_failed = now - failed_at_ < RecentCount::kWindow;
  bad_at_ = all.still > 0
                ? now
                : std::max({bad_at_, failed_at_, users_failed ? Time{} : canary_failed_at_});
  if (outage_.empty()) {
    // A canary that passes speaks for the users only if it saw their fault.
    const bool canary_saw = now - canary_failed_at_ < RecentCount::kWindow;
    const Time good_at = std::max(served_at_, canary_saw ? canary_passed_at_ : Time{});
    const bool goes_on = good_at - bad_at_ < std::chrono::seconds(1);
    const bool enough = bad >= (FETTLE_MUTANT(outage_one_request_is_enough) ? 1 : kFailedMin);
    const bool most = bad > all.served || FETTLE_MUTANT(outage_few_are_most);
    const bool lasts =
        ((all.still > 0 || all.old) && goes_on) || FETTLE_MUTANT(outage_repaired_failures_count);
    if (enough && most && lasts) {
      outage_ = std::to_string(bad) + " of " + std::to_string(bad + all.served) +
                " requests failed or stood still within a minute";
      age_when_found_ = std::max(all.failing_for, all.still_for.value_or(Duration{0}));
    } else {
      look_for_starvation(now);
    }
    return outage_;
  }
  if (starves_ && !starvation_.is_over(now)) return outage_;
  const Time good_at = std::max(served_at_, users_failed ? Time{} : canary_passed_at_);
  const bool few_fail = good_at > bad_at_ - kOverAfter && all.served > 0 && all.served >= 2 * bad;
  const bool quiet = bad == 0 && FETTLE_MUTANT(outage_ends_without_good_news);
  if (few_fail || quiet || good_at - bad_at_ >= kOverAfter) {
    outage_.clear();
    advice_.clear();
    starves_ = false;
    starvation_.clear();
    failed_.clear();
    unlogged_.clear();
    for (auto& [name, node] : nodes_) node.failed_canaries.clear();
  }
  return outage_;
}

Values OutageJudge::requests_at(const std::string& name, Time now) const {
  const auto node = nodes_.find(name);
  if (node == nodes_.end() || !node->second.counted) return {};
  return {{"requests.running", double(node->second.running)},
          {"requests.idle", std::chrono::floor<std::chrono::seconds>(now - node->second.used_at)}};
}

}  // namespace fettle::core
