#include "group/acquaintance.h"

#include <algorithm>

#include "core/cluster/member_keys.h"
#include "core/engine/usable.h"
#include "core/model/ip_range.h"
#include "group/changes.h"

namespace fettle::group {
namespace {

std::uint64_t hash_of(const raft::Configuration& first) {
  std::vector<std::string> named;
  for (const raft::Server& server : first.servers) named.push_back(server.id + "=" + server.info);
  std::ranges::sort(named);
  return stable_hash(encode(named));
}

bool names(const std::vector<Peer>& peers, const std::string& name) {
  return std::ranges::find(peers, name, &Peer::name) != peers.end();
}

bool is_dialable(const core::Address& address) {
  return address.port != 0 && address.host != "0.0.0.0" && address.host != "::";
}

}  // namespace

/// The oldest makes room.
void Acquaintance::remember(std::vector<Caller>& callers, const wire::Hello& hello) {
  std::erase_if(callers, [&](const Peer& one) { return one.name == hello.facts.name; });
  if (callers.size() >= kServersMax) callers.erase(callers.begin());
  callers.push_back({{hello.facts.name, hello.address}, hello.facts.incarnation});
}

/// More than founded: somebody was elected, so something may have been acknowledged.
bool Acquaintance::has_begun() const {
  return in_group() && (raft_.term().value > 0 || raft_.log().last_index().value > 0);
}

/// With what it founded; before, with what it would, as its file says.
raft::Configuration Acquaintance::first_configuration() const {
  if (in_group()) return raft_.configuration();
  raft::Configuration first;
  for (const Peer& member : config_.members) {
    first.servers.push_back({.id = member.name, .info = to_string(member.address)});
  }
  return first;
}

std::vector<Peer> Acquaintance::peers() const {
  std::vector<Peer> peers;
  const auto add = [&](const Peer& peer) {
    if (peer.name != self() && !names(peers, peer.name)) peers.push_back(peer);
  };
  if (in_group()) {
    for (const Peer& peer : ahead_) add(peer);
    for (const raft::Server& server : raft_.configuration().servers) {
      const auto address = core::parse_address(server.info);
      if (!address) continue;
      // Elsewhere, a removed daemon could pass for a new member of the same name.
      const bool is_new = incarnation_of(server.id).empty();
      add({server.id, is_new ? *address : addresses_.to_dial(server.id, *address)});
    }
    return peers;
  }
  for (const Peer& member : config_.members) add(member);
  for (const Peer& caller : callers_) add(caller);
  return peers;
}

std::vector<Peer> Acquaintance::to_link(core::Time now) {
  if (!raft_.leader().empty()) disowned_ = false;
  // Once a leader is heard only that one, if it is not named yet where it is, is followed on.
  std::erase_if(ahead_, [&](const Peer& one) {
    if (raft_.leader().empty()) return false;
    const raft::Server* named = raft::find_server(raft_.configuration(), one.name);
    return one.name != raft_.leader() ||
           (named != nullptr && named->info == to_string(one.address));
  });
  std::vector<Peer> all = peers();
  for (const Peer& peer : std::exchange(linked_, all)) {
    if (names(all, peer.name)) continue;
    leaving_[peer.name] = {peer, now + kFarewell};
    if (in_group()) addresses_.forget(peer.name);
  }
  std::erase_if(leaving_,
                [&](const auto& one) { return one.second.second <= now || names(all, one.first); });
  for (const auto& [name, one] : leaving_) all.push_back(one.first);
  return all;
}

/// A voter that `cluster.members` does not list only knows where it listens. The others may reach
/// it through NAT or by a DNS name, so its address counts only once the leader has dialled it.
std::optional<core::Address> Acquaintance::new_address(const raft::Server& server,
                                                       const wire::Hello* linked) const {
  const core::Address recorded = core::parse_address(server.info).value_or(core::Address{});
  if (server.id == self()) {
    const bool is_sure =
        names(config_.members, self()) || raft_.configuration().servers.size() == 1;
    const bool moved = is_sure && is_dialable(config_.address) && config_.address != recorded;
    return moved ? std::optional(config_.address) : std::nullopt;
  }
  if (linked == nullptr || linked->address == recorded) return std::nullopt;
  const auto dialled = std::ranges::find(linked_, server.id, &Peer::name);
  const bool works = dialled != linked_.end() && dialled->address == linked->address &&
                     linked->facts.incarnation == incarnation_of(server.id);
  const bool drops_name =
      !core::is_ip_range(recorded.host) && core::is_ip_range(linked->address.host);
  return works && !drops_name ? std::optional(linked->address) : std::nullopt;
}

bool Acquaintance::has_taken_over(const wire::Hello& hello) const {
  return has_begun() && hello.cluster == config_.cluster && hello.generation > state_.generation &&
         is_dialable(hello.address) && !incarnation_of(hello.facts.name).empty() &&
         core::check_not_revoked(state_.rights, hello.facts.key);
}

wire::Hello Acquaintance::own_hello() const {
  wire::Hello hello{.cluster = config_.cluster,
                    .generation = state_.generation,
                    .in_group = has_begun(),
                    .founders = hash_of(first_configuration()),
                    .address = config_.address,
                    .facts = config_.facts};
  if (!in_group()) return hello;
  hello.last_term = raft_.log().last_term();
  hello.last_index = raft_.log().last_index();
  for (const raft::Server& server : raft_.configuration().servers) {
    if (std::string known = incarnation_of(server.id); !known.empty()) {
      hello.incarnations.emplace(server.id, std::move(known));
    }
  }
  // Its removal may stand in a log that nobody else has: then only it can be elected.
  if (!raft_.is_self_voter() && raft_.may_campaign()) {
    hello.incarnations[self()] = config_.facts.incarnation;
  }
  return hello;
}

Status Acquaintance::meet(const wire::Hello& hello) {
  const std::string& name = hello.facts.name;
  if (hello.cluster != config_.cluster) {
    return fail(Code::Refused, "it is of cluster '" + hello.cluster + "'");
  }
  if (name == self()) return fail(Code::Refused, "it says that it is " + self() + " itself");
  FETTLE_CHECK(core::check_not_revoked(state_.rights, hello.facts.key));
  if (!has_begun()) FETTLE_CHECK(meet_before_begin(hello));
  if (!in_group()) return {};
  if (hello.in_group && hello.generation != state_.generation) {
    return fail(Code::Refused, "it is of generation " + std::to_string(hello.generation) +
                                   ", the cluster is of " + std::to_string(state_.generation));
  }
  const raft::Server* server = raft::find_server(raft_.configuration(), name);
  const bool ahead = is_ahead(hello);
  if (server == nullptr && !ahead) {
    return fail(Code::NotFound, name + " is not a member of this cluster (fettle member add " +
                                    name + " --address HOST:PORT makes it one)");
  }
  // A member may correct its address. A removed daemon of the same name may not.
  for (Caller& one : ahead_) {
    if (one.name == name && one.incarnation == hello.facts.incarnation) one.address = hello.address;
  }
  if (incarnation_of(name) == hello.facts.incarnation && is_dialable(hello.address)) {
    addresses_.set_alternative(name, hello.address);
  }
  if (!ahead) return is_known_incarnation(hello);
  const bool may_have_moved =
      hello.last_term != raft_.log().last_term() || hello.last_index != raft_.log().last_index();
  if (server == nullptr || (may_have_moved && server->info != to_string(hello.address))) {
    remember(ahead_, hello);
  }
  return {};
}

Status Acquaintance::meet_agent(const wire::Hello& hello) const {
  const core::MemberFacts& facts = hello.facts;
  if (hello.cluster != config_.cluster) {
    return fail(Code::Refused, "it is of cluster '" + hello.cluster + "'");
  }
  FETTLE_CHECK(core::check_not_revoked(state_.rights, hello.facts.key));
  if (!in_group()) return fail(Code::Refused, self() + " has no cluster yet");
  if (hello.generation > state_.generation) {
    return fail(Code::Refused, "it has heard of generation " + std::to_string(hello.generation) +
                                   ", this voter is of " + std::to_string(state_.generation));
  }
  if (const Status good = core::check_facts(facts); !good) {
    return fail(Code::Refused, good.error().what);
  }
  const auto known = state_.members.find(facts.name);
  const bool voter =
      raft::find_server(raft_.configuration(), facts.name) != nullptr ||
      (known != state_.members.end() && known->second.role != core::MemberRole::Agent);
  if (voter) return fail(Code::Refused, facts.name + " is a member that holds the log");
  const std::string incarnation = known == state_.members.end() ? "" : known->second.incarnation;
  if (!incarnation.empty() && incarnation != facts.incarnation) {
    return fail(Code::Refused, "it is another incarnation of " + facts.name +
                                   " than the cluster knows: an agent whose data are lost is "
                                   "removed first (fettle member remove " +
                                   facts.name + ")");
  }
  return {};
}

/// Without a leader, whoever has a log that is not older is heard, though this member does not know
/// it yet, or knows another incarnation of it: it may have joined or been added again since, and
/// may be the one to bring the log, or to commit it. Its log knows everything that this one knows
/// to be committed (leader completeness). That it is of this very group is shown by an incarnation
/// that both know, unless this member is too new to know any. Once it leads it alone is heard so:
/// the link that carries the answers to it may come up after its first message.
bool Acquaintance::is_ahead(const wire::Hello& hello) const {
  if (!raft_.leader().empty() && raft_.leader() != hello.facts.name) return false;
  const auto own = hello.incarnations.find(hello.facts.name);
  if (own == hello.incarnations.end() || own->second != hello.facts.incarnation) return false;
  const bool same_group = std::ranges::any_of(hello.incarnations, [this](const auto& one) {
    return !one.second.empty() && one.second == incarnation_of(one.first);
  });
  return raft_.log().up_to_date(hello.last_index, hello.last_term) &&
         (same_group || incarnation_of(self()) != config_.facts.incarnation);
}

Status Acquaintance::is_known_incarnation(const wire::Hello& hello) const {
  FETTLE_CHECK(core::check_not_revoked(state_.rights, hello.facts.key));
  const std::string known = incarnation_of(hello.facts.name);
  if (known.empty() || known == hello.facts.incarnation) return {};
  return fail(
      Code::Refused,
      "it is another incarnation of " + hello.facts.name +
          " than the cluster knows: a member whose data are lost is removed and added again");
}

/// As committed; after a start, until the log is applied again, as this member's own log has it,
/// which is newer than its snapshot.
std::string Acquaintance::incarnation_of(const std::string& name) const {
  const auto logged = logged_.find(name);
  if (logged != logged_.end()) return logged->second;
  const auto& members = state_.members;
  const auto known = members.find(name);
  return known == members.end() ? "" : known->second.incarnation;
}

/// A member whose group has not begun hears whoever is of its cluster; founders must agree on who
/// they are.
Status Acquaintance::meet_before_begin(const wire::Hello& hello) {
  const std::string& name = hello.facts.name;
  const raft::Configuration first = first_configuration();
  const bool founder = raft::find_server(first, name) != nullptr;
  tried_.insert(name);
  if (founder && !hello.in_group && hello.founders != hash_of(first)) {
    return fail(Code::Refused, "its file names other cluster.members than " + self() + "'s");
  }
  if (in_group()) return {};
  if (!founder) remember(callers_, hello);
  (hello.in_group ? founders_ : settled_).erase(name);
  (hello.in_group ? settled_ : founders_).insert(name);
  return {};
}

void Acquaintance::refused_by(const std::string& peer, const wire::Refused& refusal) {
  if (refusal.in_group && !in_group()) settled_.insert(peer);
  if (refusal.no_member && has_begun()) disowned_ = true;
}

bool Acquaintance::is_removed() const {
  if (!in_group()) return false;
  return disowned_ || raft::find_server(raft_.configuration(), self()) == nullptr;
}

void Acquaintance::unreachable(const std::string& peer) {
  if (in_group()) return addresses_.dial_failed(peer);
  tried_.insert(peer);
}

std::string Acquaintance::why_it_waits() const {
  if (in_group()) return "";
  if (!names(config_.members, self())) return "its file does not name this member";
  return settled_.empty() ? "" : "a group exists already";
}

/// A voter with an empty disk founds only if a majority of those its file names is here, none of
/// them knows of a group that has begun, and each of the others was asked: it answered, or could
/// not be reached. Nobody leads before a majority has founded, for who has not grants no vote.
std::optional<raft::Configuration> Acquaintance::founds() const {
  if (in_group() || !why_it_waits().empty()) return std::nullopt;
  std::size_t here = 1;
  for (const Peer& member : config_.members) {
    if (member.name == self()) continue;
    if (!tried_.contains(member.name)) return std::nullopt;
    if (founders_.contains(member.name)) ++here;
  }
  if (here * 2 <= config_.members.size()) return std::nullopt;
  return first_configuration();
}

}  // namespace fettle::group
