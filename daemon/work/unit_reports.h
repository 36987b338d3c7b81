// UnitReports: which units of this host run without Fettle (core/repair/unwatched_units.h). It
// reads the files that `fettle follow-unit` writes before each start. Work loop only.
#pragma once

#include <memory>
#include <optional>

#include "core/model/member_report.h"
#include "core/model/task.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class UnitReports {
 public:
  /// Blocks for a first reading, so that a restart does not report a problem as solved.
  UnitReports(io::Loop& loop, io::Worker& files);

  /// Begins a reading, unless one is under way.
  void read();
  [[nodiscard]] core::HostProblems problems() const { return state_->problems; }
  /// The refusal of an automatic restart of such a unit. Nothing: the task may be done.
  [[nodiscard]] std::optional<core::TaskResult> instead_of(const core::Task& task) const;

 private:
  struct State {
    core::HostProblems problems;
    bool is_reading = false;
  };

  io::Loop& loop_;
  io::Worker& files_;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace fettle::daemon
