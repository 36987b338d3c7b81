// NodeActivity: the one judge of whether a node's processes work, on their own host. It serves
// hangs, starts and failing health paths alike. It reads the node's WorkRecord, and enters its
// result there. Pure; it has no clock.
//
// Each sample puts the node into the first of these states that applies (find_state()):
//
//   state      sign                                            work that waits is a hang after
//   Stopped    a signal has stopped a process                  `idle`
//   Progress   counters move, tokens flow, or work completes   never
//   Preparing  memory grows, data moves, or a compiler runs    `hang_after`
//   Idle       it uses neither CPU nor GPU                     `idle`
//   Computing  its GPU rests, or it has no counters            `computing`
//   Spinning   it is busy, and shows nothing else              `steps` or `shared_gpu`
//
// The last column names rows of kHangLimits. Until its limit is over, the report says that the node
// works, which holds back the shorter limits of the cluster (health/hangs.h). Then a hang is
// confirmed in one of these ways (find_hang()), and lasts for as long as its evidence does:
//
//   hang           in the states                    evidence
//   AtRest         Stopped, Idle                    work waits
//   CountersStand  Preparing, Computing, Spinning   the counters stand still with work
//   QueueStands    Preparing, Computing, Spinning   its queue stands for the operator's
//   `hang_after`
//
// A node without counters or a canary may rest because it awaits another server's reply. It then
// counts as working, and after its limit as a warning. Only the operator's `hang_after` ends that.
//
// Of a node with parts, the head's host adds the activity that the workers' hosts report. Those
// confirm no hang but that of a stopped process.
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
#include "core/detect/activity/start_activity.h"
#include "core/detect/activity/usage_meter.h"
#include "core/detect/activity/waiting_work.h"
#include "core/detect/activity/worker_signs.h"
#include "core/detect/record/work_record.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What the probes are to do next.
struct ActivityNeeds {
  bool canary = false;
  bool counters = false;                // a reading now, as when a limit is over
  bool details = false;                 // the parts of a ProcessSample that cost more to read
  std::optional<Time> gpu_error_since;  // a search of the log, for NodeActivity::gpu_failed()
};

class NodeActivity {
 public:
  /// `record` outlives it.
  explicit NodeActivity(WorkRecord& record) : record_(&record) {}

  void watch(const Watch& watch);
  /// Any probe of this member other than `process`.
  void probed(const Question& question, const Sample& sample, Outcome seen);
  /// Takes a sample of the probe `process`, and adds the reading to it. A hang makes it a failure.
  ActivityNeeds read(Sample& sample);
  /// The node's log has a fatal GPU error.
  void gpu_failed() { errors_.gpu_failed(); }

  [[nodiscard]] const ActivityReport& report() const { return life_.report; }
  [[nodiscard]] bool hangs_by_counters() const { return life_.hang == Hang::CountersStand; }

 private:
  enum class Hang : std::uint8_t { None, AtRest, CountersStand, QueueStands };

  /// One spell without progress.
  struct Wait {
    Time since = kNever;
    HangClock clock;
    Duration prepared{0};
    Duration without_cpu{0};
  };
  /// What is known of one start of the node.
  struct Life {
    std::uint64_t id = 0;  // HostReport::life
    Activity state = Activity::None;
    Hang hang = Hang::None;
    Wait wait;

    UsageMeter usage;
    WaitingWork work;
    JobQueue queue;
    StartActivity start;
    WorkerSigns worker;
    Time opened_at = kNever;  // its port
    Time served_at = kNever;  // its first request, which ends the start
    Time progress_at;         // its newest progress came after this
    Time waited_at;           // when work last waited
    Time remote_data_at;      // it last received something on a connection that it had opened
    std::string awaited;  // the peer whose reply its resting processes await; empty: there is none
    bool has_rested = false;       // with an open port, so a wrapper's start-up is over
    bool hung_while_busy = false;  // and it has made no progress since

    ActivityReport report;
    Time reported_at;
    std::optional<Time> works_at;  // a wait was last reported as work
    bool reported_hang = false;
  };

