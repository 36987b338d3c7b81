// StateParts: a long view is rendered on another thread, from a copy of the parts of the state that
// it reads. No copy holds the key-value store, the client table or the evidence of incidents. Pure.
#pragma once

#include <cstdint>

#include "core/state/state.h"

namespace fettle::api {

enum class StateParts : std::uint8_t {
  Members,
  Incidents,
  Runs,
  Leases,
  Access,     // tokens, certificates and the audit
  Spec,       // with its files
  Revisions,  // the spec, and those before it
  Nodes,      // the nodes, and all that says how they stand
  Decisions   // also the rest of what a run may read
};

/// All other parts of the copy are empty.
core::State copy_of(const core::State& state, StateParts parts);

}  // namespace fettle::api
