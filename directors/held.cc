#include "directors/held.h"

#include <algorithm>

#include "base/bytes.h"
#include "core/model/spec/gateway_watch.h"

namespace fettle::directors {

template <typename Archive>
void fields(Archive& ar, HeldServer& v) {
  ar(v.out, v.shares);
  since(ar, 2, v.diverted_from);
}

namespace {

constexpr std::uint32_t kUsualShare = 100;

std::string header_of(std::uint32_t format) {
  return "fettle held servers " + std::to_string(format) + "\n";
}

bool is_empty(const HeldServer& held) {
  return !held.out && held.shares.empty() && held.diverted_from == 0;
}

/// The part of `held` that the director still shows. An order that failed half-way leaves Mixed.
HeldServer still_held(HeldServer held, const core::ServerLook& now) {
  const bool out = now.view.admin == ServerAdmin::Maint || now.view.admin == ServerAdmin::Mixed;
  held.out = held.out && out && !now.view.disabled;
  std::erase_if(held.shares, [&](std::uint32_t share) {
    return !now.has_share(share) || now.has_share(kUsualShare);
  });
  return held;
}

/// Each option is equal, or is a list that shares an item with the other.
bool overlap(const DirectorKey& one, const DirectorKey& other) {
  return one.first == other.first &&
         std::ranges::equal(one.second, other.second, [](const auto& a, const auto& b) {
           const auto* these = std::get_if<std::vector<std::string>>(&a.second);
           const auto* those = std::get_if<std::vector<std::string>>(&b.second);
           return a == b || (these != nullptr && those != nullptr &&
                             std::ranges::find_first_of(*these, *those) != these->end());
         });
}

}  // namespace

DirectorKey director_key(const std::string& kind, const core::Options& options) {
  DirectorKey key{kind, {}};
  const core::KindSpec* spec = find_kind(kind);
  if (spec == nullptr) return key;
  for (const core::OptionSpec& option : spec->options) {
    const auto given = options.find(option.name);
    const bool names_it = option.on_host || option.type == core::OptionType::ServerName;
    if (kind == core::kGatewayKind && !names_it) continue;
    if (!option.name.starts_with("requests") && given != options.end()) key.second.insert(*given);
  }
  return key;
}

void note_change(HeldServers& held, const ServerChange& change) {
  HeldServer& server = held[change.server];
  const auto [admin, share] = change.wish;
  server.settled = change.settled;
  if (admin != ServerAdmin::Ready && change.found == ServerAdmin::Ready) server.out = true;
  if (admin == ServerAdmin::Ready && change.confirmed) server.out = false;
  if (share > 0 && change.confirmed) server.shares.clear();
  if (share > 0 && share < kUsualShare) server.shares.insert(share);
  if (is_empty(server)) held.erase(change.server);
}

void note_change(Held& held, const DirectorKey& key, const ServerChange& change) {
  note_change(held[key], change);
  if (!change.confirmed || change.wish.admin != ServerAdmin::Ready) return;
  for (auto& [other, servers] : held) {
    if (other != key && overlap(key, other) && servers.contains(change.server)) {
      const std::uint32_t weight = servers.extract(change.server).mapped().diverted_from;
      note_diversion(servers, change.server, weight);
    }
  }
}

void note_look(HeldServers& held, const Survey& look, core::Time began) {
  for (auto& [name, server] : held) {
    if (began <= server.settled) continue;
    const auto now = look.servers.find(name);
    server = now == look.servers.end() ? HeldServer{} : still_held(server, now->second);
  }
  std::erase_if(held, [](const auto& entry) { return is_empty(entry.second); });
}

void note_diversion(HeldServers& held, const std::string& server, std::uint32_t weight) {
  held[server].diverted_from = weight;
  if (is_empty(held.at(server))) held.erase(server);
}

std::optional<ServerWish> wish_to_release(const HeldServer& held, const core::ServerLook& now) {
  const HeldServer left = still_held(held, now);
  const ServerAdmin admin = left.out ? ServerAdmin::Ready : now.view.admin;
  if ((!left.out && left.shares.empty()) || admin == ServerAdmin::Mixed) return std::nullopt;
  return ServerWish{admin, left.shares.empty() ? 0 : kUsualShare};
}

std::string held_bytes(const Held& held) {
  constexpr std::uint32_t kFormat = 2;
  return header_of(kFormat) + encode(held, kFormat);
}

Result<Held> held_from(std::string_view bytes) {
  for (const std::uint32_t format : {1U, 2U}) {
    const std::string header = header_of(format);
    if (!bytes.starts_with(header)) continue;
    if (auto held = decode<Held>(bytes.substr(header.size()), format)) return held;
  }
  return fail(Code::Corrupt, "the file is damaged, or a newer version of Fettle wrote it");
}

}  // namespace fettle::directors
