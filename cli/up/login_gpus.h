// A desktop gives its user the GPU by an ACL, which lasts only during a login. An engine that is
// started at boot lacks it. Pure.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace fettle::cli::up {

/// One that the user can open now.
struct GpuDevice {
  std::string path;
  mode_t mode = 0;
  uid_t owner = 0;
  gid_t group = 0;
  std::string group_name;
};

struct Account {
  std::string name;
  uid_t id = 0;
  std::vector<gid_t> groups;  // as the user database has them
};

/// A warning with what to do. Empty: the account can open each device without a login.
std::string about_login_gpus(const std::vector<GpuDevice>& devices, const Account& account);

}  // namespace fettle::cli::up
