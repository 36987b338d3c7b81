#include "probes/host/gpus.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>

#include "base/bytes.h"
#include "base/text.h"
#include "core/detect/gpu_judge.h"
#include "core/detect/gpu_load.h"
#include "io/loop/files.h"
#include "io/loop/listeners.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"
#include "probes/host/host_context.h"
#include "probes/host/kernel_log.h"
#include "probes/host/nvml_api.h"
#include "probes/host/nvml_child.h"

namespace fettle::probes {
namespace {

constexpr core::Duration kGpuTick = std::chrono::seconds(1);
constexpr core::Duration kDriverCheckEvery = std::chrono::seconds(5);
/// Without persistence mode, NVML needs seconds for each GPU when it starts.
constexpr core::Duration kNvmlStartsWithin = std::chrono::seconds(15);
/// A child that has sent nothing for this long is replaced.
constexpr core::Duration kNvmlSilenceMax = std::chrono::minutes(1);
constexpr core::Duration kNvmlBackoffMax = std::chrono::minutes(1);
constexpr core::Duration kReleaseCheckEvery = std::chrono::milliseconds(10);
constexpr std::size_t kGpuFileBytesMax = std::size_t{4} * 1024 * 1024;

bool device_exists(const char* path) { return access(path, F_OK) == 0; }

/// /dev/dxg is how WSL passes a GPU on.
bool is_nvidia_driver_loaded() {
  return device_exists("/sys/module/nvidia") || device_exists("/dev/nvidiactl") ||
         device_exists("/dev/dxg");
}

/// Whoever points the loader at an NVML wants it used.
bool is_nvml_in_library_path() {
  const char* folders = std::getenv("LD_LIBRARY_PATH");
  for (const auto folder :
       std::views::split(std::string_view(folders == nullptr ? "" : folders), ':')) {
    const std::string path = std::string(folder.begin(), folder.end()) + "/" + nvml::kLibrary;
    if (device_exists(path.c_str())) return true;
  }
  return false;
}

/// The file `gpus` in the data directory. It holds for one boot, and may be deleted.
struct GpuFile {
  static constexpr std::uint32_t kFormat = 1;

  std::uint32_t format = kFormat;
  std::string boot_id;
  core::GpuInventory inventory;
  core::GpuJudge judge;

  template <typename Archive>
  friend void fields(Archive& ar, GpuFile& v) {
    ar(v.format, v.boot_id, v.inventory, v.judge);
  }
};

GpuFile read_gpu_file(const std::string& path) {
  const std::string boot_id = io::read_file("/proc/sys/kernel/random/boot_id", 64).value_or("");
  auto stored = decode<GpuFile>(io::read_file(path, kGpuFileBytesMax).value_or(""));
  const bool holds = stored && stored->format == GpuFile::kFormat && !boot_id.empty() &&
                     stored->boot_id == boot_id;
  return holds ? *std::move(stored) : GpuFile{.boot_id = boot_id};
}

/// What Gpus::release() hands out.
class GpuRelease {
 public:
  GpuRelease(io::Loop& loop, std::function<void(bool)> done) : timer_(loop) {
    const core::Time deadline = io::Loop::now() + Gpus::kReleaseWithin;
    timer_.start_repeating(kReleaseCheckEvery, [this, deadline, done = std::move(done)] {
      const bool gone = NvmlChild::lingering() == 0;
      if (!gone && io::Loop::now() < deadline) return;
      const auto call = done;  // stopping the timer destroys this function
      timer_.stop();
      call(gone);
    });
  }

 private:
  io::Timer timer_;
};

}  // namespace

class Gpus::Reader {
 public:
  explicit Reader(HostContext& host) : host_(host), timer_(host.loop()), news_(host.loop()) {
    if (is_nvidia_driver_loaded() || is_nvml_in_library_path()) {
      load();
      return;
    }
    timer_.start_repeating(kDriverCheckEvery, [this] {
      if (is_nvidia_driver_loaded()) load();
    });
  }
  ~Reader() { save(); }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  [[nodiscard]] bool has_driver() const { return disk_ != nullptr; }

