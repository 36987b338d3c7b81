#include "core/detect/user_requests.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace fettle::core {

void UserRequests::watch(const DirectorWatch& watch, Time at) {
  source_ = stable_hash(encode(watch.options));
  if (servers_ != watch.servers) servers_ = watch.servers;
  std::map<std::string, bool> fresh;
  for (const auto& [node, server] : servers_) fresh[server] = watch.fresh.contains(node);
  versions_.watch(fresh, watch.compare, at);
  diverts_ = watch.diverts;
  judge_.watch(watch, at);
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

bool UserRequests::is_busy(Time now) const { return counts_running_ && has_traffic(now); }

bool UserRequests::has_traffic(Time now) const {
  constexpr Duration kIdleAfter = std::chrono::seconds(10);
  return busy_ && now - *busy_ < kIdleAfter;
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
  add_saves(view, now);
  view.compared = versions_.said(now);
  if (std::exchange(starved_at_, look.process) != look.process) starved_ = 0;
  view.asked = {.source = source_,
                .process = stable_hash(look.process),
                .requests = look.asked,
                .lost = look.unanswered + starved_,
                .spells = spells_of(look, now),
                .saved = look.saved,
                .open = look.open,
                .after_crash = look.after_crash};
  return view;
}

DirectorView UserRequests::failed(const std::string& why, Time now) {
  unheard_ = why;
  judge_.poll_failed(now);
  record().polled({}, false, now);
  DirectorView view{.problem = why};
  add_saves(view, now);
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
  // The gateway gathers its own losses, but only the judge knows what is late.
  const bool is_gathered = (rescues_ || request.is_attempt) && loss != Loss::Late;
  if (loss && !is_gathered && judge_.requests_at(server) != nullptr)
    harm_.add(server, at, at, {.lost = Losses::one(*loss)}, at);
}

void UserRequests::rescued(const RescuedRequest& request, Time at) {
  record().rescued(request, at);
  if (!is_saved(request.result)) return;
  if (saved_ == told_saved_) first_untold_at_ = at;
  saved_ += {.moved = request.result == Rescue::Moved ? 1U : 0U,
             .continued = request.result == Rescue::Continued ? 1U : 0U,
             .waited = request.result == Rescue::Waited ? 1U : 0U};
  saved_at_ = at;
}

void UserRequests::add_saves(DirectorView& view, Time now) {
  if (now - saved_at_ >= kSavesSettleIn || now - first_untold_at_ >= kSavesToldWithin)
    told_saved_ = saved_;
  view.saved = told_saved_;
}

std::vector<HarmSpell> UserRequests::spells_of(const DirectorLook& look, Time now) const {
  std::vector<HarmSpell> spells = look.spells;
  spells.append_range(harm_.spells(now));
  if (spells.size() > kHarmSpellsMax) spells.resize(kHarmSpellsMax);
  if (spells.empty()) return spells;
  std::map<std::string_view, std::string_view> nodes;  // by server
  for (const auto& [node, server] : servers_) nodes[server] = node;
  for (HarmSpell& spell : spells) {
    if (nodes.contains(spell.place)) spell.place = nodes.at(spell.place);
  }
  return spells;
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
