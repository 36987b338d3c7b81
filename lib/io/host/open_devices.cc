#include "io/host/open_devices.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <optional>
#include <utility>

#include "io/host/drm_usage.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace {

/// Of one process, and of all other programs together.
constexpr std::size_t kDescriptorsReadMax = 65536;
constexpr std::size_t kDrmNeighbourFilesMax = 256;
constexpr core::Duration kDrmNeighbourSearchEvery = std::chrono::seconds(30);
/// Any other device may be an accelerator.
constexpr std::array<std::string_view, 11> kDevicesWithoutLoad{
    "null", "zero", "full",    "random", "urandom", "tty",
    "pts/", "ptmx", "console", "shm/",   "mqueue/"};
/// As amdgpu, i915 and xe name them. A neighbour that decodes a video slows no inference.
constexpr std::array<std::string_view, 5> kDrmComputeEngines{"gfx", "compute", "render", "rcs",
                                                             "ccs"};

/// Empty if it cannot be read.
std::string device_text(const std::string& path) {
  constexpr std::size_t kBytesMax = std::size_t{16} * 1024;
  return read_file(path, kBytesMax).value_or("");
}

std::optional<int> number_at_start(std::string_view text) {
  int number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  return parsed.ec == std::errc{} ? std::optional(number) : std::nullopt;
}

/// Empty if the folder is gone. Nothing if it cannot be read, or is too large.
std::optional<std::vector<int>> numbered_entries(const std::string& folder) {
  std::vector<int> numbers;
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(opendir(folder.c_str()), closedir);
  if (!entries) return errno == ENOENT || errno == ESRCH ? std::optional(numbers) : std::nullopt;
  while (const dirent* entry = readdir(entries.get())) {
    if (numbers.size() == kDescriptorsReadMax) return std::nullopt;
    if (const auto number = number_at_start(&entry->d_name[0])) numbers.push_back(*number);
  }
  return numbers;
}

struct DrmFile {
  std::string fdinfo;
  std::string device;  // its folder in sysfs
};

/// What some processes have open.
class DeviceFiles {
 public:
  explicit DeviceFiles(std::string root) : root_(std::move(root)) {}

  struct Found {
    bool nvidia = false;
    bool rocm = false;
    bool other = false;
    std::vector<DrmFile> drm;
    std::size_t count = 0;  // of all open files
  };
  [[nodiscard]] const Found& found() const { return found_; }

  void add_process(pid_t pid) {
    const std::string process = root_ + "/proc/" + std::to_string(pid);
    const auto files = numbered_entries(process + "/fd");
    if (!files) {
      // Only root may list the files of a zombie, which has none.
      const std::string status = device_text(process + "/status");
      if (!status.contains("\nState:\tZ") || !status.contains("\nThreads:\t1\n"))
        found_.other = true;
      return;
    }
    found_.count += files->size();
    for (const int file : *files) add_file(process, std::to_string(file));
  }

 private:
  void add_file(const std::string& process, const std::string& number) {
    constexpr std::string_view kDevices = "/dev/";
    const std::string link = process + "/fd/" + number;
    std::array<char, 64> bytes{};  // its beginning is enough
    if (readlink(link.c_str(), bytes.data(), bytes.size() - 1) < 0 && errno != ENOENT) {
      found_.other = true;
    }
    const std::string_view target(bytes.data());
    if (!target.starts_with(kDevices)) return;
    const auto is = [&](std::string_view name) {
      return target.substr(kDevices.size()).starts_with(name);
    };
    if (is("nvidia")) {
      found_.nvidia = true;
    } else if (is("kfd")) {
      found_.rocm = true;
    } else if (is("dri/")) {
      found_.drm.push_back({process + "/fdinfo/" + number, device_behind(link, target)});
    } else if (std::ranges::none_of(kDevicesWithoutLoad, is)) {
      found_.other = true;
    }
  }

