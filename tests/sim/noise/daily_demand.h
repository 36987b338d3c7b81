// DailyDemand: requests of one kind that come in bursts, and more by day than by night. Some
// clients give up early, and a few ask what no server can answer.
#pragma once

#include "base/rng.h"
#include "tests/sim/noise/demand.h"

namespace fettle::sim::noise {

struct UsersKind {
  double per_second = 1;           // of the whole fleet, on average
  bool least_connections = false;  // else in turn
  std::uint64_t clients = 20;
  Instant patience = std::chrono::minutes(2);  // the longest
  double sizes = 0.5;  // how much requests differ (sigma of their logarithm)
  double poison = 0;   // share of one client's requests that fail wherever it asks
  double errors = 0;   // share of all requests that fail anyway
};

class DailyDemand final : public Demand {
 public:
  DailyDemand(Clockwork& clock, Rng rng, const UsersKind& kind);

  void start() override { change_mood(); }
  Instant gap() override;
  Ask draw() override;

 private:
  double rate() const;
  void change_mood();

  Clockwork& clock_;
  Rng rng_;
  UsersKind kind_;
  Instant noon_;
  double mood_ = 1;  // times as many requests as usual just now
};

}  // namespace fettle::sim::noise
