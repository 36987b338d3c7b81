// The keys of members' certificates. A renewal keeps the key, so a revoked key ends all of its
// certificates, also those that a thief has renewed. No clock is needed for that.
#pragma once

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// Beyond this the oldest is forgotten, and can be revoked only by its certificate's file.
inline constexpr std::size_t kFormerKeysKept = 1000;
/// A revoked key is never forgotten. Beyond this a revocation is refused.
inline constexpr std::size_t kRevokedKeysMax = 10'000;
inline constexpr Duration kRenewBefore = std::chrono::hours(24 * 14);

Status check_not_revoked(const Rights& rights, const std::string& key);
bool is_key_of_another(const State& state, const std::string& member, const std::string& key);
/// So that the key can be revoked by the member's name, also after the member is gone.
void remember_key(State& state, const std::string& member, const std::string& key);

ClientAnswer revoke_keys(Applying& ap, const command::RevokeKeys& command);
ClientAnswer may_renew(const State& state, const command::RenewCertificate& command);

/// The warning that the member's certificate ends soon. Empty: there is time.
std::string why_renew(const std::string& member, WallTime until, WallTime ca_until, WallTime now);

}  // namespace fettle::core
