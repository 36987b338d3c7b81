// Drills: a node of a healthy service is broken on purpose, and Fettle does what it would do at any
// other time. What becomes of it is compared with what was expected (core/state/drill.h).
//
// A drill begins only where users would hardly notice a real fault, and one at a time in the whole
// group. It is ended at once when somebody or something else needs the service: a person, another
// incident, a budget of errors that runs out. It says nothing about Fettle then.
//
// Only a failed drill has consequences: people are told, and a day later, when they are at work,
// the playbooks that failed ask before they act. A drill that passes ends that, and so does a
// change of the playbook. The built-in isolation and restart never ask. Steps of apply().
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// Once its fault has ended, the node may take its time to start and this long to get well.
inline constexpr Duration kWellWithin = std::chrono::minutes(5);
/// The fault is over once its node has been well for so long.
inline constexpr Duration kHealedFor = std::chrono::seconds(15);
/// What users lost is counted at the directors, and known this much later.
inline constexpr Duration kCountedWithin = std::chrono::seconds(5);
/// A fault that cannot be ended is tried again after this, and kEndsMax times in all.
inline constexpr Duration kEndAgain = std::chrono::seconds(5);
inline constexpr std::uint32_t kEndsMax = 5;
/// A drill that cannot begin when its schedule says so is tried so often, for so long.
inline constexpr Duration kBeginAgain = std::chrono::minutes(1);
inline constexpr Duration kBeginsWithin = std::chrono::hours(1);
/// People have so long to mend a playbook that a drill has shown to fail.
inline constexpr Duration kWarnedFor = std::chrono::hours(24);

ClientAnswer steer_drill(Applying& ap, const command::SteerDrill& command);
ClientAnswer drill_due(Applying& ap, const command::DrillDue& command);
ClientAnswer playbook_asks(Applying& ap, const command::PlaybookAsks& command);

/// Takes the open drill on, as far as this entry allows.
void continue_drill(Applying& ap);
/// The spec changed: a new drill is known from now on, and a changed playbook is not doubted.
void keep_drill_books(Applying& ap);
/// The open drill of a copy ends without an act, and no past time of a schedule is made up for.
void stop_recovered_drills(Applying& ap, const std::string& why);
/// The wall clock was corrected: no schedule waits for a date that the wrong clock wrote down.
void set_drill_books_back(State& state);

/// When it next needs the clock.
Time drill_due_at(const State& state);

/// What the calendar says of a drill.
struct DrillClock {
  WallTime newest;     // time of its schedule; 1970: it has none
  bool works = false;  // people are at work there
};
/// What the leader commits by the calendar, which the engine does not know.
std::vector<Command> due_by_calendar(const State& state, WallTime now,
                                     const std::map<std::string, DrillClock>& clocks);

}  // namespace fettle::core
