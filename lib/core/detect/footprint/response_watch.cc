#include "core/detect/footprint/response_watch.h"

#include <algorithm>

#include "core/detect/engine_reading.h"
#include "core/detect/speed/slow_spell.h"

namespace fettle::core {

void ResponseWatch::polled(std::uint64_t running, std::span<const RequestLook* const> list,
                           Time at) {
  if (running > 0) activity_.used_at = at;
  // A loop may go on to the end of the context, so it counts again and again while it runs.
  constexpr Duration kLoopCountsEvery = std::chrono::seconds(10);
  const auto loop = std::ranges::find_if(list, &RequestLook::looks_wrong);
  if (at - wrong_counted_at_ >= kLoopCountsEvery && loop != list.end())
    count_wrong((*loop)->model, at);

  for (const RequestLook* request : list) {
    if (request->speaks) note_load_options(request->model, request->load_options);
  }
  activity_.next_model.reset();
  if (list.empty()) return;
  const RequestLook& first = *std::ranges::max(list, {}, &RequestLook::age);
  if (first.answered == 0 && first.model != served_model_ && first.age < kChangeOfModelTakes)
    activity_.next_model = first.model;
  // A request behind one for another model waits for as long as that one runs.
  for (const RequestLook* request : list) {
    if (request->answered == 0 && request->model != first.model)
      activity_.next_model = request->model;
  }
}

void ResponseWatch::ended(const EndedRequest& request, Time at) {
  activity_.used_at = at;
  if (!request.is_attempt) return;
  const bool is_full = request.ending == Ending::Refused && is_overload(request);
  const bool failed = request.ending == Ending::Failed || request.ending == Ending::Cut;
  if (is_full || failed) activity_.failed_at = at;
  // In a mere queue, no later request is served first.
  const bool starved = request.ending == Ending::Left && request.bytes == 0 &&
                       request.took >= kUnservedAfter && request.model != served_model_ &&
                       served_began_ > at - request.took;
  if (failed || starved) activity_.trouble = {at, request.model};
  if (request.looks_wrong) count_wrong(request.model, at);
  take_text(request, at);
  // Ollama may have refused those very options.
  if (!request.load_options.empty() && (failed || request.ending == Ending::Refused))
    note_load_options(request.model, "");
  if (request.ending != Ending::Whole) return;
  if (request.speaks) note_load_options(request.model, request.load_options);
  if (!request.looks_wrong) wrong_in_a_row_ = 0;
  served_model_ = request.model;
  served_began_ = at - request.took;
  // A response that is no stream includes the time of its prompt, which a few tokens do not
  // outweigh.
  constexpr std::uint64_t kTokensMin = 8;
  constexpr Duration kStreamMin = std::chrono::milliseconds(20);
  const Duration took = request.streamed ? request.took - request.first_token : request.took;
  if (request.streamed ? took < kStreamMin || request.bytes == 0 : request.tokens < kTokensMin)
    return;
  timed({.of = {request.streamed ? Work::StreamedResponse : Work::Response,
                request.kind ^ request.model},
         .began = at - took,
         .took = took,
         .amount = double(request.streamed ? request.bytes : request.tokens)});
}

void ResponseWatch::timed(const Timing& timing) {
  constexpr Duration kSlowFor = std::chrono::seconds(3);
  const Time at = timing.began + timing.took;
  const double took = seconds_in(timing.took);
  const std::optional<double> usual = usual_.expected(timing, 0);
  if (!usual && slow_.count > 0) return;  // the first timing of a kind must not be a slow one
  const double times = took / std::max(usual.value_or(took), kJitterSeconds);
  if (times < SlowSpell::kWarnsAt) usual_.learn(timing, 0);
  forget_old_doubts(at);
  const auto doubted = doubts_.slowdown.find(timing.of);
  const double step = canary_slows_ ? 1.25 : 2;
  if (times < (doubted == doubts_.slowdown.end() ? SlowSpell::kWarnsAt : step * doubted->second)) {
    slow_ = {};
    return;
  }
  slow_.took += timing.took;
  if (++slow_.count < 2 || slow_.took < kSlowFor) return;
  if (doubts_.slowdown.size() == UsualSpeed::kEntriesMax) doubts_.slowdown.clear();
  doubts_.slowdown[timing.of] = times;
  slow_ = {};
  doubt(served_model_, at);
}

void ResponseWatch::canary_passed(const Sample& canary) {
  const auto token = reading_in<Duration>(canary.readings, "tpot");
  if (!token) return;
  constexpr Duration kTokenMin = std::chrono::milliseconds(2);
  const Timing step{.of = {Work::CanaryTokens, timing_of(canary).of.id},
                    .began = canary.at,
                    .took = std::max(*token, kTokenMin)};
  const std::optional<double> usual = usual_.expected(step, 0);
  canary_slows_ = usual && seconds_in(step.took) >= 2 * *usual;
  if (!canary_slows_) usual_.learn(step, 0);
}

void ResponseWatch::doubt(std::uint64_t model, Time at) {
  activity_.doubted_at = at;
  activity_.trouble = {at, model};
}

void ResponseWatch::note_load_options(std::uint64_t model, const std::string& options) {
  constexpr std::size_t kModelsMax = 16;
  auto& known = activity_.load_options;
  known.erase(model);
  if (options.empty()) return;
  if (known.size() == kModelsMax) known.erase(known.begin());
  known[model] = options;
}

void ResponseWatch::take_text(const EndedRequest& request, Time at) {
  constexpr std::size_t kModelsMax = 64;
  if (request.text == TextKind::Unknown) return;
  if (texts_.size() == kModelsMax && !texts_.contains(request.model)) texts_.erase(texts_.begin());
  if (!texts_[request.model].calls_after(request.text, at)) return;
  doubt(request.model, at);
  activity_.unlike = activity_.trouble;
  if (request.text != TextKind::OtherScript) activity_.wordless_at = at;
}

void ResponseWatch::count_wrong(std::uint64_t model, Time at) {
  constexpr std::uint32_t kInARowMax = 16;
  wrong_counted_at_ = at;
  forget_old_doubts(at);
  if (++wrong_in_a_row_ < std::min(2 * doubts_.wrong_in_a_row, kInARowMax)) return;
  doubts_.wrong_in_a_row = std::exchange(wrong_in_a_row_, 0);
  doubt(model, at);
}

void ResponseWatch::forget_old_doubts(Time at) {
  if (at - activity_.doubted_at >= kRemembersFor) doubts_ = {};
}

}  // namespace fettle::core
