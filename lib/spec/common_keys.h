// The keys that a file without `services` sets for every service, as for `fettle up --file`. A
// service's own keys win.
#pragma once

#include <array>
#include <vector>

#include "spec/sections.h"

namespace fettle::spec {

inline constexpr std::array kCommonKeyNames{
    "probes", "model",   "hang_after", "keep_trying", "restart_slow", "agreement", "quiet_crashes",
    "errors", "mode",    "engine",     "traffic",     "slo",          "builtin",   "auth",
    "tls",    "headers", "divert",     "confirm_gap", "judge_by_work"};

/// Moves them out of `root`, and checks all but `probes`. Beside `services` they stay, and are
/// errors: there they are more likely a service's keys that lack their indentation.
CommonKeys take_common_keys(Section section, Value& root);
/// The service's map with the common keys that it lacks, but for `probes`. `traffic` only adds to a
/// gateway's keys.
Value with_common_keys(const Section& section, Value service);
/// As parse_probes().
void parse_common_probes(const Section& section, std::vector<core::ProbeSpec>& probes);

}  // namespace fettle::spec
