// ActivityRecorder: enters the samples of a node's processes in its WorkRecord, on its own host,
// and has the node assessed. It then adds the result to the sample, for the cluster, playbooks and
// operators. It decides nothing about a hang. Pure; it has no clock.
//
// Of a node with parts, the head's host adds the activity that the workers' hosts report.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/activity/idle_floor.h"
#include "core/detect/activity/lasting_errors.h"
#include "core/detect/activity/process_signs.h"
#include "core/detect/activity/worker_signs.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What the probes are to do next.
struct ActivityNeeds {
  bool canary = false;
  bool counters = false;                // a reading now, as when a limit is over
  bool details = false;                 // the parts of a ProcessSample that cost more to read
  std::optional<Time> gpu_error_since;  // a search of the log, for ActivityRecorder::gpu_failed()
};

class ActivityRecorder {
 public:
  /// `record` outlives it. What that holds of processes is dropped.
  explicit ActivityRecorder(WorkRecord& record) : record_(&record), node_(record) {
    record.processes = {};
  }

  void watch(const Watch& watch);
  /// Any probe of this member other than `process`.
  void probed(const Question& question, const Sample& sample, Outcome seen);
  /// Takes a sample of the probe `process`, and adds the reading to it. A hang makes it a failure.
  ActivityNeeds read(Sample& sample);
  /// The node's log has a fatal GPU error.
  void gpu_failed() { errors_.gpu_failed(); }

  /// The assessment as the cluster has it, which changes more seldom.
  [[nodiscard]] const ActivityReport& report() const { return notes_.report; }

 private:
  /// What only the recorder needs of one start of the node.
  struct Notes {
    WorkerSigns worker;
    bool has_rested = false;       // with an open port, so a wrapper's start-up is over
    bool counters_hung = false;    // by the previous sample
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
  void log_usage(const ProcessSample& sample, const ProcessSample& before);
  void follow_host(const ProcessSample& sample, const ProcessSample& before);
  void follow_progress(const ProcessSample& sample);
  void follow_wait(Duration passed);
  void count_wait(Duration had_cpu);
  void follow_awaited_reply();
  void assess_anew();
  [[nodiscard]] Time work_waits_since() const;
  [[nodiscard]] ActivityNeeds needs_of_wait();

  // Describing, in activity_report.cc.
  void update_report();
  void enter_in_record(const Sample& sample) const;
  void add_readings(Sample& sample) const;
  void add_part_report(Sample& sample) const;
  void add_hang(Sample& sample) const;
  [[nodiscard]] bool matters() const;
  [[nodiscard]] ActivityReport usual_report() const;

  [[nodiscard]] ProcessRecord::Life& life() const { return record_->processes.life; }
  [[nodiscard]] const ProcessSample& last() const { return node_.last(); }
  [[nodiscard]] const HangSettings& settings() const { return record_->settings.hangs; }
  [[nodiscard]] const Assessment& assessment() const { return record_->assessment; }
  /// A hung start fails no probe, since it may be waiting for a part on another host.
  [[nodiscard]] bool is_hung() const {
    return assessment().state == Assessment::State::Hung &&
           assessment().evidence != Assessment::Evidence::Start;
  }

  WorkRecord* record_;
  ProcessSigns node_;
  std::vector<std::string> units_;
  Texts queues_;  // by probe: the reading that its `queue` names
  Notes notes_;

  // These outlast a start.
  double queued_jobs_ = 0;        // when the present process was last seen to run
  double jobs_before_start_ = 0;  // the same of the one before, until the queue is read again
  IdleFloor floor_;
  LastingErrors errors_;
  std::map<ActivitySign, Time> gpu_doubts_;  // when each sign that lengthens a limit was last seen
};

}  // namespace fettle::core
