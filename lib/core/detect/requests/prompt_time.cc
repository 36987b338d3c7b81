#include "core/detect/requests/prompt_time.h"

#include <algorithm>

#include "base/check.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {
namespace {

/// The first token of a smaller prompt shows mostly what any request costs.
constexpr double kSmallPromptBytes = 1000;

}  // namespace

void PromptTime::canary(const Sample& sample) {
  const std::optional<double> first_token = seconds_read(sample, "ttft");
  if (!first_token) return;
  const std::pair took(*first_token,
                       *first_token - seconds_read(sample, "tpot").value_or(0) - kJitterSeconds);
  auto& quickest = canaries_.try_emplace(timing_of(sample).of.id, took).first->second;
  quickest = std::min(quickest, took);
}

void PromptTime::first_token(std::uint64_t bytes, std::uint64_t all_bytes, double took) {
  constexpr double kFades = 0.998;
  slowest_ = std::max(slowest_ * kFades, took / (double(all_bytes) + (2 * kSmallPromptBytes)));
  largest_ = std::max(largest_, bytes);
}

double PromptTime::explains(std::uint64_t bytes, bool batches) const {
  // About half of the canary's prompt. Without a canary, it is read at 100 tokens a second.
  constexpr double kCanaryBytes = 40, kUnknownSeconds = 0.2;
  std::pair slowest(
      canaries_.empty() && !FETTLE_MUTANT(judge_unknown_speed_is_quick) ? kUnknownSeconds : 0, 0.0);
  for (const auto& [model, took] : canaries_) slowest = std::max(slowest, took);
  const double at_most = slowest.first / kCanaryBytes, at_least = slowest.second / kCanaryBytes;
  if (!batches && !FETTLE_MUTANT(judge_cached_prompts_teach_speed))
    return double(bytes) * std::max(at_most, 2 * slowest_);
  const double unproven = at_most / (1 + (double(largest_) / kSmallPromptBytes));
  return double(bytes) * std::min(at_most, std::max({at_least, unproven, 2 * slowest_}));
}

double PromptTime::one_step(bool batches) const {
  PromptTime chunks = *this;
  chunks.largest_ = kChunkBytes;
  return chunks.explains(kChunkBytes, batches);
}

}  // namespace fettle::core
