// TriggerWatcher: gives each node's core::TriggerJudge its readings, log lines and the time, and
// reports its firings, and the triggers and script probes that cannot do their job. Logs are read
// and matched on a thread of their own. Work loop only.
#pragma once

#include "actions/door.h"
#include "core/detect/record/service_record.h"
#include "core/detect/script_watch.h"
#include "core/detect/trigger_judge.h"
#include "core/model/member_report.h"
#include "daemon/work/log_positions.h"
#include "io/host/followed_file.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

class TriggerWatcher {
 public:
  using Fired = std::function<void(const std::string& node, const core::Firings&)>;

  /// All outlive it.
  TriggerWatcher(probes::HostContext& host, const core::WorkRecords& records,
                 const core::AllowList& allow, Fired fired)
      : host_(host),
        records_(records),
        allow_(allow),
        fired_(std::move(fired)),
        positions_(host.settings().data_dir) {}

  void watch(const std::vector<core::Watch>& watches);
  void probed(const core::Sample& sample);
  /// To be called once a second.
  void tick();

  /// The triggers that cannot be evaluated.
  [[nodiscard]] core::HostProblems problems() const;
  [[nodiscard]] core::Texts explain(const std::string& node) const;

 private:
  /// And after each match. To read other lines again does no harm.
  static constexpr core::Duration kSaveEvery = std::chrono::minutes(1);

  /// One log of a node. The thread has `file` while `is_read` is set.
  struct Log {
    core::Texts patterns;  // in lower case, by playbook
    std::shared_ptr<io::FollowedFile> file;
    std::unique_ptr<actions::Runtime> runtime;
    std::string name;  // in LogPositions
    std::string position;
    /// A file's backlog waits so long for the age of the process, which may be younger than its
    /// lines.
    core::Time resumes_by = io::Loop::now() + std::chrono::seconds(10);
    core::Time fails_since = core::kNever;  // its runtime
    core::Time warns_until;                 // of skipped lines
    bool is_read = false;
    std::string problem;
  };
  struct Node {
    core::Watch watch;
    core::TriggerJudge judge;
    core::Firings firings;
    core::ScriptWatch scripts;
    core::Time readings_due = core::kNever;            // each should have had a value by then
    std::map<std::string, std::shared_ptr<Log>> logs;  // by path; empty: its runtime's
  };

  io::Worker& thread();
  void load_zone(const std::string& location);
  void read_runtime(Node& node, const std::shared_ptr<Log>& log);
  void match(Node& node, const std::shared_ptr<Log>& log, io::LogReader reader);
  void save_positions();

  probes::HostContext& host_;
  const core::WorkRecords& records_;
  const core::AllowList& allow_;
  Fired fired_;
  LogPositions positions_;
  core::Time save_at_ = io::Loop::now() + kSaveEvery;
  std::unique_ptr<io::Worker> thread_;
  std::unique_ptr<actions::Door> door_;
  std::map<std::string, Node> nodes_;
  core::TriggerJudge::Zones zones_;
  std::shared_ptr<core::Texts> zone_problems_ = std::make_shared<core::Texts>();  // by location
};

}  // namespace fettle::daemon
