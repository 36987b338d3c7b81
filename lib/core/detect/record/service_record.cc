#include "core/detect/record/service_record.h"

#include <algorithm>
#include <utility>

#include "core/detect/activity/assess.h"

namespace fettle::core {
namespace {

/// As DirectorLook::unanswered counts it.
bool is_counted_error(const EndedRequest& request) {
  return request.ending == Ending::Failed || request.ending == Ending::Cut ||
         request.status >= FailedRequest::kFirstServerError;
}

/// Its client waited, got at most a header and comments, and left.
bool was_given_up(const EndedRequest& request) {
  const std::uint64_t body = request.bytes - std::min(request.bytes, Progress::kHeaderBytesMax);
  const auto seconds = static_cast<std::uint64_t>(request.took / std::chrono::seconds(1));
  return request.ending == Ending::Left && request.took >= Progress::kPatienceMin &&
         body <= Progress::kIdleBytesPerSecond * (seconds + 1);
}

/// An engine that loads gives 503, and a load balancer that cannot reach it 502 to 504.
bool was_taken(const EndedRequest& request) {
  constexpr std::uint16_t kBadGateway = 502;
  if (request.status != 0) return request.status < kBadGateway;
  return request.is_attempt && request.origin.reached.value_or(false);
}

/// In a mere queue, no later request is served first.
bool has_served_later(const WorkRecord& node, Time began) {
  return node.balancer.progress.newest().served_began > began + Progress::kTogether;
}

}  // namespace

bool has_starved(const EndedRequest& request) {
  return !request.is_attempt && request.speaks && request.ending == Ending::Left &&
         request.took >= kUnservedAfter && request.bytes <= Progress::kHeaderBytesMax;
}

WorkRecord* ServiceRecord::node_at(const std::string& server) const {
  const auto name = balancer_.nodes.find(server);
  return name == balancer_.nodes.end() ? nullptr : nodes.find(name->second);
}

void ServiceRecord::probed(const Sample& sample, Outcome counted) {
  WorkRecord* node = nodes.find(sample.node);
  if (node == nullptr) return;
  if (sample.readings.contains(kBypassed)) node->bypassed_until = sample.at + kBypassLastsFor;
  ProbeRecord& probes = node->probes;
  probes.count(sample, counted);
  if (!sample.canary && sample.from != From::Each) return;
  if (!sample.canary) {
    probes.count_health(sample, counted, node->balancer.running > 0);
  } else if (counted != Outcome::CannotProbe && counted != Outcome::Nothing) {
    take_canary(*node, sample);
  }
  // A probe that passes speaks for rare users only if a probe saw their fault.
  if (counted == Outcome::Refused || (probes.canary_fails && sample.canary)) {
    probes.is_broken = true;
  } else if (counted == Outcome::Pass && !probes.canary_fails &&
             std::exchange(probes.is_broken, false)) {
    ledger_.end_streak();
  }
}

void ServiceRecord::take_canary(WorkRecord& node, const Sample& canary) {
  const Outcome outcome = canary.outcome;
  const Time at = canary.at + canary.latency;
  const bool passed = outcome == Outcome::Pass || outcome == Outcome::Slow ||
                      outcome == Outcome::Warned || outcome == Outcome::Differs;
  const bool fails = !passed && node.probes.canary_passed_at != Time{};
  node.probes.canary_fails = fails;
  // Where users cannot be counted, the counters tell whether it stood still.
  const bool is_unused = node.balancer.running == 0 && !node.elsewhere.are_used();
  const bool alone = node.balancer.counts_all ? is_unused : node.has_counters(at);
  if (passed) {
    node.probes.canary_passed_at = at;
    // Its latency leaves out the requests that check its result.
    // One that takes longer has waited behind other work, which it does not explain.
    constexpr Duration kOwnWorkMax = std::chrono::seconds(10);
    const Time until = std::min(std::max(at, node.balancer.polled_at), canary.at + kOwnWorkMax);
    node.balancer.open.served(canary.at, until);
    takes_posts_ = true;
    if (node.balancer.gets_traffic) ledger_.add(Entry::CanaryPassed, at);
  } else if (fails && !is_slowness(outcome) && outcome != Outcome::Full) {
    node.ledger.add(Entry::CanaryFailed, at);
  } else if (fails && alone) {
    node.ledger.add(Entry::CanaryLate, at);
  }
  node.assessment = assess(node);
}

void ServiceRecord::watch(const DirectorWatch& watch, Time at) {
  joint_streak.hear(watch.losses_elsewhere, at);
  for (const auto& [name, node] : nodes.all()) {
    node->balancer.remote = {watch.preparing.contains(name), watch.stuck.contains(name)};
    node->balancer.hang_after = watch.hang_after > Duration{0} ? watch.hang_after : kHangAfter;
    node->assessment = assess(*node);
  }
  balancer_.paused = watch.paused;
  balancer_.usual_hold = watch.gateway.usual_hold();
  const auto is_known = [this](const auto& server) {
    const auto known = balancer_.nodes.find(server.second);
    return known != balancer_.nodes.end() && known->second == server.first;
  };
  if (watch.servers.size() == balancer_.nodes.size() &&
      std::ranges::all_of(watch.servers, is_known))
    return;
  balancer_.nodes.clear();
  for (const auto& [node, server] : watch.servers) balancer_.nodes[server] = node;
}

void ServiceRecord::polled(const DirectorLook& look, bool logged, Time at) {
  (balancer_.held == 0 ? balancer_.held_since : balancer_.released_at) = at;
  balancer_.held = static_cast<std::int64_t>(look.waiting);
  const bool is_same = std::exchange(balancer_.process, look.process) == look.process;
  const std::uint64_t before = std::exchange(balancer_.errors, look.unanswered);
  if (is_same && look.unanswered > before && !(look.rescues && logged)) {
    ledger_.add(Entry::Unlogged, at, static_cast<std::int64_t>(look.unanswered - before));
    const std::int64_t recent = ledger_.count(Entry::Unlogged, at - RequestLedger::kSpread);
    if (!logged || recent >= RequestLedger::kLostMin) failed_at_ = at;
  }
  for (const auto& [server, name] : balancer_.nodes) {
    WorkRecord* node = nodes.find(name);
    if (node == nullptr) continue;
    take_server(*node, look, server, logged, at);
    node->assessment = assess(*node);
  }
  if (look.servers.empty()) return;
  balancer_.is_gateway = look.rescues;
  if (look.requests) take_list(look.requests->running, at);
}

void ServiceRecord::take_server(WorkRecord& node, const DirectorLook& look,
                                const std::string& server, bool logged, Time at) {
  BalancerRecord& here = node.balancer;
  const auto seen = look.servers.find(server);
  here.is_polled = true;
  here.polled_at = at;
  here.counts_all = false;
  here.running = 0;
  if (seen == look.servers.end()) return;
  const ServerLook& there = seen->second;
  here.counts_all = look.counts_running && !there.may_run && at >= node.bypassed_until;
  here.running = static_cast<std::int64_t>(there.running);
  here.gets_traffic = there.view.sends && !there.view.diverted &&
                      there.view.admin != ServerAdmin::Drain &&
                      there.view.admin != ServerAdmin::Maint;
  if (here.running > 0 || here.used_at == Time{}) here.used_at = at;
  if (here.progress.newest().grew > ledger_.lost_at()) ledger_.end_streak();
  if (logged) return;
  const Progress::Growth& more = here.progress.growth();
  node.ledger.add(Entry::Begun, at, more.begun - more.broken_off);
  node.ledger.add(Entry::GivenUp, at, more.given_up);
  if (more.begun > 0) here.used_at = at;
  // Without a log and without counters, a header cannot be told from a response.
  if (more.begun > 0 && !node.has_counters(at)) here.responded_at = at;
}

void ServiceRecord::take_list(const std::vector<RequestLook>& running, Time at) {
  constexpr Duration kListEvery = std::chrono::seconds(5);
  if (at - users_.list().at < kListEvery) return;
  users_.listed(running, at);
  std::map<std::string_view, std::vector<const RequestLook*>> by_server;
  for (const RequestLook& request : running) {
    if (request.speaks) by_server[request.server].push_back(&request);
  }
  const auto residence_of = [this](const RequestLook& one) { return parts.residence_of(one); };
  for (const auto& [server, name] : balancer_.nodes) {
    if (WorkRecord* node = nodes.find(name))
      node->balancer.open.listed(by_server[server], residence_of, at);
  }
}

void ServiceRecord::ended(const EndedRequest& request, Time at) {
  constexpr std::uint16_t kRequestTimeout = 408, kTooManyRequests = 429;
  WorkRecord* node = node_at(request.server);
  if (node != nullptr && request.speaks) {
    BalancerRecord& here = node->balancer;
    here.used_at = at;
    here.open.ended(request, at);
    if (was_taken(request)) here.taken_at = std::max(here.taken_at, at - request.took);
  }
  const bool error = is_counted_error(request);
  const bool is_full = request.status == kTooManyRequests;
  if (request.is_attempt && (error || is_full || request.overtaken)) return;
  if (error) ledger_.add(Entry::Unlogged, at, -1);
  takes_posts_ = takes_posts_ || request.speaks;
  // A load balancer's own 408 is for a client that sent no request.
  const bool failed = error || is_full || (request.status == kRequestTimeout && node != nullptr);
  if (failed || has_starved(request)) {
    take_loss({.origin = request.origin,
               .speaks = request.speaks,
               .model = request.model,
               .status = request.status},
              failed ? Entry::Failed : Entry::Starved, at);
  }
  if (failed) return;
  const bool is_whole = request.ending == Ending::Whole;
  const bool is_served =
      is_whole || (request.ending == Ending::Left && request.is_attempt && request.bytes > 0);
  if (is_served) parts.served(request, at);
  if (!counts(request.speaks)) return;
  if (is_served) {
    ledger_.add(is_whole ? Entry::Whole : Entry::Partial, at);
    users_.served(request, at);
    repeats_.served(request);
  }
  if (node == nullptr) return;
  if (is_whole) node->balancer.responded_at = at;
  if (was_given_up(request)) take_abandoned(*node, request, at);
}

void ServiceRecord::take_abandoned(WorkRecord& node, const EndedRequest& request, Time at) {
  node.ledger.add(Entry::GivenUp, at);
  const bool got_nothing = request.is_attempt ? request.bytes == 0 : has_starved(request);
  if (got_nothing && request.took >= RequestLedger::kSpread &&
      has_served_later(node, at - request.took))
    ledger_.add(Entry::Overtaken, at);
}

/// A fatal request is refused while the service is healthy.
void ServiceRecord::rescued(const RescuedRequest& request, Time at) {
  if (WorkRecord* node = node_at(request.server)) node->balancer.served.rescued(request, at);
  if (is_saved(request.result) || request.result == Rescue::Ended ||
      request.result == Rescue::Refused)
    return;
  if (repeats_.repeats(request, at) && !has_outage) return;
  const bool is_unserved = request.result == Rescue::Unserved;
  take_loss(request, is_unserved ? Entry::Starved : Entry::Failed, at);
  if (is_unserved && !request.server.empty() && counts(request.speaks))
    ledger_.add(Entry::Unsaved, failed_at_ = at);
}

void ServiceRecord::take_loss(const RescuedRequest& request, Entry entry, Time at) {
  parts.lost(request, at);
  if (!counts(request.speaks)) return;
  ledger_.add(entry, at);
  errors_.add({request.status, request.error}, request.identity, at);
  if (entry == Entry::Failed) failed_at_ = at;
}

void ServiceRecord::forget_balancer() {
  balancer_ = {};
  joint_streak = {};
  users_.forget_list();
  for (const auto& [name, node] : nodes.all()) node->forget_balancer();
}

void ServiceRecord::forget_losses() {
  ledger_.forget_losses();
  for (const auto& [name, node] : nodes.all()) node->ledger.forget_losses();
}

const WorkRecord& WorkRecords::of(const std::string& service, const std::string& node) const {
  static const WorkRecord kUnknown;
  const ServiceRecord* of_service = services.find(service);
  const WorkRecord* record = of_service == nullptr ? nullptr : of_service->nodes.find(node);
  return record == nullptr ? kUnknown : *record;
}

void WorkRecords::forget_unused() {
  services.forget_unused();
  for (const auto& [name, service] : services.all()) service->nodes.forget_unused();
}

}  // namespace fettle::core