  [[nodiscard]] bool is_settled() const {
    if (log_ == nullptr || !log_->ready()) return false;
    return known_.inventory.is_complete() || starts_ > 1 || child_ == nullptr ||
           KernelLog::now() > patient_until_;
  }

  [[nodiscard]] GpuUse use_of(const std::vector<pid_t>& pids, bool holds_device) const {
    if (!has_driver() && !holds_device) return GpuUse::NoGpu;
    if (child_ == nullptr) return GpuUse::Unknown;
    return core::gpu_use_of(known_.inventory, pids, holds_device, KernelLog::now());
  }

  [[nodiscard]] bool xids_come_from_nvml() const {
    const auto& gpus = known_.inventory.gpus();
    const auto sends = [](const core::KnownGpu& gpu) { return gpu.last.xid_events; };
    return child_ != nullptr && !log_->status() && !gpus.empty() &&
           std::ranges::all_of(gpus, sends);
  }

  [[nodiscard]] bool driver_mismatches() const { return mismatch_; }

  [[nodiscard]] std::string reset_obstacles() const {
    std::vector<std::string> obstacles;
    if (has_driver() && device_exists("/sys/module/nvidia_drm")) {
      obstacles.emplace_back("the module nvidia_drm is loaded, and Fettle cannot unload it");
    }
    const auto is_persistent = [](const core::KnownGpu& gpu) { return gpu.last.persistent; };
    if (std::ranges::any_of(known_.inventory.gpus(), is_persistent)) {
      obstacles.emplace_back("persistence mode is on, which `gpu.reset` turns off meanwhile");
    }
    return joined(obstacles, "; ");
  }

  [[nodiscard]] core::GpuRivals rivals_of(const std::vector<pid_t>& pids, bool holds_device) const {
    return core::gpu_rivals_of(known_.inventory, pids, holds_device, KernelLog::now());
  }

  [[nodiscard]] std::vector<GpuHolder> holders_of(const std::vector<std::string>& gpus) const {
    std::vector<GpuHolder> found;
    for (const core::KnownGpu& gpu : known_.inventory.gpus()) {
      const auto is_it = [&](const std::string& name) {
        return name == std::to_string(gpu.last.index) || name == gpu.last.uuid;
      };
      if (!gpu.last.processes || (!gpus.empty() && std::ranges::none_of(gpus, is_it))) continue;
      for (const core::GpuProcess& process : *gpu.last.processes) {
        if (process.pid == 0 || process.bytes.value_or(0) == 0) continue;
        found.push_back({gpu.last.index, process.pid, process.bytes.value_or(0),
                         gpu.last.memory_total.value_or(0)});
      }
    }
    std::ranges::sort(found, std::greater{}, &GpuHolder::bytes);
    return found;
  }

  core::GpuFinding evaluate(const core::GpuNode& node) {
    if (!has_driver()) return {.detail = "this host has no NVIDIA driver"};
    if (log_ == nullptr) return {core::Outcome::CannotProbe, path() + " is not read yet"};
    const core::Duration now = KernelLog::now();
    core::GpuSources sources = sources_;
    sources.patient = is_released() || now <= patient_until_;
    if (child_ != nullptr && !started_ && sources.nvml_absent.empty() &&
        sources.nvml_trouble.empty()) {
      sources.nvml_trouble = "NVML does not respond";
    }
    const Status& log = log_->status();
    if (!log && log.error().code != Code::NotFound) sources.log_trouble = log.error().what;
    return known_.judge.evaluate(known_.inventory, sources, node, now);
  }

  std::shared_ptr<void> subscribe(std::function<void()> changed) {
    return listeners_.add(std::move(changed));
  }

  std::shared_ptr<void> release(std::function<void(bool)> done) {
    child_.reset();
    trial_.reset();
    next_start_ = {};
    be_patient();
    auto hold = std::make_shared<GpuRelease>(host_.loop(), std::move(done));
    std::erase_if(releases_, [](const auto& release) { return release.expired(); });
    releases_.push_back(hold);
    return hold;
  }