  /// Its number counts first, since a container may rename it. A GPU's card and render node give
  /// the same folder.
  [[nodiscard]] std::string device_behind(const std::string& link, std::string_view target) const {
    std::string node = "/sys/class/drm" + std::string(target.substr(target.rfind('/')));
    if (struct stat file{}; stat(link.c_str(), &file) == 0 && S_ISCHR(file.st_mode)) {
      node = "/sys/dev/char/" + std::to_string(major(file.st_rdev)) + ":" +
             std::to_string(minor(file.st_rdev));
    }
    const std::string folder = root_ + node + "/device";
    std::array<char, PATH_MAX> real{};
    return realpath(folder.c_str(), real.data()) == nullptr ? folder : real.data();
  }

  std::string root_;
  Found found_;
};

/// What a client of a DRM device did between two readings.
struct DrmWork {
  bool advanced = false;
  double percent = 0;  // of its busiest engine that computes
};

/// Raises the counters in `highest` to those of `usage`.
DrmWork advance_drm_counters(DrmUsage& highest, const DrmUsage& usage, core::Duration elapsed) {
  const auto rise = [](std::uint64_t& kept, std::uint64_t value) {
    return value > kept ? static_cast<double>(value - std::exchange(kept, value)) : 0.0;
  };
  const auto percent = [](double part, double whole) { return whole > 0 ? 100 * part / whole : 0; };
  DrmWork work;
  for (const auto& [name, engine] : usage.engines) {
    DrmUsage::Engine& kept = highest.engines[name];
    const double time = rise(kept.nanoseconds, engine.nanoseconds);
    const double cycles = rise(kept.cycles, engine.cycles);
    const double clock = rise(kept.total_cycles, engine.total_cycles);
    if (time > 0 || cycles > 0) work.advanced = true;
    if (std::ranges::count(kDrmComputeEngines, name) == 0) continue;
    const double passed = std::chrono::duration<double, std::nano>(elapsed).count();
    work.percent = std::max({work.percent, percent(time, passed), percent(cycles, clock)});
  }
  return work;
}

/// One reading of a DRM device that the node has open.
struct DrmDevice {
  bool suspended = false;
  bool nvidia = false;
  bool counted = false;  // the node has counters there
  bool used = false;     // one of them is above zero
  bool is_new = false;   // one of them has no previous value
  bool advanced = false;
  double others_percent = 0;
};

}  // namespace

class DeviceReader::State {
 public:
  explicit State(std::string root) : root_(std::move(root)) {}

  OpenDevices read(const std::vector<pid_t>& pids, core::Time at) {
    DeviceFiles files(root_);
    for (const pid_t pid : pids) files.add_process(pid);
    const DeviceFiles::Found& own = files.found();
    elapsed_ = at - std::exchange(read_at_, at);
    previous_ = std::exchange(clients_, {});
    devices_.clear();
    rocm_ = own.rocm;
    for (const DrmFile& file : own.drm) read_own(file);
    read_neighbours(pids);

    OpenDevices result{.nvidia = own.nvidia, .other_device = own.other};
    core::GpuUseSum drm;
    for (const auto& [folder, device] : devices_) {
      if (device.nvidia) {
        result.nvidia = true;
      } else if (const auto use = use_of(folder, device)) {
        is_in_use(folder) ? drm.add(*use) : drm.add_unused(*use);
        result.drm_in_use |= is_in_use(folder);
      } else {
        result.other_device = true;
      }
      if (device.others_percent >= core::kGpuComputesFromPercent) result.drm_neighbour = true;
    }
    result.drm = drm.total();
    // ROCm also opens each of its GPUs in /dev/dri.
    if (rocm_ && result.drm == core::GpuUse::NoGpu) result.other_device = true;
    return result;
  }

 private:
  /// By the device's folder and DrmUsage::client.
  using Clients = std::map<std::pair<std::string, std::uint64_t>, DrmUsage>;

