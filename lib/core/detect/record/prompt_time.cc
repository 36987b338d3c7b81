#include "core/detect/record/prompt_time.h"

#include <algorithm>

#include "core/detect/engine_reading.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

/// The first token of a smaller prompt shows mostly what any request costs.
constexpr double kSmallPromptBytes = 1000;

void PromptTime::canary(const Sample& sample) {
  has_canary_ = has_canary_ || !sample.untimed;
  if (sample.cached || sample.untimed) return;
  // A canary without a stream gives only the upper bound.
  const Duration first = reading_in<Duration>(sample.readings, "ttft").value_or(sample.latency);
  if (first == Duration{0}) return;  // it only loaded its model
  const Duration step = step_time_in(sample.readings).value_or(first);
  const std::pair took(seconds_in(first), seconds_in(first - step) - kJitterSeconds);
  auto& quickest = canaries_.try_emplace(timing_of(sample).of.id, took).first->second;
  quickest = std::min(quickest, took);
}

void PromptTime::first_token(std::uint64_t bytes, std::uint64_t all_bytes, Time began, Time came) {
  constexpr double kFades = 0.998;
  if (came <= std::max(began, free_at_)) return;
  const double took = seconds_in(came - std::max(began, std::exchange(free_at_, came)));
  const double read = double(std::max(bytes, all_bytes)) + (2 * kSmallPromptBytes);
  slowest_ = std::max(slowest_ * kFades, 2 * took / read);
  largest_ = std::max(largest_, bytes);
}

double PromptTime::explains(std::optional<std::uint64_t> bytes, bool reports_memory) const {
  // About half of the canary's prompt. Without a canary, it is read at 100 tokens a second.
  constexpr double kCanaryBytes = 40, kUnknownSeconds = 0.2;
  const bool unknown = canaries_.empty();
  std::pair canary(unknown ? kUnknownSeconds : 0, 0.0);
  for (const auto& [model, took] : canaries_) canary = std::max(canary, took);
  const double at_most = canary.first / kCanaryBytes, at_least = canary.second / kCanaryBytes;
  const double unproven =
      at_most / (1 + (double(bytes ? largest_ : kChunkBytes) / kSmallPromptBytes));
  const double per_byte = reports_memory
                              ? std::min(at_most, std::max({at_least, unproven, slowest_}))
                              : std::max(at_most, slowest_);
  return double(bytes.value_or(kChunkBytes)) * per_byte;
}

}  // namespace fettle::core
