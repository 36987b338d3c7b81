// Skipped: how far above a copy the numbers go on once a group is recovered from it. The world may
// have seen higher ones than the copy holds; none may repeat.
#pragma once

#include <cstdint>

namespace fettle::core {

/// Of those that people read: incidents, runs, revisions of the spec.
inline constexpr std::uint64_t kNumbersSkipped = 1'000'000;
/// Of those that grow with each write: the log's index, which is the token of a lease too, and the
/// revision of the store. JSON still holds them exactly.
inline constexpr std::uint64_t kWritesSkipped = std::uint64_t{1} << 40U;

}  // namespace fettle::core
