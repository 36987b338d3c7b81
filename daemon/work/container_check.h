// ContainerCheck: finds out before a fault whether this member could restart the containers of its
// nodes. It inspects those that its allow list holds: at first, after a change, and once a minute.
// Work loop only.
#pragma once

#include <functional>
#include <list>
#include <set>
#include <string>
#include <vector>

#include "core/model/allow.h"
#include "core/model/member_report.h"
#include "core/model/sample.h"
#include "io/clients/container_api.h"
#include "io/loop/timer.h"

namespace fettle::daemon {

class ContainerCheck {
 public:
  static constexpr core::Duration kEvery = std::chrono::minutes(1);
  /// After a problem, which may be only a container that is being replaced.
  static constexpr core::Duration kAgainAfter = std::chrono::seconds(5);

  /// `report` is called after each round, never from within a call.
  ContainerCheck(io::Loop& loop, std::string member,
                 std::function<void(core::HostProblems)> report);

  /// `socket`: empty for the defaults.
  void configure(core::AllowList allow, std::string socket);
  /// The nodes that this member probes. Those on its own host have their parts.
  void watch(const std::vector<core::Watch>& watches);
  /// True if the problem is only that no such container exists.
  bool is_absent(const core::HostProblem& problem) const { return absent_.contains(problem); }

 private:
  struct Part {
    std::string node;
    std::string unit;
    std::string host;  // of the node's address; empty if another part listens there
    friend bool operator==(const Part&, const Part&) = default;
  };
  void begin_round();
  void take(const Part& part, const Result<io::Container>& found);
  void end_round();

  io::Loop& loop_;
  std::string member_;
  std::function<void(core::HostProblems)> report_;
  core::AllowList allow_;
  std::string socket_;
  std::vector<Part> parts_;
  std::list<io::ContainerApi> requests_;  // of the newest round
  std::size_t open_ = 0;
  core::HostProblems problems_;
  std::set<core::HostProblem> absent_;
  io::Timer timer_;
};

}  // namespace fettle::daemon
