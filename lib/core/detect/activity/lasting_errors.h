// LastingErrors: decides on its own host that a node without a canary is broken, because its users'
// requests fail. Bad input can give 500 too, so it takes one of these, with no success in between:
//
//   failures                               the node                     another restart
//   five different 5xx, of three clients   has ended all earlier work   once it has served again
//   two, with a 5xx                        logs a fatal GPU error       the same
//   five different ones, over two minutes  does no other work           after a day
//
// Only the last row counts status 503, a dropped connection and an error event. Where no restart is
// allowed, the failures are a warning. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "core/model/sample.h"

namespace fettle::core {

class LastingErrors {
 public:
  static constexpr Duration kLastingFor = std::chrono::minutes(2);
  static constexpr Duration kNoRepeatFor = std::chrono::hours(24);

  struct Node {
    const WorkFacts& work;
    Time opened_at;       // the port of its present process
    Duration idle_for;    // its processes
    Duration hang_after;  // the longest wait for them to be idle
  };

  /// Takes a sample of the probe `process` that has passed, and may make it a failure or a warning.
  /// Returns a time if the log since then should be searched for a fatal GPU error.
  std::optional<Time> read(Sample& sample, const Node& node);
  /// That search has found one.
  void gpu_failed() { streak_.gpu_failed = streak_.began != kNever; }

 private:
  /// The failures of one process since its last good response.
  struct Streak {
    Time follows;  // that response, or the opening of its port
    Time began = kNever;
    Time rested_at = kNever;  // when its processes were first idle
    Time paused_at;           // when they were last idle, if only for a moment
    bool gpu_failed = false;
    std::string finding;  // empty: they do not show a fault yet
    bool is_slow_rule = false;
  };
  /// The newest restart that it has asked for.
  struct Restart {
    Time at;
    Time of;  // Node::opened_at of that process
  };

  [[nodiscard]] std::string find_quickly(std::span<const FailedRequest> failed,
                                         const Node& node) const;
  [[nodiscard]] std::string find_slowly(std::span<const FailedRequest> failed,
                                        const Node& node) const;
  [[nodiscard]] bool has_ended_work(const FailedRequest& last, const Node& node) const;
  bool may_restart(const Node& node, Time now);

  Streak streak_;
  std::optional<Restart> restart_;  // after which nothing was served
  std::optional<Time> slow_restart_at_;
};

}  // namespace fettle::core
