// DetachedCommand: runs a node's `restart_command` once, as its user, so that it and all that it
// starts outlive this object and fettled.
//
// Under systemd it is a transient unit, which also frees it from fettled's sandbox and gives it the
// journal. Elsewhere it gets a session of its own, and its output is discarded: a pipe would break
// when fettled ends.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actions/fault_programs.h"
#include "core/model/unit_name.h"
#include "io/host/process.h"
#include "io/host/unit.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {

class DetachedCommand {
 public:
  /// `failure`: such as `exit code 1`; empty after a success. It is not called while the command
  /// runs, which a command that becomes the server does for good. It must not destroy the object.
  using Ended = std::function<void(const std::string& failure)>;

  DetachedCommand(io::Loop& loop, io::Worker& files, io::Processes& processes,
                  const core::RestartCommand& command, Ended ended);

  /// The transient unit; empty if there is none.
  [[nodiscard]] const std::string& unit() const { return plan_.unit; }

  /// NAME=value in the command's environment, by which its descendants are known.
  [[nodiscard]] const std::string& mark() const { return plan_.mark; }

 private:
  struct Plan {
    std::vector<Argv> programs;  // to run one after the other
    std::string unit;
    std::string mark;
  };
  static Result<Plan> plan_for(const core::RestartCommand& command);
  void run_next();
  void take_facts(const Result<core::UnitFacts>& facts);

  io::Loop& loop_;
  io::Processes& processes_;
  Ended ended_;
  io::OneAnswer<Result<Plan>> planning_;
  Plan plan_;
  std::vector<io::Process> begun_;
  std::optional<io::Unit> systemd_;
};

}  // namespace fettle::actions
