#include "gateway/rules/pool.h"

#include <algorithm>
#include <tuple>

#include "gateway/protocol/model_name.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {
namespace {

bool is_among(const std::vector<const Server*>& list, const Server& server) {
  return std::ranges::find(list, &server) != list.end();
}

bool suits(const Server& server, const Need& need, Time now) {
  if (!server.is_usable() || is_among(need.excluded, server)) return false;
  if (need.is_inference && server.judged().sleeps) return false;
  if (need.version && !is_same_version(server.config.version, *need.version)) return false;
  if (!need.only.empty() && std::ranges::count(need.only, server.config.name) == 0) return false;
  if (need.second && (server.share() == 0 || server.is_stalled() || server.judged().slow)) {
    return false;
  }
  if (need.second && server.judged().avoided) return false;
  if (need.harmless && server.would_evict_for(need.demand.model, now)) return false;
  // An engine that batches reports a queue whenever it reads prompts, and its turn paces that.
  const bool is_full = server.judged().batches ? now < server.full_until : server.is_full(now);
  if (need.free_slot && (!server.has_free_slot() || is_full)) return false;
  return need.is == Need::Is::New || (!server.is_stalled() && !server.judged().failing &&
                                      !server.may_be_exiting() && !server.is_starting());
}

/// A sleeper's own queue would hold a request without a limit, so the gateway does the same.
bool only_sleepers_are_left(const Servers& servers) {
  const auto sleeps = [](const auto& one) { return one->judged().sleeps && one->is_usable(); };
  const auto is_away = [&](const auto& one) { return sleeps(one) || one->admin == Admin::Maint; };
  return std::ranges::any_of(servers, sleeps) && std::ranges::all_of(servers, is_away);
}

/// Notes a backlog that the server keeps waiting.
bool admits(Server& server, const Need& need, Time now) {
  const bool is_paced = need.is != Need::Is::New || need.was_held || server.room.has_backlog(now);
  if (!is_paced || server.admits_held(now)) return true;
  if (need.is_in_backlog) server.room.note_backlog(now);
  return false;
}

/// `alone`: it is a suspect, and that is the last server.
bool has_turn(Server& server, const Need& need, bool alone, Time now) {
  const std::size_t times = doubled_each(kRescuesDoubleEvery, need.paced_for);
  if (alone && server.suspects >= times) return false;
  return admits(server, need, now) && server.rescues < times * kRescuesAtOnce;
}

}  // namespace

Servers Pool::best_for(const Need& need, Time now) const {
  const bool avoids_stalls = !most_stall();
  const bool is_listed = std::ranges::any_of(servers, [&](const auto& server) {
    return lists_model(server->config.models, need.demand.model);
  });
  const auto rank = [&](const Server& server) {
    return std::tuple(is_listed && server.lacks(need.demand.model),
                      avoids_stalls && server.is_stalled(), server.judged().avoided,
                      server.admin != Admin::Ready, server.share() == 0,
                      is_among(need.tried, server), server.is_doubted(), now < server.full_until);
  };
  Servers best;
  for (const auto& server : servers) {
    if (!suits(*server, need, now)) continue;
    if (!best.empty() && rank(*server) < rank(*best.front())) best.clear();
    if (best.empty() || rank(*server) == rank(*best.front())) best.push_back(server);
  }
  return best;
}

std::shared_ptr<Server> Pool::among(const Servers& candidates, const Demand& demand, Time now) {
  const Estimate estimate(servers, demand, now);
  std::vector<std::tuple<double, double, std::size_t>> costs;
  for (const auto& server : candidates) {
    costs.emplace_back(estimate.at(*server), server->turn, costs.size());
  }
  const std::shared_ptr<Server>& best = candidates[std::get<2>(std::ranges::min(costs))];
  if (demand.reading.is_home(*best)) return best;
  // A server that was passed over for long makes up for only a few turns.
  constexpr double kOwedMax = 4.0 / ServerConfig::kWeight;
  best->turn = std::max(best->turn, turn_ - kOwedMax);
  turn_ = std::max(turn_, best->turn);
  best->turn += 1.0 / std::max(best->share(), 1U);
  return best;
}

