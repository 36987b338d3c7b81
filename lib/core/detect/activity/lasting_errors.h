// LastingErrors: decides on its own host that a node without a canary is broken, because its users'
// requests fail. Bad input can give 500 too, so it takes one of these, with no success in between:
//
//   - five different requests have failed, the last one after all earlier work had ended;
//   - two have failed, and the log has a fatal GPU error.
//
// If nothing is served after the restart, further failures are only a warning for a day. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "core/model/sample.h"

namespace fettle::core {

class LastingErrors {
 public:
  static constexpr std::size_t kDifferentRequests = 5;
  static constexpr Duration kNoRepeatFor = std::chrono::hours(24);

  struct Node {
    const WorkFacts& work;
    Time opened_at;       // the port of its present process
    bool rests = false;   // its processes are idle
    Duration hang_after;  // the longest wait for that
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
    Time rested_at = kNever;
    bool gpu_failed = false;
    std::string finding;  // empty: they do not show a fault yet
  };

  [[nodiscard]] std::string find(std::span<const FailedRequest> failed, const Node& node) const;

  Streak streak_;
  Time restarted_for_ = kNever;  // when it asked for a restart, after which nothing was served
  Time asked_of_;                // Node::opened_at of that process
};

}  // namespace fettle::core
