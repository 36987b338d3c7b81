// Usable: what apply() can work with, whoever proposed it. Only our parser makes specs and only our
// API takes what people type, but bytes come from elsewhere too: from a broken member, or from
// somebody who holds its key. The leader asks before it proposes, and every voter asks again before
// it applies. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "base/result.h"
#include "core/state/command.h"

namespace fettle::core {

/// Bounds one text of what a person asks for: a reason, a name, a key.
inline constexpr std::size_t kSaidBytesMax = 4096;
/// Bounds one text of what a member says of itself, of nodes and of directors.
inline constexpr std::size_t kReportedBytesMax = std::size_t{64} * 1024;
/// Bounds one text of a spec.
inline constexpr std::size_t kSpecTextBytesMax = std::size_t{1024} * 1024;
/// Bound what a member says of itself, as bytes: every voter keeps it, of thousands of agents.
inline constexpr std::size_t kAgentFactsBytesMax = std::size_t{16} * 1024;
inline constexpr std::size_t kVoterFactsBytesMax = std::size_t{1024} * 1024;
/// Bounds every length of time, so that no sum of two overflows.
inline constexpr Duration kLengthMax = std::chrono::hours(24) * 365 * 20;
inline constexpr std::size_t kStepsMax = 100;
/// Machines of one node.
inline constexpr std::size_t kPartsMax = 64;

/// Clients ask for these; all others are the members' own word.
bool is_clients(const Command& command);

/// Invalid: why the command cannot be applied, whatever the state is. It asks nothing that another
/// version of Fettle may answer otherwise.
Status check_usable(const Command& command);
/// The same of the key under which the answer is kept.
Status check_client(const std::string& client);
/// The same of what one member says of itself: an entry may hold the words of many.
Status check_facts(const MemberFacts& facts);

}  // namespace fettle::core
