#include "core/detect/footprint/response_watch.h"

#include <algorithm>

#include "core/detect/requests/usual.h"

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
}

void ResponseWatch::writes_slower(double times, Time at) {
  constexpr double kMoreEvidence = 1.5;
  forget_old_doubts(at);
  if (times < std::max(kSlowAt, kMoreEvidence * doubts_.slowdown)) return;
  doubts_.slowdown = times;
  doubt(served_model_, at);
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
