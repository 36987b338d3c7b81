// The text of an alert, for an operator who was asleep a minute ago: what users suffer, one cause,
// what happens next, and the log. It describes one node and names the others. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/paging/alert_text.h"
#include "core/state/state.h"

namespace fettle::core {

/// While an incident of the alert is open. `preface`: a sentence to put in front, or empty.
AlertText firing_text(const State& state, const std::set<IncidentId>& page,
                      const std::string& preface = "");

/// What has ended since `fired`, the time of the newest firing message, and how long it lasted.
AlertText resolved_text(const State& state, const std::set<IncidentId>& page, Time fired);

/// That an operator keeps these nodes out of traffic. There is at least one.
std::string reminder_text(const State& state, const std::vector<std::string>& nodes);

/// A message of Fettle's own that belongs to no alert, within the size of one.
std::string notice_text(std::string text);

}  // namespace fettle::core
