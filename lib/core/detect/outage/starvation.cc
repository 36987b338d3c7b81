#include "core/detect/outage/starvation.h"

#include <algorithm>
#include <ranges>

namespace fettle::core {
namespace {

/// A client chooses its request's ID, which an operator is to paste into a shell.
bool is_safe_to_paste(const std::string& id) {
  constexpr std::size_t kIdBytesMax = 64;
  return !id.empty() && id.size() <= kIdBytesMax && id.front() != '-' &&
         std::ranges::all_of(
             id, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; });
}

}  // namespace

bool has_starved(const EndedRequest& request) {
  // A load balancer's log counts the header too.
  constexpr std::uint64_t kHeaderBytesMax = 1024;
  return !request.is_attempt && request.speaks && request.ending == Ending::Left &&
         request.took >= kUnservedAfter && request.bytes <= kHeaderBytesMax;
}

void Starvation::served(const EndedRequest& request, Time at) {
  ++served_;
  served_at_ = at;
  note_first_token(request.streamed ? request.first_token : Duration{0},
                   request.request_bytes.value_or(0), at);
}

void Starvation::gave_up(Time at) {
  mark(at);
  ++gave_up_;
}

void Starvation::mark(Time at) {
  while (!marks_.empty() && at - marks_.front().at > kRemembered) marks_.pop_front();
  if (marks_.empty() || at - marks_.back().at >= std::chrono::seconds(1))
    marks_.push_back({at, gave_up_, served_});
}

void Starvation::note_first_token(Duration wait, std::uint64_t bytes, Time at) {
  if (wait == Duration{0} || (wait < usual_wait_ && at - usual_at_ < kRemembered)) return;
  usual_wait_ = wait;
  usual_bytes_ = std::max<std::uint64_t>(bytes, 1);
  usual_at_ = at;
}

/// The usual wait may have been a queue or a cached prompt, so the speed that it implies is kept
/// between about 50 and 1,000 tokens a second.
bool Starvation::is_overdue(const RequestLook& request) const {
  const Duration per_byte =
      std::clamp<Duration>(usual_wait_ / std::int64_t(usual_bytes_), std::chrono::microseconds(250),
                           std::chrono::milliseconds(5));
  return request.due == TokensDue::FromStart &&
         request.age >=
             kSpread + usual_wait_ + (per_byte * std::int64_t(request.request_bytes.value_or(0)));
}

void Starvation::listed(const std::vector<RequestLook>& running, Time at) {
  const RequestLook before = std::exchange(oldest_, {});
  overdue_ = waiting_ = writing_ = 0;
  for (const RequestLook& request : running) {
    if (!request.speaks || !request.request_bytes) continue;  // only the gateway tells enough
    if (std::pair(request.answered > 0, request.age) > std::pair(oldest_.answered > 0, oldest_.age))
      oldest_ = request;
    if (request.answered > 0) {
      ++writing_;
      const Time first = at - (request.age - request.first_token);
      first_token_at_ = std::max(first_token_at_, first);
      note_first_token(request.first_token, *request.request_bytes, first);
    } else if (!request.client_paced) {
      ++waiting_;
      if (is_overdue(request)) ++overdue_;
    }
  }
  oldest_moves_ = oldest_.id != before.id || oldest_.answered > before.answered;
  if (overdue_ > 0) mark(at);
}

std::string Starvation::finding(Time now) const {
  constexpr std::int64_t kStarvedMin = 3;
  if (marks_.empty() || now - marks_.back().at > kUnservedAfter) return "";
  for (const Mark& first : std::views::reverse(marks_)) {
    const std::int64_t starved = starved_since(first);
    if (marks_.back().at - first.at < kSpread || starved < kStarvedMin) continue;
    const std::int64_t served = served_ - first.served + writing_;
    if (starved - 1 <= served) break;  // the span has a starved request at both ends
    return std::to_string(starved) + " of " + std::to_string(starved + served) +
           " requests got nothing for 30 s or more";
  }
  return "";
}

Duration Starvation::age(Time now) const {
  return marks_.empty() ? Duration{0} : now - marks_.front().at + kUnservedAfter;
}

bool Starvation::is_over(Time now) const {
  if (marks_.empty()) return true;
  if (now - marks_.back().at >= kUnservedAfter)
    return served_at_ > marks_.back().at && served_ - marks_.back().served >= waiting_;
  const auto recent = std::ranges::lower_bound(marks_, now - kSpread, {}, &Mark::at);
  return served_ - recent->served > 2 * starved_since(*recent);
}

std::string Starvation::advice(Time now) const {
  if (now - std::max(served_at_, first_token_at_) < kSpread) {
    return "It is overloaded" +
           (waiting_ > 1 ? ": " + std::to_string(waiting_) + " requests wait" : "") +
           ". To do: reduce the load, or add a node.";
  }
  const bool writes = oldest_.answered > 0;
  if (oldest_.age < kSpread || (writes && !oldest_moves_ && !oldest_.client_paced)) return "";
  const std::string client = oldest_.client.empty() ? "" : " from " + oldest_.client;
  const std::string command = is_safe_to_paste(oldest_.request)
                                  ? "end it with `fettle requests " + oldest_.request + " --end`"
                                  : "see `fettle requests --result running`";
  return "They wait behind a request" + client + " that has " + (writes ? "written" : "run") +
         " for " + std::to_string(oldest_.age / std::chrono::seconds(1)) + " s at " +
         oldest_.server + ". To do: " + command + ".";
}

}  // namespace fettle::core
