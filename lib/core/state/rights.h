// Rights: who may ask the group for what, and who has asked. Plain data; tokens.h, member_keys.h
// and audit.h have the rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// Each role may do all that the roles before it may.
enum class ApiRole : std::uint8_t { None, Viewer, Operator, Admin };
constexpr ApiRole enum_last(ApiRole) { return ApiRole::Admin; }
constexpr std::string_view to_string(ApiRole role) {
  if (role == ApiRole::None) return "none";
  return role == ApiRole::Viewer ? "viewer" : role == ApiRole::Operator ? "operator" : "admin";
}

struct ApiToken {
  std::string name;
  ApiRole role = ApiRole::None;
  /// Set: the token is an invitation. One host may join with it, as the member `name`.
  std::optional<MemberRole> joins;
  std::string joined_key;  // of the host that has used the invitation
  std::string by;
  WallTime created;
  std::optional<WallTime> until;
  friend bool operator==(const ApiToken&, const ApiToken&) = default;
};

/// All that a listener needs to judge a request. A key is named by the SHA-256 of its public half.
struct Rights {
  bool guarded = false;  // a token was made once: nobody reads without one any more
  std::map<std::string, ApiToken> tokens;      // by the SHA-256 of the secret
  std::map<std::string, std::string> revoked;  // by key: the member that had it
  friend bool operator==(const Rights&, const Rights&) = default;
};

/// A key that a member had, or was given a certificate for.
struct KnownKey {
  std::string member;
  std::string key;
};

/// Who asks for a write. Without `who` the command is Fettle's own.
struct Caller {
  std::string who;
  std::string from;    // an IP address, or `local` for the unix socket
  std::string token;   // its hash; empty: none was shown
  std::string member;  // that was asked
  friend bool operator==(const Caller&, const Caller&) = default;
};

struct AuditLine {
  Index index;
  Time at;
  WallTime wall;
  Caller caller;
  std::string what;
  std::string why;
  std::string refusal;     // empty: it was done
  std::uint64_t more = 0;  // later routine writes of this caller, which are only counted
};
/// The newest last. Programs write often, and must not push out what people did.
struct Audit {
  std::vector<AuditLine> orders;
  std::vector<AuditLine> routine;  // keys, leases, joins and renewals
};

template <typename Archive>
void fields(Archive& ar, ApiToken& v) {
  ar(v.name, v.role, v.joins, v.joined_key, v.by, v.created, v.until);
}
template <typename Archive>
void fields(Archive& ar, Rights& v) {
  ar(v.guarded, v.tokens, v.revoked);
}
template <typename Archive>
void fields(Archive& ar, KnownKey& v) {
  ar(v.member, v.key);
}
template <typename Archive>
void fields(Archive& ar, Caller& v) {
  ar(v.who, v.from, v.token, v.member);
}
template <typename Archive>
void fields(Archive& ar, AuditLine& v) {
  ar(v.index, v.at, v.wall, v.caller);
  prose(ar, v.what);
  ar(v.why);
  prose(ar, v.refusal);
  ar(v.more);
}
template <typename Archive>
void fields(Archive& ar, Audit& v) {
  ar(v.orders, v.routine);
}

}  // namespace fettle::core
