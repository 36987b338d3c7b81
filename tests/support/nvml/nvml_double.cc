// A double of libnvidia-ml.so.1. Each call reads the file that NVML_DOUBLE_STATE names. A line of
// it holds words KEY=VALUE; a line with `uuid` is a GPU, and the others are the library's.
//
//   library  init (what nvmlInit returns), init_hangs, crash
//   GPU      uuid, pci (0000:3b:00), error (what each call returns), hangs, temperature,
//            power (mW), ecc, remap_pending, remap_failed, recovery, throttle, mig, persistent,
//            memory_total, and these:
//
//   pids, graphics, mps  its compute processes, graphics processes and clients of MPS, each as
//                        PID[:MIB[:PERCENT]],... MIB is 1024 by default, and `-` if it is unknown
//   utilization          by default the sum of the processes' PERCENT
//   memory_used          by default the sum of the MIB that are given
//   unlisted             1: the lists and samples are empty, but the two sums stay
//   list_error, process_load_error, utilization_error, memory_error, events_error
//                        what only those calls return; 3 is "not supported"
//   xids                 CODE,... Each code that is appended is an event
//
// From nvmlInit on, it holds a shared flock on FILE.open, as the real one holds the devices open.
#if __has_include(<nvml.h>)  // the linter may lack it

#include <fcntl.h>
#include <nvml.h>
#include <sys/file.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

/// A handle is the address of an entry, whose place is the GPU's index.
struct nvmlDevice_st {};

struct nvmlEventSet_st {
  std::map<nvmlDevice_t, std::size_t> next;  // the place in the GPU's `xids`
};

namespace fettle::nvml_double {
namespace {

constexpr std::chrono::milliseconds kHangCheckEvery{20};
constexpr std::chrono::milliseconds kEventCheckEvery{200};
std::array<nvmlDevice_st, 64> handles;

struct Keys {
  std::map<std::string, std::string> texts;

  [[nodiscard]] std::string text(const std::string& key) const {
    return texts.contains(key) ? texts.at(key) : "";
  }
  template <typename T = unsigned>
  [[nodiscard]] T number(const std::string& key, T otherwise = 0) const {
    return text(key).empty() ? otherwise : static_cast<T>(std::stoull(text(key)));
  }
};

struct State {
  Keys library;
  std::vector<Keys> gpus;
};

std::string state_path() {
  const char* path = std::getenv("NVML_DOUBLE_STATE");
  return path == nullptr ? "" : path;
}

State read_state() {
  State state;
  std::ifstream file(state_path());
  for (std::string line; std::getline(file, line);) {
    Keys& keys = line.contains("uuid=") ? state.gpus.emplace_back() : state.library;
    std::istringstream words(line);
    for (std::string word; words >> word;) {
      keys.texts[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
    }
  }
  if (state.library.number("crash") != 0) std::_Exit(134);  // as abort(), without a core file
  return state;
}

std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, separator);) parts.push_back(part);
  return parts;
}

struct Process {
  unsigned pid = 0;
  unsigned long long bytes = 1ULL << 30U;
  bool memory_is_given = false;
  unsigned percent = 0;
};

std::vector<Process> processes_of(const Keys& gpu, const std::vector<std::string>& lists = {
                                                       "pids", "graphics", "mps"}) {
  std::vector<Process> processes;
  for (const std::string& list : lists) {
    for (const std::string& entry : split(gpu.text(list), ',')) {
      const std::vector<std::string> parts = split(entry, ':');
      Process& process = processes.emplace_back();
      process.pid = static_cast<unsigned>(std::stoul(parts.at(0)));
      if (parts.size() < 2) continue;
      process.memory_is_given = parts[1] != "-";
      process.bytes = process.memory_is_given ? std::stoull(parts[1]) << 20U : ~0ULL;
      if (parts.size() > 2) process.percent = static_cast<unsigned>(std::stoul(parts[2]));
    }
  }
  return processes;
}

