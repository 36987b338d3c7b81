// What members and the state machine exchange about the triggers `log`, `schedule` and `when`.
#pragma once

#include "core/model/model.h"
#include "core/model/value.h"

namespace fettle::core {

/// The name of the line that matched, which may be a user's text.
inline constexpr const char* kLogLine = "log.line";
/// So many playbooks with such a trigger can be in a spec.
inline constexpr std::size_t kEventPlaybooksMax = 32;

/// A trigger that a member is to evaluate for a node.
struct TriggerWatch {
  TriggerSpec trigger;
  bool stops = false;  // its playbook stops the node, so only the present process's lines count
};
using TriggerWatches = std::map<std::string, TriggerWatch>;  // by playbook

/// It is part of the member's opinions for as long as its playbook should run.
struct Firing {
  static constexpr std::size_t kTextBytesMax = 300;

  WallTime at;  // tells it from the trigger's other firings. All members agree on a schedule's
  std::string reason;
  Values values;  // the readings in its condition, or kLogLine
  friend bool operator==(const Firing&, const Firing&) = default;
};
using Firings = std::map<std::string, Firing>;  // by playbook

template <typename Archive>
void fields(Archive& ar, TriggerWatch& v) {
  ar(v.trigger, v.stops);
}

template <typename Archive>
void fields(Archive& ar, Firing& v) {
  ar(v.at, v.reason, v.values);
}

}  // namespace fettle::core