  // Following the samples.
  void begin_life(std::uint64_t id);
  void take_queue(double jobs, Time at);
  void take(ProcessSample sample);
  void add_users_work(ProcessSample& sample);
  void take_usage(const ProcessSample& sample);
  void follow_host(const ProcessSample& sample, const ProcessSample& before);
  void follow_progress(const ProcessSample& sample);
  void follow_wait(Duration passed);
  void follow_awaited_reply();
  [[nodiscard]] Time work_waits_since() const;

  // Deciding, in activity_rules.cc.
  void decide();
  void note_standstill();
  [[nodiscard]] Activity find_state() const;
  [[nodiscard]] Hang find_hang() const;
  [[nodiscard]] bool rests_beyond(const std::optional<AppliedLimit>& limit) const;
  [[nodiscard]] bool reply_is_overdue() const;
  [[nodiscard]] bool counters_are_overdue() const;
  [[nodiscard]] bool queue_is_overdue() const;
  [[nodiscard]] bool works() const;
  [[nodiscard]] bool works_without_counters() const;
  [[nodiscard]] bool is_stopped() const;
  [[nodiscard]] bool stands() const;
  [[nodiscard]] bool is_timed() const;
  [[nodiscard]] Duration rests_for() const;
  [[nodiscard]] std::optional<AppliedLimit> rest_limit() const;
  [[nodiscard]] std::optional<AppliedLimit> usual_rest_limit() const;
  [[nodiscard]] HangLimit busy_row() const;
  [[nodiscard]] HangClock::Patience patience() const;
  [[nodiscard]] Duration time_left() const;

  // Describing, in activity_report.cc.
  void update_report();
  void enter_in_record(const Sample& sample) const;
  void add_readings(Sample& sample) const;
  void add_part_report(Sample& sample) const;
  void add_hang(Sample& sample) const;
  [[nodiscard]] bool matters() const;
  [[nodiscard]] std::optional<AppliedLimit> limit() const;
  [[nodiscard]] std::set<ActivitySign> signs() const;
  [[nodiscard]] ActivityReport usual_report() const;

  [[nodiscard]] const ProcessSample& last() const { return life_.usage.last(); }
  [[nodiscard]] GpuUse gpu() const { return life_.usage.gpu(); }
  [[nodiscard]] bool gpu_rests() const { return life_.usage.gpu_rests(); }
  [[nodiscard]] const ProbeRecord::HealthPath& health() const { return record_->probes.health; }
  /// Empty if no probe of them has a part in the verdict.
  [[nodiscard]] const CounterRecord& counters() const;
  [[nodiscard]] AppliedLimit counters_limit() const;
  [[nodiscard]] bool awaits_reply() const { return !life_.awaited.empty(); }
  [[nodiscard]] bool judges_work() const { return settings_.judges_work || !queues_.empty(); }
  [[nodiscard]] bool knows_all_parts() const {
    return !spans_hosts_ || record_->parts.is_complete();
  }
  /// The host knows all of the node's processes, and the engine computes in them.
  [[nodiscard]] bool sees_engine() const;
  [[nodiscard]] bool sees_server() const;
  [[nodiscard]] bool has_canary() const;

  WorkRecord* record_;
  HangSettings settings_;
  std::optional<Options> counter_options_;  // of the probe that reads the counters
  bool is_observer_ = false;                // so it would read them, if there were any
  std::vector<std::string> units_;
  bool spans_hosts_ = false;
  Texts queues_;  // by probe: the reading that its `queue` names
  Life life_;

  // These outlast a start, because the same unit starts the same program on the same host.
  bool seen_busy_ = false;
  bool owns_port_ = false;
  bool canary_has_passed_ = false;
  double queued_jobs_ = 0;        // when the present process was last seen to run
  double jobs_before_start_ = 0;  // the same of the one before, until the queue is read again
  IdleFloor floor_;
  LastingErrors errors_;
  std::map<ActivitySign, Time> gpu_doubts_;  // when each sign that lengthens a limit was last seen
  int doublings_ = 0;
  bool hung_in_prompt_ = false;  // the work at which it stood last
};

}  // namespace fettle::core
