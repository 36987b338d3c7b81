// The keys of the triggers `log`, `schedule` and `when`. Internal to the parsers.
#pragma once

#include "spec/sections.h"

namespace fettle::spec {

/// Sets the kind of a trigger whose keys are read, and checks that they go together.
void finish_trigger(Section& section, Reader& playbook, core::TriggerSpec& trigger);

/// Checks each `when` against the readings of its services' probes, once all files are read.
void check_readings(const core::Spec& spec, const std::vector<PlacedPlaybook>& placed,
                    std::vector<Diagnostic>& diagnostics, std::vector<Diagnostic>& warnings);

}  // namespace fettle::spec
