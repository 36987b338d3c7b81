#include "core/detect/user_requests.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace fettle::core {
namespace {

bool is_same_origin(const RequestOrigin& one, const RequestOrigin& other) {
  return one.client == other.client && one.target == other.target && one.bytes == other.bytes;
}

}  // namespace

void UserRequests::watch(const DirectorWatch& watch, Time at) {
  source_ = stable_hash(encode(watch.options));
  if (servers_ != watch.servers) servers_ = watch.servers;
  std::map<std::string, bool> fresh;
  for (const auto& [node, server] : servers_) fresh[server] = watch.fresh.contains(node);
  versions_.watch(fresh, watch.compare, at);
  diverts_ = watch.diverts;
  judge_.watch(watch, at);
  for (const auto& [node, server] : servers_) {
    const bool bad = watch.bad.contains(node);
    BalancerRecord& requests = *judge_.requests_at(server);
    requests.losses.judged(bad, at);
    requests.saves.judged(bad, at);
    if (bad) last_bad_ = server;
  }
}

bool UserRequests::probed(const Sample& sample, Outcome counted) {
  const auto server = servers_.find(sample.node);
  if (server == servers_.end()) return false;
  judge_.probed(server->second, sample, counted);
  return judge_.take_poll_now();
}

bool UserRequests::doubted(const std::string& node, Time at) {
  const auto server = servers_.find(node);
  if (server != servers_.end()) judge_.looks_wrong(server->second, at);
  return judge_.take_poll_now();
}

bool UserRequests::needs_requests(Time now) const {
  const bool pauses = judge_.any_node([now](const JudgedNode& node) {
    return node.found().running > 0 && now - node.found().served_at >= kPausesFrom;
  });
  const Duration gap =
      kListingPerRequest * std::int64_t(std::min(running_, list_size_)) / (pauses ? 10 : 1);
  return suspects() || ((rescues_ || is_busy(now)) && now - listed_ >= gap);
}

bool UserRequests::is_busy(Time now) const {
  constexpr Duration kIdleAfter = std::chrono::seconds(10);
  return counts_running_ && busy_ && now - *busy_ < kIdleAfter;
}

Time UserRequests::poll_due(Time began) const {
  const bool needed = is_busy(began) || judge_.any_node(&JudgedNode::is_suspected);
  if ((!diverts_ && !rescues_) || servers_.size() < 2 || !needed) return kNever;
  return began + (logged_ ? kPollLogged : kPollUnlogged);
}

DirectorView UserRequests::take(const DirectorLook& look, const Log& log, Time began, Time now) {
  std::uint64_t ended = 0;
  for (const auto& [node, name] : servers_) {
    const auto server = look.servers.find(name);
    if (server == look.servers.end()) continue;
    const ServerCounts& counts = server->second.counts;
    const std::uint64_t begun = counts.answers + counts.refusals;
    ended += begun - std::min(begun, server->second.running);
  }
  const bool missed = hearing_.is_deaf(look.process, ended);
  deaf_ = missed && !log.path.empty() && log.problem.empty();
  unheard_ = deaf_ ? log.path + ": requests are answered, and few are written there" : log.problem;
  const bool logged = !log.path.empty() && unheard_.empty();
  // What the log told of a version cannot be compared with what counters tell.
  if (std::exchange(logged_, logged) != logged) versions_.begin_anew();
  counts_running_ = look.counts_running;
  rescues_ = look.rescues;
  count(look, logged, now);
  if (look.requests) {
    listed_ = began;
    list_size_ = look.requests->running.size();
  }
  DirectorView view{.process = look.process, .servers = judge_.polled(look, logged, now)};
  record().polled(look, logged, now);
  view.losses = record().joint_streak.share(record().ledger(), now);
  view.kind = kind_.kind();
  view.backup = has_backup(look);
  for (const auto& [name, server] : look.servers) {
    if (judge_.requests_at(name) || server.view.backup || view.others.size() == kFoundMax) continue;
    // A slot that HAProxy has not filled is no server yet.
    const std::string& address = server.view.address.empty() ? name : server.view.address;
    if (parse_address(address) && !address.starts_with("0.0.0.0:")) view.others[name] = address;
  }
  add_counts(view, now);
  view.compared = versions_.said(now);
  if (std::exchange(starved_at_, look.process) != look.process) starved_ = 0;
  view.asked = {.source = source_,
                .process = stable_hash(look.process),
                .requests = look.asked,
                .lost = look.unanswered + starved_};
  return view;
}

DirectorView UserRequests::failed(const std::string& why, Time now) {
  unheard_ = why;
  judge_.poll_failed(now);
  record().polled({}, false, now);
  DirectorView view{.problem = why};
  add_counts(view, now);
  return view;
}

