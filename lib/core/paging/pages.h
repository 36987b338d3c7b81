// Pages: who is told of what, and when. A page tells of one cause: the incidents of a service that
// came within the route's `group_wait`, or a dead host with its nodes. It grows when a fault on it
// gets worse, and is resolved when all of its incidents are over. Critical, at once: users get
// errors after Fettle acted, or fewer than half of the active nodes serve. All else is a warning
// and leaves if its fault still stands after `warn_after`. One step of apply(); the words:
// core/paging/page_text.h, the delivery: core/paging/outbox.h.
#pragma once

#include <set>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// "1 of 3 servers answers again" is told once that has lasted so long.
inline constexpr Duration kAnswersAgain = std::chrono::seconds(10);
/// People are reminded so often of a node that a person took out without an end.
inline constexpr Duration kReminder = std::chrono::hours(24);
/// A member that is lost so soon after its nodes failed is why they did.
inline constexpr Duration kSameCause = std::chrono::minutes(1);

/// Queues the messages that the state of these services calls for now, and goes on with
/// each round through many incidents (core/paging/tales.h).
void tell_people(Applying& ap, const std::set<std::string>& services);

/// What the open page has to say now, to the route's receiver or, if it is to escalate, to the one
/// whom the route names for that. A firing message begins with the sentence `preface`.
Alert message_of(const State& state, IncidentId page, AlertStatus status, Purpose purpose,
                 const std::string& preface = "");
/// Sends it to the route's receiver. Those who were told by an escalation hear of the end, too.
void send_page(Applying& ap, IncidentId page, AlertStatus status, const std::string& preface = "");

/// When time alone calls for a message (kNever: it does not).
Time pages_due(const State& state);
/// When people are reminded of a node that a person keeps out.
Time reminder_due(const State& state, const NodeState& node);

}  // namespace fettle::core
