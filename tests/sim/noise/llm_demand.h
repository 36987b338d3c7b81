// LlmDemand: requests drawn from the shape of a public trace, as tests/bench/traffic/workload.js
// draws them, by clients who are as patient as that benchmark's.
#pragma once

#include "base/rng.h"
#include "tests/sim/noise/demand.h"
#include "tests/sim/noise/llm_cases.h"

namespace fettle::sim::noise {

class LlmDemand final : public Demand {
 public:
  /// `load` multiplies the case's paces. The case must outlive it.
  LlmDemand(const Clockwork& clock, Rng rng, const LlmCase& of, double load)
      : clock_(clock), rng_(rng), case_(of), load_(load) {}

  void start() override { started_ = clock_.now(); }
  Instant gap() override;
  Ask draw() override;

 private:
  double value_at(const Shape::Table& table, double share) const;
  double pace_at(Instant when) const;

  const Clockwork& clock_;
  Rng rng_;
  const LlmCase& case_;
  double load_;
  Instant started_{0};
};

}  // namespace fettle::sim::noise
