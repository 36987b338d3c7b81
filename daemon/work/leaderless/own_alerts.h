// OwnAlerts: the alerts of an agent that has no leader. They share one cause: the first says what
// is still repaired, another follows for each new fault, and the last resolves them. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "daemon/common/group_side.h"
#include "daemon/work/leaderless/own_view.h"
#include "group/distress.h"

namespace fettle::daemon {

class OwnAlerts {
 public:
  /// A restart or an upgrade of the voter's fettled takes less.
  static constexpr core::Duration kAfter = std::chrono::seconds(30);
  /// A new fault is reported once it has lasted so long, and no sooner after the last alert.
  static constexpr core::Duration kFaultLasts = std::chrono::seconds(10);
  /// A fault that comes back within this time is no news.
  static constexpr core::Duration kForgottenAfter = std::chrono::minutes(5);

  /// `starts` grows with each start of this member, so that no two messages have one id.
  OwnAlerts(const std::string& cluster, std::string self, std::uint64_t starts, core::Time now);

  /// Why this host reaches no leader, and what to do. Empty: the voters or the network are at
  /// fault.
  void explain(std::string why) { why_absent_ = std::move(why); }

  /// About once a second. Returns the message that is due; finished() must follow if it names a
  /// receiver.
  std::optional<group::Sending> due(core::Time now, bool led, const AgentFallback& fallback,
                                    const OwnView& view);
  void finished(core::Time now, const core::command::AlertFinished& how) {
    distress_.finished(now, how);
  }
  [[nodiscard]] bool is_firing() const { return distress_.is_firing(); }
  /// For the body of a webhook.
  [[nodiscard]] const core::State& state() const { return state_; }

 private:
  struct Fault {
    core::Time since;
    core::Time seen;
    bool told = false;
  };

  bool has_news(core::Time now, const OwnView::Faults& faults);
  [[nodiscard]] std::string text(core::Time now, const AgentFallback& fallback,
                                 const OwnView& view) const;

  std::string self_;
  std::string why_absent_;
  core::State state_;  // it has only the cluster's name
  group::Distress distress_;
  core::Time led_at_;
  std::optional<core::Time> alerted_at_;
  std::map<std::string, Fault> faults_;
};

}  // namespace fettle::daemon
