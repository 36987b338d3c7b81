// Adoption: turns the engine of an installed `fettle up` into a system unit with `User=`, and a
// service of the proposal. From then on it is a unit like any that `setup --in-place` has moved, so
// `fettle uninstall` gives it back. Pure.
#pragma once

#include "cli/setup/adopt/description.h"
#include "cli/setup/plan.h"

namespace fettle::cli::setup::adopt {

struct Candidate {
  std::string name;
  std::string user;
  std::string up_unit;  // as in Listener::unit
  Description description;
  Identity identity;
};

struct Adoption {
  Candidate from;
  Service service;
  UnitMove move;
  std::vector<File> files;  // the unit and its variables
};

/// Where the candidate's own processes hold the engine's port. Null: nowhere.
const Listener* engine_listener(const Candidate& candidate, const Found& found);

/// `opened`: the value of --listen, if it is for this engine. The engine's new port is added to
/// `found.ports`. Conflict: sentences that say why not, and what to do.
Result<Adoption> plan_adoption(const Candidate& candidate, const Options& options,
                               const std::optional<core::Address>& opened, Found& found);

/// Adds the units, secrets and files to a proposal that has the services. `found.files` must have
/// each path of paths_of() that exists. Conflict: as above.
Status add_to_plan(const std::vector<Adoption>& all, const Found& found, const Options& options,
                   Plan& plan);

/// The files that add_to_plan() may add.
Words paths_of(const Adoption& adoption);

}  // namespace fettle::cli::setup::adopt
