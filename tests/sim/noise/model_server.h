// ModelServer: one busy but working inference server. It answers as many requests at once as it has
// slots, in the order in which they came; the others wait. How long an answer, its health path and
// its metrics take is drawn from what was recorded of a real server, stretched as its engine says.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "base/rng.h"
#include "tests/sim/noise/recorded.h"
#include "tests/sim/noise/server.h"

namespace fettle::sim::noise {

/// What all servers of a fleet run.
struct EngineKind {
  std::size_t slots = 1;
  std::size_t waiting_max = 64;  // then it refuses with 429
  double stretch = 1;            // times as long as recorded for a whole answer
  /// The same for its health path and its metrics. Some engines answer them between two requests,
  /// as the recorded one does; others beside their work.
  double beside = 1;
  /// It writes word by word, and its heartbeat counts each step of that; else each answer.
  bool steps = false;
};

class ModelServer final : public Server {
 public:
  ModelServer(Clockwork& clock, Rng rng, const EngineKind& kind, Flaws flaws)
      : clock_(clock), rng_(rng), kind_(kind), flaws_(flaws) {}

  bool ask(Asker& asker, std::uint64_t ticket, const Work& work) override;
  void give_up(const Asker& asker, std::uint64_t ticket) override;
  Instant health_takes() override { return beside_takes(&Recorded::health); }
  Instant metrics_take() override { return beside_takes(&Recorded::metrics); }
  core::Values counters() const override;
  std::size_t requests() const override { return waiting_.size() + running_.size(); }
  bool batches() const override { return kind_.steps; }

 private:
  struct Job {
    std::uint64_t number = 0;
    Asker* asker = nullptr;  // null: nobody waits for it any more
    std::uint64_t ticket = 0;
    double size = 1;
  };

  Instant beside_takes(const Spread Recorded::* what);
  Instant takes(const Job& job);
  void begin_next();
  void end(std::uint64_t number, bool ok);
  void count_steps();

  Clockwork& clock_;
  Rng rng_;
  const EngineKind& kind_;
  Flaws flaws_;
  std::uint64_t number_ = 0;
  std::uint64_t ended_ = 0;
  Instant stepped_{0};     // how long it has worked so far
  Instant counted_at_{0};  // and when that was counted
  std::deque<Job> waiting_;
  std::vector<Job> running_;
};

}  // namespace fettle::sim::noise
