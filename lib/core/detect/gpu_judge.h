// GpuJudge: which GPUs a node uses, and which of their faults stand for it. A state that NVML shows
// stands while it shows. An Xid, or a rise of the ECC counter, stands until the GPU is reset or the
// node starts well. All times are CLOCK_MONOTONIC. What fields() lists outlives a restart of the
// daemon: a lost GPU lists no processes, so nobody could find its nodes again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/detect/gpu_inventory.h"
#include "core/model/host_report.h"
#include "core/model/value.h"
#include "core/model/words.h"

namespace fettle::core {

/// A node's parts on this host.
struct GpuNode {
  std::string name;
  std::string host;
  std::vector<std::string> declared;      // the spec's `gpus`
  std::vector<std::int32_t> pids;         // now
  std::function<bool(std::int32_t)> had;  // whether a process is one of them, or was lately
  std::optional<Duration> start;          // of its main process, if one was seen
  XidOverrides overrides;
  bool starting = false;  // its port is not open yet
  bool canary_failed = false;
  bool holds_device = false;  // one of `pids` has a device of NVIDIA's driver open
};

struct GpuFinding {
  Outcome outcome = Outcome::Nothing;
  std::string detail;
  HostReport report;
  std::map<std::string, Values> readings;  // by the GPU's index
};

/// Whether the sources of the inventory work.
struct GpuSources {
  bool patient = false;      // NVML starts, or is stopped on purpose: old readings are no trouble
  std::string nvml_absent;   // why there is no NVML
  std::string nvml_trouble;  // why it does not work
  std::string log_trouble;   // why the kernel's log cannot be read
};

class GpuJudge {
 public:
  static constexpr std::size_t kNodesMax = 1024;
  /// A start is good when the node has listened, on as many GPUs as before, for this long.
  static constexpr Duration kGoodAfter = std::chrono::seconds(10);
  /// The same, on fewer GPUs: a group of ranks may wait long for the one whose GPU is faulty.
  static constexpr Duration kGoodAnywayAfter = std::chrono::minutes(5);
  /// For how long an Xid is a warning.
  static constexpr Duration kWarnsFor = std::chrono::minutes(10);

  struct Node {
    /// The only entry of `used` for a node that has held a device, but was never on a list.
    static constexpr const char* kAnyGpu = "*";

    std::optional<Duration> start;  // the newest that was seen
    Duration good_start{0};         // without a start: when it was first probed
    Duration first_probed{0};
    std::set<std::string> used;  // KnownGpu::key, since the good start
    std::set<std::string> used_since_start;
    std::optional<Duration> on_gpus_since;  // not stored
    Duration evaluated_at{0};               // not stored

    template <typename Archive>
    friend void fields(Archive& ar, Node& v) {
      ar(v.start, v.good_start, v.first_probed, v.used, v.used_since_start);
    }
  };

  GpuFinding evaluate(const GpuInventory& inventory, const GpuSources& sources, const GpuNode& node,
                      Duration now);

  template <typename Archive>
  friend void fields(Archive& ar, GpuJudge& v) {
    ar(v.nodes_);
  }

 private:
  Node& remembered(const std::string& name, Duration now);

  std::map<std::string, Node> nodes_;
};

}  // namespace fettle::core
