// Assessment: whether one node makes progress, as one host concludes from its record of the node's
// work (detect/activity/assess.h). It stays on its member, since its times are of that host's
// clock. The cluster gets its `report`.
#pragma once

#include <cstdint>
#include <optional>

#include "core/model/activity.h"
#include "core/model/time.h"

namespace fettle::core {

struct Assessment {
  using State = ProgressState;

  /// What shows that work waits in vain.
  enum class Evidence : std::uint8_t {
    None,
    Rest,      // the processes are idle or stopped
    Counters,  // the engine's counters stand still
    Requests,  // a token or a step is overdue for requests at this host's load balancer
    Blocked,   // `is_blocked`
    Queue,     // no job leaves the node's queue
    Reply,     // the processes await another server's reply
    Start,     // a start loads nothing
    OwnHost    // the node runs elsewhere, and its host says so
  };

  /// What the engine's counters show by themselves. Any observer can read them, so the cluster
  /// votes on this where the node's own host has no limit.
  struct Counters {
    bool stall = false;        // they stand with work, and nothing has refuted that since
    bool frozen = false;       // for longer than any step may take
    bool rank_frozen = false;  // the same of one rank, while another one has moved
  };

  /// What the requests of this host's load balancer show (detect/activity/assess_requests.h).
  struct Requests {
    bool overdue = false;       // work is overdue now, if only at one model or rank
    std::optional<Time> stall;  // they stall, and the node's newest work was then
    bool given_up = false;      // nothing completes, and their clients give up
    // These limits are over, at a node that the cluster takes for slow or silent.
    bool no_client_is_over = false;
    bool silence_is_over = false;
  };

  State state = State::Idle;           // Hung only if the node's own host has confirmed that
  Evidence evidence = Evidence::None;  // that the deadline, a stall or a hang rests on
  /// Work has waited without progress since then. kNever: no work is known to wait.
  Time since = kNever;
  /// When the wait is a hang, if the node goes on as it does now. kNever: this host has no limit.
  Time deadline = kNever;
  Counters counters;
  Requests requests;
  /// Work waits, and a health path times out that usually responds at once beside work.
  bool is_blocked = false;
  /// What the processes do, with the signs and the limit. Empty for a node on another host.
  ActivityReport report;

  [[nodiscard]] bool hangs_by(Evidence proof) const {
    return state == State::Hung && evidence == proof;
  }
};

}  // namespace fettle::core
