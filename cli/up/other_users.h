// OtherUsers: finds the `fettle up` of other users, for root. It reads only /proc, and nothing in
// a user's folder.
#pragma once

#include <string>
#include <vector>

#include "io/host/accounts.h"

namespace fettle::cli::up {

/// A line that names the `fettle up` in `folder`, and the command that reaches it. The user chose
/// `folder`, so it is quoted and has no control characters there.
std::string about_up_of_user(const io::Account& user, const std::string& folder);

/// Such lines for those that run in this PID namespace, at most 20. Blocks.
std::vector<std::string> about_ups_of_other_users();

}  // namespace fettle::cli::up
