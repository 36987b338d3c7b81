// Demand: when the clients of a fleet send requests, and what they ask for.
#pragma once

#include <cstdint>

#include "tests/sim/noise/server.h"

namespace fettle::sim::noise {

/// One request of a client.
struct Ask {
  std::uint64_t client = 0;
  bool models = false;  // only a GET of the models
  bool fails = false;   // with a 500 at once, wherever it goes
  bool stream = false;
  Work work;
  Instant patience{0};  // then the client leaves, unless a stream's tokens flow
  Instant pause{0};     // after a token, it waits this long for the next
};

class Demand {
 public:
  virtual ~Demand() = default;
  /// Called once, before the first request.
  virtual void start() {}
  /// The time until the next request.
  virtual Instant gap() = 0;
  virtual Ask draw() = 0;
};

inline Instant seconds(double count) { return Instant(static_cast<std::int64_t>(count * 1e9)); }

}  // namespace fettle::sim::noise
