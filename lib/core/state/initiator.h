// Who wants a run, and what they have waived. repair/stops/stop_table.h says what follows from
// that.
#pragma once

#include <cstdint>

namespace fettle::core {

enum class Initiator : std::uint8_t {
  Repair,      // built in, also without a leader; or a fault's playbook to which no drain is added
  Degraded,    // a cooperative playbook for the fault of a node that still serves
  Trigger,     // a playbook's `schedule`, `log`, `when` or `started`
  Protective,  // a playbook with `protective: true`
  Slowness,    // `restart_slow`
  Manual,      // `fettle run` and `fettle retry`
  Operator,    // `fettle restart`, and an operator's orders about traffic
  Rollout,
  Drill,
};
constexpr Initiator enum_last(Initiator) { return Initiator::Drill; }

struct Waivers {
  bool force = false;         // of every guard that can be waived
  bool cut_requests = false;  // of the drain alone, where the service has no `traffic`
};

}  // namespace fettle::core
