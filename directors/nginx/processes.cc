#include "directors/nginx/processes.h"

#include <sys/stat.h>
#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <sstream>

#include "io/loop/files.h"
#include "io/loop/loop.h"

namespace fettle::directors::nginx {
namespace {

std::string proc_path(int pid, const std::string& name) {
  return "/proc/" + std::to_string(pid) + "/" + name;
}

/// Empty: it cannot be read.
std::string proc_text(int pid, const std::string& name) {
  constexpr std::size_t kBytesMax = std::size_t{1024} * 1024;
  return io::read_file(proc_path(pid, name), kBytesMax).value_or("");
}

std::string link_target(const std::filesystem::path& link) {
  std::error_code unknown;
  return std::filesystem::read_symlink(link, unknown);
}

/// The first number of a line in /proc/PID/status.
std::optional<unsigned> status_number(int pid, const std::string& field) {
  const std::string status = proc_text(pid, "status");
  const std::size_t at = status.find("\n" + field + ":");
  if (at == std::string::npos) return std::nullopt;
  std::istringstream rest(status.substr(at + field.size() + 2));
  unsigned number = 0;
  return rest >> number ? std::optional(number) : std::nullopt;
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
  for (const std::string& path : {(prefix.empty() ? home : prefix) + "/conf/nginx.conf",
                                  std::string("/etc/nginx/nginx.conf")}) {
    if (access(path.c_str(), R_OK) == 0) return path;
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
  std::string title = proc_text(pid, "cmdline");
  title.erase(std::min(title.find('\0'), title.size()));
  if (!title.starts_with("nginx: master process")) {
    return fail(Code::NotFound, "process " + std::to_string(pid) + " is no nginx master");
  }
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
    return fail(Code::Unreachable, "nginx is not running: " + pid_file + " names no nginx master");
  }
  // Fettle runs its program, so it must not be one that another user has chosen.
  const std::optional<unsigned> user = status_number(pid, "Uid");
  if (master->in_container || (user != 0U && user != geteuid())) {
    return fail(Code::Refused, "the nginx of " + pid_file +
                                   " runs in a container or as another user: set `test` and "
                                   "`reload` at `traffic`");
  }
  return master;
}

std::vector<Worker> workers_of(int master) {
  std::vector<Worker> workers;
  std::istringstream children(proc_text(master, "task/" + std::to_string(master) + "/children"));
  for (int pid = 0; children >> pid;) {
    const std::string title = proc_text(pid, "cmdline");
    const std::optional<unsigned> user = status_number(pid, "Uid");
    if (!user || !title.starts_with("nginx: worker process")) continue;
    workers.push_back({.pid = pid, .user = *user, .retiring = title.contains("shutting down")});
  }
  return workers;
}

bool started_before(int pid, const std::string& file) {
  constexpr int kFieldsBeforeStart = 19;  // after the name, in proc_pid_stat(5)
  const std::string stat = proc_text(pid, "stat");
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  std::string skipped;
  for (int i = 0; i < kFieldsBeforeStart; ++i) fields >> skipped;
  double ticks = 0;
  std::error_code unknown;
  const auto changed = std::filesystem::last_write_time(file, unknown);
  if (!(fields >> ticks) || unknown) return false;
  using Seconds = std::chrono::duration<double>;
  const Seconds process_age = core::Duration(io::Loop::now().ns) -
                              Seconds(ticks / static_cast<double>(sysconf(_SC_CLK_TCK)));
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
