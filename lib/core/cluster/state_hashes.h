// StateHashes: whose state is not the others'. After the same entries every voter tells the hash of
// its own state. Who is in the minority stops, also if it leads: to go on would be to decide
// otherwise than most do. Where no majority agrees nobody stops, and people are told. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// Entries whose hashes are remembered, the newest.
inline constexpr std::size_t kHashedEntriesKept = 4;

/// The hash that most voters have at the entry, once `said` counts; nothing: no majority agrees
/// yet.
std::optional<std::uint64_t> majority_hash(const State& state, const command::StateHash& said);

/// The same by what the log holds already.
std::optional<std::uint64_t> agreed_hash(const State& state, Index index);

/// Counts it, and tells people of whoever differs.
void take_hash(Applying& ap, const command::StateHash& said);

/// A member was lost: the hash that the group still waited for may not come.
void recount_hashes(Applying& ap);

/// The voters have just hashed their states: from now on their words on that entry count.
void expect_hashes(State& state, Index index);

/// The group does not know yet what this voter's state hashed to there.
bool is_news(const State& state, const command::StateHash& said);

/// The voter is none any more.
void forget_hashes(Applying& ap, const std::string& voter);

}  // namespace fettle::core
