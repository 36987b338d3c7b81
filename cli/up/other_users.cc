#include "cli/up/other_users.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "base/text.h"
#include "cli/setup/words.h"
#include "cli/up/folder.h"
#include "io/host/proc_files.h"

namespace fettle::cli::up {
namespace {

std::filesystem::path link_of_process(pid_t pid, const std::string& name) {
  std::error_code ignored;  // the path is then empty
  return std::filesystem::read_symlink("/proc/" + std::to_string(pid) + "/" + name, ignored);
}

/// Only `fettle up` opens Paths::lock() for writing, and does so before most other files.
std::string folder_held_by(pid_t pid) {
  constexpr int kDescriptorsMax = 64;
  for (int i = 0; i < kDescriptorsMax; ++i) {
    const std::string name = "fd/" + std::to_string(i);
    const std::filesystem::path file = link_of_process(pid, name);
    struct stat link{};
    if (file == Paths{file.parent_path()}.lock() &&
        lstat(("/proc/" + std::to_string(pid) + "/" + name).c_str(), &link) == 0 &&
        (link.st_mode & S_IWUSR) != 0) {
      return file.parent_path();
    }
  }
  return "";
}

}  // namespace

std::string about_up_of_user(const io::Account& user, const std::string& folder) {
  const std::filesystem::path path = folder;
  const std::string name = path.filename();
  const std::string home_of_state = path.parent_path().parent_path();
  const bool is_named = path.parent_path().filename() == "fettle" && paths_of_name(name);
  std::string variable;
  if (is_named && home_of_state != user.home + "/.local/state")
    variable = "env XDG_STATE_HOME=" + setup::shell_word(home_of_state) + " ";
  if (!is_named && folder != "/tmp/fettle-up-" + std::to_string(user.uid))
    variable = "env FETTLE_UP_DIR=" + setup::shell_word(folder) + " ";
  const std::string option = is_named ? " --name " + name : "";
  return "The user " + printable(user.name) + " runs `fettle up" + option +
         "`. To ask it: sudo -Hu " + setup::shell_word(user.name) + " " + variable +
         "fettle status" + option;
}

std::vector<std::string> about_ups_of_other_users() {
  constexpr std::size_t kListedMax = 20;
  const std::filesystem::path own_namespace = link_of_process(getpid(), "ns/pid");
  std::set<std::string> lines;  // the processes of one `fettle up` share the descriptor
  for (const pid_t pid : io::all_processes()) {
    if (lines.size() == kListedMax) break;
    if (io::short_name_of(pid) != "fettle" || link_of_process(pid, "ns/pid") != own_namespace)
      continue;
    const uid_t uid = io::user_of(pid).value_or(geteuid());
    const std::string folder = uid == geteuid() ? "" : folder_held_by(pid);
    if (folder.empty()) continue;
    if (const auto user = io::find_account(std::to_string(uid)))
      lines.insert(about_up_of_user(*user, folder));
  }
  return {lines.begin(), lines.end()};
}

}  // namespace fettle::cli::up
