// Gates: from which engine level on each rule and each field exists. A rule asks
// `state.level >= kGate`; a field is written by `since(archive, kGate, field)` (base/bytes.h).
// Below its gate a field must keep its default, because a snapshot of that level leaves it out.
#pragma once

#include <cstdint>

namespace fettle::core {

/// The highest engine level that this version supports (core/level.h).
inline constexpr std::uint32_t kEngineLevel = 2;

/// A restart needs proof that no response can still come (core/hangs.h).
inline constexpr std::uint32_t kGateProofOfHang = 2;
/// A canary asks what users ask, and stops if nodes die of it (core/canary_hints.h).
inline constexpr std::uint32_t kGateCanaryHints = 2;
/// Opinions carry findings, and verdicts use them (core/findings.h).
inline constexpr std::uint32_t kGateFindings = 2;

}  // namespace fettle::core