/// Calls `respond` with the GPU's keys, unless the GPU fails or hangs.
template <typename Respond>
nvmlReturn_t with_gpu(nvmlDevice_t device, Respond respond) {
  const auto index = static_cast<std::size_t>(device - handles.data());
  for (;; std::this_thread::sleep_for(kHangCheckEvery)) {
    const State state = read_state();
    if (index >= state.gpus.size()) return NVML_ERROR_GPU_IS_LOST;
    const Keys& gpu = state.gpus[index];
    if (gpu.number("hangs") != 0) continue;
    if (gpu.number("error") != 0) return static_cast<nvmlReturn_t>(gpu.number("error"));
    return respond(gpu);
  }
}

/// The same, for a call that the key `error` can fail by itself.
template <typename Respond>
nvmlReturn_t with_gpu(nvmlDevice_t device, const char* error, Respond respond) {
  return with_gpu(device, [&](const Keys& gpu) {
    return gpu.number(error) != 0 ? static_cast<nvmlReturn_t>(gpu.number(error)) : respond(gpu);
  });
}

template <typename Entry>
nvmlReturn_t copy_entries(const std::vector<Entry>& entries, Entry* into, unsigned* count) {
  const unsigned room = into == nullptr ? 0 : *count;
  *count = static_cast<unsigned>(entries.size());
  if (*count > room) return NVML_ERROR_INSUFFICIENT_SIZE;
  std::ranges::copy(entries, into);
  return NVML_SUCCESS;
}

nvmlReturn_t list_processes(nvmlDevice_t device, const char* list, unsigned* count,
                            nvmlProcessInfo_t* into) {
  return with_gpu(device, "list_error", [&](const Keys& gpu) {
    std::vector<nvmlProcessInfo_t> entries;
    for (const Process& process : processes_of(gpu, {list})) {
      if (gpu.number("unlisted") == 0) entries.push_back({process.pid, process.bytes, ~0U, ~0U});
    }
    return copy_entries(entries, into, count);
  });
}

/// A GPU that is lost still delivers its events.
nvmlReturn_t next_event(nvmlEventSet_st& set, nvmlEventData_t& event) {
  const State state = read_state();
  nvmlReturn_t result = NVML_ERROR_TIMEOUT;
  for (auto& [device, next] : set.next) {
    const auto index = static_cast<std::size_t>(device - handles.data());
    if (index >= state.gpus.size()) return NVML_ERROR_GPU_IS_LOST;
    const Keys& gpu = state.gpus[index];
    if (const auto codes = split(gpu.text("xids"), ','); next < codes.size()) {
      event = {device, nvmlEventTypeXidCriticalError, std::stoull(codes[next++]), ~0U, ~0U};
      return NVML_SUCCESS;
    }
    if (gpu.number("error") == NVML_ERROR_GPU_IS_LOST) result = NVML_ERROR_GPU_IS_LOST;
  }
  return result;
}

template <typename T>
nvmlReturn_t number_of(nvmlDevice_t device, const char* key, T* value, T otherwise = 0) {
  return with_gpu(device, [&](const Keys& gpu) {
    *value = gpu.number<T>(key, otherwise);
    return NVML_SUCCESS;
  });
}

nvmlReturn_t copy_text(const std::string& text, char* into, unsigned length) {
  std::snprintf(into, length, "%s", text.c_str());
  return text.size() < length ? NVML_SUCCESS : NVML_ERROR_INSUFFICIENT_SIZE;
}

}  // namespace
}  // namespace fettle::nvml_double

namespace nvml_double = fettle::nvml_double;

nvmlReturn_t nvmlInit_v2() {
  while (nvml_double::read_state().library.number("init_hangs") != 0) {
    std::this_thread::sleep_for(nvml_double::kHangCheckEvery);
  }
  const auto result = static_cast<nvmlReturn_t>(nvml_double::read_state().library.number("init"));
  if (result != NVML_SUCCESS) return result;
  const std::string lock = nvml_double::state_path() + ".open";
  flock(open(lock.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644), LOCK_SH);
  return NVML_SUCCESS;
}

const char* nvmlErrorString(nvmlReturn_t result) {
  if (result == NVML_ERROR_NO_PERMISSION) return "Insufficient Permissions";
  if (result == NVML_ERROR_LIB_RM_VERSION_MISMATCH) return "Driver/library version mismatch";
  return "Unknown Error";
}

nvmlReturn_t nvmlDeviceGetCount_v2(unsigned* count) {
  *count = static_cast<unsigned>(nvml_double::read_state().gpus.size());
  return NVML_SUCCESS;
}

