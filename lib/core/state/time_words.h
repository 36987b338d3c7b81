// Times and durations as operators read them.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// `4 minutes`: the largest unit of which there is one, rounded down.
std::string in_words(Duration duration);
/// `11:02 UTC`, with its date if that is not the day of `today`; `exact`: with the seconds.
std::string clock_time(WallTime time, WallTime today, bool exact = false);
/// The wall time of an engine time other than kNever.
WallTime wall_time_of(const State& state, Time time);

}  // namespace fettle::core
