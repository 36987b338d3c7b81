// Observer: the looking side of this host: probes on the scheduler, samples into the judge, changed
// opinions out. Work loop only.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "core/detect/judge.h"
#include "core/detect/look_counts.h"
#include "core/detect/recent_looks.h"
#include "daemon/work/baseline_file.h"
#include "io/loop/timer.h"
#include "io/net/resolver.h"
#include "probes/scheduler.h"

namespace fettle::daemon {

class Observer {
 public:
  /// The whole table goes out this often: what was lost on its way arrives with the next one.
  static constexpr core::Duration kTellAllEvery = std::chrono::seconds(5);
  using Report = std::function<void(std::vector<core::Opinion>)>;
  /// Every look, with what it counts as.
  using Probed = std::function<void(const core::Sample&, const core::Judgement&)>;

  /// What probes ask of this member (probes::ProbeContext).
  struct Asks {
    std::function<core::UsersSay(const std::string& node)> users;
    probes::Secrets secrets;
    std::function<void(const std::string& node)> doubted{};
    probes::HostContext* host = nullptr;  // outlives the observer
    std::shared_ptr<core::WorkRecords> records = std::make_shared<core::WorkRecords>();
  };

  /// `starts` grows with each start of this member, so that its sequences never go back.
  Observer(io::Loop& loop, std::uint64_t starts, Report report, Probed probed, Asks asks);
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;
  /// Saves the baselines, and blocks.
  ~Observer();

  /// Restores the baselines from the file, and blocks: call it before the loop runs.
  void keep_baselines_in(BaselineFile file);

  void watch(const std::vector<core::Watch>& watches);
  void hurry(const std::string& node, core::Duration gap, core::Question which) {
    scheduler_.hurry(node, gap, which);
  }
  void alarm(const std::string& node) { scheduler_.alarm(node); }
  /// See probes::Scheduler::stir().
  void stir() { scheduler_.stir(); }
  void use(io::Resolver::LocalHosts hosts) { resolver_.use(std::move(hosts)); }
  probes::ProbeContext& probe_context() { return scheduler_.context(); }
  /// The nodes and services that are slow, and the nodes on this host that might not start again.
  core::MemberReport report() const;
  std::vector<core::Opinion> opinions() const { return judge_.table(io::Loop::now()); }
  /// Each is reported with the node's opinions from now on.
  void diagnose(const std::string& node, const core::Diagnosis& diagnosis);
  /// The node's log has a fatal GPU error.
  void gpu_failed(const std::string& node) { judge_.gpu_failed(node); }
  void fire(const std::string& node, const core::Firings& firings);
  /// For a new leader.
  void tell_all();
  const core::LookCounts& counts() const { return scheduler_.counts(); }
  const std::vector<std::string>& watched() const { return watched_; }
  /// Its newest looks at the node, for people.
  std::vector<core::ProbeLooks> looks(const std::string& node) const { return recent_.at(node); }
  /// By node, the probes that have readings of this host.
  std::map<std::string, std::vector<core::ProbeLooks>> host_readings() const;

 private:
  core::Judgement take(const core::Sample& sample);
  core::Opinion numbered(core::Opinion opinion) const;
  void restore_speeds();
  SavedBaselines baselines();
  void save_if_due();

  io::Loop& loop_;
  std::uint64_t first_sequence_;
  Report report_;
  Probed probed_;
  core::Judge judge_;
  std::vector<std::string> watched_;  // nodes
  core::RecentLooks recent_;
  std::map<std::string, core::Firings> firings_;      // by node
  std::map<std::string, core::Diagnosis> diagnoses_;  // by node
  std::map<core::RecentLooks::Key, std::string> start_obstacles_;
  io::Resolver resolver_;
  probes::Scheduler scheduler_;
  io::Timer teller_;

  std::optional<BaselineFile> file_;
  /// The first watches may be those of an old state, so the file's contents wait for a while.
  std::map<std::string, core::CanarySpeed> saved_speeds_;
  io::Timer restoring_{loop_};
  bool unsaved_ = false;  // a canary has ended since the last save
  core::Time save_at_;
  core::Duration save_gap_ = kTellAllEvery;
  core::MemberReport saved_warnings_;
};

}  // namespace fettle::daemon