Choice Pool::choose(const Need& need, bool last_node, Time now) {
  Servers candidates = best_for(need, now);
  if (candidates.empty()) {
    const bool awaits_waking = !need.second && only_sleepers_are_left(servers);
    return {.paced = awaits_waking, .frozen = awaits_waking};
  }
  if (need.is == Need::Is::Suspect) return for_suspect(need, candidates, last_node, now);
  if (need.is == Need::Is::Rescue) {
    std::erase_if(candidates,
                  [&](const auto& server) { return !has_turn(*server, need, false, now); });
  } else {
    // A request that is passed to a frozen server is lost with its restart.
    if (need.goes_once) std::erase_if(candidates, [](const auto& one) { return one->is_frozen(); });
    if (candidates.empty()) return {.paced = true, .frozen = true};
    std::erase_if(candidates, [&](const auto& server) { return !admits(*server, need, now); });
  }
  if (candidates.empty()) return {.paced = true};
  return {.server = among(candidates, need.demand, now)};
}

Choice Pool::for_suspect(const Need& need, const Servers& candidates, bool last_node, Time now) {
  const bool last = std::ranges::count_if(servers, [](const auto& server) {
                      return server->is_usable() && !server->is_stalled();
                    }) == 1;
  if (last && !last_node) return {.last = true};
  std::shared_ptr<Server> peer = for_suspects_.lock();
  const bool stays = peer && now < for_suspects_until_ && suits(*peer, need, now) &&
                     !is_among(need.tried, *peer) && find(peer->config.name) == peer;
  if (!stays) for_suspects_ = peer = among(candidates, need.demand, now);
  for_suspects_until_ = now + std::chrono::minutes(1);
  if (!has_turn(*peer, need, last, now)) return {.paced = true};
  return {.server = peer, .last = last};
}

bool Pool::has_room(const Need& need, Time now) const {
  return std::ranges::any_of(servers, [&](const auto& server) {
    return suits(*server, need, now) && !server->is_full(now);
  });
}

bool Pool::has_usable() const { return std::ranges::any_of(servers, &Server::is_usable); }

Time Pool::worked_at() const {
  Time newest;
  for (const auto& server : servers) newest = std::max(newest, server->worked_at());
  return newest;
}

void Pool::set_unattended(bool is_unattended) {
  const auto serves = [](const auto& server) {
    return server->admin == Admin::Ready && server->is_reachable() && !server->is_stalled();
  };
  const bool none_is_left = is_unattended && std::ranges::none_of(servers, serves);
  for (const auto& server : servers) {
    server->is_unattended = is_unattended;
    server->stands_in = none_is_left && server->config.last_resort;
    if (server->stands_in) server->vacates = false;
  }
}

void Pool::doubt_lost_hosts() {
  for (const auto& lost : servers) {
    if (!lost->take_loss()) continue;
    for (const auto& server : servers) {
      if (server->is_reachable() && server->config.host == lost->config.host) server->doubt();
    }
  }
}

bool Pool::has_version(const std::string& version) const {
  return std::ranges::any_of(servers, [&](const auto& server) {
    return is_same_version(server->config.version, version);
  });
}

bool Pool::most_stall() const {
  std::ptrdiff_t majority = 0;
  for (const auto& server : servers) {
    if (!server->is_in_traffic()) continue;
    majority += server->is_stalled() && server->is_reachable() ? 1 : -1;
  }
  return majority > 0;
}

std::shared_ptr<Server> Pool::find(const std::string& name) const {
  const auto found = std::ranges::find_if(
      servers, [&](const auto& server) { return server->config.name == name; });
  return found == servers.end() ? nullptr : *found;
}

}  // namespace fettle::gateway
