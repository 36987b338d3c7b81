// Gpus: this host's NVIDIA GPUs, as NVML and the kernel's log show them. NVML runs in a child
// process, which starts only where there is a driver. Every function answers from memory. Get it by
// `HostContext::shared<Gpus>()`. Work loop only.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/detect/gpu_reading.h"
#include "core/model/time.h"
#include "probes/host/nvml_reader.h"

namespace fettle::core {
struct GpuFinding;
struct GpuNode;
}  // namespace fettle::core

namespace fettle::probes {

class HostContext;

using core::GpuUse;

/// The process with the most memory on a GPU.
struct GpuHolder {
  std::uint32_t gpu = 0;
  std::int32_t pid = 0;
  std::uint64_t bytes = 0;
  std::uint64_t of = 0;  // the GPU's memory; 0: not known
};

class Gpus {
 public:
  /// How long release() waits for the child to end.
  static constexpr core::Duration kReleaseWithin = std::chrono::seconds(5);

  explicit Gpus(HostContext& host);
  ~Gpus();
  Gpus(const Gpus&) = delete;
  Gpus& operator=(const Gpus&) = delete;
  Gpus(Gpus&&) = delete;
  Gpus& operator=(Gpus&&) = delete;

  /// False while there is no sign of NVIDIA's driver. Then nothing runs but a check for it.
  [[nodiscard]] bool has_driver() const;
  /// False in the first moments with a driver, until each source has spoken or failed.
  [[nodiscard]] bool is_settled() const;

  /// `holds_device`: one of the processes has a device of NVIDIA's driver open.
  [[nodiscard]] GpuUse use_of(const std::vector<pid_t>& pids, bool holds_device) const;
  [[nodiscard]] core::GpuRivals rivals_of(const std::vector<pid_t>& pids, bool holds_device) const;

  /// Of these GPUs, by number or UUID; none stands for all. The largest comes first.
  [[nodiscard]] std::vector<GpuHolder> holders_of(const std::vector<std::string>& gpus) const;

  /// The kernel's log is closed, and NVML sends the Xids of each GPU.
  [[nodiscard]] bool xids_come_from_nvml() const;
  /// A new process cannot use the GPUs, because the driver's libraries were updated.
  [[nodiscard]] bool driver_mismatches() const;
  /// What stands in the way of a reset, for the operator; empty: nothing is known to.
  [[nodiscard]] std::string reset_obstacles() const;

  /// What the GPUs mean for one node. It also remembers which of them the node uses.
  [[nodiscard]] core::GpuFinding evaluate(const core::GpuNode& node);

  /// `changed` is called on the loop, never from within, when evaluate() may have news, for as long
  /// as the result is held.
  [[nodiscard]] std::shared_ptr<void> subscribe(std::function<void()> changed);

  /// The driver resets no GPU that a process has open, and NVML opens them all. This ends the
  /// child, and none starts while the result is held. Meanwhile each fault stands, and the kernel's
  /// log is still read. `done` is called once, on the loop, never from within, unless the result
  /// was dropped: with true when the child is gone, with false after kReleaseWithin.
  [[nodiscard]] std::shared_ptr<void> release(std::function<void(bool released)> done);

  /// These GPUs were reset successfully: their earlier Xids count no more. What NVML shows stands
  /// until it is read again, which happens when the result of release() is dropped.
  void resume(const std::vector<std::string>& reset_uuids);

 private:
  class Reader;
  std::unique_ptr<Reader> reader_;
};

}  // namespace fettle::probes
