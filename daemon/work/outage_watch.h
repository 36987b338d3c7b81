// OutageWatch: one core::OutageJudge for each service that this host probes or steers. Work loop
// only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/detect/outage/outage_judge.h"
#include "core/model/member_report.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class OutageWatch {
 public:
  explicit OutageWatch(std::shared_ptr<core::WorkRecords> records) : records_(std::move(records)) {}

  /// Keeps the reports in the data directory, since a restart of this member ends no outage. It
  /// blocks: call it before the loop runs. `loop` and `files` outlive this.
  void keep_in(io::Loop& loop, io::Worker& files, const std::string& data_dir);
  /// Replaces what the last call said.
  void probes(const std::vector<core::Watch>& watches);

  /// To be called about once a second. True: report() has changed.
  bool judge(core::Time now);
  [[nodiscard]] const core::MemberReport& report() const { return report_; }

 private:
  std::shared_ptr<core::WorkRecords> records_;
  std::map<std::string, core::OutageJudge> judges_;  // by service
  core::MemberReport report_;
  core::MemberReport saved_;  // outages and losses that wait for their service's judge
  core::Time restored_at_;
  std::map<std::string, core::Texts> errors_;  // by service
  std::function<void()> save_ = [] {};
};

}  // namespace fettle::daemon
