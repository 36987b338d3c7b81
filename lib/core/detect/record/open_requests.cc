#include "core/detect/record/open_requests.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "base/bytes.h"
#include "core/detect/record/progress.h"

namespace fettle::core {
namespace {

/// The gateway counts only tokens, and any other load balancer the header too.
bool has_more_than_header(const RequestLook& request) {
  return request.answered > (request.request_bytes ? 0 : Progress::kHeaderBytesMax);
}

void end_streak(OpenRequests::Streak& streak, Time served_began, Time at) {
  streak = {.since = at, .until = at, .served_began = std::max(streak.served_began, served_began)};
}

}  // namespace

/// Returns null unless the request has waited for a while at `at`, and counts for its part.
OpenRequests::Streak* OpenRequests::streak_with(const Request& request, Time at) {
  const auto found = streaks_.find(request.part);
  if (found == streaks_.end()) return nullptr;
  Streak& streak = found->second;
  const bool lasts = at - std::max(request.silent_since, streak.since) >= Progress::kLastingFrom;
  return lasts && request.began + Progress::kTogether >= streak.served_began ? &streak : nullptr;
}

void OpenRequests::listed(std::span<const RequestLook* const> list,
                          const std::function<Residence(const RequestLook&)>& residence_of,
                          Time at) {
  const Time listed_before = std::exchange(listed_at_, at);
  std::unordered_map<std::uint64_t, Request> gone;
  for (const Request& request : std::exchange(requests_, {})) gone.emplace(request.id, request);
  for (const RequestLook* one : list) {
    const auto known = gone.extract(one->id);
    const Request before =
        known ? known.mapped() : Request{.began = at - one->age, .silent_since = at - one->age};
    const bool has_begun = has_more_than_header(*one);
    const bool moves = one->client_paced || (has_begun && one->answered > before.answered);
    const Request& request =
        requests_.emplace_back(Request{.id = one->id,
                                       .part = {one->model, one->target},
                                       .began = before.began,
                                       .silent_since = moves ? at : before.silent_since,
                                       .answered = one->answered,
                                       .has_begun = has_begun,
                                       .request_bytes = one->request_bytes.value_or(0),
                                       .due = one->due,
                                       .residence = residence_of(*one),
                                       .prepares = one->prepares,
                                       .stateful = one->stateful});
    if (streaks_.size() < kStreaksMax)
      streaks_.try_emplace(request.part, Streak{.since = request.began, .until = request.began});
    if (!moves) continue;
    add_span({before.silent_since, at});
    if (has_begun) served_began_ = std::max(served_began_, request.began);
    if (streaks_.contains(request.part)) end_streak(streaks_.at(request.part), request.began, at);
  }
  for (const auto& [id, request] : gone) {
    if (Streak* streak = streak_with(request, listed_before)) ++streak->gone;
  }
  for (auto& [part, streak] : streaks_) streak.waiting = 0;
  for (const Request& request : requests_) {
    Streak* streak = streak_with(request, at);
    if (streak == nullptr) continue;
    ++streak->waiting;
    // A request that is gone may have waited until just before the next list.
    const Duration unlisted = streak->gone > 0 ? Progress::kLastingFrom : Duration{0};
    streak->since =
        streak->since + std::max(request.silent_since - streak->until - unlisted, Duration{0});
    streak->until = at;
  }
  std::erase_if(streaks_, [&](const auto& one) {
    return at - one.second.until > kKeptFor &&
           !std::ranges::contains(requests_, one.first, &Request::part);
  });
}

/// The lists have shown for how long a response grew whose client left.
void OpenRequests::ended(const EndedRequest& request, Time at) {
  const bool is_whole = request.ending == Ending::Whole;
  const bool is_partial = request.ending == Ending::Left && request.first_token > Duration{0};
  if (!request.speaks || (!is_whole && !is_partial)) return;
  const Time began = at - request.took;
  served(began, is_whole ? at : began + request.first_token);
  // The report does not say whether its path is an API for text, which has no `target`.
  for (const std::uint64_t target : {std::uint64_t{0}, stable_hash(request.origin.target)}) {
    const auto streak = streaks_.find({request.model, target});
    const bool is_other_api =
        target == 0 && request.is_attempt &&
        (request.asks == RequestKind::Embeddings || request.asks == RequestKind::Rerank);
    if (streak == streaks_.end() || is_other_api) continue;
    if (is_whole || began > streak->second.since) end_streak(streak->second, began, at);
  }
}

void OpenRequests::served(Time began, Time until) {
  served_began_ = std::max(served_began_, began);
  add_span({began, until});
}

void OpenRequests::add_span(Span span) {
  constexpr Duration kApart = std::chrono::seconds(1);
  auto next = std::ranges::lower_bound(spans_, span.from - kApart, {}, &Span::until);
  while (next != spans_.end() && next->from <= span.until + kApart) {
    span = {std::min(span.from, next->from), std::max(span.until, next->until)};
    next = spans_.erase(next);
  }
  spans_.insert(next, span);
  while (spans_.back().until - spans_.front().until > kKeptFor) spans_.pop_front();
}

bool OpenRequests::has_waiting_part(Time now) const {
  constexpr Duration kLongerThanUsual = std::chrono::seconds(10);
  const auto has_waited = [&](const Request& request) {
    return listed_at_ - request.silent_since >= kLongerThanUsual;
  };
  const auto has_lost_some = [](const auto& one) { return one.second.gone > 0; };
  return now - listed_at_ < kKeptFor && (std::ranges::any_of(requests_, has_waited) ||
                                         std::ranges::any_of(streaks_, has_lost_some));
}

bool OpenRequests::served_in(Span span) const {
  const auto next = std::ranges::lower_bound(spans_, span.from, {}, &Span::until);
  return next != spans_.end() && next->from <= span.until;
}

}  // namespace fettle::core
