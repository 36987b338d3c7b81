#include "gateway/relay/budgets.h"

#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <sstream>
#include <utility>

#include "gateway/relay/log.h"
#include "io/loop/files.h"
#include "io/loop/service.h"

namespace fettle::gateway {
namespace {

constexpr const char* kOwnProc = "/proc/self";
constexpr std::size_t kFollowEverySeconds = 5;
/// The thread for files, and those of libuv for name lookups.
constexpr std::size_t kThreadsMax = 5;
constexpr std::size_t kReturnedAbove = 8 * kMiB;
/// Under any limit, so that small requests are still served.
constexpr std::size_t kBudgetFloor = 4 * kMiB;

/// Empty: it cannot be read.
std::istringstream text_of_file(const std::string& path) {
  return std::istringstream(io::read_file(path, 16 * kMiB).value_or(""));
}

std::size_t soft_limit(int resource) {
  rlimit limit{};
  return getrlimit(resource, &limit) == 0 ? limit.rlim_cur : SIZE_MAX;
}

std::size_t page_bytes() { return static_cast<std::size_t>(sysconf(_SC_PAGESIZE)); }

bool lists_memory(const std::string& list) { return ("," + list + ",").contains(",memory,"); }

/// The lines are `ID:CONTROLLERS:PATH`. Empty: it is in none of that version.
std::string own_cgroup(const std::string& proc, bool is_v2) {
  std::istringstream lines = text_of_file(proc + "/cgroup");
  std::string id;
  std::string controllers;
  for (std::string path; std::getline(lines, id, ':') && std::getline(lines, controllers, ':') &&
                         std::getline(lines, path);) {
    if (is_v2 ? controllers.empty() : lists_memory(controllers)) return path;
  }
  return "";
}

/// Of the group at `mount + path`, and of each above it.
std::size_t lowest_limit(const std::string& mount, std::string path, bool is_v2) {
  std::size_t lowest = SIZE_MAX;
  for (path.insert(0, "/"); !path.empty(); path.erase(path.rfind('/'))) {
    for (const char* file : {is_v2 ? "/memory.max" : "/memory.limit_in_bytes", "/memory.high"}) {
      std::size_t limit = 0;  // `max` is no number
      if (text_of_file(mount + path + file) >> limit) lowest = std::min(lowest, limit);
    }
  }
  return lowest;
}

}  // namespace

/// A line of mountinfo is `ID PARENT DEVICE ROOT MOUNT … - TYPE SOURCE OPTIONS`. In a container,
/// ROOT may be the container's own group.
std::size_t cgroup_memory_limit(const std::string& proc) {
  std::size_t lowest = SIZE_MAX;
  std::istringstream lines = text_of_file(proc + "/mountinfo");
  for (std::string line; std::getline(lines, line);) {
    const std::size_t dash = line.find(" - cgroup");
    if (dash == std::string::npos) continue;
    std::string skipped;
    std::string root;
    std::string mount;
    std::istringstream(line) >> skipped >> skipped >> skipped >> root >> mount;
    std::string type;
    std::string options;
    std::istringstream(line.substr(dash)) >> skipped >> type >> skipped >> options;
    const bool is_v2 = type == "cgroup2";
    if (!is_v2 && !lists_memory(options)) continue;
    const std::string own = own_cgroup(proc, is_v2);
    if (!own.starts_with(root)) continue;
    lowest = std::min(lowest, lowest_limit(mount, own.substr(root.size()), is_v2));
  }
  return lowest;
}

Budgets::Budgets(Background& background, std::size_t memory_wanted)
    : background_(background), memory_wanted_(memory_wanted), base_(measure_base()) {
  // By itself, glibc would keep freed blocks of up to 32 MiB, and map 64 MiB for each thread.
  mallopt(M_MMAP_THRESHOLD, kMiB);
  mallopt(M_TRIM_THRESHOLD, kReturnedAbove);
  mallopt(M_ARENA_MAX, 1);
  io::raise_descriptor_limit(DescriptorBudget::kWanted);
  follow_limits(cgroup_memory_limit(kOwnProc));
}

Budgets::Base Budgets::measure_base() {
  Base pages;
  std::size_t skipped = 0;
  text_of_file(std::string(kOwnProc) + "/statm") >> pages.mapped >> pages.resident >> skipped >>
      skipped >> skipped >> pages.data;
  const std::size_t stack = soft_limit(RLIMIT_STACK);
  const std::size_t stacks = kThreadsMax * (stack == RLIM_INFINITY ? 8 * kMiB : stack);
  return {.mapped = (pages.mapped * page_bytes()) + stacks,
          .resident = pages.resident * page_bytes(),
          .data = (pages.data * page_bytes()) + stacks};
}

/// The budget is half of what a limit leaves. The other half is for what cannot be counted: copies
/// that last for one call, gaps in the heap, and the kernel's buffers. Of the host it takes less,
/// since inference servers may share that.
void Budgets::follow_limits(std::size_t cgroup_limit) {
  const auto half_of = [](std::size_t limit, std::size_t base) {
    return (limit - std::min(limit, base)) / 2;
  };
  const std::size_t host = static_cast<std::size_t>(sysconf(_SC_PHYS_PAGES)) * page_bytes();
  const std::size_t wanted =
      memory_wanted_ > 0 ? memory_wanted_ : std::min(MemoryBudget::kDefault, host / 4);
  memory->size = std::max(kBudgetFloor,
                          std::min({wanted, half_of(std::min(host, cgroup_limit), base_.resident),
                                    half_of(soft_limit(RLIMIT_AS), base_.mapped),
                                    half_of(soft_limit(RLIMIT_DATA), base_.data)}));
  descriptors.limit = soft_limit(RLIMIT_NOFILE);
  const std::string line = "its budgets are " + std::to_string(memory->size / kMiB) +
                           " MiB of memory and " + std::to_string(descriptors.limit) +
                           " open files";
  if (std::exchange(logged_, line) == line) return;
  log_line(line + ", which is room for about " + std::to_string(descriptors.clients_max()) +
           " clients");
}

void Budgets::tick() {
  const bool has_shrunk =
      memory->peak - memory->used > kReturnedAbove && memory->used < memory->peak / 2;
  if (has_shrunk) memory->peak = memory->used;
  // A request leaves the budget when it ends, and is freed a little later.
  if (std::exchange(has_shrunk_, has_shrunk)) malloc_trim(0);
  if (++seconds_ % kFollowEverySeconds != 0 || std::exchange(reading_, true)) return;
  const auto limit = std::make_shared<std::size_t>();
  background_.run([limit] { *limit = cgroup_memory_limit(kOwnProc); },
                  [this, limit] {
                    reading_ = false;
                    follow_limits(*limit);
                  });
}

}  // namespace fettle::gateway
