#include "core/detect/requests/request_judge.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "core/detect/engine_reading.h"
#include "core/detect/requests/canary_speed.h"

namespace fettle::core {
namespace {

constexpr Duration kCallGap = std::chrono::seconds(1);

std::optional<Outcome> cause_in(const std::map<std::string, Outcome>& causes,
                                const std::string& node) {
  const auto found = causes.find(node);
  return found == causes.end() ? std::nullopt : std::optional(found->second);
}

/// Responses are compared if they have one path and form, and a size within a factor of four.
Timing timing_of(const EndedRequest& request, Time at) {
  const auto size = std::uint64_t(std::bit_width(request.bytes) / 2);
  return {.kind = request.kind + (size * 4) + (request.streamed ? 2 : 0),
          .began = at - request.took,
          .took = request.took};
}

}  // namespace

void RequestJudge::watch(const DirectorWatch& watch, Time at) {
  setting_.outlier = watch.outlier;
  diverts_ = watch.diverts;
  hang_after_ = watch.hang_after;
  drain_timeout_ = watch.drain_timeout;
  bool changed = 0 < std::erase_if(nodes_, [&](const auto& entry) {
                   const auto stays = watch.servers.find(entry.second.name);
                   return stays == watch.servers.end() || stays->second != entry.first;
                 });
  const std::map<std::string, Outcome> bad = suspects_of(watch);
  for (const auto& [name, server] : watch.servers) {
    const auto [entry, is_new] = nodes_.try_emplace(server);
    JudgedNode& node = entry->second;
    if (is_new) node.name = name;
    changed = changed || is_new;
    const auto version = watch.versions.find(name);
    if (version != watch.versions.end() &&
        std::exchange(node.version, version->second) != version->second) {
      node.slowness = {};
    }
    node.probes.judged(cause_in(bad, name), at);
    node.pending.judged(cause_in(watch.unfit, name), at);
    doubts_probes_ = doubts_probes_ || node.probes.doubts();
  }
  if (changed) choose_peers();
}

void RequestJudge::choose_peers() {
  std::vector<const JudgedNode*> fit;
  const auto is_fit = [](const JudgedNode& node) {
    return node.in_traffic && !node.backup && !node.breaker.is_open();
  };
  for (const auto& [server, node] : nodes_) {
    if (is_fit(node)) fit.push_back(&node);
  }
  std::size_t next = 0;
  for (auto& [server, node] : nodes_) {
    JudgedNode::Peers& peers = node.peers;
    peers.nodes.clear(), peers.tables.clear(), peers.silences.clear(), peers.speeds.clear();
    peers.served_at = {};
    peers.seen = 0;
    if (is_fit(node)) ++next;
    const std::size_t count = std::min(fit.size() - (is_fit(node) ? 1 : 0), kPeersMax);
    for (std::size_t i = 0; i < count; ++i) {
      const JudgedNode* peer = fit[(next + i) % fit.size()];
      peers.nodes.push_back(peer);
      peers.tables.push_back(&peer->table);
      peers.silences.push_back(&peer->silence);
      peers.speeds.push_back(&peer->slowness);
      peers.seen += peer->table.seen();
      peers.served_at = std::max(peers.served_at, peer->table.served_at());
    }
  }
}

std::map<std::string, ServerView> RequestJudge::polled(const DirectorLook& look, bool logged,
                                                       Time at) {
  setting_.sticky = look.sticky;
  fill_tables(look, logged, at);
  choose_peers();
  std::erase_if(reloads_, [at](Time began) { return at - began >= std::chrono::minutes(1); });
  news_ = doubts_probes_ = has_open_breaker_ = has_pause_ = false;
  const Duration hang_after = hang_after_ > Duration{0} ? hang_after_
                              : timeout_ > Duration{0}  ? timeout_
                                                        : kHangAfter;
  std::map<std::string, ServerView> views;
  for (auto& [server, node] : nodes_) {
    review(node, look.costly, at);
    const auto seen = look.servers.find(server);
    if (seen == look.servers.end()) continue;
    ServerView view = seen->second.view;
    view.evidence = node.evidence(at);
    doubts_probes_ = doubts_probes_ || node.probes.doubts();
    node.pending.describe({.at = at,
                           .runs = look.older_runs || seen->second.running > 0,
                           .uncounted = node.may_run,
                           .served_at = node.table.served_at(),
                           .missed_at = missed_at_,
                           .hang_after = hang_after,
                           .drain_timeout = drain_timeout_},
                          view);
    view.suspected = diverts_ && !node.awaits_reload ? node.suspected(setting_) : DivertCause::None;
    view.convicted = node.breaker.conviction();
    const Time served_at =
        logged ? node.table.served_at() : node.table.progress_at(Phase::Response);
    view.serving =
        !node.breaker.is_open() && served_at != Time{} && at - served_at < JudgedNode::kQuietAfter;
    views.emplace(node.name, std::move(view));
  }
  return views;
}

void RequestJudge::fill_tables(const DirectorLook& look, bool logged, Time at) {
  const bool is_new = std::exchange(process_, look.process) != look.process;
  std::map<std::string_view, std::vector<const RequestLook*>> lists;
  if (look.requests) {
    Duration timeout = is_new ? Duration{0} : timeout_;
    for (const RequestLook& request : look.requests->running) {
      timeout = std::max(timeout, request.timeout);
      if (request.speaks) lists[request.server].push_back(&request);
    }
    if (timeout > Duration{0}) timeout_ = timeout;
    if (!look.requests->whole) missed_at_ = at;
  }
  setting_.posts = setting_.posts || !lists.empty();
  setting_.logged = logged;
  for (auto& [server, node] : nodes_) {
    const auto found = look.servers.find(server);
    const ServerLook seen =
        found == look.servers.end() ? ServerLook{.view = {.sends = false}} : found->second;
    if (!std::exchange(node.in_traffic, seen.view.sends) && node.in_traffic) node.returned_at = at;
    node.backup = seen.view.backup;
    node.may_run = seen.may_run || !look.counts_running;
    // An agent check may undo a diversion at any time.
    const bool diverted = node.in_traffic && seen.view.diverted;
    node.diverted_at = diverted
                           ? std::optional(seen.view.steered ? at : node.diverted_at.value_or(at))
                           : std::nullopt;
    if (is_new) node.table.forget_running();
    node.table.counted(seen, look.counts_running, at);
    node.slowness.loaded(double(node.table.running()), node.peers.speeds, at);
    const bool is_listed = look.counts_running && (look.requests || seen.running == 0);
    if (is_listed) {
      for (const Timing& timing : node.table.listed(lists[server], logged, at)) time(node, timing);
    }
    if (is_listed || !look.counts_running) node.silence.update(node.table, at);
  }
}

void RequestJudge::review(JudgedNode& node, bool costly, Time at) {
  const bool was_suspected = node.suspected(setting_) != DivertCause::None && !node.awaits_reload;
  node.review(setting_, at);
  // A node that still serves is better than no room at the others.
  constexpr double kOverloaded = 0.25;
  const bool only_slow =
      node.breaker.cause() == DivertCause::Slow || node.breaker.cause() == DivertCause::Waiting;
  if (only_slow && node.diverted_at && overload_ >= kOverloaded &&
      overload_at_ > *node.diverted_at && node.table.served_at() > node.breaker.since()) {
    node.breaker.suspend(kPauseAfterOverload, at);
  }
  const bool begins = costly && !was_suspected && node.suspected(setting_) != DivertCause::None;
  node.awaits_reload =
      begins && reloads_.size() >= kReloadsPerMinute && !FETTLE_MUTANT(judge_reloads_unlimited);
  if (begins && !node.awaits_reload) reloads_.push_back(at);
  has_open_breaker_ = has_open_breaker_ || node.breaker.is_open();
  has_pause_ = has_pause_ || (node.table.running() > 0 &&
                              at - node.table.progress_at(Phase::Response) >= Silence::kDoubtAfter);
  call_probes(node, at);
}

void RequestJudge::call_probes(const JudgedNode& node, Time at) {
  const bool failed = node.breaker.state() == Breaker::State::Failed;
  if (!node.in_traffic && !failed) return;
  const bool is_recent = at - node.breaker.since() < Breaker::kProbation || !node.breaker.is_open();
  const Duration gap = is_recent ? kCallGap : Breaker::kFirstHold;
  if (node.silent.level >= TestFinding::Doubt) calls_[{node.name, kProgress}] = gap;
  const auto canary = node.canaries.newest(at);
  if (!canary) return;
  const bool unchecked = node.errors.level >= TestFinding::Doubt && !node.errors.common &&
                         canary->began < node.errors.last;
  if (node.breaker.is_open() ? canary->began < node.breaker.since() : unchecked) {
    calls_[{node.name, kCanary}] = node.breaker.is_open() ? kCallGap / 10 : kCallGap;
  } else if (node.breaker.is_open() && canary->says != CanaryRecord::Says::Passes &&
             at - canary->ended >= gap) {
    calls_[{node.name, kCanary}] = gap;
  } else if (node.breaker.cause() != DivertCause::Failures && node.breaker.is_open() &&
             at - canary->ended >= gap) {
    calls_[{node.name, kCanary}] = gap;
  }
}

std::optional<Loss> RequestJudge::ended(const std::string& server, const EndedRequest& request,
                                        bool logged, Time at) {
  JudgedNode* node = node_at(server);
  if (node == nullptr) return std::nullopt;
  std::optional<Loss> loss;
  if (request.ending == Ending::Failed) loss = Loss::Failed;
  if (request.ending == Ending::Cut) loss = Loss::Cut;
  // A hung engine's web server still answers GETs, so they count only where nothing else comes.
  setting_.posts = setting_.posts || request.speaks;
  if (logged && setting_.posts && !request.speaks) return loss;
  const bool stuck = node->silent.level >= TestFinding::Suspect;
  node->table.ended(request, stuck, at);
  const bool whole = request.ending == Ending::Whole;
  if (whole && request.took > Duration{0} && time(*node, timing_of(request, at))) loss = Loss::Late;
  if (request.ending == Ending::Left && (stuck || node->slow.level >= TestFinding::Suspect))
    loss = Loss::Late;
  if (!node->breaker.is_open()) {
    constexpr double kWeight = 0.1;
    overload_ += ((is_overload(request) ? 1 : 0) - overload_) * kWeight;
    if (is_overload(request)) overload_at_ = at;
  }
  if (is_overload(request)) node->full_at = at;
  // A request may have been on its way while the load balancer was changed.
  if (node->diverted_at && at - request.took > *node->diverted_at + kCallGap && logged)
    node->leaks = true;
  constexpr Duration kFullFor = std::chrono::seconds(10);
  if (whole && node->canaries.count_response() && at - node->full_at >= kFullFor) {
    calls_.try_emplace({node->name, kCanary}, kCallGap);
  }
  // Counters do not show which 5xx it was, and a canary does.
  if (!logged && request.ending == Ending::Refused)
    calls_.try_emplace({node->name, kCanary}, kCallGap);
  const bool fails = !whole && request.ending != Ending::Left && request.ending != Ending::NoWord &&
                     !is_overload(request);
  news_ = news_ || (fails && !node->breaker.is_open() &&
                    (request.ending != Ending::Refused || node->errors.level > TestFinding::None));
  return loss;
}

/// While streams write, they show the speed best: the time of a whole response includes its queue.
bool RequestJudge::time(JudgedNode& node, const Timing& timing, bool ended) const {
  const bool decides =
      timing.kind == RequestTable::kStreams || node.table.waiting(Phase::NextToken) == 0;
  return node.slowness.timed(timing, node.peers.speeds, setting_.outlier.latency, decides, ended);
}

void RequestJudge::probed(const std::string& server, const Sample& sample, Outcome counted) {
  JudgedNode* node = node_at(server);
  if (node == nullptr) return;
  const Time at = sample.at + sample.latency;
  node->pending.probed(sample, counted);
  if (node->probes.probed(sample.probe, counted, at)) news_ = doubts_probes_ = true;
  node->table.read(sample);
  if (engine_reading(sample, kWaiting).value_or(0) > 0) node->full_at = at;
  if (sample.from == From::Each && counted == Outcome::Refused) node->died_at = at;
  if (!sample.canary) return;
  if (node->canaries.is_doubted() && sample.outcome == Outcome::Pass)
    trusts_doubts_from_ = at + std::chrono::hours(1);
  node->canaries.take(sample, counted);
  const bool passed = sample.outcome == Outcome::Pass;
  if (counted != Outcome::CannotProbe && counted != Outcome::Nothing)
    node->table.canary_ended(sample);
  if (passed || counted == Outcome::Crawls) {
    time(*node, {.kind = canary_kind(sample), .began = sample.at, .took = sample.latency}, passed);
  }
  news_ = news_ || !passed || node->breaker.is_open();
}

void RequestJudge::doubted(const std::string& server, Time at) {
  JudgedNode* node = node_at(server);
  const auto canary = node == nullptr ? std::nullopt : node->canaries.newest(at);
  if (!canary || !canary->has_passed) trusts_doubts_from_ = at + std::chrono::hours(1);
  if (at < trusts_doubts_from_) return;
  node->canaries.doubt(at);
  news_ = true;
}

void RequestJudge::overruled(const std::string& server, Time at) {
  if (JudgedNode* node = node_at(server)) node->breaker.suspend(kPauseAfterOperator, at);
}

UsersSay RequestJudge::say(const std::string& server, Time at) const {
  return nodes_.at(server).say(at);
}

JudgedNode* RequestJudge::node_at(const std::string& server) {
  const auto found = nodes_.find(server);
  return found == nodes_.end() ? nullptr : &found->second;
}

}  // namespace fettle::core
