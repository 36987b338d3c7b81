// Suspicions: what the judge of requests tells the gateway of a service's servers. No limit and no
// verdict holds them back, because a wrong one costs computation and never a request.
#pragma once

#include <string>
#include <vector>

namespace fettle::core {

/// Names of servers, sorted.
struct Suspicions {
  std::vector<std::string> hanging;  // their silent requests should also start at a peer
  std::vector<std::string> failing;  // their error responses should move to a peer
  std::vector<std::string> full;     // they have a queue
  friend bool operator==(const Suspicions&, const Suspicions&) = default;
};

}  // namespace fettle::core
