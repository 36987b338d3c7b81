// BatchingServer: a working inference server that schedules as vLLM does. Each step writes one
// token of every running response and reads a chunk of the new prompts, so a prompt makes all
// streams pause. A stream's header leaves at once, and the metrics change only when a step has
// ended.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "base/rng.h"
#include "tests/sim/noise/server.h"

namespace fettle::sim::noise {

/// A model on its GPUs.
struct Machine {
  double step_s = 0;        // the least that a step takes
  double prefill = 0;       // prompt tokens a second
  std::uint32_t chunk = 0;  // prompt tokens a step, at most
  std::size_t slots = 0;    // running requests, at most
  std::uint64_t kv_tokens = 0;
};

class BatchingServer final : public Server {
 public:
  BatchingServer(Clockwork& clock, Rng rng, const Machine& machine, Flaws flaws)
      : clock_(clock), rng_(rng), machine_(machine), flaws_(flaws) {}

  /// Its queue has no limit.
  bool ask(Asker& asker, std::uint64_t ticket, const Work& work) override;
  void give_up(const Asker& asker, std::uint64_t ticket) override;
  Instant health_takes() override;
  Instant metrics_take() override;
  core::Values counters() const override;
  std::size_t requests() const override { return waiting_.size() + running_.size(); }
  bool batches() const override { return true; }

 private:
  struct Job {
    Asker* asker = nullptr;
    std::uint64_t ticket = 0;
    Work work;
    std::uint32_t read = 0;  // of its prompt, with the step under way
    std::uint32_t written = 0;
  };
  struct Metrics {
    std::uint64_t heartbeat = 0;  // steps that wrote a token
    std::size_t running = 0;
    std::size_t waiting = 0;
    std::uint64_t kv_tokens = 0;
  };

  bool admit(std::uint64_t reserved);
  void begin_step();
  void end_step();

  Clockwork& clock_;
  Rng rng_;
  Machine machine_;
  Flaws flaws_;
  std::deque<Job> waiting_;
  std::vector<Job> running_;  // in the order of their arrival
  bool stepping_ = false;
  Metrics metrics_;
};

}  // namespace fettle::sim::noise
