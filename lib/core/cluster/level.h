// Level: which commands, behaviour and bytes of the engine every voter of the group understands.
// A newer version keeps to the group's level until the leader, seeing that every member supports a
// higher one, commits RaiseLevel. model/gates.h lists what each level brings. Its code must ask
// State::level first, and a leader must not propose a command of it before the group is there.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"
#include "core/state/state.h"

namespace fettle::core {

/// What a voter must support to apply `entry` to this state. A raise that is refused needs no more
/// than any entry: the voter that has gone back to an older version goes on.
std::uint32_t level_needed(const State& state, const LogEntry& entry);

/// Why the group is not at `level`, as a sentence that names a voter that does not support it; or
/// nothing: every voter's committed facts do.
std::optional<std::string> why_not_level(const State& state, std::uint32_t level);

ClientAnswer raise_level(Applying& ap, const command::RaiseLevel& command);

}  // namespace fettle::core
