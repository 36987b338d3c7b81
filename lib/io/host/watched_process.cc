#include "io/host/watched_process.h"

#include <dirent.h>
#include <fcntl.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <string_view>

#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/host/unit_processes.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

constexpr std::size_t kProcFileBytesMax = std::size_t{1024} * 1024;
/// Of the threads or open files of a process, and of the entries of a control group's folder.
constexpr std::size_t kProcEntriesMax = 65536;
constexpr std::size_t kSubgroupsMax = 64;

/// Where control groups are mounted: version 2, version 2 beside version 1, and version 1.
constexpr std::array<const char*, 3> kGroupRoots{"/sys/fs/cgroup", "/sys/fs/cgroup/unified",
                                                 "/sys/fs/cgroup/systemd"};
/// What engines start to compile kernels while they serve, as /proc names it.
constexpr std::array<std::string_view, 16> kCompilers{
    "ninja", "nvcc",    "cicc", "ptxas", "cudafe++", "fatbinary", "nvlink",  "hipcc",
    "cc1",   "cc1plus", "gcc",  "g++",   "c++",      "clang",     "clang++", "neuronx-cc"};
/// The processes in which engines compute, as /proc names them: in at most 15 characters.
constexpr std::array<std::string_view, 6> kEnginePrograms{
    "llama-server", "llama", "rpc-server", "ggml-rpc-server", "VLLM::EngineCor", "sglang::schedul"};
constexpr std::array<std::string_view, 4> kContainerClients{"docker", "docker-compose", "podman",
                                                            "nerdctl"};
/// The commands with which a client stays for as long as its container runs.
constexpr std::array<std::string_view, 5> kAttachingCommands{"run", "start", "up", "attach",
                                                             "wait"};
/// An engine that was started by `docker exec` has more memory than this, and a health check less.
constexpr std::uint64_t kVisitorBytesMax = std::uint64_t{64} << 20U;

core::Duration from_ticks(std::uint64_t ticks) {
  return core::Duration{std::chrono::seconds(1)} / sysconf(_SC_CLK_TCK) *
         static_cast<std::int64_t>(ticks);
}

bool is_compiler(const ProcessStat& stat) { return std::ranges::count(kCompilers, stat.name) > 0; }

bool is_engine(const ProcessStat& stat) {
  // A further rank of vLLM has no EngineCore. Its workers' names end with their kind and number.
  return std::ranges::count(kEnginePrograms, stat.name) > 0 ||
         std::string_view(stat.name).starts_with("VLLM::Worker");
}

/// Before 0.30, Ollama computes in children with its own name. It may only be a proxy without one.
bool is_ollama_runner(const ProcessStat& stat, const std::map<pid_t, ProcessStat>& all) {
  return stat.name == "ollama" && all.contains(stat.parent) && all.at(stat.parent).name == "ollama";
}

Descriptor open_in(int folder, const std::string& path) {
  return Descriptor(openat(folder, path.c_str(), O_RDONLY | O_CLOEXEC));
}

