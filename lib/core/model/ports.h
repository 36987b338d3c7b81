// The ports that `setup` and `join` give a member.
#pragma once

#include <cstdint>

namespace fettle::core {

inline constexpr std::uint16_t kApiPort = 7700;
inline constexpr std::uint16_t kClusterPort = 7701;

}  // namespace fettle::core
