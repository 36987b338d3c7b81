#include "core/detect/requests/request_judge.h"

#include <algorithm>
#include <vector>

namespace fettle::core {

/// Adds `at` to `times`, unless they have `most` within `span` already.
bool RequestJudge::admit(std::deque<Time>& times, std::size_t most, Duration span, Time at) {
  std::erase_if(times, [&](Time one) { return at - one >= span; });
  if (times.size() >= most) return false;
  times.push_back(at);
  return true;
}

void RequestJudge::watch(const DirectorWatch& watch, Time at) {
  setting_.outlier = watch.outlier;
  setting_.drain_timeout = watch.drain_timeout;
  setting_.given_up_after = watch.given_up_after;
  diverts_ = watch.diverts;
  hang_after_ = watch.hang_after;
  service_ = records_->services.join(watch.service);
  service_->watch(watch, at);
  const auto removed = std::erase_if(nodes_, [&](const auto& entry) {
    const auto stays = watch.servers.find(entry.second.name());
    if (stays != watch.servers.end() && stays->second == entry.first) return false;
    entry.second.leave();
    return true;
  });
  const std::map<std::string, Outcome> bad = suspects_of(watch);
  for (const auto& [name, server] : watch.servers) {
    auto node = nodes_.find(server);
    if (node == nodes_.end())
      node = nodes_.try_emplace(server, name, service_->nodes.join(name)).first;
    node->second.watch(watch, bad, at);
  }
  if (removed > 0) service_->nodes.forget_unused();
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
      if (request.timeout == Duration{0}) continue;
      const bool same = std::exchange(timeout_of_, look.process) == look.process;
      timeout_ = same ? std::max(timeout_, request.timeout) : request.timeout;
    }
    if (!look.requests->whole) setting_.missed_at = at;
  }
  setting_.logged = logged;
  // The gateway's hashing only serves a cache: any server can take a conversation.
  setting_.sticky = look.sticky && !look.rescues;
  setting_.rescues = look.rescues;
  setting_.inference = setting_.inference || !lists.empty();
  setting_.hang_after = hang_after_ > Duration{0} ? hang_after_ : timeout_;
  for (auto& [server, node] : nodes_) {
    const auto seen = look.servers.find(server);
    node.polled(look, seen == look.servers.end() ? nullptr : &seen->second, lists[server], setting_,
                at);
  }
  choose_peers();
  poll_now_ = false;
  suspicions_ = {};
  std::map<std::string, ServerView> views;
  for (auto& [server, node] : nodes_) {
    node.review(setting_, calls_, at);
    spare_peers(node, at);
    const auto seen = look.servers.find(server);
    if (seen == look.servers.end()) continue;
    ServerView& view = views.emplace(node.name(), seen->second.view).first->second;
    node.describe(view, look.older_runs || seen->second.running > 0, setting_, at);
    if (!may_divert(node, view.suspected != DivertCause::None, look.costly, at))
      view.suspected = DivertCause::None;
    if (look.rescues) node.suspect(suspicions_, server, at);
  }
  return views;
}

/// A slow node that still serves is better than no room at the others.
void RequestJudge::spare_peers(JudgedNode& node, Time at) const {
  constexpr double kOverloaded = 0.25;
  CircuitBreaker& breaker = node.breaker();
  const bool only_slow =
      breaker.cause() == DivertCause::Slow || breaker.cause() == DivertCause::Waiting;
  // A slow node completes few requests, and a short diversion may see none of them.
  constexpr Duration kServedWithin = std::chrono::seconds(30);
  const Time since = breaker.cause() == DivertCause::Slow
                         ? std::min(breaker.since(), at - kServedWithin)
                         : breaker.since();
  const bool serves =
      node.found().served_at > since && node.found().canary_says() != CanaryRecord::Says::Wrong;
  if (only_slow && serves && node.found().diverted && overload_ >= kOverloaded &&
      overload_at_ > breaker.since()) {
    breaker.suspend(kPauseAfterOverload, at);
  }
}

bool RequestJudge::may_divert(JudgedNode& node, bool suspected, bool needs_reload, Time at) {
  node.diverting = suspected && diverts_ &&
                   (node.diverting || !needs_reload ||
                    admit(reloads_, kReloadsPerMinute, std::chrono::minutes(1), at));
  return node.diverting;
}

std::optional<Loss> RequestJudge::ended(const std::string& server, const EndedRequest& request,
                                        bool logged, Time at) {
  // A hung engine's web server still answers GETs, so they count only where nothing else comes.
  setting_.logged = logged;
  setting_.inference = setting_.inference || request.speaks;
  if (!nodes_.contains(server)) return {};
  JudgedNode& node = nodes_.at(server);
  node.requests().served.ended(request, at);
  if (logged && setting_.inference && !request.speaks) return {};
  if (!node.breaker().is_open()) {
    constexpr double kWeight = 0.1;
    overload_ += ((is_overload(request) ? 1 : 0) - overload_) * kWeight;
    if (is_overload(request)) overload_at_ = at;
    const bool fails =
        request.ending == Ending::Failed || request.ending == Ending::Cut ||
        (request.ending == Ending::Refused && node.found().errors.level > TestFinding::None);
    // Where errors are usual, the polls must not follow each other without a pause.
    if (fails && !node.found().errors.common && admit(failure_polls_, 10, JudgedNode::kCallGap, at))
      poll_now_ = true;
  }
  return node.ended(request, setting_, calls_, at);
}

void RequestJudge::probed(const std::string& server, const Sample& sample, Outcome counted) {
  if (!nodes_.contains(server)) return;
  JudgedNode& node = nodes_.at(server);
  if (sample.canary && sample.outcome == Outcome::Pass && node.canaries().looks_wrong()) {
    distrust_until_ = sample.at + std::chrono::hours(1);
  }
  poll_now_ = node.probed(sample, counted, setting_) || poll_now_;
}

void RequestJudge::looks_wrong(const std::string& server, Time at) {
  if (!nodes_.contains(server) || at < distrust_until_) return;
  CanaryRecord& canaries = nodes_.at(server).canaries();
  if (!canaries.worst(at).value_or(CanaryRecord::Result{}).has_passed) return;
  canaries.look_wrong();
  poll_now_ = true;
}

void RequestJudge::overruled(const std::string& server, Time at) {
  if (nodes_.contains(server)) nodes_.at(server).breaker().suspend(kPauseAfterOperator, at);
}

}  // namespace fettle::core
