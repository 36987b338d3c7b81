#include "gateway/rules/pool.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "base/check.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {
namespace {

bool is_among(const std::vector<const Server*>& list, const Server& server) {
  return std::ranges::find(list, &server) != list.end();
}

bool suits(const Server& server, const Need& need, Time now) {
  if (!server.is_usable() || is_among(need.excluded, server)) return false;
  if (need.version && !is_same_version(server.config.version, *need.version)) return false;
  if (!need.only.empty() && std::ranges::count(need.only, server.config.name) == 0) return false;
  if (need.second && (server.weight == 0 || server.is_stalled() || server.judged().slow)) {
    return false;
  }
  if (need.harmless && server.would_evict_for(need.model, now)) return false;
  // An engine that batches reports a queue whenever it reads prompts, and its turn paces that.
  const bool is_full = server.judged().batches ? now < server.full_until : server.is_full(now);
  if (need.free_slot && (!server.has_free_slot() || is_full)) return false;
  return need.is == Need::Is::New || (!server.is_stalled() && !server.judged().failing);
}

bool has_turn(const Server& server, Time now) {
  if (FETTLE_MUTANT(gateway_rescues_unpaced)) return true;
  return now >= server.full_until && server.rescues < (server.is_full(now) ? 1 : kRescuesAtOnce);
}

double share_of(const Server& server) { return std::max<double>(server.weight, 1); }

/// Weighted rendezvous hashing. It depends only on names, so two gateways agree.
double affinity(const Server& server, std::uint64_t key) {
  for (const char c : server.config.name) {
    key = (key ^ static_cast<unsigned char>(c)) * 0x100000001b3U;  // FNV-1a
  }
  key = (key ^ (key >> 30U)) * 0xbf58476d1ce4e5b9U;  // the finalizer of SplitMix64
  key = (key ^ (key >> 27U)) * 0x94d049bb133111ebU;
  const double uniform = (static_cast<double>((key ^ (key >> 31U)) >> 12U) + 0.5) * 0x1p-52;
  return -share_of(server) / std::log(uniform);
}

/// Keeps the servers at which at most `more` bytes wait beyond the least, and of those the ones
/// without a queue, if there are any.
void keep_soonest(Servers& servers, std::uint64_t more) {
  const std::uint64_t least = std::ranges::min(servers, {}, &Server::unread)->unread();
  std::erase_if(servers, [&](const auto& server) { return server->unread() > least + more; });
  const auto has_queue = [](const auto& server) { return server->judged().has_queue; };
  if (!std::ranges::all_of(servers, has_queue)) std::erase_if(servers, has_queue);
}

void pass_over_silent(Servers& servers, Time now) {
  if (std::ranges::none_of(servers, &Server::has_free_slot)) return;
  std::erase_if(servers, [now](const auto& server) {
    return server->is_silent(now) && !FETTLE_MUTANT(gateway_silent_gets_requests);
  });
}

}  // namespace

Servers Pool::best_for(const Need& need, Time now) const {
  const bool avoids_stalls = !most_stall();
  const auto rank = [&](const Server& server) {
    return std::tuple(avoids_stalls && server.is_stalled(), server.weight == 0,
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

std::shared_ptr<Server> Pool::among(const Servers& candidates, std::uint64_t conversation) {
  double requests = 1;
  double shares = 0;
  for (const auto& server : candidates) {
    requests += static_cast<double>(server->running.size());
    shares += share_of(*server);
  }
  const std::uint64_t key = conversation != 0 ? conversation : ++turn_ * 0x9e3779b97f4a7c15U;
  const auto cost = [&](const std::shared_ptr<Server>& server) {
    const auto running = static_cast<double>(server->running.size());
    const double fair = requests * share_of(*server) / shares;
    const bool within = running < std::max(std::ceil(fair), std::floor(fair * kLoadFactor));
    const double load = conversation != 0 && within ? 0 : running / share_of(*server);
    return std::pair(load, -affinity(*server, key));
  };
  return *std::ranges::min_element(candidates, {}, cost);
}

Choice Pool::choose(const Need& need, bool last_node, Time now) {
  Servers candidates = best_for(need, now);
  if (candidates.empty()) return {};
  pass_over_silent(candidates, now);
  if (need.is == Need::Is::Suspect) return for_suspect(need, std::move(candidates), last_node, now);
  if (need.is == Need::Is::Rescue) {
    std::erase_if(candidates, [now](const auto& server) { return !has_turn(*server, now); });
    if (candidates.empty()) return {.paced = true};
  }
  // A prefix cache saves at most the reading of this request's own prompt.
  keep_soonest(candidates, need.is == Need::Is::New ? std::max(need.bytes, kUnreadSlack) : 0);
  return {.server = among(candidates, need.conversation)};
}

Choice Pool::for_suspect(const Need& need, Servers candidates, bool last_node, Time now) {
  const bool last = std::ranges::count_if(servers, [](const auto& server) {
                      return server->is_usable() && !server->is_stalled();
                    }) == 1;
  if (last && !last_node) return {.last = true};
  std::shared_ptr<Server> peer = for_suspects_.lock();
  const bool stays = peer && now < for_suspects_until_ && suits(*peer, need, now) &&
                     !is_among(need.tried, *peer) && find(peer->config.name) == peer;
  if (!stays) {
    keep_soonest(candidates, 0);
    for_suspects_ = peer = among(candidates, 0);
  }
  for_suspects_until_ = now + std::chrono::minutes(1);
  const bool is_taken = last && peer->suspects > 0 && !FETTLE_MUTANT(gateway_suspects_at_once);
  if (!has_turn(*peer, now) || is_taken) return {.paced = true};
  return {.server = peer, .last = last};
}

bool Pool::has_room(const Need& need, Time now) const {
  return std::ranges::any_of(servers, [&](const auto& server) {
    return suits(*server, need, now) && !server->is_full(now);
  });
}

bool Pool::has_usable() const { return std::ranges::any_of(servers, &Server::is_usable); }

bool Pool::has_version(const std::string& version) const {
  return std::ranges::any_of(servers, [&](const auto& server) {
    return is_same_version(server->config.version, version);
  });
}

bool Pool::most_stall() const {
  std::ptrdiff_t majority = 0;
  for (const auto& server : servers) {
    if (server->admin != Admin::Ready) continue;
    majority += server->is_stalled() && server->is_reachable() ? 1 : -1;
  }
  return majority > 0 && !FETTLE_MUTANT(gateway_copies_while_most_stall);
}

std::shared_ptr<Server> Pool::find(const std::string& name) const {
  const auto found = std::ranges::find_if(
      servers, [&](const auto& server) { return server->config.name == name; });
  return found == servers.end() ? nullptr : *found;
}

}  // namespace fettle::gateway
