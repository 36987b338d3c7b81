// Tells people about missing things before a fault needs them: a receiver that cannot be reached, a
// secret, a playbook's program, the time to look. Each member checks its own host
// (daemon/work/at_hand.h, core/detect/behind.h) and reports what is missing. The engine opens one
// incident of the service `fettle` for each missing thing.
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

struct NeededThings {
  std::vector<ReceiverSpec> receivers;
  std::vector<std::string> programs;  // that a playbook or a `restart_command` may start there
  std::vector<std::string> secrets;   // that it shows the nodes at which it looks
  std::vector<std::string> files;     // certificates and keys, for the same
  std::vector<std::string> zones;     // locations of maintenance windows; for who may lead
};
NeededThings needed_at(const State& state, const std::string& member);

/// Opens and closes the incidents of the problems and the slowness that members report now. A
/// missing thing counts only if the spec has that member need it.
void tell_lacks(Applying& ap);

}  // namespace fettle::core
