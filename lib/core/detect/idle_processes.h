// IdleProcesses: proof of a hang from what a node's processes use. They have been idle for
// kIdleFor, and the node has had work for the last kWorkFor without a break. Busy processes prove
// nothing: a wedged GPU kernel spins. Pure; it has no clock.
//
// The watched processes may be a wrapper or a proxy, which is idle while the engine works. So they
// must be known as an engine, or have been seen busy after their start-up, or one must be stopped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "core/model/hang_limits.h"
#include "core/model/time.h"

namespace fettle::core {

struct ProcessSample {
  enum class Gpu : std::uint8_t { IdleOrNone, Busy, Unknown };

  Time at;
  Duration cpu{0};        // used so far
  Duration front_cpu{0};  // of that, by a main process that has others to compute for it
  std::uint64_t disk_reads = 0;
  bool waits_for_disk = false;
  bool runnable = false;  // a thread runs, or waits for a core
  bool compiles = false;  // a process is a compiler
  Gpu gpu = Gpu::Unknown;
  bool stopped = false;    // one of the processes
  bool is_engine = false;  // one is an engine's own program, or holds a GPU
  bool port_open = false;  // it has accepted a connection since the start

  bool canary_waits = false;   // this member's own
  Time canary_responded;       // when that last got a part of a response
  bool requests_run = false;   // at the local load balancer
  bool requests_wait = false;  // and the node responds to none of them
  bool work_reported = false;  // by the group; it lasts until another canary passes

  /// During a start: a sum that changes with each use of a file, a log or the network. Nothing: not
  /// all work of this host's parts can be read, that on a GPU included.
  std::optional<std::uint64_t> io;
};

class IdleProcesses {
 public:
  static constexpr Duration kIdleFor = row_of(HangLimit::Idle).length;
  static constexpr Duration kWorkFor = std::chrono::seconds(10);
  /// The CPU time within kIdleFor that still is idle. A hung llama.cpp takes 70 ms for the probes,
  /// and an engine that gets a hundredth of a core 200 ms.
  static constexpr Duration kIdleCpu = std::chrono::milliseconds(150);
  /// A front process may use this much more, to respond to probes. vLLM's takes about 10 ms for
  /// each, and is asked several times a second while it is suspected.
  static constexpr Duration kFrontCpu = std::chrono::seconds(1);
  /// On a crowded host a busy thread may get less. It is runnable in so many samples in a row.
  static constexpr int kRunnableSamples = 3;
  static constexpr double kBusyCores = 0.5;
  static constexpr Duration kEndsWithoutWork = std::chrono::seconds(30);
  /// A report of work from before the processes fell idle may be about a long response that is
  /// over. By this time the next canary has passed.
  static constexpr Duration kOldReportFor = std::chrono::seconds(90);
  /// Samples further apart than this show nothing of the time between them.
  static constexpr Duration kGapMax = std::chrono::seconds(10);

  /// For the next start. The same unit starts the same program, so what was seen to compute still
  /// does.
  void begin_anew() {
    const bool computes = seen_busy_;
    *this = {};
    seen_busy_ = computes;
  }

  /// Samples come about once a second. True: a canary is to be sent now, to find out whether the
  /// node would work.
  [[nodiscard]] bool take(const ProcessSample& sample);

  [[nodiscard]] bool is_hung() const { return hung_; }
  /// The processes are known as an engine, or have been seen to compute.
  [[nodiscard]] bool sees_engine() const { return last_.is_engine || seen_busy_; }
  /// The node has work that waits, as of the last sample.
  [[nodiscard]] bool has_work() const { return work_since_ != kNever; }
  /// Whether the next samples need `waits_for_disk` and a known `gpu`, which cost more to read.
  [[nodiscard]] bool needs_details() const { return hung_ || suspect_since_ != kNever; }
  [[nodiscard]] Duration idle_for() const { return last_.at - idle_since_; }
  /// For how long work has waited at idle processes.
  [[nodiscard]] Duration waited() const {
    return has_work() ? std::min(idle_for(), last_.at - work_since_) : Duration{0};
  }
  /// Between the last two samples.
  [[nodiscard]] double cores() const { return cores_; }

 private:
  struct Used {
    Time at;
    Duration cpu;  // without the front process
    Duration front_cpu;
  };

  void follow_usage(const ProcessSample& sample);
  [[nodiscard]] bool works_slowly(Time now) const;
  bool finds_work(const ProcessSample& sample);
  bool asks_for_canary(const ProcessSample& sample);

  ProcessSample last_;
  std::deque<Used> used_;  // since idle_since_, and for about kIdleFor at most
  Time idle_since_;
  double cores_ = 0;
  int runnable_ = 0;     // samples in a row
  bool rested_ = false;  // with an open port, so their start-up is over
  bool seen_busy_ = false;
  Time requests_wait_since_ = kNever;
  Time reported_since_ = kNever;
  Time work_since_ = kNever;
  Time worked_at_;  // when it last had work
  Time suspect_since_ = kNever;
  Time next_canary_;
  bool hung_ = false;
};

}  // namespace fettle::core