  /// Nothing for a new client. One that was already counted in this reading has done no more.
  std::optional<DrmWork> count(const DrmFile& file, const DrmUsage& usage) {
    if (!usage.client) return DrmWork{};
    const auto [client, is_first] = clients_.try_emplace({file.device, *usage.client}, usage);
    if (!is_first) return DrmWork{};
    const auto before = previous_.find(client->first);
    if (before == previous_.end()) return std::nullopt;
    client->second = before->second;
    return advance_drm_counters(client->second, usage, elapsed_);
  }

  void read_own(const DrmFile& file) {
    DrmDevice& device = devices_[file.device];
    // Reading the load of a suspended GPU would wake it.
    device.suspended = device_text(file.device + "/power/runtime_status") == "suspended\n";
    if (device.suspended) return;
    const DrmUsage usage = parse_drm_usage(device_text(file.fdinfo));
    if (usage.driver == "nvidia-drm") device.nvidia = true;
    const auto work = count(file, usage);
    if (!usage.client || usage.engines.empty()) return;
    device.counted = true;
    if (!work) device.is_new = true;
    if (work && work->advanced) device.advanced = true;
    for (const auto& [name, engine] : usage.engines) {
      if (engine.nanoseconds > 0 || engine.cycles > 0) device.used = true;
    }
  }

  /// Vulkan also opens the GPUs that an engine does not use.
  [[nodiscard]] bool is_in_use(const std::string& folder) const {
    const auto device = devices_.find(folder);
    return device != devices_.end() && !device->second.suspended && (rocm_ || device->second.used);
  }

  void find_neighbours(const std::vector<pid_t>& pids) {
    DeviceFiles files(root_);
    for (const pid_t pid : numbered_entries(root_ + "/proc").value_or(std::vector<int>{})) {
      if (files.found().count >= kDescriptorsReadMax) break;
      if (std::ranges::count(pids, pid) == 0) files.add_process(pid);
    }
    neighbours_ = files.found().drm;
    neighbours_.resize(std::min(neighbours_.size(), kDrmNeighbourFilesMax));
    next_search_ = read_at_ + kDrmNeighbourSearchEvery;
  }

  void read_neighbours(const std::vector<pid_t>& pids) {
    if (std::ranges::none_of(devices_, [this](const auto& one) { return is_in_use(one.first); }))
      return;
    if (read_at_ >= next_search_) find_neighbours(pids);
    for (const DrmFile& file : neighbours_) {
      if (!is_in_use(file.device)) continue;
      const auto work = count(file, parse_drm_usage(device_text(file.fdinfo)));
      if (work) devices_.at(file.device).others_percent += work->percent;
    }
  }

  /// Nothing: the device's load cannot be read.
  [[nodiscard]] std::optional<core::GpuUse> use_of(const std::string& folder,
                                                   const DrmDevice& device) const {
    using enum core::GpuUse;
    if (device.advanced) return Busy;
    if (device.suspended) return Idle;
    // Only amdgpu has this file. It includes ROCm's work, which the counters do not. It proves no
    // work, since some GPUs show 100% whenever a model is loaded.
    const auto total = number_at_start(device_text(folder + "/gpu_busy_percent"));
    if (total == 0) return Idle;
    if (rocm_ || !device.counted) return total ? std::optional(Unattributed) : std::nullopt;
    if (device.is_new) return Unknown;
    return total >= device.others_percent + core::kGpuComputesFromPercent ? Unattributed : Idle;
  }

  std::string root_;
  core::Time read_at_;
  core::Time next_search_;
  std::vector<DrmFile> neighbours_;
  Clients clients_;

  // Of the current reading:
  Clients previous_;
  core::Duration elapsed_{0};
  std::map<std::string, DrmDevice> devices_;  // by folder
  bool rocm_ = false;
};

DeviceReader::DeviceReader() : DeviceReader("") {}
DeviceReader::DeviceReader(const std::string& root) : state_(std::make_shared<State>(root)) {}

OpenDevices DeviceReader::read(const std::vector<pid_t>& pids, core::Time at) {
  return state_->read(pids, at);
}

}  // namespace fettle::io
