// Suspicions: what the judge of requests tells the gateway of a service's servers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace fettle::core {

/// Names of servers, sorted.
struct Suspicions {
  std::vector<std::string> stalled;    // they show no work where they should. Silence is not enough
  std::vector<std::string> slow;       // they are judged slow
  std::vector<std::string> failing;    // their error responses should move to a peer
  std::vector<std::string> full;       // they have a queue
  std::vector<std::string> batching;   // their counters show that memory limits them, and no slots
  std::vector<std::string> preparing;  // they compile or load, or have another gateway's picture
  std::vector<std::uint64_t> dropped;  // no servers, but each a RequestLook::id
  friend bool operator==(const Suspicions&, const Suspicions&) = default;
};

}  // namespace fettle::core
