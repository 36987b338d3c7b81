// A library that is preloaded into llama.cpp and Ollama. It makes each compute graph take as long
// as on an accelerator with a large model, for little CPU, and it injects that device's faults.
// device.js describes the files that control it.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <fstream>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace {

using DeviceClock = std::chrono::steady_clock;
using DeviceSeconds = std::chrono::duration<double>;

constexpr const char* kDeviceSettings = "/run/device/settings";
constexpr const char* kDeviceFault = "/run/device/fault";
constexpr const char* kDeviceLoads = "/run/device/loads";
constexpr const char* kDevicePid = "/run/device/pid";
constexpr const char* kPidOnHost = "/host/proc/self/stat";
constexpr const char* kDeviceGreedy = "/run/device/greedy";
constexpr const char* kDeviceLoadSpins = "/run/device/load_spins";
constexpr const char* kDeviceCompilation = "/run/device/compilation";
constexpr DeviceSeconds kDeviceSlice{0.1};
constexpr double kLargeBatchTokens = 256;
constexpr int kExclamationToken = 3 + '!';  // in tests/engines/tiny_model.js
constexpr float kWinningLogit = 1000;

struct DeviceState {
  double step = 0;
  double prefill = 1;
  double load = 0;
  double cpu_share = 0;
  double slowdown = 1;
  bool garbage = false;
  int wakeups = 0;
};

DeviceState read_device() {
  DeviceState state;
  std::ifstream(kDeviceSettings) >> state.step >> state.prefill >> state.load >> state.cpu_share;
  std::ifstream(kDeviceFault) >> state.slowdown >> state.cpu_share >> state.garbage >>
      state.wakeups;
  return state;
}

DeviceSeconds thread_cpu_time() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

enum class Gpu : std::uint8_t { Rests, Works };

/// Returns `duration` after `began`, and polls for `cpu_share` of that time, as a driver does.
void pass_time(DeviceClock::time_point began, DeviceSeconds duration, double cpu_share, Gpu gpu) {
  for (auto now = DeviceClock::now(); now - began < duration; now = DeviceClock::now()) {
    const DeviceSeconds left = duration - (now - began);
    const DeviceSeconds slice = cpu_share > 0 ? std::min(left, kDeviceSlice) : left;
    if (gpu == Gpu::Works) utimensat(AT_FDCWD, kDevicePid, nullptr, 0);
    const bool greedy = cpu_share > 0 && access(kDeviceGreedy, F_OK) == 0;
    const DeviceSeconds enough = thread_cpu_time() + slice * (greedy ? 1 : cpu_share);
    while (thread_cpu_time() < enough && DeviceClock::now() - now < slice) {
    }
    std::this_thread::sleep_for(slice - (DeviceClock::now() - now));
  }
}

/// Anonymous memory with an exact resident size. Each page that it gains is one minor fault.
class ResidentMemory {
 public:
  ResidentMemory() {
    if (bytes_ == MAP_FAILED) std::abort();
    madvise(bytes_, kBytesMax, MADV_NOHUGEPAGE);
  }
  ResidentMemory(const ResidentMemory&) = delete;
  ResidentMemory& operator=(const ResidentMemory&) = delete;
  ~ResidentMemory() { munmap(bytes_, kBytesMax); }

  void resize(std::size_t kib) {
    const std::size_t size = std::min(kib * 1024, kBytesMax);
    if (size > size_) std::memset(bytes_ + size_, 1, size - size_);
    if (size < size_) madvise(bytes_ + size, size_ - size, MADV_DONTNEED);
    size_ = size;
  }

 private:
  static constexpr std::size_t kBytesMax = std::size_t{1} << 30U;

  char* bytes_ = static_cast<char*>(mmap(nullptr, kBytesMax, PROT_READ | PROT_WRITE,
                                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0));
  std::size_t size_ = 0;
};

/// Replays the compilation that is due, if any. It stays due until a process has finished it.
void compile_kernels(double cpu_share) {
  std::ifstream sizes(kDeviceCompilation);
  if (!sizes) return;
  ResidentMemory memory;
  const auto began = DeviceClock::now();
  DeviceSeconds passed{0};
  for (std::size_t kib = 0; sizes >> kib;) {
    memory.resize(kib);
    pass_time(began, ++passed, cpu_share, Gpu::Rests);
  }
  std::remove(kDeviceCompilation);
}

/// Calls ggml's own functions. RTLD_NEXT would miss a backend that the engine loads as a plugin.
class Ggml {
 public:
  Ggml() {
    std::ifstream maps("/proc/self/maps");
    for (std::string line; library_ == nullptr && std::getline(maps, line);) {
      if (!line.contains("/libggml-cpu")) continue;
      library_ = dlopen(line.substr(line.find('/')).c_str(), RTLD_LAZY | RTLD_NOLOAD);
    }
  }

  template <typename Returned, typename... Arguments>
  Returned call(const char* name, Arguments... arguments) const {
    void* function = dlsym(library_ != nullptr ? library_ : RTLD_NEXT, name);
    if (function == nullptr) {
      std::fprintf(stderr, "the benchmark's device does not fit this engine: no %s\n", name);
      std::abort();
    }
    return reinterpret_cast<Returned (*)(Arguments...)>(function)(arguments...);
  }

 private:
  void* library_ = nullptr;
};

