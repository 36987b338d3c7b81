#include "core/detect/record/waiting_users.h"

#include <algorithm>
#include <utility>

#include "core/detect/record/request_ledger.h"

namespace fettle::core {

void WaitingUsers::served(const EndedRequest& request, Time at) {
  note_first_token(request.streamed ? request.first_token : Duration{0},
                   request.request_bytes.value_or(0), at);
}

void WaitingUsers::note_first_token(Duration wait, std::uint64_t bytes, Time at) {
  constexpr Duration kUsualFor = std::chrono::minutes(3);
  if (wait == Duration{0} || (wait < usual_wait_ && at - usual_at_ < kUsualFor)) return;
  usual_wait_ = wait;
  usual_bytes_ = std::max<std::uint64_t>(bytes, 1);
  usual_at_ = at;
}

/// The usual wait may have been a queue or a cached prompt, so the speed that it implies is kept
/// between about 50 and 1,000 tokens a second.
bool WaitingUsers::is_overdue(const RequestLook& request) const {
  const Duration per_byte =
      std::clamp<Duration>(usual_wait_ / std::int64_t(usual_bytes_), std::chrono::microseconds(250),
                           std::chrono::milliseconds(5));
  return request.due == TokensDue::FromStart &&
         request.age >= RequestLedger::kSpread + usual_wait_ +
                            (per_byte * std::int64_t(request.request_bytes.value_or(0)));
}

void WaitingUsers::listed(const std::vector<RequestLook>& running, Time at) {
  const RequestLook before = std::exchange(list_, {.at = at}).oldest;
  RequestLook& oldest = list_.oldest;
  for (const RequestLook& request : running) {
    if (!request.speaks || !request.request_bytes) continue;  // only the gateway tells enough
    if (std::pair(request.answered > 0, request.age) > std::pair(oldest.answered > 0, oldest.age))
      oldest = request;
    if (request.answered > 0) {
      ++list_.writing;
      const Time first = at - (request.age - request.first_token);
      first_token_at_ = std::max(first_token_at_, first);
      note_first_token(request.first_token, *request.request_bytes, first);
    } else if (!request.client_paced) {
      ++list_.waiting;
      if (is_overdue(request)) ++list_.overdue;
    }
  }
  list_.oldest_moves = oldest.id != before.id || oldest.answered > before.answered;
}

}  // namespace fettle::core