  void resume(const std::vector<std::string>& reset_uuids) {
    for (const std::string& uuid : reset_uuids) known_.inventory.was_reset(uuid, KernelLog::now());
    announce();
  }

 private:
  [[nodiscard]] std::string path() const { return host_.settings().data_dir + "/gpus"; }

  [[nodiscard]] bool is_released() const {
    return std::ranges::any_of(releases_, [](const auto& release) { return !release.expired(); });
  }

  void be_patient() { patient_until_ = KernelLog::now() + kNvmlStartsWithin; }

  void load() {
    disk_ = std::make_unique<io::Worker>("fettle-gpus");
    auto stored = std::make_shared<GpuFile>();
    disk_->submit(
        host_.loop(), [stored, file = path()] { *stored = read_gpu_file(file); },
        [this, stored, alive = std::weak_ptr(alive_)] {
          if (!alive.expired()) begin(std::move(*stored));
        });
    timer_.stop();
  }

  void begin(GpuFile stored) {
    known_ = std::move(stored);
    log_ = host_.shared<KernelLog>();
    lines_ = log_->subscribe([this](const KernelLine& line) {
      const auto xid = core::parse_xid(line.text);
      if (!xid) return;
      known_.inventory.logged(*xid, line.monotonic);
      announce();
    });
    be_patient();
    timer_.start_ticking(kGpuTick, [this] { tick(); });
    tick();
  }

  void tick() {
    const core::Duration now = KernelLog::now();
    if (now >= trial_until_) trial_.reset();
    if (is_released()) {
      be_patient();
    } else if (child_ == nullptr && now >= next_start_) {
      start_child();
    } else if (child_ != nullptr && now - heard_at_ > kNvmlSilenceMax) {
      drop_child("NVML does not respond");
    }
    save();
    announce();
  }

  void start_child() {
    ++starts_;
    started_ = false;
    child_since_ = heard_at_ = KernelLog::now();
    auto child = NvmlChild::start(
        host_.loop(),
        {.message = [this](const NvmlMessage& message) { receive(message); },
         .ended = [this] { drop_child(ends_by_itself_ ? "" : "the process for NVML crashed"); }});
    if (!child) return drop_child(child.error().what);
    child_ = *std::move(child);
    ends_by_itself_ = false;
  }

  void drop_child(const std::string& trouble) {
    const core::Duration now = KernelLog::now();
    child_.reset();
    if (!trouble.empty()) sources_ = {.nvml_trouble = trouble};
    if (heard_at_ - child_since_ > kNvmlBackoffMax) backoff_ = kGpuTick;  // it had worked
    next_start_ = now + backoff_;
    backoff_ = std::min(2 * backoff_, kNvmlBackoffMax);
    patient_until_ = {};
    announce();
  }

  /// The reader keeps its old library, which still fits the driver. Only a new process shows
  /// whether the new library does.
  void try_new_library() {
    const auto take = [this](const NvmlMessage& message) {
      if (const auto* start = std::get_if<NvmlStart>(&message)) mismatch_ = start->mismatch;
      trial_until_ = {};
    };
    trial_until_ = KernelLog::now() + kNvmlSilenceMax;
    trial_ = NvmlChild::start(host_.loop(), {take, [this] { trial_.reset(); }}).value_or(nullptr);
  }

  /// An event names no process, so an open log says more of a process's Xid.
  void take_event(const core::Xid& xid) {
    if (log_->status() && core::rule_for(xid, {}).of_process) return;
    known_.inventory.logged(xid, KernelLog::now());
    announce();
  }

