// Bounds: how much the engine remembers of what is over, and how much it does in one entry. What it
// forgets is for people: nothing that it still decides may rest on it. The simulator draws them
// small.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace fettle::core {

struct Bounds {
  std::size_t runs = 500;           // ended ones
  std::size_t incidents = 500;      // resolved ones
  std::size_t incident_runs = 100;  // that an incident lists
  std::size_t weighed = 25;         // nodes of a service that one entry weighs
  /// Every voter hashes its state after the first entry at or past each multiple of this.
  std::uint64_t hash_every = 1000;
  bool proves = false;  // what it counts step by step is compared with a whole count each time
  /// So long a run is kept after its end, beyond `runs` too: a person may still follow it.
  std::chrono::milliseconds ended_run_kept{60'000};
  /// False only in playbook tests. Of two simultaneous faults, their observers decide which is
  /// found first, and a test that expects that order must keep passing.
  bool own_host_observes = true;
};

}  // namespace fettle::core
