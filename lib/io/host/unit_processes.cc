#include "io/host/unit_processes.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <iomanip>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <sstream>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "base/text.h"
#include "io/host/accounts.h"
#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

constexpr std::size_t kMapsBytesMax = std::size_t{16} * 1024 * 1024;
constexpr std::string_view kShared = "/dev/shm/";
/// How the files begin that NCCL, CUDA, Python, PyTorch, Triton, MPI and SGLang make anew at each
/// start. What people put there, such as a model, has other names, and is never removed.
constexpr std::array<std::string_view, 8> kMadeAnew{
    "nccl-",          "cuda.shm.", "psm_", "sem.mp-", "torch_", "triton_python_backend_shm_region_",
    "vader_segment.", "sgl_shm_"};
/// A process that hangs in a driver keeps whoever reads its maps waiting.
constexpr auto kMapsWithin = std::chrono::seconds(2);
constexpr int kReadersMax = 4;  // that wait in the kernel

std::string proc(pid_t pid, const char* file) {
  return "/proc/" + std::to_string(pid) + "/" + file;
}

struct UnitGroup {
  std::string manager;  // the control group of a user's systemd; empty: it is the system's
  std::string unit;
};

std::optional<UnitGroup> group_of_unit(const std::string& unit) {
  const auto [user, name] = core::systemd_unit_of(unit);
  if (user.empty()) return UnitGroup{.unit = name};
  const auto account = find_account(user);
  if (!account) return std::nullopt;
  const std::string id = std::to_string(account->uid);
  return UnitGroup{"/user.slice/user-" + id + ".slice/user@" + id + ".service", name};
}

/// The path of a control group is of the unit, or below it. Above a unit of the host there are only
/// slices: others may call a group of theirs by its name, further down.
bool is_of_unit(std::string_view path, const UnitGroup& group) {
  const auto& [manager, unit] = group;
  if (!path.starts_with(manager)) return false;
  path.remove_prefix(manager.size());
  while (path.starts_with('/')) {
    path.remove_prefix(1);
    const std::string_view part = path.substr(0, path.find('/'));
    if (part == unit) return true;
    if (!part.ends_with(".slice") || part == "user.slice") return false;
    path.remove_prefix(part.size());
  }
  return false;
}

std::optional<UnitProcess> process_at(pid_t pid) {
  const auto stat = stat_of(pid);
  if (!stat) return std::nullopt;
  UnitProcess process{.pid = pid,
                      .parent = stat->parent,
                      .began = stat->began_ticks,
                      .name = printable(stat->name),
                      .state = stat->state,
                      .memory_kib = stat->resident_bytes / 1024};
  const std::string waits = text_of_process(pid, "wchan");
  if (waits != "0") process.waits = printable(waits);
  return process;
}

/// The process has made this file: it is its user's, and has such a name.
bool made(pid_t pid, const std::string& name) {
  const bool anew = std::ranges::any_of(
      kMadeAnew, [&](std::string_view begin) { return name.starts_with(begin); });
  struct stat file{}, process{};
  return anew && lstat((std::string(kShared) + name).c_str(), &file) == 0 &&
         stat(("/proc/" + std::to_string(pid)).c_str(), &process) == 0 &&
         file.st_uid == process.st_uid;
}

/// The host's own /dev/shm as /proc/PID/maps names it, `00:1a`: a container has another one.
std::string shared_device() {
  struct stat folder{};
  if (stat(kShared.data(), &folder) != 0) return "";
  std::ostringstream text;
  text << std::hex << std::setfill('0') << std::setw(2) << major(folder.st_dev) << ':'
       << std::setw(2) << minor(folder.st_dev);
  return text.str();
}

/// What the process has mapped in /dev/shm. Nothing if that cannot be read.
std::optional<SharedFiles> shared_files_of(pid_t pid) {
  const auto maps = read_file(proc(pid, "maps"), kMapsBytesMax);
  if (!maps) return std::nullopt;
  const std::string shared = shared_device();
  SharedFiles files;
  std::istringstream lines(*maps);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);  // range rights offset device number path
    std::string range, rights, offset, device;
    std::uint64_t number = 0;
    std::string path;
    fields >> range >> rights >> offset >> device >> number;
    std::getline(fields >> std::ws, path);
    const bool plain = path.starts_with(kShared) && path.find('/', kShared.size()) == path.npos;
    const bool gone = path.ends_with(" (deleted)");
    if (plain && !gone && device == shared) files[path.substr(kShared.size())] = number;
  }
  return files;
}

/// What some processes have mapped; `whole`: nothing of them is unknown.
struct Mapped {
  std::map<pid_t, SharedFiles> files;
  bool whole = false;
};

/// Read by a thread of its own, which is left behind if it is late.
Mapped mapped_by(std::vector<pid_t> pids) {
  struct Reading {
    std::mutex lock;
    std::condition_variable over;
    Mapped found;
    bool unknown = false;
    bool done = false;
  };
  static std::atomic<int> readers = 0;
  if (readers >= kReadersMax) return {};
  const auto shared = std::make_shared<Reading>();
  const auto read = [shared, pids = std::move(pids)] {
    for (const pid_t pid : pids) {
      auto files = shared_files_of(pid);
      const std::scoped_lock hold(shared->lock);
      shared->unknown = shared->unknown || (!files && process_at(pid));
      if (files) shared->found.files[pid] = *std::move(files);
    }
    const std::scoped_lock hold(shared->lock);
    shared->found.whole = !shared->unknown;
    shared->done = true;
    shared->over.notify_all();
    --readers;
  };
  try {
    ++readers;
    std::thread(read).detach();
  } catch (const std::system_error&) {
    --readers;
    return {};
  }
  std::unique_lock hold(shared->lock);
  shared->over.wait_for(hold, kMapsWithin, [&] { return shared->done; });
  return shared->found;
}