/// A `backup` server that is no node of the service would take the requests if no node did.
bool UserRequests::has_backup(const DirectorLook& look) const {
  return std::ranges::any_of(look.servers, [&](const auto& server) {
    const auto& [name, at] = server;
    return at.view.backup && at.view.sends && !at.check_fails && !judge_.requests_at(name);
  });
}

/// What the counters of a look tell of requests.
void UserRequests::count(const DirectorLook& look, bool logged, Time now) {
  running_ = 0;
  for (const auto& [node, name] : servers_) {
    const auto server = look.servers.find(name);
    if (server == look.servers.end()) continue;
    versions_.serves(name, server->second.view.sends, now);
    running_ += server->second.running;
  }
  if (std::exchange(asked_, look.asked) != look.asked || running_ > 0) busy_ = now;
  for (const auto& [server, request] : counted_.take(look, logged)) {
    if (request.ending != Ending::Refused && request.ending != Ending::Left)
      versions_.ended(server, request, now);
    ended(server, request, now);
  }
}

bool UserRequests::heard(const EndedRequest& request, Time at) {
  ++heard_;
  hearing_.heard();
  kind_.ended(request);
  // A log that leaves out what went well would speak against every node.
  if (!logged_) return false;
  if (has_starved(request)) ++starved_;
  busy_ = at;
  versions_.ended(request.server, request, at);
  ended(request.server, request, at);
  record().ended(request, at);
  return judge_.take_poll_now();
}

void UserRequests::ended(const std::string& server, const EndedRequest& request, Time at) {
  constexpr std::uint16_t kFirstServerError = 500;
  auto loss = judge_.ended(server, request, logged_, at);
  // It counts against no node, but its user has lost it.
  if (request.killed && !request.is_attempt)
    loss = request.status >= kFirstServerError ? Loss::Failed : Loss::Cut;
  BalancerRecord* requests = judge_.requests_at(server);
  const auto before = std::exchange(left_, std::nullopt);
  if (!loss || requests == nullptr) return;
  if (request.is_attempt && request.ending == Ending::Left) left_ = request;
  const bool is_second_attempt = left_ && before && before->server != request.server &&
                                 is_same_origin(before->origin, request.origin);
  if (!is_second_attempt) requests->losses.lost(*loss, at);
}

/// A request without a failed attempt counts for a node whose absence it met.
void UserRequests::rescued(const RescuedRequest& request, Time at) {
  record().rescued(request, at);
  BalancerRecord* requests =
      judge_.requests_at(request.server.empty() ? last_bad_ : request.server);
  const auto attempt = std::exchange(left_, std::nullopt);
  if (!is_saved(request.result)) {
    if (requests != nullptr && !(attempt && is_same_origin(attempt->origin, request.origin)))
      requests->losses.lost(request.had_begun ? Loss::Cut : Loss::Failed, at);
    return;
  }
  const Saves one{.moved = request.result == Rescue::Moved ? 1U : 0U,
                  .continued = request.result == Rescue::Continued ? 1U : 0U,
                  .waited = request.result == Rescue::Waited ? 1U : 0U};
  if (saved_ == told_saved_) first_untold_at_ = at;
  saved_ += one;
  saved_at_ = at;
  if (requests != nullptr) requests->saves.saved(one, at);
}

void UserRequests::add_counts(DirectorView& view, Time now) {
  if (now - told_at_ >= kTellsEvery) {
    told_at_ = now;
    told_.clear();
    told_saves_.clear();
    for (const auto& [node, server] : servers_) {
      const Losses& lost = judge_.requests_at(server)->losses.losses();
      if (lost.all() > 0) told_.emplace(node, lost);
      const Saves& saves = judge_.requests_at(server)->saves.saves();
      if (saves.all() > 0) told_saves_.emplace(node, saves);
    }
  }
  if (now - saved_at_ >= kSavesSettleIn || now - first_untold_at_ >= kSavesToldWithin)
    told_saved_ = saved_;
  view.lost = told_;
  view.saved_at = told_saves_;
  view.saved = told_saved_;
}

UsersSay UserRequests::say(const std::string& node, Time at) const {
  const auto server = servers_.find(node);
  if (server == servers_.end()) return {.why = "the load balancer has no part in its traffic"};
  UsersSay users = judge_.say(server->second, at);
  users.activity.is_compared = versions_.is_compared(server->second, at);
  users.counts_running = counts_running_ && unheard_.empty();
  // While the log is silent, the counters can still show that the node is worse than its peers.
  const bool speaks_for = users.outcome == Outcome::Pass || users.outcome == Outcome::Nothing;
  if (speaks_for && !unheard_.empty()) {
    return {.why = unheard_, .unanswered = users.unanswered, .running = users.running};
  }
  return users;
}

}  // namespace fettle::core
