// Held: the servers that this host has taken out of traffic, or given less weight, and that are
// still so. `fettle release` undoes exactly these changes. The list belongs to the host and not to
// the log, so a release needs no daemon and no quorum, and works on an agent. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "directors/director.h"

namespace fettle::directors {

/// The name of the list's file in a member's data directory.
inline constexpr const char* kHeldFile = "held-servers";
inline constexpr std::size_t kHeldBytesMax = std::size_t{16} * 1024 * 1024;

struct HeldServer {
  bool out = false;
  std::set<std::uint32_t> shares;   // in percent; several while a change is not confirmed
  core::Time settled;               // an earlier look may not show the last change; not saved
  std::uint32_t diverted_from = 0;  // its weight before a diversion; 0: it is not diverted
};

/// The kind of a director, and the options that are needed to reach it.
using DirectorKey = std::pair<std::string, core::Options>;
using HeldServers = std::map<std::string, HeldServer>;
using Held = std::map<DirectorKey, HeldServers>;

/// An order to a director. It is noted before it is sent, and again when it is confirmed.
struct ServerChange {
  std::string server;
  ServerAdmin found = ServerAdmin::Ready;
  ServerWish wish;
  core::Time settled;  // the order's deadline, or the time of its confirmation
  bool confirmed = false;
};

/// Leaves out the options of the request log, and the gateway's limits: with other values of these
/// it is still the same director.
DirectorKey director_key(const std::string& kind, const core::Options& options);

void note_change(HeldServers& held, const ServerChange& change);
/// The same at this director. The server may also be listed with an earlier list of backends.
void note_change(Held& held, const DirectorKey& key, const ServerChange& change);
/// Forgets each change that the director no longer shows: a person or a restart has undone it.
void note_look(HeldServers& held, const Survey& look, core::Time began);
/// `weight`: as HeldServer::diverted_from.
void note_diversion(HeldServers& held, const std::string& server, std::uint32_t weight);
/// For Director::set_weight(). Backends may differ in their own weights, so those are named as
/// such.
inline std::optional<std::uint32_t> weight_to_restore(std::uint32_t diverted_from,
                                                      const core::ServerLook& now) {
  return diverted_from == now.view.weight ? std::nullopt : std::optional(diverted_from);
}
/// The order that undoes Fettle's changes and keeps a person's. Nothing: no order is needed.
std::optional<ServerWish> wish_to_release(const HeldServer& held, const core::ServerLook& now);

std::string held_bytes(const Held& held);
/// Corrupt: the bytes are damaged, or of another format.
Result<Held> held_from(std::string_view bytes);

}  // namespace fettle::directors
