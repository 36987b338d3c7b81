#include "tests/sim/noise/llm_demand.h"

#include <algorithm>
#include <cmath>

#include "tests/sim/noise/recorded.h"

namespace fettle::sim::noise {
namespace {

constexpr std::uint64_t kLlmClients = 50;
constexpr Instant kFirstTokenMax = std::chrono::seconds(60);
constexpr Instant kPauseMax = std::chrono::seconds(30);
/// A whole response may take kFirstTokenMax, its prompt's time, and so many plain steps a token.
constexpr double kStepsPerTokenMax = 4;

}  // namespace

/// Interpolates geometrically. `share` is in [0, 1).
double LlmDemand::value_at(const Shape::Table& table, double share) const {
  const Shape::Table& shares = case_.shape.shares;
  const auto i = std::size_t(std::ranges::upper_bound(shares, share) - shares.begin());
  const double part = (share - shares[i - 1]) / (shares[i] - shares[i - 1]);
  return table[i - 1] * std::pow(table[i] / table[i - 1], part);
}

double LlmDemand::pace_at(Instant when) const {
  const double at = std::fmod(double((when - started_).count()) / 1e9, case_.cycle_s);
  const auto next = std::ranges::upper_bound(case_.paces, at, {}, &LlmCase::Pace::from_s);
  return load_ * std::prev(next)->times;
}

/// A pace above 1 compresses time. A lower one takes a sample, so that bursts keep their length.
Instant LlmDemand::gap() {
  const double highest = std::ranges::max(case_.paces, {}, &LlmCase::Pace::times).times;
  const double peak = std::max(1.0, load_ * highest);
  Instant gap{0};
  do {
    gap += seconds(value_at(case_.shape.gap_ms, chance_of(rng_)) / 1000 / peak);
  } while (chance_of(rng_) * peak >= pace_at(clock_.now() + gap));
  return gap;
}

Ask LlmDemand::draw() {
  const Shape& shape = case_.shape;
  const double rank = chance_of(rng_);
  const auto part = std::size_t(rank * double(shape.output_tokens.size()));
  const double prompt = std::round(value_at(shape.prompt_tokens, rank));
  const double output = std::round(value_at(shape.output_tokens[part], chance_of(rng_)));
  Ask ask{.client = rng_.between(1, kLlmClients),
          .fails = chance_of(rng_) < case_.unfit,
          .stream = chance_of(rng_) >= case_.whole,
          .work = {.prompt_tokens = std::uint32_t(prompt), .output_tokens = std::uint32_t(output)},
          .patience = kFirstTokenMax,
          .pause = kPauseMax};
  const Machine& machine = case_.machine;
  const double needs = prompt / machine.prefill + output * kStepsPerTokenMax * machine.step_s;
  if (!ask.stream) ask.patience += seconds(needs / std::ranges::min(case_.speeds));
  return ask;
}

}  // namespace fettle::sim::noise
