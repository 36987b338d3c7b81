// Rungs: how often a playbook may be tried, and how many runs of it there may be at once. A
// playbook that has used up its `limits` for a node makes room for the next one that matches: so
// several playbooks form a ladder, from the gentle repair to the rough one. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/repair/limits.h"
#include "core/state/hold.h"

namespace fettle::core {

/// Notes that the run began now.
void note_start(State& state, const Run& run);

/// Forgets starts and failures that no playbook looks back at, also of those that left the spec.
void forget_old_marks(State& state);

/// The playbook was tried so often for the node that another one is to be until then. Zero: it was
/// not.
Time used_up_until(const State& state, const PlaybookSpec& playbook, const std::string& node);

/// Why the playbook may not start for the node yet: its `throttle`, its `concurrency`, a person who
/// has not approved an earlier run, or a maintenance window.
std::optional<Hold> pace_hold(const State& state, const PlaybookSpec& playbook,
                              const std::string& node);

/// Neither a restart nor an isolation gives a full server room, or clears a warning. A playbook
/// that is written for that names it.
std::optional<Hold> not_mended_hold(const State& state, const std::string& name,
                                    const PlaybookSpec& playbook);

/// The playbook's `concurrency` counts its runs in all services together.
bool is_limited_everywhere(const State& state, const std::string& playbook);

}  // namespace fettle::core
