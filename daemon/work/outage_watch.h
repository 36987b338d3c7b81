// OutageWatch: one core::OutageJudge for each service that this host probes or steers. Work loop
// only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/detect/outage/outage_judge.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class OutageWatch {
 public:
  /// Keeps the reports in the data directory, since a restart of this member ends no outage. It
  /// blocks: call it before the loop runs. `loop` and `files` outlive this.
  void keep_in(io::Loop& loop, io::Worker& files, const std::string& data_dir);
  /// Each replaces what the last call said.
  void probes(const std::vector<core::Watch>& watches);
  void steers(const std::vector<core::DirectorWatch>& watches);

  void probed(const core::Sample& sample, core::Outcome counted);
  /// Null: this host neither probes nor steers the service.
  core::OutageJudge* of(const std::string& service);

  /// To be called about once a second. True: reports() has changed.
  bool judge(core::Time now);
  /// As entries of MemberFacts::lacks.
  [[nodiscard]] const std::map<std::string, std::string>& reports() const { return reports_; }

 private:
  using Services = std::unordered_map<std::string, std::string>;  // by node

  void keep_judges();

  Services probed_;
  std::map<std::string, std::map<std::string, std::string>> steered_;  // DirectorWatch::servers
  std::map<std::string, core::OutageJudge> judges_;                    // by service
  std::map<std::string, std::string> reports_;
  std::map<std::string, std::string> saved_;  // reports that wait for their service's judge
  core::Time restored_at_;
  std::map<std::string, core::Texts> errors_;  // by service
  std::function<void()> save_ = [] {};
};

}  // namespace fettle::daemon
