// The ports to which `fettle setup` moves engines. They lie below those of outgoing connections.
#pragma once

#include <cstdint>

namespace fettle::core {

inline constexpr int kFirstMovedPort = 20000;
inline constexpr int kMovedPorts = 10000;

constexpr bool is_moved_port(std::uint16_t port) {
  return port >= kFirstMovedPort && port < kFirstMovedPort + kMovedPorts;
}

}  // namespace fettle::core
