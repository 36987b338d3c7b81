// Converts the state of format 2 into today's. Pure.
#pragma once

#include "migration/format2.h"

namespace fettle::migration {

/// The same group at level 1, with its derived tables. Opinions and views of load balancers are
/// left out: a recovery discards them. Corrupt: the tables of `old` contradict each other.
Result<core::State> upgrade_state(const format2::State& old);

/// The spec as it was in force: with its own probes and timeouts, not with today's defaults.
Result<core::Spec> upgrade_spec(const format2::Spec& old);
/// Its steps are declared. Corrupt: it has no steps, or an unknown action.
Result<core::PlaybookSpec> upgrade_playbook(const format2::Playbook& old);
core::Options upgrade_options(const format2::Options& old);

}  // namespace fettle::migration
