// GpuReading: what NVML says of one GPU at one time. A value that the driver lacks is left out.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/gpu_use.h"

namespace fettle::core {

enum class GpuAccess : std::uint8_t { Ok, Lost, NeedsReset, Failed };
constexpr GpuAccess enum_last(GpuAccess /*any*/) { return GpuAccess::Failed; }

struct GpuProcess {
  /// Of a process that is in several of NVML's lists, the last kind counts.
  enum class Kind : std::uint8_t { Graphics, Compute, MpsClient, MpsServer };
  friend constexpr Kind enum_last(Kind /*any*/) { return Kind::MpsServer; }

  std::int32_t pid = 0;
  Kind kind = Kind::Compute;
  std::optional<std::uint64_t> bytes;
  bool visible = false;  // the daemon's PID namespace has a process with this PID
};

template <typename Archive>
void fields(Archive& ar, GpuProcess& v) {
  ar(v.pid, v.kind, v.bytes, v.visible);
}

/// Percent, at least 1, by PID. A process that is absent may have worked all the same.
using GpuProcessLoads = std::map<std::int32_t, std::uint32_t>;

struct GpuReading {
  /// Values of `recovery`.
  static constexpr std::uint32_t kReset = 1;
  static constexpr std::uint32_t kReboot = 2;
  static constexpr std::uint32_t kDrainPeers = 3;
  static constexpr std::uint32_t kDrainAndReset = 4;
  static constexpr std::uint32_t kBusReset = 6;  // this and the next since driver 615
  static constexpr std::uint32_t kSystemReboot = 7;

  std::uint32_t index = 0;
  GpuAccess access = GpuAccess::Ok;
  std::string error;  // NVML's text, if the access failed
  std::string uuid;
  std::string name;
  std::string pci;  // as pci_address() writes it
  std::optional<std::vector<GpuProcess>> processes;
  GpuProcessLoads process_loads;             // since the last reading
  std::optional<std::uint32_t> utilization;  // percent; the highest since the last reading
  std::optional<std::uint64_t> memory_used;
  std::optional<std::uint64_t> memory_total;
  std::optional<std::uint32_t> celsius;
  std::optional<std::uint32_t> milliwatts;
  std::optional<std::uint64_t> ecc_errors;  // uncorrectable, since the last reset
  std::optional<bool> remap_pending;
  std::optional<bool> remap_failed;
  std::optional<std::uint32_t> recovery;  // the action that the driver asks for; 0: none
  bool hot = false;                       // its clocks are lowered for its temperature
  bool persistent = false;                // persistence mode is on
  bool xid_events = false;                // NVML sends its Xids
};

template <typename Archive>
void fields(Archive& ar, GpuReading& v) {
  ar(v.index, v.access, v.error, v.uuid, v.name, v.pci, v.processes, v.utilization, v.memory_used);
  ar(v.memory_total, v.celsius, v.milliwatts, v.ecc_errors, v.remap_pending, v.remap_failed);
  ar(v.recovery, v.hot, v.persistent, v.process_loads, v.xid_events);
}

/// What may slow some processes down at their GPUs. If they are on none, all GPUs count.
struct GpuRivals {
  /// Other programs hold more memory there than a desktop takes.
  bool shared = false;
  /// Another program has computed there lately, or may own a load that never rests.
  bool contended = false;
  bool hot = false;  // GpuReading::hot
};

}  // namespace fettle::core