/// The names in a folder; with `type`, only the entries of that type.
Result<std::vector<std::string>> entries_of(int folder, const std::string& path,
                                            int type = DT_UNKNOWN) {
  const int fd = openat(folder, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return proc_failure();
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(fdopendir(fd), closedir);
  if (!entries) {
    close(fd);
    return fail(Code::Io, "");
  }
  std::vector<std::string> names;
  while (const dirent* entry = readdir(entries.get())) {
    if (names.size() == kProcEntriesMax) return fail(Code::Io, "");
    if (entry->d_name[0] == '.' || (type != DT_UNKNOWN && entry->d_type != type)) continue;
    names.emplace_back(&entry->d_name[0]);
  }
  return names;
}

std::string proc_folder(pid_t pid) { return "/proc/" + std::to_string(pid); }

/// The paths of the entries of `folder`, each with `suffix`. None if it cannot be read.
std::vector<std::string> paths_in(const std::string& folder, const char* suffix, int type) {
  auto paths = entries_of(AT_FDCWD, folder, type).value_or(std::vector<std::string>{});
  for (std::string& path : paths) path.insert(0, folder + "/").append(suffix);
  return paths;
}

void add_pids(const std::string& file, char separator, std::vector<pid_t>& pids) {
  const std::string text = read_file(file, kProcFileBytesMax).value_or("");
  for (const std::string_view word : split_at(text, separator)) {
    const auto pid = static_cast<pid_t>(leading_number(word));
    if (pid > 0 && pids.size() < kUnitProcessesMax) pids.push_back(pid);
  }
}

std::vector<pid_t> members_of(const std::string& group) {
  std::vector<pid_t> pids;
  std::vector<std::string> folders{group};
  for (std::size_t i = 0; i < folders.size() && i < kSubgroupsMax; ++i) {
    add_pids(folders[i] + "/cgroup.procs", '\n', pids);
    std::ranges::move(paths_in(folders[i], "", DT_DIR), std::back_inserter(folders));
  }
  return pids;
}

std::vector<pid_t> descendants_of(pid_t main) {
  std::vector<pid_t> pids{main};
  for (std::size_t i = 0; i < pids.size(); ++i) {
    for (const std::string& file : paths_in(proc_folder(pids[i]) + "/task", "/children", DT_DIR)) {
      add_pids(file, ' ', pids);
    }
  }
  return pids;
}

void add_disk_bytes(pid_t pid, GroupUsage& usage) {
  const std::string text = read_file(proc_folder(pid) + "/io", kProcFileBytesMax).value_or("");
  for (const std::string_view line : split_at(text, '\n')) {
    const std::uint64_t bytes = leading_number(line.substr(line.find(' ') + 1));
    if (line.starts_with("read_bytes")) usage.disk_reads += bytes;
    if (line.starts_with("write_bytes")) usage.disk_writes += bytes;
  }
}

void add_thread_states(pid_t pid, GroupUsage::Details& details, std::set<std::string>& runnable) {
  for (const std::string& file : paths_in(proc_folder(pid) + "/task", "/stat", DT_DIR)) {
    const auto thread = read_stat(AT_FDCWD, file);
    if (thread && thread->state == 'D') details.waits_for_disk = true;
    if (thread && thread->state == 'R') runnable.insert(file);
  }
}

/// The part of the resident bytes that is backed by files or shared memory, such as mapped weights.
std::uint64_t mapped_bytes(pid_t pid) {
  constexpr std::size_t kStatmBytesMax = 256;
  const std::string line = read_file(proc_folder(pid) + "/statm", kStatmBytesMax).value_or("");
  const std::vector<std::string_view> pages = split_at(line, ' ');
  return pages.size() > 2 ? bytes_of_pages(leading_number(pages[2])) : UINT64_MAX;
}

std::optional<core::Duration> cpu_of_stopped(const std::map<pid_t, ProcessStat>& stats) {
  constexpr std::uint64_t kToolBytesMax = std::uint64_t{16} << 20U;
  std::uint64_t largest = 0;
  for (const auto& [pid, stat] : stats) largest = std::max(largest, stat.resident_bytes);
  std::optional<core::Duration> cpu;
  for (const auto& [pid, stat] : stats) {
    if (stat.state == 'T' &&
        (is_engine(stat) || stat.resident_bytes >= std::min(kToolBytesMax, largest / 4)))
      cpu = cpu.value_or(core::Duration{0}) + from_ticks(stat.cpu_ticks);
  }
  return cpu;
}

void drop_visitors(std::map<pid_t, ProcessStat>& stats, pid_t main) {
  std::map<pid_t, GroupMember> members;
  for (const auto& [pid, stat] : stats) members[pid] = {stat.parent, stat.resident_bytes};
  for (const pid_t pid : visitors_among(members, main)) stats.erase(pid);
}

}  // namespace

std::vector<pid_t> visitors_among(const std::map<pid_t, GroupMember>& members, pid_t main) {
  std::map<pid_t, pid_t> roots;
  std::map<pid_t, std::uint64_t> bytes;  // by root
  for (const auto& [pid, member] : members) {
    pid_t root = pid;
    // The parents were not read at one moment, so they may form a circle.
    for (std::size_t steps = 0; steps < members.size() && root != main; ++steps) {
      if (!members.contains(members.at(root).parent)) break;
      root = members.at(root).parent;
    }
    roots[pid] = root;
    bytes[root] += member.memory_bytes;
  }
  std::vector<pid_t> visitors;
  for (const auto& [pid, root] : roots) {
    if (root != main && bytes.at(root) <= kVisitorBytesMax) visitors.push_back(pid);
  }
  return visitors;
}

std::optional<MainProcess> MainProcess::open(pid_t pid) {
  MainProcess process;
  process.folder_ = open_in(AT_FDCWD, proc_folder(pid));
  if (process.folder_.get() < 0) return std::nullopt;
  const auto stat = read_stat(process.folder_.get(), "stat");
  if (!stat || !process.may_have_live_thread() || process.thread_.get() < 0) return std::nullopt;
  process.began_ = core::Time{} + from_ticks(stat->began_ticks);
  return process;
}

