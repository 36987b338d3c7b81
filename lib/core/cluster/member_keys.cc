#include "core/cluster/member_keys.h"

#include <algorithm>

#include "core/cluster/tokens.h"
#include "core/health/history.h"

namespace fettle::core {
namespace {

std::set<std::string> keys_to_revoke(const State& state, const command::RevokeKeys& command) {
  if (!command.key.empty() && !command.former) return {command.key};
  std::set<std::string> keys;
  for (const KnownKey& one : state.former_keys) {
    if (one.member == command.member) keys.insert(one.key);
  }
  const auto member = state.members.find(command.member);
  if (member != state.members.end() && !member->second.key.empty()) keys.insert(member->second.key);
  keys.erase(command.key);  // a person names it: the key that is in use may be a thief's
  return keys;
}

}  // namespace

Status check_not_revoked(const Rights& rights, const std::string& key) {
  if (!rights.revoked.contains(key)) return {};
  return fail(Code::Refused, "the certificate's key is revoked: this host needs a new key");
}

bool is_key_of_another(const State& state, const std::string& member, const std::string& key) {
  const auto has = [&](const auto& one) { return one.second.key == key && one.first != member; };
  const auto had = [&](const KnownKey& one) { return one.key == key && one.member != member; };
  return std::ranges::any_of(state.members, has) || std::ranges::any_of(state.former_keys, had);
}

void remember_key(State& state, const std::string& member, const std::string& key) {
  if (key.empty()) return;
  std::vector<KnownKey>& keys = state.former_keys;
  std::erase_if(keys, [&](const KnownKey& one) { return one.key == key; });
  if (keys.size() >= kFormerKeysKept) keys.erase(keys.begin());
  keys.push_back({member, key});
}

ClientAnswer revoke_keys(Applying& ap, const command::RevokeKeys& command) {
  const std::set<std::string> keys = keys_to_revoke(ap.state, command);
  if (keys.empty()) {
    return refused(Code::NotFound, "the group knows no such key of " + command.member +
                                       ". Name its certificate with --file");
  }
  for (const auto& [name, facts] : ap.state.members) {
    if (facts.role != MemberRole::Voter || !keys.contains(facts.key)) continue;
    return refused(Code::Conflict,
                   name + " holds the log with this key. First run: fettle member remove " + name);
  }
  auto& revoked = ap.state.rights.revoked;
  if (revoked.size() + keys.size() > kRevokedKeysMax) {
    return refused(Code::Refused, "too many keys are revoked: give the group a new CA");
  }
  for (const std::string& key : keys) revoked.emplace(key, command.member);
  end_invitations(ap, command.member);
  ap.effects.emplace_back(effect::RightsChanged{});
  return {.text = "revoked " + std::to_string(keys.size()) +
                  (keys.size() == 1 ? " key of " : " keys of ") + command.member};
}

ClientAnswer may_renew(const State& state, const command::RenewCertificate& command) {
  if (const Status good = check_not_revoked(state.rights, command.key); !good)
    return refused(good.error());
  const auto member = state.members.find(command.member);
  if (member != state.members.end() && member->second.key == command.key) return {};
  return refused(Code::Refused, command.member + " is not a member with this key");
}

std::string why_renew(const std::string& member, WallTime until, WallTime ca_until, WallTime now) {
  const auto ends = [&](WallTime end) { return end.ms - now.ms <= to_ms(kRenewBefore); };
  const std::string harm = ": from then on " + member + " can open no link. To do: ";
  if (ends(ca_until)) {
    return "the CA of " + member + " ends at " + to_string(ca_until) + harm +
           "give the group a new CA (docs/guide/access.md)";
  }
  if (!ends(until)) return "";
  return "the certificate of " + member + " ends at " + to_string(until) + harm +
         "run `fettle cert renew` there";
}

}  // namespace fettle::core
