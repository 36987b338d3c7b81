#include "probes/host/nvml_reader.h"

#include <dlfcn.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "base/bytes.h"
#include "core/detect/gpu_inventory.h"
#include "io/host/proc_files.h"
#include "probes/host/nvml_api.h"

namespace fettle::probes {
namespace {

/// Two cheap calls find a lost GPU. Each fifth time, everything is read.
constexpr std::chrono::milliseconds kNvmlCheckEvery{200};
constexpr int kNvmlChecksPerReading = 5;
constexpr std::size_t kNvmlProcessesMax = 1024;  // of each of three lists

void send_to_daemon(const NvmlMessage& message) {
  const std::string bytes = encode(message);
  while (send(kNvmlReaderSocket, bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) {
    if (errno != EINTR) _exit(1);
  }
}

template <typename Function, typename... Arguments>
nvml::Return call_nvml(Function* function, Arguments... arguments) {
  return function == nullptr ? nvml::kFunctionNotFound : function(arguments...);
}

std::string nvml_error(const nvml::Functions& api, nvml::Return code) {
  const char* text = api.nvmlErrorString == nullptr ? nullptr : api.nvmlErrorString(code);
  return (text == nullptr ? "error" : text) + (" (" + std::to_string(code) + ")");
}

using NvmlProcesses = std::map<unsigned, core::GpuProcess>;

/// Adds what NVML does not say. An MPS server is known by its name, or as the only compute process
/// beside clients.
std::vector<core::GpuProcess> identify_gpu_processes(const NvmlProcesses& listed) {
  using enum core::GpuProcess::Kind;
  std::vector<core::GpuProcess> all;
  for (auto [pid, process] : listed) {
    const auto name = io::short_name_of(static_cast<pid_t>(pid));
    process.visible = name.has_value();
    if (name && name->starts_with("nvidia-cuda-mps")) process.kind = MpsServer;
    all.push_back(process);
  }
  const auto count = [&](auto kind) {
    return std::ranges::count(all, kind, &core::GpuProcess::kind);
  };
  if (count(MpsClient) > 0 && count(MpsServer) == 0 && count(Compute) == 1) {
    std::ranges::find(all, Compute, &core::GpuProcess::kind)->kind = MpsServer;
  }
  return all;
}

/// Sends the GPUs' Xids to the daemon. Any thread may use it, and it must last until the exit.
class NvmlXidEvents {
 public:
  explicit NvmlXidEvents(const nvml::Functions& api) : api_(api) {}

  /// False if the GPU has no events. It gets a thread for them, because its other calls may hang
  /// after an Xid.
  bool watch(nvml::Device device, const std::string& pci) {
    nvml::EventSet set = nullptr;
    if (pci.empty() || api_.nvmlEventSetWait_v2 == nullptr ||
        call_nvml(api_.nvmlEventSetCreate, &set) != nvml::kSuccess ||
        call_nvml(api_.nvmlDeviceRegisterEvents, device, nvml::kXidEvent, set) != nvml::kSuccess) {
      return false;
    }
    const std::scoped_lock lock(mutex_);
    addresses_[device] = pci;
    std::thread([this, set] { forward(set); }).detach();
    return true;
  }

 private:
  [[noreturn]] void forward(nvml::EventSet set) {
    constexpr unsigned kWaitMs = 5000;
    constexpr std::chrono::milliseconds kPauseInFlood{10};
    for (;;) {
      nvml::Event event{};
      const bool came = api_.nvmlEventSetWait_v2(set, &event, kWaitMs) == nvml::kSuccess;
      if (came && event.type == nvml::kXidEvent) send_xid(event);
      // At a lost GPU, the wait fails at once.
      std::this_thread::sleep_for(came ? kPauseInFlood : kNvmlCheckEvery);
    }
  }

  void send_xid(const nvml::Event& event) {
    const std::scoped_lock lock(mutex_);
    const auto address = addresses_.find(event.device);
    if (address == addresses_.end()) return;
    send_to_daemon(
        core::Xid{.pci = address->second, .code = static_cast<std::uint32_t>(event.data)});
  }

  nvml::Functions api_;
  std::mutex mutex_;
  std::map<nvml::Device, std::string> addresses_;
};

class NvmlGpuReader {
 public:
  NvmlGpuReader(const nvml::Functions& api, NvmlXidEvents& events, std::uint32_t index)
      : api_(api), events_(events), index_(index) {}

  [[noreturn]] void run() {
    core::GpuAccess sent = core::GpuAccess::Ok;
    for (int checks_left = 0;; --checks_left) {
      check();
      if (checks_left == 0 || reading_.access != sent) {
        if (reading_.access == core::GpuAccess::Ok) read_the_rest();
        send_to_daemon(reading_);
        sent = reading_.access;
        reading_.utilization.reset();
        checks_left = kNvmlChecksPerReading;
      }
      std::this_thread::sleep_for(kNvmlCheckEvery);
    }
  }

 private:
  /// Whether the call succeeded. Any call may be the one that finds the GPU lost.
  template <typename Function, typename... Arguments>
  bool get(Function* function, Arguments... arguments) {
    return reading_.access != core::GpuAccess::Lost &&
           succeeded(call_nvml(function, device_, arguments...));
  }

  bool succeeded(nvml::Return code) {
    code_ = code;
    if (code == nvml::kGpuIsLost) reading_.access = core::GpuAccess::Lost;
    if (code == nvml::kResetRequired) reading_.access = core::GpuAccess::NeedsReset;
    return code == nvml::kSuccess;
  }

  /// The last call was one that every GPU supports.
  void give_up() {
    if (reading_.access != core::GpuAccess::Ok) return;
    reading_.access = core::GpuAccess::Failed;
    reading_.error = nvml_error(api_, code_);
  }

  template <typename Function>
  std::string get_text(Function* function) {
    std::array<char, nvml::kTextBytes> text{};
    if (!get(function, text.data(), static_cast<unsigned>(text.size()))) return "";
    return {text.data(), strnlen(text.data(), text.size())};
  }

  bool identify() {
    if (!succeeded(call_nvml(api_.nvmlDeviceGetHandleByIndex_v2, index_, &device_))) return false;
    nvml::PciInfo pci{};
    if (get(api_.nvmlDeviceGetPciInfo_v3, &pci)) {
      reading_.pci = core::pci_address(pci.domain, pci.bus, pci.device);
    }
    reading_.name = get_text(api_.nvmlDeviceGetName);
    reading_.uuid = get_text(api_.nvmlDeviceGetUUID);
    if (reading_.uuid.empty()) return false;
    reading_.xid_events = events_.watch(device_, reading_.pci);
    return true;
  }

  void check() {
    reading_ = {.index = index_,
                .uuid = reading_.uuid,
                .name = reading_.name,
                .pci = reading_.pci,
                .utilization = reading_.utilization,
                .xid_events = reading_.xid_events};
    if (reading_.uuid.empty() && !identify()) return give_up();
    nvml::Memory memory{};
    if (get(api_.nvmlDeviceGetMemoryInfo, &memory)) {
      reading_.memory_used = memory.used;
      reading_.memory_total = memory.total;
    } else if (code_ != nvml::kNotSupported && code_ != nvml::kNoPermission) {
      give_up();  // those two: a GPU that shares the host's memory, and MIG
    }
    nvml::Utilization utilization{};
    if (get(api_.nvmlDeviceGetUtilizationRates, &utilization)) {
      reading_.utilization = std::max(reading_.utilization.value_or(0), utilization.gpu);
    }
  }

  void read_the_rest() {
    unsigned number = 0;
    if (get(api_.nvmlDeviceGetTemperature, nvml::kTemperatureOfGpu, &number)) {
      reading_.celsius = number;
    }
    if (get(api_.nvmlDeviceGetPowerUsage, &number)) reading_.milliwatts = number;
    reading_.persistent = get(api_.nvmlDeviceGetPersistenceMode, &number) && number != 0;
    unsigned long long reasons = 0;
    reading_.hot = get(api_.nvmlDeviceGetCurrentClocksThrottleReasons, &reasons) &&
                   (reasons & nvml::kThermalReasons) != 0;
    nvml::FieldValue action{.field = nvml::kRecoveryActionField};
    if (get(api_.nvmlDeviceGetFieldValues, 1, &action) && action.result == nvml::kSuccess) {
      reading_.recovery = action.value;
    }
    read_memory_errors();
    read_processes();
    read_process_loads();
  }

  void read_memory_errors() {
    unsigned mode = 0;
    unsigned next_mode = 0;
    // With MIG the counter adds up the errors of all instances, which do not affect each other.
    const bool mig = get(api_.nvmlDeviceGetMigMode, &mode, &next_mode) && mode == nvml::kMigEnabled;
    unsigned long long count = 0;
    if (!mig && get(api_.nvmlDeviceGetTotalEccErrors, nvml::kUncorrectedErrors,
                    nvml::kVolatileCounter, &count)) {
      reading_.ecc_errors = count;
    }
    unsigned corrected = 0;
    unsigned uncorrected = 0;
    unsigned pending = 0;
    unsigned failed = 0;
    if (get(api_.nvmlDeviceGetRemappedRows, &corrected, &uncorrected, &pending, &failed)) {
      reading_.remap_pending = pending != 0;
      reading_.remap_failed = failed != 0;
    }
  }

  bool add_processes(nvml::ListProcesses* list, core::GpuProcess::Kind kind, NvmlProcesses& all) {
    // Twice the room: a library whose entries are larger must not write past the end.
    std::vector<nvml::ProcessInfo> entries(2 * kNvmlProcessesMax);
    unsigned count = kNvmlProcessesMax;
    if (!get(list, &count, entries.data())) return false;
    entries.resize(std::min<std::size_t>(count, kNvmlProcessesMax));
    for (const nvml::ProcessInfo& entry : entries) {
      const core::GpuProcess fresh{.pid = static_cast<std::int32_t>(entry.pid), .kind = kind};
      core::GpuProcess& process = all.try_emplace(entry.pid, fresh).first->second;
      process.kind = std::max(process.kind, kind);
      if (entry.used_memory == ~0ULL) continue;  // it is not known
      process.bytes = std::max<std::uint64_t>(process.bytes.value_or(0), entry.used_memory);
    }
    return true;
  }

  /// An engine may use Vulkan, which counts as graphics, or be a client of MPS.
  void read_processes() {
    using enum core::GpuProcess::Kind;
    NvmlProcesses all;
    if (!add_processes(api_.nvmlDeviceGetComputeRunningProcesses_v3, Compute, all) &&
        !add_processes(api_.nvmlDeviceGetComputeRunningProcesses_v2, Compute, all)) {
      return;
    }
    add_processes(api_.nvmlDeviceGetGraphicsRunningProcesses_v3, Graphics, all);
    add_processes(api_.nvmlDeviceGetMPSComputeRunningProcesses_v3, MpsClient, all);
    reading_.processes = identify_gpu_processes(all);
  }

  void read_process_loads() {
    constexpr unsigned long long kOldestMicroseconds = 3'000'000;
    if (reading_.utilization == 0U) return;
    const auto now = static_cast<unsigned long long>(
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1));
    // The driver averages over all that it has since then, and the clock may have been set back.
    sampled_until_ = std::clamp(sampled_until_, now - std::min(now, kOldestMicroseconds), now);
    std::vector<nvml::ProcessSample> samples(kNvmlProcessesMax);
    unsigned count = kNvmlProcessesMax;
    if (!get(api_.nvmlDeviceGetProcessUtilization, samples.data(), &count, sampled_until_)) return;
    samples.resize(std::min<std::size_t>(count, kNvmlProcessesMax));
    for (const nvml::ProcessSample& sample : samples) {
      // Some drivers count entries that they have not filled.
      if (sample.compute == 0 || sample.compute > 100) continue;
      sampled_until_ = std::max(sampled_until_, sample.timestamp);
      std::uint32_t& percent = reading_.process_loads[static_cast<std::int32_t>(sample.pid)];
      percent = std::max(percent, sample.compute);
    }
  }

  nvml::Functions api_;
  NvmlXidEvents& events_;
  std::uint32_t index_;
  nvml::Device device_ = nullptr;
  nvml::Return code_ = nvml::kSuccess;  // of the last call
  core::GpuReading reading_;
  unsigned long long sampled_until_ = 0;  // nvml::ProcessSample::timestamp
};

NvmlStart start_nvml(nvml::Functions& api) {
  using enum NvmlStart::Result;
  void* library = dlopen(nvml::kLibrary, RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) return {Absent, std::string("NVML cannot be loaded: ") + dlerror()};
#define FETTLE_NVML_LOAD(symbol, ...) \
  api.symbol = reinterpret_cast<decltype(api.symbol)>(dlsym(library, #symbol));
  FETTLE_NVML_FUNCTIONS(FETTLE_NVML_LOAD)
#undef FETTLE_NVML_LOAD
  nvml::Return code = call_nvml(api.nvmlInit_v2);
  if (code == nvml::kDriverNotLoaded) return {Absent, "the NVIDIA driver is not loaded"};
  unsigned count = 0;
  if (code == nvml::kSuccess) code = call_nvml(api.nvmlDeviceGetCount_v2, &count);
  if (code != nvml::kSuccess) {
    return {Failed, "NVML does not start: " + nvml_error(api, code), 0,
            code == nvml::kVersionMismatch};
  }
  return {Ready, "", std::min<std::uint32_t>(count, core::GpuInventory::kGpusMax)};
}

/// Of the file that is now at the path from which NVML was loaded; 0: there is none.
ino_t nvml_inode(const nvml::Functions& api) {
  Dl_info library{};
  struct stat file{};
  const bool found = dladdr(reinterpret_cast<void*>(api.nvmlInit_v2), &library) != 0 &&
                     stat(library.dli_fname, &file) == 0;
  return found ? file.st_ino : 0;
}

}  // namespace

void run_nvml_reader() {
  prctl(PR_SET_NAME, "fettle-nvml");
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  pollfd daemon{.fd = kNvmlReaderSocket, .events = POLLIN};
  if (poll(&daemon, 1, 0) != 0) _exit(1);  // it ended before that call, or somebody else started us
  nvml::Functions api;
  const NvmlStart start = start_nvml(api);
  send_to_daemon(start);
  if (start.count == 0) _exit(0);
  ino_t inode = nvml_inode(api);
  NvmlXidEvents events(api);
  for (std::uint32_t index = 0; index < start.count; ++index) {
    std::thread([api, &events, index] { NvmlGpuReader(api, events, index).run(); }).detach();
  }
  constexpr int kLibraryCheckEveryMs = 2000;
  while (poll(&daemon, 1, kLibraryCheckEveryMs) <= 0) {
    const ino_t before = std::exchange(inode, nvml_inode(api));
    if (inode != before) send_to_daemon(NvmlReplaced{});
  }
  _exit(0);  // the library's own exit handlers might hang
}

}  // namespace fettle::probes