  void receive(const NvmlMessage& message) {
    if (std::holds_alternative<NvmlReplaced>(message)) return try_new_library();
    if (const auto* xid = std::get_if<core::Xid>(&message)) return take_event(*xid);
    heard_at_ = KernelLog::now();
    if (const auto* start = std::get_if<NvmlStart>(&message)) {
      started_ = true;
      mismatch_ = start->mismatch;
      ends_by_itself_ = start->count == 0;
      if (start->result == NvmlStart::Result::Absent) sources_ = {.nvml_absent = start->why};
      if (start->result == NvmlStart::Result::Failed) sources_ = {.nvml_trouble = start->why};
      if (start->result == NvmlStart::Result::Ready) known_.inventory.counted(start->count);
      if (start->result == NvmlStart::Result::Ready && ends_by_itself_) sources_ = {};
    } else {
      sources_ = {};
      known_.inventory.read(std::get<core::GpuReading>(message), heard_at_);
      if (known_.inventory.is_complete()) patient_until_ = {};
    }
    announce();
  }

  /// Once, however much has happened in this turn of the loop.
  void announce() {
    if (news_.active()) return;
    news_.start(core::Duration{0}, [this] { listeners_.call(); });
  }

  /// One write at a time, and only of a change. A write that failed is tried again.
  void save() {
    if (log_ == nullptr || saving_ || known_.inventory.gpus().empty()) return;
    auto bytes = std::make_shared<std::string>(encode(known_));
    if (*bytes == saved_) return;
    saving_ = disk_->submit(
        host_.loop(),
        [bytes, file = path()] {
          if (!io::write_file_atomic(file, *bytes, 0600)) bytes->clear();
        },
        [this, bytes, alive = std::weak_ptr(alive_)] {
          if (alive.expired()) return;
          saving_ = false;
          saved_ = *bytes;
        });
  }

  HostContext& host_;
  GpuFile known_;
  std::string saved_;
  bool saving_ = false;
  std::unique_ptr<io::Worker> disk_;  // null without a driver
  std::shared_ptr<KernelLog> log_;    // null until the file is read
  KernelLog::Subscription lines_;

  std::unique_ptr<NvmlChild> child_;
  std::unique_ptr<NvmlChild> trial_;  // of a new library
  core::Duration trial_until_{0};
  bool mismatch_ = false;
  core::GpuSources sources_;
  int starts_ = 0;
  bool started_ = false;         // the child has sent its first message
  bool ends_by_itself_ = false;  // and has nothing to read
  core::Duration child_since_{0};
  core::Duration heard_at_{0};
  core::Duration next_start_{0};
  core::Duration backoff_ = kGpuTick;
  core::Duration patient_until_{0};

  std::vector<std::weak_ptr<GpuRelease>> releases_;
  io::Listeners<> listeners_;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
  io::Timer timer_;
  io::Timer news_;
};

Gpus::Gpus(HostContext& host) : reader_(std::make_unique<Reader>(host)) {}
Gpus::~Gpus() = default;

bool Gpus::has_driver() const { return reader_->has_driver(); }
bool Gpus::is_settled() const { return reader_->is_settled(); }
GpuUse Gpus::use_of(const std::vector<pid_t>& pids, bool holds_device) const {
  return reader_->use_of(pids, holds_device);
}
bool Gpus::xids_come_from_nvml() const { return reader_->xids_come_from_nvml(); }
bool Gpus::driver_mismatches() const { return reader_->driver_mismatches(); }
std::string Gpus::reset_obstacles() const { return reader_->reset_obstacles(); }
core::GpuFinding Gpus::evaluate(const core::GpuNode& node) { return reader_->evaluate(node); }

core::GpuRivals Gpus::rivals_of(const std::vector<pid_t>& pids, bool holds_device) const {
  return reader_->rivals_of(pids, holds_device);
}

std::shared_ptr<void> Gpus::subscribe(std::function<void()> changed) {
  return reader_->subscribe(std::move(changed));
}

std::shared_ptr<void> Gpus::release(std::function<void(bool)> done) {
  return reader_->release(std::move(done));
}

void Gpus::resume(const std::vector<std::string>& reset_uuids) { reader_->resume(reset_uuids); }

std::vector<GpuHolder> Gpus::holders_of(const std::vector<std::string>& gpus) const {
  return reader_->holders_of(gpus);
}

}  // namespace fettle::probes
