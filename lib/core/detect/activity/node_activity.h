// NodeActivity: the one reading of whether a node works, made on its own host. It serves hangs,
// starts and failing health paths alike. Pure; it has no clock.
//
//   while work waits  sign                                            a hang after
//   stopped           a signal has stopped a process                  `idle`
//   progress          counters move, tokens flow, or work completes   never
//   preparing         memory grows, data moves, or a compiler runs    `hang_after`
//   idle              it uses neither CPU nor GPU                     `idle`
//   computing         its GPU rests, or cannot be read                `computing`
//   spinning          it is busy, and shows nothing else              `steps` or `shared_gpu`
//
// The last column names rows of kHangLimits. Only counters that stand still confirm the hang of a
// busy node. Until its limit is over, the report says that it works, which holds back the shorter
// limits of the cluster (health/hangs.h).
//
// The watched processes may be a wrapper or a proxy, which is idle while the engine works. So they
// confirm a hang only if they are known as an engine, were seen busy, or one of them is stopped.
// With `judge_by_work` or a `queue` it is enough that they own the port, but then they get the
// limit of a node that may wait for a remote service.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/detect/activity/hang_clock.h"
#include "core/detect/activity/idle_floor.h"
#include "core/detect/activity/job_queue.h"
#include "core/detect/activity/lasting_errors.h"
#include "core/detect/activity/usage_meter.h"
#include "core/detect/activity/waiting_work.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What this member's probes of the engine's counters show. Signals makes it.
struct CounterFacts {
  bool exist = false;         // this member has read counters of the present process
  bool are_fresh = false;     // the newest reading speaks of now
  Time read_at, read_before;  // the newest two readings
  Time moved_after;           // they have moved at some time after this
  Time still_since = kNever;  // they have stood with work since then
  bool has_work = false;      // a slot or a canary shows that, and not only a gauge
  bool reads_prompt = false;
  AppliedLimit limit;        // StepLimit::limit()
  bool knows_steps = false;  // a hang within a response would get the row `steps`
};

/// What the probes are to do next for NodeActivity.
struct ActivityNeeds {
  bool canary = false;
  bool counters = false;                // a reading now, because the limit is over
  bool details = false;                 // the parts of a ProcessSample that cost more to read
  std::optional<Time> gpu_error_since;  // a search of the log, for NodeActivity::gpu_failed()
};

class NodeActivity {
 public:
  void watch(const Watch& watch);
  /// Any probe of this member other than `process`.
  void probed(const Question& question, const Sample& sample, Outcome seen);
  /// Takes a sample of the probe `process`, and adds the reading to it. A hang makes it a failure.
  ActivityNeeds read(Sample& sample, const CounterFacts& counters);
  /// The node's log has a fatal GPU error.
  void gpu_failed() { errors_.gpu_failed(); }

  [[nodiscard]] const ActivityReport& report() const { return life_.report; }
  /// The host sees all of the node's processes, and the engine computes in them.
  [[nodiscard]] bool sees_engine() const;
  /// Counters that stand still have confirmed a hang.
  [[nodiscard]] bool hangs_by_counters() const { return life_.wait.hung; }
  /// Of the present wait, the time that says nothing of the length of a step.
  [[nodiscard]] Duration excused() const { return life_.wait.prepared + life_.wait.without_cpu; }

 private:
  /// One spell without progress.
  struct Wait {
    Time since = kNever;
    HangClock clock;
    Duration prepared{0};
    Duration without_cpu{0};
    bool hung = false;
  };
  /// What is known of one start of the node.
  struct Life {
    std::uint64_t id = 0;  // HostReport::life
    UsageMeter usage;
    WaitingWork work;
    JobQueue queue;
    Time remote_data_at;  // it last received something on a connection that it had opened
    Wait wait;
    ActivityReport report;
    Time reported_at;
    std::optional<Time> works_at;  // a wait was last reported as work
    bool reported_hang = false;
    Time opened_at = kNever;  // its port
    Time served_at = kNever;  // its first request, which ends the start
    Time progress_at;         // its newest progress came after this
    Time waited_at;           // when work last waited
    Time health_fails_since = kNever;
    Time health_recovered_at;
    bool health_is_silent = false;
    std::string failing_probe;
    bool has_rested = false;  // with an open port, so a wrapper's start-up is over
    bool hangs_at_rest = false;
    bool hung_while_busy = false;  // and it has made no progress since
    std::optional<Duration> start_took;
    Time start_worked_at;    // the start last showed anything at all
    Duration start_spun{0};  // it has not advanced for so long
  };

  void begin_life(std::uint64_t id);
  void take(ProcessSample sample);
  void add_users_work(ProcessSample& sample);
  void take_usage(const ProcessSample& sample);
  void follow_host(const ProcessSample& sample, const ProcessSample& before);
  void follow_progress(const ProcessSample& sample);
  void follow_wait(Duration passed);
  void follow_start(const ProcessSample& before);
  void judge_rest();
  void judge_standstill();
  void update_report();
  void add_readings(Sample& sample) const;
  void add_start(Sample& sample);
  void add_hang(Sample& sample) const;

  [[nodiscard]] const ProcessSample& last() const { return life_.usage.last(); }
  [[nodiscard]] bool judges_work() const { return settings_.judges_work || !queues_.empty(); }
  [[nodiscard]] bool sees_server() const;
  [[nodiscard]] bool has_canary() const;
  [[nodiscard]] bool gpu_rests() const;
  [[nodiscard]] bool is_stopped() const;
  [[nodiscard]] bool stands() const;
  [[nodiscard]] bool is_timed() const;
  [[nodiscard]] Time work_waits_since() const;
  [[nodiscard]] bool matters() const;
  [[nodiscard]] bool works() const;
  [[nodiscard]] Activity activity() const;
  [[nodiscard]] HangLimit busy_row() const;
  [[nodiscard]] HangClock::Patience patience() const;
  [[nodiscard]] Duration time_left() const;
  [[nodiscard]] Duration rests_for() const;
  [[nodiscard]] std::optional<AppliedLimit> rest_limit() const;
  [[nodiscard]] std::optional<AppliedLimit> limit() const;
  [[nodiscard]] std::set<ActivitySign> signs() const;
  [[nodiscard]] ActivityReport usual_report() const;

  HangSettings settings_;
  bool is_observer_ = false;  // so it would read the counters, if there were any
  std::vector<std::string> units_;
  Texts queues_;  // by probe: the reading that its `queue` names
  CounterFacts counters_;
  Life life_;

  // These outlast a start, because the same unit starts the same program on the same host.
  bool seen_busy_ = false;
  bool owns_port_ = false;
  bool canary_has_passed_ = false;
  IdleFloor floor_;
  LastingErrors errors_;
  std::map<ActivitySign, Time> gpu_doubts_;  // when each sign that lengthens a limit was last seen
  int doublings_ = 0;
  bool hung_in_prompt_ = false;  // the work at which it stood last
};

}  // namespace fettle::core
