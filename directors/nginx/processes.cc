#include "directors/nginx/processes.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <sstream>

#include "directors/nginx/config.h"
#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/loop/files.h"
#include "io/loop/loop.h"

namespace fettle::directors::nginx {
namespace {

std::string proc_path(int pid, const std::string& name) {
  return "/proc/" + std::to_string(pid) + "/" + name;
}

std::string link_target(const std::filesystem::path& link) {
  std::error_code unknown;
  return std::filesystem::read_symlink(link, unknown);
}

/// Angie is a fork of nginx with its own name in the titles.
bool has_role(const std::string& title, const std::string& role) {
  return title.starts_with("nginx: " + role) || title.starts_with("angie: " + role);
}

/// The title joins the master's arguments with blanks, so only `-g` may have blanks in its value.
std::vector<std::string> arguments_in(const std::string& title) {
  std::vector<std::string> arguments;
  std::istringstream words(title);
  for (std::string word; words >> word;) {
    const bool is_option =
        word.size() >= 2 && word.front() == '-' && std::string_view("cpeg").contains(word.at(1));
    if (is_option) {
      arguments.push_back(word.substr(0, 2));
      arguments.push_back(word.substr(2));
    } else if (arguments.size() >= 2 && arguments.back().empty()) {
      arguments.back() = word;
    } else if (arguments.size() >= 2 && arguments.at(arguments.size() - 2) == "-g") {
      arguments.back() += " " + word;
    }
  }
  return arguments;
}

/// Also makes the prefix absolute, since the test runs in another directory.
std::string main_file_of(Master& master) {
  std::string prefix, config;
  for (std::size_t i = 0; i + 1 < master.arguments.size(); i += 2) {
    std::string& value = master.arguments.at(i + 1);
    if (master.arguments.at(i) == "-c") config = value;
    if (master.arguments.at(i) != "-p") continue;
    if (!value.starts_with('/')) value.insert(0, link_target(proc_path(master.pid, "cwd")) + "/");
    prefix = value;
  }
  if (config.starts_with('/')) return config;
  if (!config.empty()) return prefix.empty() ? "" : prefix + "/" + config;
  // A build from source keeps it beside its program, and the distributions keep it in /etc.
  const std::string home = master.program.substr(0, master.program.rfind("/sbin/"));
  for (const std::string& path :
       {(prefix.empty() ? home : prefix) + "/conf/nginx.conf",
        std::string(master.program.ends_with("/angie") ? "/etc/angie/angie.conf"
                                                       : "/etc/nginx/nginx.conf")}) {
    if (access(real_path(root_of(master), path).c_str(), R_OK) == 0) return path;
  }
  return "";
}

}  // namespace

bool has_other_root(int pid) {
  struct stat theirs{};
  struct stat ours{};
  return stat(proc_path(pid, "root/etc").c_str(), &theirs) == 0 && stat("/etc", &ours) == 0 &&
         (theirs.st_dev != ours.st_dev || theirs.st_ino != ours.st_ino);
}

Result<Master> master_at(int pid) {
  std::string title = io::text_of_process(pid, "cmdline");
  title.erase(std::min(title.find('\0'), title.size()));
  if (!has_role(title, "master process")) {
    return fail(Code::NotFound, "process " + std::to_string(pid) + " is no nginx master");
  }
  if (title.starts_with("angie: ") && title.ends_with(']')) title.pop_back();  // `[COMMAND LINE]`
  Master master;
  master.pid = pid;
  master.program = link_target(proc_path(pid, "exe"));
  constexpr std::string_view kReplaced = " (deleted)";  // by an upgrade of its package
  if (master.program.ends_with(kReplaced))
    master.program.erase(master.program.size() - kReplaced.size());
  master.arguments = arguments_in(title);
  master.in_container = has_other_root(pid);
  master.config = main_file_of(master);
  return master;
}

Result<Master> find_master(const std::string& pid_file) {
  constexpr std::size_t kBytesMax = 32;
  const auto text = io::read_file(pid_file, kBytesMax);
  if (!text)
    return fail(Code::Unreachable,
                "nginx is not running, or `pid_file` is wrong: " + text.error().what);
  int pid = 0;
  std::istringstream(*text) >> pid;
  auto master = master_at(pid);
  if (!master) {
    return fail(Code::Unreachable, "nginx is down: " + pid_file + " names no nginx master",
                ErrorCause::NotRunning);
  }
  // Fettle runs its program, so it must not be one that another user has chosen.
  const std::optional<unsigned> user = io::user_of(pid);
  if (master->in_container || (user != 0U && user != geteuid())) {
    return fail(Code::Refused, "the nginx of " + pid_file +
                                   " runs in a container or as another user: set `container`, or "
                                   "`test` and `reload`, at `traffic`");
  }
  return master;
}

Result<Master> master_under(int pid) {
  constexpr std::size_t kProcessesMax = 64;
  std::vector<int> candidates{pid};
  for (std::size_t i = 0; i < std::min(candidates.size(), kProcessesMax); ++i) {
    auto master = master_at(candidates.at(i));
    if (master && master->in_container) return master;
    std::ranges::copy(io::children_of(candidates.at(i)), std::back_inserter(candidates));
  }
  return fail(Code::NotFound, "no nginx master runs under process " + std::to_string(pid));
}

std::string root_of(const Master& master) {
  return master.in_container ? proc_path(master.pid, "root") : "";
}

std::optional<bool> has_modern_defaults(const Master& master) {
  constexpr std::size_t kProgramBytesMax = std::size_t{64} * 1024 * 1024;
  constexpr std::string_view kMark = "nginx version: ";
  const std::string program =
      io::read_file(proc_path(master.pid, "exe"), kProgramBytesMax).value_or("");
  const std::size_t mark = program.find(kMark);
  if (mark == std::string::npos) return std::nullopt;
  // `nginx/1.22.1`, `openresty/1.25.3.1`
  std::istringstream words(program.substr(mark + kMark.size(), 64));
  std::array<int, 3> version{};
  char dot = 0;
  words.ignore(32, '/') >> version.at(0) >> dot >> version.at(1) >> dot >> version.at(2);
  if (words.fail()) return std::nullopt;
  return version >= std::array{1, 29, 7};
}

std::vector<Worker> workers_of(int master) {
  std::vector<Worker> workers;
  for (const int pid : io::children_of(master)) {
    const std::string title = io::text_of_process(pid, "cmdline");
    const std::optional<unsigned> user = io::user_of(pid);
    if (!user || !has_role(title, "worker process")) continue;
    workers.push_back({.pid = pid, .user = *user, .retiring = title.contains("shutting down")});
  }
  return workers;
}

std::optional<std::uint64_t> start_ticks_of(int pid) {
  const auto stat = io::stat_of(pid);
  return stat ? std::optional(stat->began_ticks) : std::nullopt;
}

bool started_before(int pid, const std::string& file) {
  const std::optional<std::uint64_t> ticks = start_ticks_of(pid);
  std::error_code unknown;
  const auto changed = std::filesystem::last_write_time(file, unknown);
  if (!ticks || unknown) return false;
  using Seconds = std::chrono::duration<double>;
  const Seconds process_age =
      core::Duration(io::Loop::now().ns) -
      Seconds(static_cast<double>(*ticks) / static_cast<double>(sysconf(_SC_CLK_TCK)));
  const Seconds file_age = std::filesystem::file_time_type::clock::now() - changed;
  return process_age - file_age > std::chrono::seconds(1);
}

Result<std::set<std::uint64_t>> sockets_of(int pid) {
  constexpr std::string_view kSocket = "socket:[";
  std::set<std::uint64_t> inodes;
  std::error_code error;
  for (std::filesystem::directory_iterator file(proc_path(pid, "fd"), error);
       !error && file != std::filesystem::directory_iterator(); file.increment(error)) {
    const std::string target = link_target(file->path());
    if (!target.starts_with(kSocket)) continue;
    const std::string_view digits = std::string_view(target).substr(kSocket.size());
    std::uint64_t inode = 0;
    std::from_chars(digits.begin(), digits.end(), inode);
    inodes.insert(inode);
  }
  if (error && error != std::errc::no_such_file_or_directory &&
      error != std::errc::no_such_process) {
    return fail(Code::Io, proc_path(pid, "fd") + ": " + error.message());
  }
  return inodes;
}

}  // namespace fettle::directors::nginx
