// Gate: who a request is from, and whether it may pass. Pure; docs/guide/access.md has the rules.
#pragma once

#include <optional>
#include <string>

#include "core/state/rights.h"
#include "io/net/certificates.h"

namespace fettle::api {

/// The kernel's and TLS's word on the client, and its token.
struct Credentials {
  enum class Way : std::uint8_t { Tls, Loopback, Socket };
  Way way = Way::Tls;
  std::string from;    // core::Caller::from
  std::string user;    // at the socket
  bool owner = false;  // that user is root, or runs the daemon
  std::string token;   // its hash
  io::PeerNames certificate;
  bool is_own_user = false;  // on loopback (server/own_users.h)
};

struct Visitor {
  std::string name;  // empty: nobody knows
  core::ApiRole role = core::ApiRole::None;
  std::optional<core::MemberRole> invited_as{};
};

struct Denial {
  int status = 0;
  std::string code;
  std::string message;
};

Visitor identify(const core::Rights& rights, const Credentials& shown, core::WallTime now);
/// A path that is not listed needs an admin.
core::ApiRole role_needed(const std::string& method, const std::string& path);
/// Nullopt: the request may pass.
std::optional<Denial> deny(const Credentials& shown, const Visitor& visitor,
                           const std::string& method, const std::string& path);

}  // namespace fettle::api