nvmlReturn_t nvmlDeviceGetHandleByIndex_v2(unsigned index, nvmlDevice_t* device) {
  if (index >= nvml_double::handles.size()) return NVML_ERROR_INVALID_ARGUMENT;
  *device = &nvml_double::handles.at(index);
  return nvml_double::with_gpu(*device,
                               [](const nvml_double::Keys& /*any*/) { return NVML_SUCCESS; });
}

nvmlReturn_t nvmlDeviceGetUUID(nvmlDevice_t device, char* uuid, unsigned length) {
  return nvml_double::with_gpu(device, [&](const nvml_double::Keys& gpu) {
    return nvml_double::copy_text(gpu.text("uuid"), uuid, length);
  });
}

nvmlReturn_t nvmlDeviceGetName(nvmlDevice_t device, char* name, unsigned length) {
  return nvml_double::with_gpu(device, [&](const nvml_double::Keys& /*any*/) {
    return nvml_double::copy_text("NVML double", name, length);
  });
}

nvmlReturn_t nvmlDeviceGetPciInfo_v3(nvmlDevice_t device, nvmlPciInfo_t* pci) {
  return nvml_double::with_gpu(device, [&](const nvml_double::Keys& gpu) {
    *pci = {};
    char colon = 0;
    std::istringstream(gpu.text("pci")) >> std::hex >> pci->domain >> colon >> pci->bus >> colon >>
        pci->device;
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlDeviceGetMemoryInfo(nvmlDevice_t device, nvmlMemory_t* memory) {
  return nvml_double::with_gpu(device, "memory_error", [&](const nvml_double::Keys& gpu) {
    unsigned long long sum = 0;
    for (const auto& one : nvml_double::processes_of(gpu))
      sum += one.memory_is_given ? one.bytes : 0;
    memory->total = gpu.number("memory_total", 80ULL << 30U);
    memory->used = gpu.number("memory_used", sum);
    memory->free = memory->total - memory->used;
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlDeviceGetUtilizationRates(nvmlDevice_t device, nvmlUtilization_t* utilization) {
  return nvml_double::with_gpu(device, "utilization_error", [&](const nvml_double::Keys& gpu) {
    if (gpu.number("mig") != 0) return NVML_ERROR_NOT_SUPPORTED;
    unsigned sum = 0;
    for (const auto& process : nvml_double::processes_of(gpu)) sum += process.percent;
    *utilization = {.gpu = gpu.number("utilization", std::min(sum, 100U)), .memory = 0};
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlDeviceGetTemperature(nvmlDevice_t device, nvmlTemperatureSensors_t sensor,
                                      unsigned* celsius) {
  if (sensor != NVML_TEMPERATURE_GPU) return NVML_ERROR_INVALID_ARGUMENT;
  return nvml_double::number_of(device, "temperature", celsius, 40U);
}

nvmlReturn_t nvmlDeviceGetPowerUsage(nvmlDevice_t device, unsigned* power) {
  return nvml_double::number_of(device, "power", power, 70'000U);
}

nvmlReturn_t nvmlDeviceGetCurrentClocksThrottleReasons(nvmlDevice_t device,
                                                       unsigned long long* reasons) {
  return nvml_double::number_of(device, "throttle", reasons);
}

nvmlReturn_t nvmlDeviceGetPersistenceMode(nvmlDevice_t device, nvmlEnableState_t* mode) {
  unsigned on = 0;
  const nvmlReturn_t result = nvml_double::number_of(device, "persistent", &on);
  *mode = on != 0 ? NVML_FEATURE_ENABLED : NVML_FEATURE_DISABLED;
  return result;
}

nvmlReturn_t nvmlDeviceGetMigMode(nvmlDevice_t device, unsigned* mode, unsigned* pending) {
  const nvmlReturn_t result = nvml_double::number_of(device, "mig", mode);
  *pending = *mode;
  return result;
}

nvmlReturn_t nvmlDeviceGetTotalEccErrors(nvmlDevice_t device, nvmlMemoryErrorType_t type,
                                         nvmlEccCounterType_t counter, unsigned long long* count) {
  const bool known = type == NVML_MEMORY_ERROR_TYPE_UNCORRECTED && counter == NVML_VOLATILE_ECC;
  return known ? nvml_double::number_of(device, "ecc", count) : NVML_ERROR_NOT_SUPPORTED;
}

nvmlReturn_t nvmlDeviceGetRemappedRows(nvmlDevice_t device, unsigned* corrected,
                                       unsigned* uncorrected, unsigned* pending, unsigned* failed) {
  return nvml_double::with_gpu(device, [&](const nvml_double::Keys& gpu) {
    *corrected = *uncorrected = 1;  // rows that were remapped long ago are no fault
    *pending = gpu.number("remap_pending");
    *failed = gpu.number("remap_failed");
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlDeviceGetFieldValues(nvmlDevice_t device, int count, nvmlFieldValue_t* values) {
  return nvml_double::with_gpu(device, [&](const nvml_double::Keys& gpu) {
    for (nvmlFieldValue_t* value = values; value != values + count; ++value) {
      const bool known = value->fieldId == NVML_FI_DEV_GET_GPU_RECOVERY_ACTION;
      value->nvmlReturn = known ? NVML_SUCCESS : NVML_ERROR_NOT_SUPPORTED;
      value->valueType = NVML_VALUE_TYPE_UNSIGNED_INT;
      value->value.uiVal = gpu.number("recovery");
    }
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlDeviceGetComputeRunningProcesses_v3(nvmlDevice_t device, unsigned* count,
                                                     nvmlProcessInfo_t* processes) {
  return nvml_double::list_processes(device, "pids", count, processes);
}

nvmlReturn_t nvmlDeviceGetGraphicsRunningProcesses_v3(nvmlDevice_t device, unsigned* count,
                                                      nvmlProcessInfo_t* processes) {
  return nvml_double::list_processes(device, "graphics", count, processes);
}

nvmlReturn_t nvmlDeviceGetMPSComputeRunningProcesses_v3(nvmlDevice_t device, unsigned* count,
                                                        nvmlProcessInfo_t* processes) {
  return nvml_double::list_processes(device, "mps", count, processes);
}

/// Only a process with some load has a sample.
nvmlReturn_t nvmlDeviceGetProcessUtilization(nvmlDevice_t device,
                                             nvmlProcessUtilizationSample_t* samples,
                                             unsigned* count, unsigned long long since) {
  return nvml_double::with_gpu(device, "process_load_error", [&](const nvml_double::Keys& gpu) {
    if (gpu.number("mig") != 0) return NVML_ERROR_NOT_SUPPORTED;
    const auto now = static_cast<unsigned long long>(
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1));
    std::vector<nvmlProcessUtilizationSample_t> entries;
    for (const auto& process : nvml_double::processes_of(gpu)) {
      if (process.percent > 0) entries.push_back({process.pid, now, process.percent, 0, 0, 0});
    }
    if (entries.empty() || now <= since || gpu.number("unlisted") != 0) return NVML_ERROR_NOT_FOUND;
    return nvml_double::copy_entries(entries, samples, count);
  });
}

nvmlReturn_t nvmlEventSetCreate(nvmlEventSet_t* set) {
  *set = std::make_unique<nvmlEventSet_st>().release();
  return NVML_SUCCESS;
}

nvmlReturn_t nvmlEventSetFree(nvmlEventSet_t set) {
  const std::unique_ptr<nvmlEventSet_st> owned(set);
  return NVML_SUCCESS;
}

nvmlReturn_t nvmlDeviceRegisterEvents(nvmlDevice_t device, unsigned long long types,
                                      nvmlEventSet_t set) {
  return nvml_double::with_gpu(device, "events_error", [&](const nvml_double::Keys& gpu) {
    if (types != nvmlEventTypeXidCriticalError) return NVML_ERROR_NOT_SUPPORTED;
    set->next[device] = nvml_double::split(gpu.text("xids"), ',').size();
    return NVML_SUCCESS;
  });
}

nvmlReturn_t nvmlEventSetWait_v2(nvmlEventSet_t set, nvmlEventData_t* event, unsigned timeout) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout);
  for (;; std::this_thread::sleep_for(nvml_double::kEventCheckEvery)) {
    const nvmlReturn_t result = nvml_double::next_event(*set, *event);
    if (result != NVML_ERROR_TIMEOUT || std::chrono::steady_clock::now() >= end) return result;
  }
}

#endif
