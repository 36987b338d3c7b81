// The switches of the planted defects (docs/dev/simulator.md). Only the tests and the simulator's
// copy of the sources include this header. Set the switches before any thread starts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace fettle {
namespace switches {
inline constinit std::string_view enabled_defect;
inline constinit std::uint64_t renaming_seed = 0;
}  // namespace switches

/// Switches on one planted defect, or none if `name` is empty. The caller keeps `name` alive.
inline void enable_mutant(const char* name) { switches::enabled_defect = name; }

inline bool mutant_enabled(std::string_view name) { return name == switches::enabled_defect; }

/// With a seed other than 0, renamed() replaces each word. That shows that no rule depends on it.
inline void rename_words(std::uint64_t seed) { switches::renaming_seed = seed; }

inline std::string renamed(std::string_view word) {
  const std::uint64_t seed = switches::renaming_seed;
  if (seed == 0) return std::string(word);
  return "w" + std::to_string(stable_hash(std::to_string(seed) + std::string(word)));
}

}  // namespace fettle

#define FETTLE_MUTANT(name) (::fettle::mutant_enabled(std::string_view(#name, sizeof(#name) - 1)))

#ifdef FETTLE_MUTANTS
#define FETTLE_WORD(word) (::fettle::renamed(word))
#else
#define FETTLE_WORD(word) (word)
#endif
