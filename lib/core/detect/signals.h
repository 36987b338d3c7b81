// Signals: enters one observer's samples in the WorkRecord of their node, and says what each counts
// as beside the others. Whether the node stalls is for assess().
//
// - No progress: a reading of the engine's counters, while the assessment finds that they stall.
//
// - Full: a canary was not answered in time, but the heartbeat moved meanwhile. That says nothing
//   against the node, unless neither a queue nor its load explains that: then it crawls. It takes
//   two looks at the counters within one canary.
//
// - Crawls: a canary took far longer than it used to, and the peers' did not (CanarySpeed).
//
// - Nothing to see: the engine has no work, and the node's canary got no answer. The engine may be
//   well, and what is in front of it may hang: it does not speak for the node, as one that works
//   does.
//
// - Asleep: its engine says that it rests, as it was told to. Then a canary that fails is no news.
//
// Pure; it has no clock.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/activity/activity_recorder.h"
#include "core/detect/canary_speed.h"
#include "core/detect/record/service_record.h"
#include "core/model/member_report.h"
#include "core/model/sample.h"
#include "core/model/time.h"

namespace fettle::core {

class Signals {
 public:
  /// A node that crawls must do so for this long: a batch of long requests looks the same.
  static constexpr Duration kCrawlsFor = std::chrono::seconds(30);
  static constexpr Duration kWorksFor = std::chrono::minutes(1);

  /// `records`: those of this host, which its other judges share.
  explicit Signals(std::shared_ptr<WorkRecords> records = std::make_shared<WorkRecords>())
      : records_(std::move(records)) {}

  const WorkRecords& records() const { return *records_; }

  /// Forgets all other nodes.
  void watch(const std::vector<Watch>& watches);
  /// What the look counts as; `seen`: what it is by itself.
  Outcome outcome(const std::string& service, const Question& question, const Sample& sample,
                  Outcome seen);
  /// Takes a sample of a probe that affects nothing.
  void only_read(const Question& question, const Sample& sample);
  /// After outcome(), with Judgement::counted.
  void counted(const Sample& sample, Outcome counted);
  /// What the node's probes must yet find out after this sample, so that a hang can be timed.
  ActivityNeeds lacks(const Question& question, const Sample& sample) const;
  const Assessment& assessment(const std::string& node) const {
    return nodes_.at(node).record->assessment;
  }
  /// Of a node on this host, after processes().
  const ActivityReport& report(const std::string& node) const {
    return nodes_.at(node).activity.value().report();
  }
  /// Findings::limit.
  std::optional<AppliedLimit> limit(const std::string& node) const;
  /// See ActivityRecorder::read().
  ActivityNeeds processes(const std::string& service, Sample& sample);
  /// See ActivityRecorder::gpu_failed().
  void gpu_failed(const std::string& node);
  /// The figures behind Crawls or NoProgress.
  std::optional<Measurement> measurement(const std::string& service, const std::string& node,
                                         Outcome outcome) const;
  /// It or one of its ranks makes no progress, and it has a canary that could refute that.
  bool still_stands(const std::string& node) const;
  /// Its heartbeat has moved within kWorksFor.
  bool works(const std::string& node, Time at) const;
  /// See CanarySpeed::warnings() and restarts().
  MemberReport warnings() const;
  /// By service.
  std::map<std::string, CanarySpeed>& speeds() { return speeds_; }

 private:
  struct Node {
    std::string service;
    std::shared_ptr<ServiceRecord> of_service;
    std::shared_ptr<WorkRecord> record;
    std::optional<ActivityRecorder> activity;  // if it runs on this host
    std::uint32_t observers = 0;           // how many send canaries
    std::uint64_t life = 0;                // HostReport::life
  };

  Node& node_of(const std::string& service, const std::string& name);
  static Outcome progress(const WorkRecord& record, const Sample& sample);
  static Outcome counters_unread(WorkRecord& record, const Sample& sample);
  Outcome canary(Node& node, const Sample& sample, Outcome seen);
  static bool moves(const WorkRecord& record, const Sample& canary);

  std::shared_ptr<WorkRecords> records_;
  std::map<std::string, Node> nodes_;
  std::map<std::string, CanarySpeed> speeds_;  // by service
};

}  // namespace fettle::core
