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
/// What a member lacks that is behind with its looks (core/detect/behind.h).
inline std::string behind_key(const std::string& member) { return "time/" + member; }
/// What a member lacks that does not find this container as the spec has it.
inline std::string container_key(const std::string& member, const std::string& unit) {
  return unit + "@" + member;
}
/// What a member lacks whose data directory is on a disk that is nearly full or read-only.
inline std::string disk_key(const std::string& member) { return "disk/" + member; }
/// What a member lacks that cannot close the ports of its moved engines.
inline std::string open_ports_key(const std::string& member) { return "firewall/" + member; }

/// Opens and closes the incidents by what the members lack now (MemberFacts::lacks), as far as the
/// spec has them need it.
void tell_lacks(Applying& ap);

}  // namespace fettle::core
