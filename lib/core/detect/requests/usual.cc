#include "core/detect/requests/usual.h"

#include <bit>
#include <cmath>
#include <limits>
#include <ranges>

#include "base/bytes.h"

namespace fettle::core {
namespace {

int load_class(double load) { return std::bit_width(std::uint64_t(load)); }

/// The entries of one kind of work, from the lowest load on.
auto of_kind(const auto& entries, const Work& kind) {
  return std::ranges::subrange(entries.lower_bound({kind, 0}),
                               entries.upper_bound({kind, std::numeric_limits<int>::max()}));
}

}  // namespace

Timing timing_of(const EndedRequest& request, Time ended) {
  Timing timing{.of = {request.streamed ? Work::StreamedResponse : Work::Response,
                       request.kind ^ request.model, std::bit_width(request.bytes) / 2},
                .began = ended - request.took,
                .took = request.took,
                .waited = request.took};
  if (request.streamed && request.first_token > Duration{0}) timing.waited = request.first_token;
  if (request.streamed || request.tokens == 0) return timing;
  timing.of = {Work::CountedResponse, timing.of.id, std::bit_width(request.tokens) / 2};
  timing.amount = double(request.tokens);
  // Fewer tokens do not outweigh the time of the prompt.
  constexpr std::uint64_t kTokensMin = 8;
  if (request.tokens >= kTokensMin) timing.waited = {};
  return timing;
}

Timing timing_of(const Sample& canary) {
  const auto model = canary.readings.find("model");
  const std::string asked =
      canary.probe + "/" + (model == canary.readings.end() ? "" : to_string(model->second));
  return {.of = {Work::Canary, stable_hash(asked)},
          .began = canary.at,
          .took = canary.latency,
          // A canary that only loaded its model has no latency.
          .complete = canary.outcome == Outcome::Pass && canary.latency > Duration{0},
          .waited = canary.latency};
}

void Longest::add(double seconds, Time now) {
  seconds_ = std::max(seconds, at(now));
  added_ = now;
}

double Longest::at(Time now) const {
  return seconds_ * std::exp2(-seconds_in(now - added_) / seconds_in(kHalvesIn));
}

void UsualSpeed::learn(const Timing& timing, double load) {
  // The first canary meets a cold engine, and those of all other observers. So the past begins
  // only once they stop getting quicker.
  if (timing.of.what == Work::Canary) {
    const auto past = of_kind(entries_, timing.of);
    const bool only_one = std::ranges::distance(past) == 1 && past.front().second.count == 1;
    if (only_one && seconds_in(timing.took) < past.front().second.seconds)
      entries_.erase(past.begin());
  }
  const Key key{timing.of, load_class(load)};
  if (entries_.size() >= kEntriesMax && !entries_.contains(key)) {
    // A path can be spelled in many ways, so what is rare goes first.
    entries_.erase(std::ranges::min_element(entries_, {}, [](const auto& one) {
      return std::pair(one.second.count, one.second.learned);
    }));
  }
  Entry& entry = entries_[key];
  entry.count = std::min(entry.count + 1, kTimings);
  entry.seconds += (seconds_in(timing.took) - entry.seconds) / entry.count;
  entry.amount += (timing.amount - entry.amount) / entry.count;
  entry.load += (load - entry.load) / entry.count;
  const Time now = timing.began + timing.took;
  const double age = seconds_in(now - std::exchange(entry.learned, now));
  const double mean = entry.seconds / entry.amount;
  // An observer that was held up reads several tokens at once, so one such timing is no best.
  constexpr double kFirstTokenTimings = 3;
  const double first = timing.of.what == Work::CanarySteps ? kFirstTokenTimings : needed_;
  const bool follows = entry.count <= first;
  entry.best =
      follows ? mean : std::min(mean, entry.best * std::exp2(age / seconds_in(kMayDoubleIn)));
}

const UsualSpeed::Entry* UsualSpeed::nearest(const Timing& timing, double load) const {
  // The highest load up to this one, or else the lowest.
  const auto nearest_with = [&](double timings) {
    const Entry* found = nullptr;
    for (const auto& [key, entry] : of_kind(entries_, timing.of)) {
      if (found != nullptr && key.second > load_class(load)) break;
      if (entry.count >= timings) found = &entry;
    }
    return found;
  };
  const Entry* known = nearest_with(needed_);
  // Canaries are rare, and all that a diverted node gets. But each is the same work.
  return known == nullptr && timing.of.what == Work::Canary ? nearest_with(1) : known;
}

std::optional<double> UsualSpeed::expected(const Timing& timing, double load) const {
  const Entry* known = nearest(timing, load);
  if (known == nullptr) return std::nullopt;
  const double more_load = (load + 1) / (known->load + 1);
  return known->best * timing.amount * std::max(1.0, more_load);
}

std::optional<double> UsualSpeed::known_load(const Timing& timing, double load) const {
  const Entry* known = nearest(timing, load);
  return known == nullptr ? std::nullopt : std::optional(known->load);
}

}  // namespace fettle::core
