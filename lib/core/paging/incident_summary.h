// One fault as one story. The fault of an only node has two records: the node's incident and the
// service's outage. Lists show the node's, and its summary covers both. Pure.
#pragma once

#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The node's incident that stands for this outage in a list. Null: the incident is no such outage,
/// or it outlasts the node's.
const Incident* listed_in_place_of(const State& state, const Incident& outage);

/// Whole sentences, which anybody may read. None is empty.
struct IncidentSummary {
  std::string users;   // what they saw
  std::string cause;   // the fault, and the error behind it
  std::string action;  // what was done, or happens next
};
IncidentSummary summary_of(const State& state, const Incident& incident);

}  // namespace fettle::core
