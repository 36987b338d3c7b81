#include "core/detect/requests/request_judge.h"

#include <algorithm>
#include <vector>

#include "base/check.h"

namespace fettle::core {

void RequestJudge::watch(const DirectorWatch& watch, Time at) {
  setting_.outlier = watch.outlier;
  setting_.drain_timeout = watch.drain_timeout;
  setting_.given_up_after = watch.given_up_after;
  diverts_ = watch.diverts;
  hang_after_ = watch.hang_after;
  const std::size_t gone = std::erase_if(nodes_, [&](const auto& entry) {
    const auto stays = watch.servers.find(entry.second.name());
    return stays == watch.servers.end() || stays->second != entry.first;
  });
  const std::map<std::string, Outcome> bad = suspects_of(watch);
  for (const auto& [name, server] : watch.servers) {
    JudgedNode& node = nodes_.try_emplace(server, name).first->second;
    node.watch(watch, bad, at);
    probes_fail_ = probes_fail_ || node.probes_fail();
  }
  if (gone == 0) return;
  std::erase_if(diverting_, [this](const std::string& server) { return !nodes_.contains(server); });
  choose_peers();
}

/// Each node gets the next ones in the order of their names.
void RequestJudge::choose_peers() {
  Peers<JudgedNode> all;
  for (const auto& [server, node] : nodes_) {
    if (node.is_peer()) all.push_back(&node);
  }
  std::size_t next = 0;
  for (auto& [server, node] : nodes_) {
    if (node.is_peer()) ++next;
    Peers<JudgedNode> peers(std::min(all.size() - (node.is_peer() ? 1 : 0), kPeersMax));
    for (std::size_t i = 0; i < peers.size(); ++i) peers[i] = all[(next + i) % all.size()];
    node.compare_with(std::move(peers));
  }
}

std::map<std::string, ServerView> RequestJudge::polled(const DirectorLook& look, bool logged,
                                                       Time at) {
  std::map<std::string_view, std::vector<const RequestLook*>> lists;  // by server
  if (look.requests) {
    for (const RequestLook& request : look.requests->running) {
      if (request.speaks) lists[request.server].push_back(&request);
    }
    if (!look.requests->whole) setting_.missed_at = at;
  }
  setting_.logged = logged;
  // The gateway's hashing only serves a cache: any server can take a conversation.
  setting_.sticky = look.sticky && !look.rescues;
  setting_.rescues = look.rescues;
  setting_.inference = setting_.inference || !lists.empty();
  learn_timeout(look);
  for (auto& [server, node] : nodes_) {
    const auto seen = look.servers.find(server);
    node.polled(look, seen == look.servers.end() ? nullptr : &seen->second, lists[server], setting_,
                at);
  }
  choose_peers();
  poll_now_ = probes_fail_ = has_open_breaker_ = has_pause_ = false;
  suspicions_ = {};
  std::map<std::string, ServerView> views;
  for (auto& [server, node] : nodes_) {
    node.review(setting_, calls_, at);
    spare_peers(node, at);
    const auto seen = look.servers.find(server);
    if (seen == look.servers.end()) continue;
    ServerView& view = views.emplace(node.name(), seen->second.view).first->second;
    node.describe(view, look.older_runs || seen->second.running > 0, setting_, at);
    if (!may_divert(server, view.suspected != DivertCause::None, look.costly, at))
      view.suspected = DivertCause::None;
    probes_fail_ = probes_fail_ || node.probes_fail();
    has_open_breaker_ = has_open_breaker_ || node.breaker().is_open();
    has_pause_ = has_pause_ || node.pauses(at);
    if (!look.rescues) continue;
    if (node.is_stalled()) suspicions_.stalled.push_back(server);
    if (node.breaker().cause() == DivertCause::Slow) suspicions_.slow.push_back(server);
    if (node.batches()) suspicions_.batching.push_back(server);
    if (node.fails()) suspicions_.failing.push_back(server);
    if (node.has_queue(at)) suspicions_.full.push_back(server);
  }
  return views;
}

/// Without `hang_after` in the spec, the load balancer's response timeout stands for it.
void RequestJudge::learn_timeout(const DirectorLook& look) {
  Duration longest = look.process == timeout_of_ ? timeout_ : Duration{0};
  if (look.requests) {
    for (const RequestLook& request : look.requests->running)
      longest = std::max(longest, request.timeout);
  }
  if (longest > Duration{0}) {
    timeout_ = longest;
    timeout_of_ = look.process;
  }
  const Duration learned = timeout_ > Duration{0} ? timeout_ : kHangAfter;
  setting_.hang_after = hang_after_ > Duration{0} ? hang_after_ : learned;
}

/// A slow node that still serves is better than no room at the others.
void RequestJudge::spare_peers(JudgedNode& node, Time at) const {
  constexpr double kOverloaded = 0.25;
  CircuitBreaker& breaker = node.breaker();
  const bool only_slow =
      breaker.cause() == DivertCause::Slow || breaker.cause() == DivertCause::Waiting;
  const bool serves = node.found().served_at > breaker.since() &&
                      node.found().canary_says() != CanaryRecord::Says::Wrong;
  if (only_slow && serves && node.found().diverted && overload_ >= kOverloaded &&
      overload_at_ > breaker.since()) {
    breaker.suspend(kPauseAfterOverload, at);
  }
}

bool RequestJudge::may_divert(const std::string& server, bool suspected, bool needs_reload,
                              Time at) {
  if (!suspected || !diverts_) {
    diverting_.erase(server);
    return false;
  }
  if (!needs_reload || diverting_.contains(server) || FETTLE_MUTANT(judge_reloads_unlimited))
    return true;
  std::erase_if(reloads_, [at](Time began) { return at - began >= std::chrono::minutes(1); });
  if (reloads_.size() >= kReloadsPerMinute) return false;
  reloads_.push_back(at);
  diverting_.insert(server);
  return true;
}

std::optional<Loss> RequestJudge::ended(const std::string& server, const EndedRequest& request,
                                        bool logged, Time at) {
  JudgedNode* node = node_at(server);
  // A hung engine's web server still answers GETs, so they count only where nothing else comes.
  setting_.logged = logged;
  setting_.inference = setting_.inference || request.speaks;
  if (node == nullptr || (logged && setting_.inference && !request.speaks)) return std::nullopt;
  if (!node->breaker().is_open()) {
    constexpr double kWeight = 0.1;
    overload_ += ((is_overload(request) ? 1 : 0) - overload_) * kWeight;
    if (is_overload(request)) overload_at_ = at;
    const bool fails =
        request.ending == Ending::Failed || request.ending == Ending::Cut ||
        (request.ending == Ending::Refused && node->found().errors.level > TestFinding::None);
    if (fails && !node->found().errors.common) poll_for_failure(at);
  }
  return node->ended(request, setting_, calls_, at);
}

/// Where errors are usual, the polls must not follow each other without a pause.
void RequestJudge::poll_for_failure(Time at) {
  constexpr std::size_t kPerSecond = 10;
  std::erase_if(failure_polls_, [at](Time asked) { return at - asked >= std::chrono::seconds(1); });
  if (failure_polls_.size() == kPerSecond) return;
  failure_polls_.push_back(at);
  poll_now_ = true;
}

void RequestJudge::probed(const std::string& server, const Sample& sample, Outcome counted) {
  JudgedNode* node = node_at(server);
  if (node == nullptr) return;
  if (sample.canary && sample.outcome == Outcome::Pass && node->canaries().looks_wrong()) {
    distrust_until_ = sample.at + std::chrono::hours(1);
  }
  poll_now_ = node->probed(sample, counted, setting_) || poll_now_;
  probes_fail_ = probes_fail_ || node->probes_fail();
}

void RequestJudge::looks_wrong(const std::string& server, Time at) {
  JudgedNode* node = node_at(server);
  if (node == nullptr || at < distrust_until_) return;
  const auto canary = node->canaries().worst(at);
  if (!canary || !canary->has_passed) return;
  node->canaries().look_wrong();
  poll_now_ = true;
}

void RequestJudge::overruled(const std::string& server, Time at) {
  if (JudgedNode* node = node_at(server)) node->breaker().suspend(kPauseAfterOperator, at);
}

JudgedNode* RequestJudge::node_at(const std::string& server) {
  const auto found = nodes_.find(server);
  return found == nodes_.end() ? nullptr : &found->second;
}

}  // namespace fettle::core
