// CanaryRecord: what this host's newest canaries found at one node. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/model/sample.h"

namespace fettle::core {

class CanaryRecord {
 public:
  /// In the order of severity.
  enum class Says : std::uint8_t {
    Nothing,  // it rests, or has never passed here
    Passes,
    Late,      // it timed out, or crawled
    Rejected,  // the node is full, or turns it away
    Error,     // of a kind that users' requests would show too
    Wrong      // under status 200, which no load balancer sees. Only a good response ends this
  };
  struct Result {
    Says says = Says::Nothing;
    Time began;
    Time ended;
    Time holds_at;  // its end, or that of a later canary that was skipped
    Time since;     // when it began to say so
    bool has_passed = false;
    bool full = false;              // it was rejected as by a full queue
    bool has_server_error = false;  // also if it has never passed
  };

  /// `counted`: Judgement::counted.
  void take(const Sample& sample, Outcome counted);
  void skipped(const Sample& sample) {
    results_[sample.probe].holds_at = sample.at;
    pace_ = 0;
  }
  /// The node has a new process.
  void forget() {
    for (auto& [probe, result] : results_) result.says = Says::Nothing;
    looks_wrong_ = false;
  }
  /// A response looks like nonsense, and a longer one is to confirm that.
  void look_wrong() { looks_wrong_ = true; }
  [[nodiscard]] bool looks_wrong() const { return looks_wrong_; }
  /// The worst of the node's canaries. Nothing: this host sends none.
  [[nodiscard]] std::optional<Result> worst(Time now) const;

  /// Counts a user's response. True: the traffic calls for a canary (`every_requests`).
  bool count_response();

 private:
  std::map<std::string, Result> results_;  // by probe
  bool looks_wrong_ = false;
  std::uint32_t pace_ = 0;  // Sample::pace
  std::uint32_t responses_ = 0;
};

}  // namespace fettle::core
