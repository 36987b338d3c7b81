#include "tests/sim/noise/daily_demand.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "tests/sim/noise/recorded.h"

namespace fettle::sim::noise {
namespace {

constexpr std::uint64_t kPoisoned = 1;  // this client asks what no server can answer

/// A number around 0, as often as a normal distribution of width 1 has it.
double normal(Rng& rng) {
  const double u = 1 - chance_of(rng);
  return std::sqrt(-2 * std::log(u)) * std::cos(2 * std::numbers::pi * chance_of(rng));
}

}  // namespace

DailyDemand::DailyDemand(Clockwork& clock, Rng rng, const UsersKind& kind)
    : clock_(clock), rng_(rng), kind_(kind), noon_(seconds(chance_of(rng_) * 86400)) {}

/// By day three times as many as by night, and what the moment brings.
double DailyDemand::rate() const {
  const double day = double((clock_.now() - noon_).count()) / 86400e9;
  return kind_.per_second * mood_ * (1 + 0.5 * std::cos(2 * std::numbers::pi * day));
}

Instant DailyDemand::gap() { return seconds(-std::log(1 - chance_of(rng_)) / rate()); }

/// Mostly as usual; then a burst, or hardly anybody.
void DailyDemand::change_mood() {
  constexpr double kQuiet = 0.01;
  const bool calms_down = mood_ != 1;
  mood_ = calms_down ? 1 : rng_.chance(25) ? kQuiet : 1.5 + 2.5 * chance_of(rng_);
  const double lasts = calms_down ? 1800 * chance_of(rng_) : 10 + 200 * chance_of(rng_);
  clock_.after(seconds(lasts), [this] { change_mood(); });
}

Ask DailyDemand::draw() {
  const double popular = chance_of(rng_);  // some clients ask far more than others
  Ask ask{.client = static_cast<std::uint64_t>(popular * popular * double(kind_.clients))};
  constexpr std::uint64_t kModelsPercent = 5;
  ask.models = rng_.chance(kModelsPercent);
  if (ask.models) return ask;
  // The mean of the sizes is 1, however much they differ.
  ask.work.size = std::exp(kind_.sizes * normal(rng_) - kind_.sizes * kind_.sizes / 2);
  ask.stream = rng_.chance(50);
  ask.patience = seconds((0.2 + 0.8 * chance_of(rng_)) * double(kind_.patience.count()) / 1e9);
  const double bad = ask.client == kPoisoned ? std::max(kind_.poison, kind_.errors) : kind_.errors;
  ask.fails = chance_of(rng_) < bad;
  return ask;
}

}  // namespace fettle::sim::noise
