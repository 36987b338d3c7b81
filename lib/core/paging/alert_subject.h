// AlertSubject: which faults a firing alert is about, the most urgent first. It decides only the
// text. Pure; the pointers are into the state.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

struct AlertSubject {
  std::vector<const Incident*> outages;
  std::vector<const Incident*> troubles;  // the other incidents without a node
  /// Those on the page, and the open ones of a service with an outage. Each node is in the state.
  std::vector<const Incident*> nodes;

  /// The service has an outage, and no node of it has come back.
  [[nodiscard]] bool is_down(const std::string& service) const;
};

/// A resolved incident is left out. The exception is a crash loop, if it has crashed just now or
/// nothing else is open.
AlertSubject subject_of(const State& state, const std::set<IncidentId>& page);

}  // namespace fettle::core
