#include "core/detect/ends/end_offers.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

/// Null: the node is not hung, or no request runs there.
const ServerLook* hung_server_in(const DirectorWatch& watch, const DirectorLook& look,
                                 const std::string& node) {
  const auto name = watch.servers.find(node);
  if (!watch.hung.contains(node) || name == watch.servers.end()) return nullptr;
  const auto server = look.servers.find(name->second);
  return server == look.servers.end() || server->second.running == 0 ? nullptr : &server->second;
}

bool takes_new_requests(const ServerLook& server) {
  return server.view.sends && !server.view.diverted;
}

}  // namespace

std::optional<std::string> EndOffers::polled(const DirectorWatch& watch, const DirectorLook& look,
                                             Time now) {
  std::erase_if(offers_, [&](const auto& entry) {
    const Offer& offer = entry.second;
    if (now >= offer.until) return true;
    if (offer.used) return false;
    const ServerLook* server = hung_server_in(watch, look, entry.first);
    return server == nullptr || look.process != offer.process ||
           takes_new_requests(*server) != offer.in_traffic;
  });
  for (const auto& [node, accepted] : watch.hung) {
    const ServerLook* server = hung_server_in(watch, look, node);
    if (server == nullptr) continue;
    const auto offer = offers_.find(node);
    if (offer == offers_.end()) {
      ticket_ = std::max<std::uint64_t>(ticket_ + 1, 1);
      offers_[node] = {.requests = {.ticket = ticket_, .count = server->running},
                       .until = now + kValidFor,
                       .process = look.process,
                       .in_traffic = takes_new_requests(*server)};
    } else if (!offer->second.used && offer->second.requests.ticket == accepted) {
      offer->second.used = true;
      offer->second.requests.count = server->running;
      return node;
    }
  }
  return std::nullopt;
}

void EndOffers::finished(const std::string& node, std::string problem, Time now) {
  Offer& offer = offers_.at(node);
  offer.requests.finished = true;
  offer.requests.problem = std::move(problem);
  offer.until = now + kReportedFor;
}

std::map<std::string, HungRequests> EndOffers::reports() const {
  std::map<std::string, HungRequests> reports;
  for (const auto& [node, offer] : offers_) reports.emplace(node, offer.requests);
  return reports;
}

}  // namespace fettle::core
