// ContainerCheck: finds out before a fault whether this member could restart the containers of its
// nodes. It inspects those that its allow list holds: at first, after a change, and once a minute.
// Work loop only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/model/allow.h"
#include "core/model/sample.h"
#include "io/clients/container_api.h"
#include "io/loop/timer.h"

namespace fettle::daemon {

class ContainerCheck {
 public:
  static constexpr core::Duration kEvery = std::chrono::minutes(1);
  /// After a problem, which may be only a container that is being replaced.
  static constexpr core::Duration kAgainAfter = std::chrono::seconds(5);
  /// By core::container_key(), for core::MemberFacts::lacks.
  using Problems = std::map<std::string, std::string>;

  /// `report` is called after each round, never from within a call.
  ContainerCheck(io::Loop& loop, std::string member, std::function<void(Problems)> report);

  /// `socket`: empty for the defaults.
  void configure(core::AllowList allow, std::string socket);
  /// The nodes that this member probes. Those on its own host have their parts.
  void watch(const std::vector<core::Watch>& watches);
  /// True if the problem with this key is only that no such container exists.
  bool is_absent(const std::string& key) const { return absent_.contains(key); }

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
  std::function<void(Problems)> report_;
  core::AllowList allow_;
  std::string socket_;
  std::vector<Part> parts_;
  std::list<io::ContainerApi> requests_;  // of the newest round
  std::size_t open_ = 0;
  Problems problems_;
  std::set<std::string> absent_;
  io::Timer timer_;
};

}  // namespace fettle::daemon
