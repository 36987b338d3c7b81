// LostHistory: a member that has lost its log does not know what it has already done about a fault,
// or what an operator has stopped. So it runs no program for a node, and does not start it, until
// it has seen that node healthy. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "core/model/task.h"
#include "core/state/state.h"

namespace fettle::daemon {

class LostHistory {
 public:
  explicit LostHistory(bool is_lost) : is_lost_(is_lost) {}

  void take(const core::Event& event) {
    if (is_lost_ && event.kind == "verdict.changed" &&
        event.value == to_string(core::Verdict::Healthy))
      were_healthy_.insert(event.node);
  }

  /// The result of a task that must not be carried out; nothing: it may be.
  [[nodiscard]] std::optional<core::TaskResult> instead_of(const core::Task& task) const {
    const std::string node = core::text_option(task.input, "node");
    const bool starts = task.action == "unit.start" || task.action == "unit.restart";
    if (!is_lost_ || (task.idempotent && !starts) || node.empty() || were_healthy_.contains(node) ||
        core::flag_option(task.input, "by_person"))
      return std::nullopt;
    return core::TaskResult{core::TaskState::Refused,
                            "the history was lost, and " + node + " has not been healthy since",
                            {}};
  }

 private:
  bool is_lost_;
  std::set<std::string> were_healthy_;
};

}  // namespace fettle::daemon
