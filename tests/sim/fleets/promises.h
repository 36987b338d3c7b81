// Promises: checks "told", "no harm" and the rescue against what really happened. Users and the
// member notify it; "no dead end" is core::DeadEnds. It has nothing to say behind the plain proxy.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/state/state.h"
#include "tests/sim/fleets/client_record.h"
#include "tests/sim/fleets/forecasts.h"
#include "tests/sim/fleets/ignored_requests.h"
#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {

/// How one try of a client ended.
enum class TryEnd : std::uint8_t {
  Whole,
  NodeError,   // a node's own error
  ProxyError,  // one that the proxy made, or a broken connection
  CutCleanly,  // a part is missing, and nothing says so
  GaveUp
};

class Promises {
 public:
  Promises(Play& play, const Nodes& nodes) : play_(play), nodes_(nodes) {}

  // From the users.
  void got_tokens(const Request& request) { clients_.served(request); }
  void try_ended(const Request& request, TryEnd end, const std::string& error);
  /// The play is over, and the request is still open.
  void still_waits(const Request& request);
  void got_twice(const Request& request, bool only_reasoning);

  // From the member.
  void called_down(const std::string& node, const std::string& reason);
  void repairs(const std::string& node) { forecasts_.repairs(node); }
  void restarts(const std::string& node, const std::string& reason);
  void delivered(const core::Alert& alert, const std::string& title);
  /// Once a second.
  void check(const core::State& state);

 private:
  /// Tries that ended in one second.
  struct Second {
    int served = 0;
    int failed = 0;
    int impatient = 0;  // their clients left a node that works
  };
  struct Open {
    int stuck = 0;
    int moving = 0;
    int starved = 0;  // of both: without a token for a minute
  };

  [[nodiscard]] bool is_stuck(const Play::Fate& fate) const;
  [[nodiscard]] Open open_requests() const;
  [[nodiscard]] Second last(std::size_t count) const;
  [[nodiscard]] bool must_be_saved(const Request& request) const;
  [[nodiscard]] bool must_be_held(const Request& request, const std::string& error) const;
  [[nodiscard]] bool can_be_rescued(const Request& request) const;
  [[nodiscard]] bool fails_health_while_working(const Node& node) const;
  void check_told(const core::State& state, const Open& open);
  void check_fatal();
  void check_parts_alert(const core::Alert& alert);
  void harmed(const Node& node, const std::string& how);

  Play& play_;
  const Nodes& nodes_;
  ClientRecord clients_{play_};
  Forecasts forecasts_{play_, nodes_};
  IgnoredRequests ignored_{play_, nodes_};
  std::deque<Second> seconds_{1};  // the newest first
  std::optional<Instant> outage_since_;
  bool is_told_ = false;  // that outage
  std::set<std::string> restarted_;
  Instant may_alert_until_{0};
  std::map<std::string, std::uint64_t> down_in_life_;   // by node: of its newest verdict `down`
  std::set<std::optional<IncidentId>> critical_pages_;  // that were sent, and are not resolved
};

}  // namespace fettle::sim::fleets
