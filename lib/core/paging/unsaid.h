// Unsaid: which incidents of a service call for a message, and whether one is due. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// The incidents that people have not been told of as they are now.
struct Unsaid {
  std::vector<IncidentId> worse;  // than what the page that tells of them said
  std::vector<IncidentId> fresh;  // on no page yet
  std::vector<IncidentId> few;    // of `worse`: too few serve since their nodes fell
  bool due = false;
  bool at_once = false;  // nobody answers

  /// Leaves out `more` if nothing of it is due yet.
  Unsaid& operator+=(const Unsaid& more) {
    if (!more.due) return *this;
    worse.insert(worse.end(), more.worse.begin(), more.worse.end());
    fresh.insert(fresh.end(), more.fresh.begin(), more.fresh.end());
    few.insert(few.end(), more.few.begin(), more.few.end());
    due = true;
    at_once = at_once || more.at_once;
    return *this;
  }
};

Unsaid unsaid_of(const State& state, const std::string& service);
/// The same of one incident. `few`: fewer than half of its service's nodes serve.
void add_unsaid(const State& state, const Incident& incident, bool few, Unsaid& unsaid);

/// A message of these services is due. Starts its wait for others (`route.group_wait`), unless that
/// has begun already. True: it still waits.
bool waits_for_others(State& state, const std::vector<std::string>& services);

/// A fault that still stands when its silence, or a person's work on its node, is over is news.
void forget_if_hushed(State& state, const IncidentRow& incident);

}  // namespace fettle::core