bool lives(const UnitProcess& process) {
  const auto now = process_at(process.pid);
  return now && now->began == process.began && now->state != 'Z';
}

std::string called(const UnitProcess& process) {
  return process.name + " (pid " + std::to_string(process.pid) + ")";
}

/// The files of /dev/shm that some process has open: it need not have mapped them.
std::set<std::string> open_files() {
  std::set<std::string> open;
  for (const pid_t pid : all_processes()) {
    std::error_code ignored;
    for (std::filesystem::directory_iterator fd(proc(pid, "fd"), ignored), end; fd != end;
         fd.increment(ignored)) {
      std::string path = std::filesystem::read_symlink(fd->path(), ignored);
      if (path.starts_with(kShared)) open.insert(path.substr(kShared.size()));
    }
  }
  return open;
}

/// Removes those that no process uses, and names them. If one may use them in secret, none.
std::vector<std::string> remove_unused(SharedFiles files) {
  if (files.empty()) return {};
  // An ordinary user can read only its own processes, and remove only its own files.
  std::vector<pid_t> users = all_processes();
  std::erase_if(users, [](pid_t pid) {
    return geteuid() != 0 && access(proc(pid, "root").c_str(), F_OK) != 0;
  });
  const Mapped mapped = mapped_by(std::move(users));
  if (!mapped.whole) return {};
  for (const auto& [pid, used] : mapped.files) {
    for (const auto& [name, number] : used) files.erase(name);
  }
  const std::set<std::string> open_now = open_files();
  const Descriptor folder(open(kShared.data(), O_DIRECTORY | O_CLOEXEC));
  std::vector<std::string> removed;
  for (const auto& [name, number] : files) {
    struct stat now{};
    const bool same = fstatat(folder.get(), name.c_str(), &now, AT_SYMLINK_NOFOLLOW) == 0 &&
                      S_ISREG(now.st_mode) && now.st_ino == number;
    if (!same || open_now.contains(name)) continue;
    if (unlinkat(folder.get(), name.c_str(), 0) == 0) removed.push_back(printable(name));
  }
  return removed;
}

bool is_in_group(pid_t pid, const UnitGroup& unit) {
  return std::ranges::any_of(control_groups_of(pid), [&](const ControlGroup& group) {
    return is_of_unit(group.path, unit);
  });
}

}  // namespace

bool is_in_unit(pid_t pid, const std::string& unit) {
  const auto group = group_of_unit(unit);
  return group && is_in_group(pid, *group);
}

bool is_in_container(pid_t pid, const std::string& id) {
  const auto names_it = [&](const char* file) {
    return read_file(proc(pid, file), kMapsBytesMax).value_or("").contains(id);
  };
  return pid > 1 && (names_it("cgroup") || names_it("mountinfo"));
}

std::vector<UnitProcess> processes_of(const std::string& unit) {
  std::vector<pid_t> pids = all_processes();
  const auto group = group_of_unit(unit);
  std::erase_if(pids, [&](pid_t pid) { return !group || !is_in_group(pid, *group); });
  if (pids.size() > kUnitProcessesMax) pids.resize(kUnitProcessesMax);
  return look_at(pids);
}

std::vector<UnitProcess> processes_of_container(pid_t first, const std::string& id) {
  if (!is_in_container(first, id)) return {};
  std::vector<pid_t> pids = processes_below(first);
  pids.insert(pids.begin(), first);
  if (pids.size() > kUnitProcessesMax) pids.resize(kUnitProcessesMax);
  return look_at(pids);
}

std::vector<UnitProcess> look_at(const std::vector<pid_t>& pids) {
  std::vector<UnitProcess> found;
  Mapped mapped = mapped_by(pids);
  for (const pid_t pid : pids) {
    auto process = process_at(pid);
    if (!process) continue;
    process->shared = std::move(mapped.files[pid]);
    std::erase_if(process->shared, [&](const auto& file) { return !made(pid, file.first); });
    found.push_back(*std::move(process));
  }
  std::ranges::stable_sort(found, std::greater{}, &UnitProcess::memory_kib);
  return found;
}

std::string survivors(const std::vector<UnitProcess>& old) {
  std::vector<std::string> left;
  for (const UnitProcess& process : old) {
    if (lives(process)) left.push_back(called(process));
  }
  return left.empty() ? "" : "still running of the old start, and may hold its GPU: " + few(left);
}

std::string remove_shared(const std::vector<UnitProcess>& old) {
  SharedFiles files;
  for (const UnitProcess& process : old) files.insert(process.shared.begin(), process.shared.end());
  const std::vector<std::string> removed = remove_unused(std::move(files));
  return removed.empty() ? "" : "removed the shared memory that it had left: " + few(removed);
}

}  // namespace fettle::io
