// RepairOutlook: whether a request that finds no node should wait for a repair, and how long that
// is expected to take. Pure; it has no clock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/model/spec/gateway_watch.h"
#include "gateway/protocol/messages.h"

namespace fettle::directors {

class RepairOutlook {
 public:
  static constexpr core::Duration kReturnsWithin = std::chrono::minutes(15);
  /// After a repair of at least this length, the requests that waited have as long to start.
  static constexpr core::Duration kSettlesWithin = std::chrono::minutes(1);

  /// `start_period`: of the service's probes; zero if it is not known.
  void watch(const core::GatewayWatch& watch, core::Duration start_period, core::Time now);
  /// A supervisor may still be restarting a node. Nothing shows that, since many engines open their
  /// port only when the model is loaded.
  [[nodiscard]] bool may_return(const gateway::ServiceConfig& config, core::Time now) const;
  /// Zero: all nodes serve. Nothing: it is not known.
  [[nodiscard]] std::optional<core::Duration> takes(core::Time now) const;

 private:
  std::map<std::string, core::Time> down_since_;  // by node, while it may return
  std::optional<core::Time> impaired_since_;      // some node does not serve
  std::optional<core::Duration> start_takes_;
  core::Time settled_at_;
};

}  // namespace fettle::directors
