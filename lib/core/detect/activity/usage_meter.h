// UsageMeter: turns the samples of one start of a node into signs of work: whether its processes
// use CPU, and whether they take up memory or data. assess() judges those signs. Pure.
//
// A real compiler allocates in bursts, and may then compute for minutes without another sign. So
// each sign earns time in which the node counts as preparing: 20 MiB of growth earn one minute.
// docs/dev/detection.md has the measurements.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>

#include "core/detect/record/other_parts.h"
#include "core/model/activity.h"
#include "core/model/process_sample.h"

namespace fettle::core {

class UsageMeter {
 public:
  static constexpr Duration kIdleFor = row_of(HangLimit::Idle).length;
  /// The CPU time within kIdleFor that still is idle. A hung llama.cpp takes 70 ms for the probes,
  /// and an engine that gets a hundredth of a core 200 ms.
  static constexpr Duration kIdleCpu = std::chrono::milliseconds(150);
  /// The same while the port is closed, so that only threads with a timer wake up.
  static constexpr Duration kClosedPortCpu = std::chrono::milliseconds(30);
  /// A front process may use this much more, to respond to probes. vLLM's takes about 10 ms for
  /// each, and is asked several times a second while it is suspected.
  static constexpr Duration kFrontCpu = std::chrono::seconds(1);
  static constexpr double kBusyCores = 0.5;
  /// Processes that wait for a CPU for this share of the time are on a crowded host.
  static constexpr double kCrowdedFrom = 0.5;
  /// Samples further apart than this show nothing of the time between them.
  static constexpr Duration kGapMax = std::chrono::seconds(10);
  /// A sample shows the second before it, and NVML a little more.
  static constexpr Duration kSampleLag = std::chrono::seconds(2);

  /// `is_hung`: the node is probed more often then, which must not make it look busy.
  /// `idle_cores`: so much more CPU is idle too (IdleFloor).
  void take(const ProcessSample& sample, bool is_hung, double idle_cores = 0);
  /// After take(). From then on the node is as active as its most active part.
  void add_remote(RemoteActivity remote);
  /// The node has made progress at some time after `after`, so the signs until now belong to work
  /// that is done. Only a compiler's first burst after that time still counts.
  void progressed(Time after);

  [[nodiscard]] const ProcessSample& last() const { return last_; }
  /// The CPU time within kIdleFor that is idle at this node.
  [[nodiscard]] Duration idle_cpu() const;
  /// Between the last two samples.
  [[nodiscard]] double cores() const { return cores_; }
  /// The time between the last two samples, less the waits for a CPU.
  [[nodiscard]] Duration had_cpu_for() const { return had_cpu_for_; }
  /// For how long the processes have used almost no CPU, and no disk or GPU that can be read.
  [[nodiscard]] Duration idle_for() const { return std::min(idle_here_for(), remote_.idle_for); }
  [[nodiscard]] Duration idle_here_for() const {
    return last_.at - std::max(rests_since_, gpu_used_);
  }
  [[nodiscard]] bool cpu_rests() const {
    return last_.at - rests_since_ >= kIdleFor && !remote_.signs.contains(ActivitySign::CpuWorks);
  }
  [[nodiscard]] GpuUse gpu() const;
  [[nodiscard]] bool gpu_rests() const { return gpu() == GpuUse::Idle || gpu() == GpuUse::NoGpu; }
  /// They have used CPU at more than the idle rate since then, however long they rested before.
  [[nodiscard]] bool works_slowly_since(Time since) const;
  /// Since when a stopped process has not run; kNever: none is stopped.
  [[nodiscard]] Time stopped_since() const { return stopped_since_; }
  /// The signs of preparation that still count, with the time that each has left.
  [[nodiscard]] const std::map<ActivitySign, Duration>& preparation() const { return earned_; }
  /// The last sample showed one of them, here or at a part on another host.
  [[nodiscard]] bool has_new_sign() const { return signed_at_ == last_.at; }
  /// When the newest of them was seen on this host.
  [[nodiscard]] Time prepared_at() const { return prepared_at_; }

 private:
  struct Used {
    Time at;
    Duration cpu;  // without the front process
    Duration front_cpu;
  };
  /// Bytes that are too few to be a sign yet.
  struct Trickle {
    Time since;
    std::uint64_t bytes = 0;
  };

  void follow_cpu(const ProcessSample& sample, bool follows, bool is_hung);
  bool works_with_disk(const ProcessSample& sample);
  void excuse_new_clients(const ProcessSample& sample);
  void follow_preparation(const ProcessSample& sample);
  bool worker_has_grown(const ProcessSample& sample);
  std::uint64_t own_growth(const ProcessSample& sample);
  void earn(ActivitySign sign, std::uint64_t bytes, Time now);

  ProcessSample last_;
  RemoteActivity remote_;
  std::deque<Used> used_;     // since rests_since_, and for about kIdleFor at most
  std::deque<Time> read_at_;  // the samples within kIdleFor that showed a use of the disk
  Time rests_since_, gpu_used_;
  Time stopped_since_ = kNever;
  double cores_ = 0;
  double idle_cores_ = 0;
  Duration had_cpu_for_{0};
  int runnable_ = 0;  // samples in a row

  std::uint64_t memory_peak_ = 0;     // since the last progress
  std::uint64_t for_clients_ = 0;     // growth that recent requests may still cause
  std::uint64_t unexplained_ = 0;     // growth in the last sample that no busy thread had touched
  std::uint64_t off_gpu_before_ = 0;  // the growth that has earned time
  std::map<ActivitySign, Trickle> trickles_;
  std::map<ActivitySign, Duration> earned_;
  Time prepared_at_, signed_at_, burst_at_;
};

}  // namespace fettle::core
