// Narrator: the words of a situation. Views show a whole Narration. Alerts and incidents have less
// room, and take the short forms. Pure.
#pragma once

#include <string>

#include "core/paging/situation/situation.h"

namespace fettle::core {

/// An empty text says nothing.
struct Narration {
  Urgency urgency = Urgency::Healthy;
  std::string is;  // follows a name: `is frozen`
  std::string cause;
  std::string next;
  std::string to_do;
};
Narration narrate(const State& state, const Situation& situation);
Narration narrate(const State& state, const ServiceSituation& situation);

/// `Nobody is served. Requests fail.`
std::string narrate(const UserEffect& effect);

Urgency urgency_of(Condition condition);
/// Follows a name: `is down`, `keeps crashing`.
std::string in_short(Condition condition);
/// A sentence that names the service: `chat does not serve, and requests wait at the gateway.`, or
/// `2 of 3 chat nodes still serve.`
std::string serving_sentence(const State& state, const std::string& service);
/// `To do: check its load and its log.`; empty without a task.
std::string task_sentence(const Situation& situation);

}  // namespace fettle::core
