// Outbox: the way of a message to its receiver: at least once, and not forty-five times. Every try
// is committed before it begins (AlertBegun), so that the next leader knows whether a message may
// have arrived. What surely did not arrive is tried by the next voter at once, then by the
// receiver's `retry`; what was sent and not answered is repeated by the same member after 1, 5 and
// 15 minutes, under the same id. A receiver that refuses every voter, or whose tries are spent,
// makes way for the next one of the spec. A page is not given up while its fault stands and nobody
// is at it. One step of apply().
#pragma once

#include <set>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// A leader that did not commit who sends a message is asked again after this.
inline constexpr Duration kAskAgain = std::chrono::seconds(1);
/// A sender that says nothing for this long, its own time-out included, may have sent it.
inline constexpr Duration kSenderAnswers = std::chrono::seconds(15);
/// Once every receiver was tried in vain, one is tried this often.
inline constexpr Duration kReceiverPause = std::chrono::minutes(5);

/// The last part of a message's key. A recovery may forget which numbers were used, so that the
/// generation follows it: `1-g2`.
std::string message_number(const State& state, std::uint64_t number);

/// In the order of the spec. The receiver of the heartbeat is left out: it takes any message for a
/// heartbeat, and would wake nobody.
std::vector<std::string> receivers_of_pages(const Spec& spec);

/// Puts a message into the outbox. It takes the place of an earlier one of its page that is not
/// out. The timelines of its incidents get its text, and what was `left_out` of that.
void queue_alert(Applying& ap, Alert alert, const std::string& left_out = "");

/// Tells the route's receiver what is about no incident. `about` names it in the message's key.
void tell_route(Applying& ap, const std::string& about, std::string text);

ClientAnswer alert_begun(Applying& ap, const command::AlertBegun& command);
ClientAnswer alert_finished(Applying& ap, const command::AlertFinished& command);

/// Asks the leader for a sender of each message that is due.
void send_due_alerts(Applying& ap);
/// The receivers that `next` adds or changes, and a new one of the route.
std::set<std::string> corrected_receivers(const Spec& before, const Spec& next);
/// The spec changed, and perhaps what was wrong: what did not arrive is tried again now. So is, at
/// a corrected receiver, what may have arrived, and what others were asked to take in its place.
void retry_alerts(Applying& ap, const std::set<std::string>& corrected);

/// Who is to send it next: the leader first, another voter after a try that failed.
std::string sender_of(const State& state, const Alert& alert, const std::string& leader);

/// When the outbox next needs the clock.
Time outbox_due(const State& state);

}  // namespace fettle::core
