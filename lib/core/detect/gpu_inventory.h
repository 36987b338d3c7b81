// GpuInventory: what NVML and the kernel's log have said of this host's GPUs in this boot. It knows
// no nodes (gpu_judge.h, gpu_load.h). All times are CLOCK_MONOTONIC, as in the kernel's log. What
// fields() lists outlives a restart of the daemon.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/gpu_reading.h"
#include "core/detect/xid.h"
#include "core/model/time.h"

namespace fettle::core {

/// Of one reading.
struct GpuLoad {
  Duration at{0};
  std::uint32_t total = 0;  // percent
  GpuProcessLoads by_process;
};

struct KnownGpu {
  /// Its PCI address, or `#INDEX` if it was lost before NVML could say that.
  std::string key;
  std::optional<std::uint32_t> index;  // nothing: only the kernel's log has named it
  std::string uuid;
  std::string name;
  GpuAccess access = GpuAccess::Ok;  // never Failed: then the earlier state stands
  bool missing = false;              // NVML listed it once, and does not now
  bool ever_listed_processes = false;
  bool remap_pending = false;
  bool remap_failed = false;
  std::uint32_t recovery = 0;  // GpuReading::recovery
  std::optional<std::uint64_t> ecc_errors;
  std::optional<Duration> ecc_rose_at;
  std::optional<Duration> reset_at;

  // Not stored:
  GpuReading last;
  std::optional<Duration> read_at;  // the last reading that did not fail
  Duration recovery_since{0};
  std::vector<GpuLoad> loads;  // oldest first
  std::optional<Duration> rested_at;
  std::optional<Duration> hot_since;
  Duration hot_at{0};
  /// Its processes, and when each appeared; 0 for those of the first list.
  std::map<std::int32_t, Duration> arrivals;
  bool has_arrivals = false;
  bool reported = false;  // since NVML last started
};

template <typename Archive>
void fields(Archive& ar, KnownGpu& v) {
  ar(v.key, v.index, v.uuid, v.name, v.access, v.missing, v.ever_listed_processes);
  ar(v.remap_pending, v.remap_failed, v.recovery, v.ecc_errors, v.ecc_rose_at, v.reset_at);
}

struct XidEvent {
  Xid xid;
  Duration at{0};  // of the newest such line
};

template <typename Archive>
void fields(Archive& ar, XidEvent& v) {
  ar(v.xid, v.at);
}

class GpuInventory {
 public:
  static constexpr std::size_t kGpusMax = 64;
  static constexpr std::size_t kEventsMax = 128;
  /// A GPU is read every second. After this time without a reading, NVML hangs.
  static constexpr Duration kStaleAfter = std::chrono::seconds(5);
  static constexpr Duration kLoadsKeptFor = std::chrono::seconds(20);
  /// Thermal throttling is a warning after this time, and a pause of kCoolAfter ends it.
  static constexpr Duration kHotFor = std::chrono::minutes(1);
  static constexpr Duration kCoolAfter = std::chrono::seconds(15);

  /// NVML has started and counts so many GPUs. A reading of each follows.
  void counted(std::uint32_t count);
  void read(const GpuReading& reading, Duration now);
  /// A line that is given twice counts once. So do a line and NVML's event, which has no PID.
  void logged(const Xid& xid, Duration at);
  void was_reset(const std::string& uuid, Duration now);

  [[nodiscard]] const std::vector<KnownGpu>& gpus() const { return gpus_; }
  [[nodiscard]] const std::vector<XidEvent>& events() const { return events_; }
  /// Each GPU that NVML counted at its last start has had a reading.
  [[nodiscard]] bool is_complete() const { return awaited_ && awaited_->empty(); }

  template <typename Archive>
  friend void fields(Archive& ar, GpuInventory& v) {
    ar(v.gpus_, v.events_);
  }

 private:
  KnownGpu* with_key(const std::string& key);
  KnownGpu* subject_of(const GpuReading& reading);
  void find_missing();
  void drop_an_event();

  std::vector<KnownGpu> gpus_;
  std::vector<XidEvent> events_;
  std::optional<std::vector<std::uint32_t>> awaited_;  // indexes without a reading yet
};

bool is_fresh(const KnownGpu& gpu, Duration now);
bool is_lost(const KnownGpu& gpu);
bool has_any_of(const KnownGpu& gpu, const std::vector<std::int32_t>& pids);

}  // namespace fettle::core
