#include "core/detect/failure_streaks.h"

#include <algorithm>
#include <cmath>
#include <ranges>

namespace fettle::core {
namespace {

constexpr std::uint16_t kStatusNotFound = 404, kStatusNotImplemented = 501,
                        kStatusUnavailable = 503;
/// The weight of one request in a kind's share of errors.
constexpr double kErrorWeight = 0.005;
/// So many whole responses in a row end a streak of broken streams.
constexpr std::uint32_t kWholeEndsCuts = 8;
/// A client sends most of the traffic if it leads all others by a quarter of kLeadMax.
constexpr std::uint32_t kLeadMax = 64;

void add_outcome(double& share, bool failed) { share += ((failed ? 1 : 0) - share) * kErrorWeight; }

bool ends(Streak& streak, const EndedRequest& good, Time at) {
  if (streak.unavailable) return true;
  if (at - good.took < streak.began) return false;
  return !streak.only_cut || good.streamed || ++streak.whole >= kWholeEndsCuts;
}

}  // namespace

void FailureStreaks::watch(const std::set<std::string>& servers) {
  servers_ = servers;
  const auto is_gone = [&](const auto& entry) { return !servers.contains(entry.first); };
  for (auto& [id, kind] : kinds_) {
    std::erase_if(kind.streaks, is_gone);
    std::erase_if(kind.served_at, is_gone);
  }
}

/// Kinds that nobody serves go first: a path can be misspelled in many ways.
FailureStreaks::Kind& FailureStreaks::kind_of(std::uint64_t id, Time at) {
  if (!kinds_.contains(id) && kinds_.size() >= kKindsMax) {
    kinds_.erase(std::ranges::min_element(kinds_, {}, [](const auto& entry) {
      return std::pair(!entry.second.served_at.empty(), entry.second.at);
    }));
  }
  Kind& kind = kinds_[id];
  kind.at = at;
  return kind;
}

bool FailureStreaks::is_failure(const Kind& kind, const std::string& server,
                                const EndedRequest& request) const {
  if (request.ending == Ending::Failed || request.ending == Ending::Cut) return true;
  if (request.ending != Ending::Refused) return false;
  if (request.status == kStatusNotFound) {
    return kind.served_at.contains(server) || kind.served_at.size() + 1 >= servers_.size();
  }
  return request.status == kStatusUnavailable || request.status == kStatusNotImplemented;
}

/// The majority vote of Boyer and Moore, with a bounded lead so that it follows a change.
void FailureStreaks::follow_clients(std::uint64_t client) {
  if (main_lead_ == 0) main_client_ = client;
  main_lead_ = client == main_client_ ? std::min(main_lead_ + 1, kLeadMax) : main_lead_ - 1;
}

bool FailureStreaks::ended(const std::string& server, const EndedRequest& request, Time at) {
  follow_clients(request.client);
  Kind& kind = kind_of(request.kind, at);
  if (request.ending == Ending::Whole) {
    served(kind, server, request, at);
    for (auto& [id, other] : kinds_) {
      const auto streak = other.streaks.find(server);
      if (streak != other.streaks.end() && streak->second.only_not_found)
        other.streaks.erase(streak);
    }
    return false;
  }
  const auto discounted = discounted_.find(request.client);
  if (discounted != discounted_.end() && at < discounted->second) return false;
  if (!is_failure(kind, server, request)) {
    const auto own = kind.streaks.find(server);
    const bool within = own != kind.streaks.end() && at - request.took >= own->second.began;
    if (within && is_overload(request)) ++own->second.shed;
    return false;
  }
  failed(kind, server, request, at);
  return true;
}

void FailureStreaks::served(Kind& kind, const std::string& server, const EndedRequest& request,
                            Time at) {
  kind.served_at[server] = at;
  add_outcome(kind.error_share, false);
  const auto own = kind.streaks.find(server);
  if (own != kind.streaks.end() && ends(own->second, request, at)) {
    constexpr std::uint32_t kCountedMax = 20;
    const std::uint32_t count = own->second.suspected ? 0 : own->second.count;
    for (std::uint32_t i = 0; i < std::min(count, kCountedMax); ++i) {
      add_outcome(kind.error_share, true);
    }
    kind.streaks.erase(own);
  }
  for (auto& [other, streak] : kind.streaks | std::views::take(kPeersMax)) {
    if (other == server || at - request.took < streak.began) continue;
    ++streak.served;
    if (!streak.clients.contains(request.client)) continue;
    streak.clients_served = true;
    if (streak.suspected) streak.expected += kind.error_share;
  }
}

void FailureStreaks::failed(Kind& kind, const std::string& server, const EndedRequest& request,
                            Time at) {
  const Streak first{.kind = request.kind, .began = at - request.took};
  Streak& own = kind.streaks.try_emplace(server, first).first->second;
  const bool not_found = request.status == kStatusNotFound;
  ++own.count;
  ++own.fresh;
  own.whole = 0;
  if (own.clients.size() < Streak::kClientsMax) own.clients.insert(request.client);
  own.only_cut = own.only_cut && request.ending == Ending::Cut;
  own.only_not_found = own.only_not_found && not_found;
  own.unavailable = own.unavailable && (not_found || request.status == kStatusUnavailable);
  // A peer that is sick itself shows nothing of whose fault it is.
  const auto served = kind.served_at.find(server);
  if (served == kind.served_at.end()) return;
  for (auto& [other, streak] : kind.streaks | std::views::take(kPeersMax)) {
    const bool well_until_then = own.began >= streak.suspected_at && served->second > streak.began;
    if (other == server || !streak.suspected || !well_until_then) continue;
    if (streak.clients.contains(request.client)) ++streak.moved;
  }
}

std::uint32_t FailureStreaks::needed(const Kind& kind, const Streak& streak, Time at) const {
  constexpr double kByChance = 4e-4;  // two in a row, where one request of 50 fails
  constexpr double kShareMin = 1e-3, kShareMax = 0.7;
  const double share = std::clamp(kind.error_share, kShareMin, kShareMax);
  const auto in_a_row =
      static_cast<std::uint32_t>(std::ceil(std::log(kByChance) / std::log(share)));
  const std::uint32_t doubt = at - acquitted_at_ < kDiscountedFor ? acquittals_ : 0;
  return std::max(in_a_row, streak.only_not_found ? 4U : 2U) << doubt;
}

const Streak* FailureStreaks::longest(const std::string& server) const {
  const Streak* longest = nullptr;
  for (const auto& [id, kind] : kinds_) {
    const auto found = kind.streaks.find(server);
    if (found == kind.streaks.end()) continue;
    const auto rank = [](const Streak& one) { return std::pair(one.suspected, one.count); };
    if (longest == nullptr || rank(found->second) > rank(*longest)) longest = &found->second;
  }
  return longest;
}

const Streak* FailureStreaks::suspicious(const std::string& server, Time at) const {
  for (const auto& [id, kind] : kinds_) {
    const auto own = kind.streaks.find(server);
    if (own == kind.streaks.end() || own->second.fresh < needed(kind, own->second, at)) continue;
    const bool a_peer_serves = std::ranges::any_of(kind.served_at, [&](const auto& peer) {
      return peer.first != server && !kind.streaks.contains(peer.first);
    });
    const std::size_t failing_peers = kind.streaks.size() - 1;
    if (a_peer_serves && failing_peers * 2 < servers_.size()) return &own->second;
  }
  return nullptr;
}

void FailureStreaks::suspect(const std::string& server, Time at) {
  for (auto& [id, kind] : kinds_) {
    const auto found = kind.streaks.find(server);
    if (found == kind.streaks.end()) continue;
    Streak& streak = found->second;
    if (!streak.suspected) streak.suspected_at = at;
    streak.suspected = streak.fresh >= 2;
  }
}

void FailureStreaks::let_through(const std::string& server) {
  for (auto& [id, kind] : kinds_) {
    const auto found = kind.streaks.find(server);
    if (found != kind.streaks.end()) found->second.fresh = 0;
  }
}

void FailureStreaks::acquit(const std::string& server, Time at) {
  constexpr std::uint32_t kDoubtMax = 5;  // 64 in a row
  acquittals_ = at - acquitted_at_ < kDiscountedFor ? std::min(acquittals_ + 1, kDoubtMax) : 1;
  acquitted_at_ = at;
  std::erase_if(discounted_, [at](const auto& client) { return client.second <= at; });
  for (auto& [id, kind] : kinds_) {
    const auto streak = kind.streaks.extract(server);
    if (streak.empty() || !streak.mapped().suspected) continue;
    // If many clients fail everywhere, the fault is not theirs.
    if (streak.mapped().clients.size() > 2) continue;
    for (const std::uint64_t client : streak.mapped().clients) {
      const bool main = client == main_client_ && main_lead_ * 4 >= kLeadMax;
      if (!main && discounted_.size() < kDiscountedMax) discounted_[client] = at + kDiscountedFor;
    }
  }
}

}  // namespace fettle::core
