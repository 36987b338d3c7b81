// Reads the system units that run engines. All calls block, and change nothing.
#pragma once

#include "cli/client/output.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// Finds the unit's files without asking systemd, so it also works in the unit's sandbox.
Result<UnitFiles> read_unit_files(const std::string& unit);

/// Some properties, separated by commas. Empty if systemd does not respond.
Variables show_unit(const std::string& unit, const std::string& properties);

/// The names of the units whose drop-in has Fettle's heading.
Words find_moved_units();

EngineUnits read_moved_units(const Words& names = find_moved_units());

/// Adds the units of `found.servers`. An engine that was moved is then listed at its former
/// address, so that a repeated setup makes the same proposal.
void add_engine_units(Found& found);

/// Replaces each former address in `options.nodes` by that of the moved engine, and adds the moved
/// engines, which may listen at ports that setup would not query.
Options with_moved_engines(const Found& found, Options options);

/// What will keep Fettle from each unit's next start, in sentences.
Words changes_of_moved_units();

/// Adds each of those as a warning to the response of /v1/doctor.
void add_unit_checks(ordered_json& doctor);

}  // namespace fettle::cli::setup
