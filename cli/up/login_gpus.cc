#include "cli/up/login_gpus.h"

#include <sys/stat.h>

#include <algorithm>

#include "base/text.h"
#include "cli/setup/words.h"

namespace fettle::cli::up {

std::string about_login_gpus(const std::vector<GpuDevice>& devices, const Account& account) {
  setup::Words paths, groups;
  for (const GpuDevice& one : devices) {
    const bool by_group = std::ranges::count(account.groups, one.group) > 0;
    const bool by_anybody = (one.mode & S_IROTH) != 0 && (one.mode & S_IWOTH) != 0;
    if (account.id == 0 || one.owner == account.id || by_group || by_anybody) continue;
    paths.push_back(one.path);
    if (one.group != 0 && !setup::has(groups, one.group_name)) groups.push_back(one.group_name);
  }
  if (paths.empty()) return "";
  return "WARNING: only your login lets you use " + few(paths) +
         ", so after a boot the engine would lack that GPU. To do: " +
         (groups.empty() ? "give the device one of your groups by a udev rule."
                         : "sudo usermod -aG " + joined(groups, ",") + " " + account.name);
}

}  // namespace fettle::cli::up
