// The user accounts of this host. A lookup may ask a directory server, so never do one on a loop.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>

#include "base/result.h"
#include "core/model/unit_name.h"

namespace fettle::io {

struct Account {
  std::string name;
  uid_t uid = 0;
  gid_t gid = 0;
  std::string home;

  /// XDG_RUNTIME_DIR, which has the socket of the user's systemd.
  [[nodiscard]] std::string runtime_folder() const { return "/run/user/" + std::to_string(uid); }
};

/// `user`: a login name or a numeric ID.
Result<Account> find_account(const std::string& user);

/// The users that the group lists. Empty if there is no such group.
std::set<uid_t> members_of_group(const std::string& name);

/// The user of the command. It fails if this process could not run the command, or not safely.
Result<Account> account_to_run(const core::RestartCommand& command);

/// What a process needs to become a user.
struct Identity {
  uid_t uid = 0;
  gid_t gid = 0;
  std::vector<gid_t> groups;
};
Identity identity_of(const Account& user);

}  // namespace fettle::io
