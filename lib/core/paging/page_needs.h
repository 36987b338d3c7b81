// Page needs: what an incident by itself calls for: how bad it is, and from when on that is worth a
// message. Pure.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// Errors that users get are no message while Fettle has had no time to end them.
inline constexpr Duration kTimeToAct = std::chrono::seconds(1);
/// A degraded node that still fails users after this time is alerted. With the time that the
/// verdict and `group_wait` take, that is within a minute.
inline constexpr Duration kTimeToLeaveTraffic = std::chrono::seconds(25);

struct Need {
  Told worst;
  Time at = kNever;       // kNever: nobody is told
  bool starting = false;  // it has never answered, and may still be on its way
};
Need need_of(const State& state, const Incident& incident);

/// It is resolved, but no restart cures its cause, and neither a canary nor a user's request has
/// been served since. The next request may crash the node again.
bool awaits_request(const State& state, const Incident& incident);
/// People need not know more of it: it is resolved, and not by a node that will only crash again.
bool is_over(const State& state, IncidentId id);

/// It is worse than the newest message said. A higher severity of one node is not, while people
/// know of an outage of its service.
bool is_worse_than_told(const State& state, const Incident& incident, Told now);

/// The incident is on a page, and its node has stopped serving since the newest message of that
/// page. This is news if too few nodes serve. It is no news while people know of an outage of the
/// service, or in a crash loop that was on a critical message already.
bool fell_untold(const State& state, const Incident& incident);

/// A person is at it, and it is no worse than when they said so.
bool is_acknowledged(const State& state, const Incident& incident);

}  // namespace fettle::core
