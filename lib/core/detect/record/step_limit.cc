#include "core/detect/record/step_limit.h"

#include <algorithm>
#include <utility>

#include "core/detect/engine_counters.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

bool may_prepare(const StepFacts& step, const UsersSay& users, bool multimodal, double running) {
  if (step.from_slots && step.prompt_tokens == 0) return false;
  const bool sees_all = users.prepares.has_value() && double(users.running) >= running;
  return users.prepares == true || (multimodal && !sees_all);
}

void StepLimit::canary(const Sample& sample) {
  constexpr std::size_t kCanariesKept = 4;
  if (!step_.model || sample.cached) return;
  speed_.prompts.canary(sample);
  const Duration first = reading_in<Duration>(sample.readings, "ttft").value_or(sample.latency);
  if (first == Duration{0}) return;  // it only loaded its model
  const Duration next = step_time_in(sample.readings).value_or(first);
  const bool has_tokens = sample.readings.contains("ttft");
  // Tokens that follow each other sooner may have come through a buffer.
  constexpr Duration kTokenMin = std::chrono::milliseconds(5);
  speed_.canaries.push_back({first, next < kTokenMin ? first : next, has_tokens});
  if (speed_.canaries.size() > kCanariesKept) speed_.canaries.pop_front();
}

void StepLimit::host(bool sees_engine, Duration excused) {
  sees_engine_ = sees_engine;
  if (standstill_) standstill_->explained = excused;
}

void StepLimit::counters(const Sample& sample, Time still_since) {
  const EngineCounters counters = EngineCounters::in(sample.readings);
  if (standstill_ && standstill_->since != still_since) {
    const Duration took = read_at_ - standstill_->since - standstill_->explained;
    if (took >= observed() && !standstill_->may_prepare) {
      speed_.longest.at(step_.prompt_tokens > 0 ? 1 : 0) = {took, sample.at};
    }
    standstill_.reset();
  }
  const bool has_other_model = std::exchange(step_, sample.step).model != sample.step.model;
  if (has_other_model) speed_ = {};
  is_new_model_ = has_other_model || read_at_ == Time{};
  has_metrics_ = !step_.from_slots || counters.waiting.has_value();
  has_memory_ = counters.memory.has_value();
  read_at_ = sample.at;
  if (counters.heartbeat && !step_.silent)
    batch_bytes_ = std::uint64_t(std::min(2 * step_.prompt_tokens, 1e9));
  if (still_since == kNever) return;
  if (!standstill_) standstill_ = Standstill{.since = still_since};
  // The step began before the second reading. Later requests only pile up behind it.
  if (standstill_->readings == 2) return;
  ++standstill_->readings;
  standstill_->may_prepare |= step_.may_prepare;
  standstill_->unread_bytes =
      std::max(standstill_->unread_bytes, step_.unread_bytes.value_or(UINT64_MAX));
}

Duration StepLimit::observed() const {
  const Longest& longest = speed_.longest.at(step_.prompt_tokens > 0 ? 1 : 0);
  return read_at_ - longest.ended < kRemembersFor ? longest.length : Duration{0};
}

std::optional<Duration> StepLimit::estimated() const {
  // The part of the canary's prompt that no cache holds, and the depth at which attention doubles
  // the cost of a token in a small model.
  constexpr double kCanaryTokens = 20, kDoublesAtDepth = 8192;
  constexpr double kStepSecondsMax = 3600;
  // One token takes seconds at most, and observed() has such steps.
  if (step_.from_slots && step_.prompt_tokens == 0) return Duration{0};
  if (speed_.canaries.empty()) return std::nullopt;
  if (!step_.from_slots) {
    // Without tokens, as for embeddings, nothing tells the prompt's time from that of any step.
    const bool has_tokens = speed_.canaries.back().has_tokens;
    return in_duration(speed_.prompts.explains(std::nullopt, has_memory_ && has_tokens));
  }
  // A late first token may have waited in a queue. No token is read slower than one is written.
  const auto quickest = std::ranges::min(speed_.canaries, {}, &CanaryTimes::first_token);
  const auto slowest = std::ranges::max(speed_.canaries, {}, &CanaryTimes::next_token);
  const double token =
      std::min(seconds_in(quickest.first_token) / kCanaryTokens, seconds_in(slowest.next_token));
  const double seconds = token * step_.prompt_tokens * (1 + (step_.depth / kDoublesAtDepth));
  return in_duration(std::min(seconds, kStepSecondsMax));
}

/// Slots alone get no default: a CPU can take more than minutes for a batch or a picture.
AppliedLimit StepLimit::limit_in_spec(const Options& options) const {
  const std::optional<Duration> given = longest_prefill_in(options);
  if (!has_metrics_ && (!given || goes_by_steps(options))) return {};
  return {HangLimit::Counters, given.value_or(kHangsAfterNoProgress)};
}

/// A batch that is only assumed gets the whole margin for as much as the gateway has sent, at one
/// byte a token. A client may have bypassed the gateway, so the whole batch still fits twice.
double StepLimit::estimated_steps() const {
  constexpr double kTemplateTokens = 512, kStepsMin = 2;
  if (!step_.assumes_prompt || !standstill_ || standstill_->may_prepare) return kStepsOfAHang;
  const double share = (double(standstill_->unread_bytes) + kTemplateTokens) / step_.prompt_tokens;
  return std::clamp<double>(share * kStepsOfAHang, kStepsMin, kStepsOfAHang);
}

Duration StepLimit::time_of_steps(const Options& options) const {
  const Duration step = estimated().value_or(Duration{0});
  // Without slots the estimate is of a GPU's batch, which is several of a slow machine's. So it
  // counts only once beyond the spec's limit, and only at an engine that reads prompts in batches.
  const Duration guess_max =
      std::max(limit_in_spec(options).length, has_memory_ ? step : Duration{0});
  const Duration steps = step_.from_slots ? in_duration(estimated_steps() * seconds_in(step))
                                          : std::min(kStepsOfAHang * step, guess_max);
  return std::chrono::ceil<std::chrono::seconds>(std::max(steps, kStepsOfAHang * observed()));
}

AppliedLimit StepLimit::fixed_limit(const Options& options) const {
  const AppliedLimit fixed = limit_in_spec(options);
  if (fixed.row == HangLimit::Silence || !goes_by_steps(options)) return fixed;
  return {fixed.row, std::max(fixed.length, time_of_steps(options))};
}

AppliedLimit StepLimit::usual_limit(const Options& options) const {
  const bool knows_speed = step_.from_slots || estimated();
  if (!goes_by_steps(options) || !sees_engine_ || !knows_speed) return limit_in_spec(options);
  return {HangLimit::Steps, row_of(HangLimit::Steps).length};
}

AppliedLimit StepLimit::limit(const Options& options) const {
  const AppliedLimit usual = usual_limit(options);
  const Duration length = std::max(usual.length, time_of_steps(options));
  const bool has_cause = standstill_ && standstill_->may_prepare;
  if (usual.row != HangLimit::Steps || !estimated() || has_cause) return fixed_limit(options);
  return {HangLimit::Steps, length};
}

Duration StepLimit::stalls_after(Duration least) const {
  constexpr Duration kUnknownStep = std::chrono::seconds(30);
  if (!step_.from_slots) return least;
  const Duration step = std::max(observed(), estimated().value_or(kUnknownStep));
  const bool prepares = standstill_ && standstill_->may_prepare;
  return std::max({least, 2 * step, prepares ? 2 * kUnknownStep : least});
}

}  // namespace fettle::core