/// Empty for the runners that Ollama starts only to list the devices.
std::string model_of_process() {
  std::ifstream arguments("/proc/self/cmdline");
  for (std::string word; std::getline(arguments, word, '\0');) {
    if (word == "--model" && std::getline(arguments, word, '\0')) return word;
  }
  return "";
}

/// Unlike a start that spins, a load reads data, and its memory grows.
void read_weights(const std::string& model, const DeviceState& state) {
  constexpr std::size_t kKibPerSecond = 1024;
  ResidentMemory memory;
  const auto began = DeviceClock::now();
  std::size_t kib = 0;
  for (DeviceSeconds passed{1}; passed.count() <= state.load; ++passed) {
    std::ifstream(model).ignore(kKibPerSecond * 1024);
    memory.resize(kib += kKibPerSecond);
    pass_time(began, passed, state.cpu_share, Gpu::Rests);
  }
}

void load_onto_device() {
  const std::string model = model_of_process();
  if (model.empty()) return;
  for (const char* node : {"/dev/nvidiactl", "/dev/nvidia0"}) open(node, O_RDONLY | O_CLOEXEC);
  pid_t pid = 0;
  std::ifstream(kPidOnHost) >> pid;
  std::ofstream(kDevicePid) << pid;
  std::remove(kDeviceFault);
  std::ofstream(kDeviceLoads, std::ios::app) << '.';
  const DeviceState state = read_device();
  if (std::remove(kDeviceLoadSpins) == 0) {
    pass_time(DeviceClock::now(), DeviceSeconds::max(), state.cpu_share, Gpu::Works);
  }
  read_weights(model, state);
}

void spoil_logits(const Ggml& ggml, void* logits) {
  const auto rows = ggml.call<std::int64_t>("ggml_nrows", logits);
  const auto elements = ggml.call<std::int64_t>("ggml_nelements", logits);
  auto* values = ggml.call<float*>("ggml_get_data", logits);
  for (std::int64_t row = 0; row < rows; ++row) {
    values[(row * elements / rows) + kExclamationToken] = kWinningLogit;
  }
}

/// A hang that strikes outside a step, when the thread that computes wakes another thread. It may
/// hold a lock then. If it wakes none, the hang strikes within a later step.
class LaterHang {
 public:
  /// True while the steps go on.
  bool spares_step(const DeviceState& state) {
    constexpr int kStepsMax = 8;
    if (state.wakeups == 0) return false;
    if (steps_ == 0) wakeups_left_ = state.wakeups;
    return ++steps_ <= kStepsMax;
  }

  void woke_thread() {
    if (wakeups_left_ == 0) return;
    if (--wakeups_left_ > 0) return;
    pass_time(DeviceClock::now(), std::chrono::days(1), read_device().cpu_share, Gpu::Works);
  }

  static LaterHang& of_this_thread() {
    thread_local LaterHang hang;
    return hang;
  }

 private:
  int steps_ = 0;
  int wakeups_left_ = 0;
};

}  // namespace

// These two replace the functions of std::condition_variable.
void notify_one(pthread_cond_t* condition) __asm__("_ZNSt18condition_variable10notify_oneEv");
void notify_all(pthread_cond_t* condition) __asm__("_ZNSt18condition_variable10notify_allEv");

void notify_one(pthread_cond_t* condition) {
  pthread_cond_signal(condition);
  LaterHang::of_this_thread().woke_thread();
}

void notify_all(pthread_cond_t* condition) {
  pthread_cond_broadcast(condition);
  LaterHang::of_this_thread().woke_thread();
}

extern "C" void* ggml_backend_cpu_init() {
  static std::once_flag loaded;
  std::call_once(loaded, load_onto_device);
  return Ggml().call<void*>("ggml_backend_cpu_init");
}

// With a BLAS backend a step has several graphs. The first one looks up the tokens' embeddings.
// An RPC worker gets one graph for each step.
extern "C" int ggml_graph_compute(void* graph, void* plan) {
  static const Ggml ggml;
  const auto began = DeviceClock::now();
  const DeviceState state = read_device();
  void* first = ggml.call<void*>("ggml_graph_node", graph, 0);
  void* last = ggml.call<void*>("ggml_graph_node", graph, -1);
  const auto name = [](void* tensor) -> std::string_view {
    return ggml.call<const char*>("ggml_get_name", tensor);
  };
  const bool has_logits = name(last) == "result_output";
  // The model's layers add nothing to its result, so a batch without logits need not be computed.
  const bool needed = !has_logits || ggml.call<std::int64_t>("ggml_nrows", last) > 0;
  const int status = needed ? ggml.call<int>("ggml_graph_compute", graph, plan) : 0;
  if (has_logits && state.garbage) spoil_logits(ggml, last);
  if (std::string_view(program_invocation_short_name).contains("rpc-server")) {
    pass_time(began, DeviceSeconds(state.step * state.slowdown), state.cpu_share, Gpu::Works);
  } else if (name(first).contains("embd")) {
    const auto tokens = static_cast<double>(ggml.call<std::int64_t>("ggml_nrows", first));
    const double slowdown = LaterHang::of_this_thread().spares_step(state) ? 1 : state.slowdown;
    const double seconds = std::max(state.step, tokens / state.prefill) * slowdown;
    if (tokens >= kLargeBatchTokens) compile_kernels(state.cpu_share);
    pass_time(began, DeviceSeconds(seconds), state.cpu_share, Gpu::Works);
  }
  return status;
}
