// DrainDeadlines: when the requests of a draining server move to its peers. They do so shortly
// before the deadline, so that whatever waits for the drain finds it ended. Pure; it has no clock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "gateway/protocol/messages.h"

namespace fettle::directors {

class DrainDeadlines {
 public:
  /// The end of a drain is for the move: so long, and at most half of the drain.
  static constexpr core::Duration kMovesWithin = std::chrono::seconds(30);
  /// The gateway does not save the order.
  static constexpr core::Duration kRepeatEvery = std::chrono::seconds(2);

  struct Due {
    std::string server;
    bool is_first = false;  // in this drain
  };

  /// `reply`: to a survey.
  void polled(const gateway::Reply& reply, core::Time now);
  /// A server to vacate now. `timeout`: of the service's drains.
  std::optional<Due> take_due(core::Duration timeout, core::Time now);

 private:
  struct Drain {
    core::Time since;
    std::optional<core::Time> vacated;
  };
  std::map<std::string, Drain> drains_;  // by server, while requests may run there
};

}  // namespace fettle::directors
