// Standstill: whether one node has had work and given no sign of life (WorkRecord::lived_at()) for
// kStandsAfter, as far as OutageJudge needs to know. Pure.
//
// What waits at such a node counts as failed if it is stalled, by its counters, its health path or
// the gateway's requests, or silent for `hang_after`. Else the node may write one long response, so
// what is given up there counts only once the requests that were there first have gone too.
#pragma once

#include "core/detect/record/service_record.h"

namespace fettle::core {

class Standstill {
 public:
  static constexpr Duration kStandsAfter = std::chrono::seconds(45);

  /// What the node's users suffer, and its canaries.
  struct Finding {
    Duration silent_for{0};
    bool hangs = false;        // so its waiting requests count as failed
    bool is_hopeless = false;  // they wait in vain, however few they are
    std::int64_t given_up = 0;
    std::int64_t late_canaries = 0;
  };

  /// To be called about once a second. Nothing: the node does not stand still.
  std::optional<Finding> follow(const ServiceRecord& service, const std::string& name, Time now);

 private:
  [[nodiscard]] bool is_hopeless(const WorkRecord& node, Duration hang_after, Time now) const;

  Time since_ = kNever;  // it has had work, and no sign of life
  Time excused_until_;   // the clients who gave up until then waited behind a long response
};

}  // namespace fettle::core