/// One thread stands for the process until it ends: a main thread may leave the others running.
bool MainProcess::may_have_live_thread() {
  const auto lives = [](const Result<ProcessStat>& stat) {
    return stat ? !stat->dying : stat.error().code != Code::NotFound;
  };
  if (thread_.get() >= 0 && lives(read_stat(thread_))) return true;
  thread_.reset();
  const auto threads = entries_of(folder_.get(), "task");
  if (!threads) return threads.error().code != Code::NotFound;
  return std::ranges::any_of(*threads, [&](const std::string& id) {
    Descriptor file = open_in(folder_.get(), "task/" + id + "/stat");
    if (file.get() < 0) return lives(proc_failure());
    if (!lives(read_stat(file))) return false;
    thread_ = std::move(file);
    return true;
  });
}

MainProcess::Life MainProcess::poll() {
  if (life_ == Life::Gone) return life_;
  const bool doubted = std::exchange(doubted_, false);
  if (life_ == Life::Alive && may_have_live_thread()) return life_;
  const auto stat = read_stat(folder_.get(), "stat");
  if (!stat) return stat.error().code == Code::NotFound ? life_ = Life::Gone : life_;
  if (!stat->dying) return life_;  // a thread that called exec has just become the main thread
  if (stat->wait_status != 0) wait_status_ = stat->wait_status;
  if (stat->state == 'Z' && stat->threads <= 1) return life_ = Life::Gone;
  // Without a status it is seen twice: the list of threads may have missed a new one.
  doubted_ = true;
  if (wait_status_ != 0 || doubted) life_ = Life::Ending;
  return life_;
}

ProcessGroup::ProcessGroup(pid_t main, const std::string& name, core::UnitKind kind)
    : main_(main),
      root_(kind == core::UnitKind::Up ? parent_of(main) : main),
      is_container_(kind == core::UnitKind::Container) {
  if (kind == core::UnitKind::Up || kind == core::UnitKind::ByCommand) return;
  memory_folder_ = memory_group_of(main, core::systemd_unit_of(name).name);
  for (const auto& [controllers, path] : control_groups_of(main)) {
    const std::size_t named = path.find(core::systemd_unit_of(name).name);
    if (named == std::string::npos) continue;
    const std::string group = path.substr(0, path.find('/', named));
    for (const char* root : kGroupRoots) {
      const std::vector<pid_t> members = members_of(root + group);
      if (std::ranges::find(members, main) == members.end()) continue;
      folder_ = root + group;
      return;
    }
  }
}

std::optional<double> ProcessGroup::read_contention(const GroupUsage& usage) const {
  // Each thread costs a read, so a large group is skipped while it uses no CPU at all.
  constexpr std::size_t kFewThreads = 64, kThreadsMax = 4096, kSchedstatBytesMax = 128;
  const bool rests = std::exchange(previous_->cpu, usage.cpu) == usage.cpu;
  if (rests && previous_->count > kFewThreads) {
    previous_->threads.skip(usage.at);
    return std::nullopt;
  }
  CoreWait::Threads threads;
  for (const pid_t pid : usage.pids) {
    const std::string folder = proc_folder(pid) + "/task";
    for (const std::string& file : paths_in(folder, "/schedstat", DT_DIR)) {
      if (threads.size() == kThreadsMax) break;
      const std::string line = read_file(file, kSchedstatBytesMax).value_or("");
      const std::vector<std::string_view> counts = split_at(line, ' ');
      if (counts.size() < 2 || leading_number(counts[0]) == 0) continue;
      threads[static_cast<pid_t>(leading_number(file.substr(folder.size() + 1)))] = {
          core::Duration(leading_number(counts[0])), core::Duration(leading_number(counts[1]))};
    }
  }
  previous_->count = threads.size();
  return previous_->threads.take(std::move(threads), usage.at);
}

/// All faults of a thread that has just become busy count, since it was not read before.
std::uint64_t ProcessGroup::read_faulted_bytes() const {
  constexpr std::uint64_t kHugePageBytes = std::uint64_t{2} << 20U;
  auto before = std::exchange(previous_->faults, {});
  std::uint64_t faults = 0;
  for (const pid_t id : previous_->threads.busy_threads()) {
    const auto stat =
        read_stat(AT_FDCWD, proc_folder(id) + "/task/" + std::to_string(id) + "/stat");
    if (!stat) continue;
    previous_->faults[id] = stat->minor_faults;
    faults += stat->minor_faults - std::min(stat->minor_faults, before[id]);
  }
  return faults * kHugePageBytes;
}

struct ProcessGroup::Members {
  std::map<pid_t, ProcessStat> stats;
  bool complete = true;
  pid_t container_front = 0;  // a wrapped container's first process, if it has others
};

ProcessGroup::Members ProcessGroup::members() const {
  std::vector<pid_t> pids = folder_.empty() ? descendants_of(root_) : members_of(folder_);
  Members found{.complete = pids.size() < kUnitProcessesMax};
  if (root_ != main_) std::erase(pids, root_);
  for (const pid_t pid : pids) {
    const auto stat = stat_of(pid);
    if (stat) found.stats.emplace(pid, *stat);
    if (!stat && stat.error().code != Code::NotFound) found.complete = false;
  }
  if (is_container_) drop_visitors(found.stats, main_);
  return found;
}

void ProcessGroup::add_container(Members& members, GroupUsage& usage) const {
  std::vector<ContainerProcess> containers;
  for (const auto& [pid, stat] : members.stats) {
    const bool is_client = std::ranges::count(kContainerClients, stat.name) > 0;
    if (!is_client && stat.name != "conmon") continue;  // Podman's monitor of a container
    const std::vector<std::string> words = arguments_of(pid);
    if (is_client) {
      if (std::ranges::find_first_of(words, kAttachingCommands) != words.end())
        usage.client = words;
    } else if (const auto flag = std::ranges::find(words, "-c"); words.end() - flag > 1) {
      for (const pid_t child : children_of(pid)) containers.push_back({flag[1], child});
    }
  }
  if (containers.empty() && is_in_container(wrapped_.pid, wrapped_.id)) containers = {wrapped_};
  for (const ContainerProcess& container : containers) {
    Members inside = ProcessGroup(container.pid, container.id, core::UnitKind::Container).members();
    if (inside.stats.empty()) continue;
    usage.container_main = container.pid;
    if (inside.stats.size() > 1) members.container_front = container.pid;
    members.complete = members.complete && inside.complete;
    members.stats.merge(inside.stats);
  }
}

GroupUsage ProcessGroup::read(bool with_details) const {
  GroupUsage usage;
  std::vector<pid_t> living;
  Members found = members();
  if (!is_container_) add_container(found, usage);
  for (const auto& [pid, stat] : found.stats) {
    usage.pids.push_back(pid);
    usage.cpu += from_ticks(stat.cpu_ticks);
    const bool is_main = pid == main_ || pid == found.container_front;
    if (is_main) usage.main_cpu += from_ticks(stat.cpu_ticks);
    usage.disk_reads += bytes_of_pages(stat.major_faults);
    add_disk_bytes(pid, usage);
    usage.memory_bytes += stat.resident_bytes;
    const std::uint64_t mapped = std::min(mapped_bytes(pid), stat.resident_bytes);
    usage.mapped_bytes += mapped;
    if (!is_main) usage.workers[pid] = stat.resident_bytes - mapped;
    const bool computes = is_engine(stat) || is_ollama_runner(stat, found.stats);
    usage.has_engine = usage.has_engine || (computes && stat.state != 'Z');
    usage.compiles = usage.compiles || (is_compiler(stat) && stat.state != 'Z');
    if (stat.state != 'Z' || stat.threads > 1) living.push_back(pid);
  }
  // The processes of a wrapped container are in another group.
  usage.memory_counts = read_memory_counts(usage.client.empty() ? memory_folder_ : "");
  usage.stopped_cpu = cpu_of_stopped(found.stats);
  usage.hidden_container = !usage.client.empty() && usage.container_main == 0 && !usage.has_engine;
  // A process that was left out may be the one that works.
  usage.is_whole = found.complete && !usage.hidden_container;
  if (with_details && usage.is_whole) {
    usage.details = GroupUsage::Details{.devices = previous_->devices.read(living, Loop::now())};
    const std::set<std::string> before = std::exchange(previous_->runnable, {});
    for (const pid_t pid : living) add_thread_states(pid, *usage.details, previous_->runnable);
    usage.details->runnable = std::ranges::any_of(
        previous_->runnable, [&](const std::string& thread) { return before.contains(thread); });
  }
  usage.at = Loop::now();
  if (!usage.hidden_container) usage.contention = read_contention(usage);
  if (usage.contention) usage.faulted_bytes = read_faulted_bytes();
  return usage;
}

}  // namespace fettle::io
