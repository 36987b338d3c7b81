#include "core/detect/requests/circuit_breaker.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

void CircuitBreaker::review(const Signs& signs, Time now) {
  if (!is_open()) {
    const bool proved_itself = now - since_ >= kProbation && signs.served_at > since_;
    if (state_ == State::HalfOpen && proved_itself) state_ = State::Closed;
    if (signs.suspicion != DivertCause::None && now >= suspended_until_) open(signs.suspicion, now);
    return;
  }
  was_spared_ = was_spared_ || !signs.gets_requests;
  canary_objected_ = canary_objected_ || signs.canary == Canary::Objects;
  // Users' failures say most, for they can convict, and a canary says least.
  const bool says_more = signs.suspicion == DivertCause::Failures ||
                         (cause_ == DivertCause::Canary && signs.suspicion != DivertCause::None);
  if (state_ == State::Open && says_more &&
      std::exchange(cause_, signs.suspicion) != signs.suspicion)
    return;
  if (state_ == State::Open && signs.common) return leave(State::Closed, now);
  if (state_ == State::Open && signs.proof != Conviction::None && !signs.recovered) {
    state_ = State::Failed;
    conviction_ = signs.proof;
    if (conviction_ == Conviction::Stalled) cause_ = DivertCause::Waiting;
    held_since_ = now;
    doublings_ += kFailedDoublings;
  } else if (may_try(signs, now)) {
    leave(State::HalfOpen, now);
  }
}

bool CircuitBreaker::may_try(const Signs& signs, Time now) const {
  if (signs.recovered) return true;
  // A canary that has passed all along did not see the fault. It is believed only the first time.
  if (signs.canary == Canary::Passes && (canary_objected_ || doublings_ == 0)) return true;
  if (signs.canary == Canary::Awaited || signs.canary == Canary::Objects) return false;
  const Duration hold =
      std::min(kFirstHold * (std::int64_t{1} << std::min(doublings_, 16U)), kHoldMax);
  // A node that still gets requests is being tried all the time.
  return !signs.gets_requests && now - held_since_ >= hold;
}

void CircuitBreaker::open(DivertCause cause, Time now) {
  const bool relapse = state_ == State::HalfOpen;
  doublings_ = relapse ? doublings_ + 1 : 0;
  was_spared_ = failed_trial_ = relapse && was_spared_;
  canary_objected_ = false;
  state_ = State::Open;
  cause_ = cause;
  since_ = held_since_ = now;
}

void CircuitBreaker::leave(State next, Time now) {
  state_ = next;
  cause_ = DivertCause::None;
  conviction_ = Conviction::None;
  since_ = now;
}

void CircuitBreaker::suspend(Duration length, Time now) {
  leave(State::Closed, now);
  suspended_until_ = now + length;
}

}  // namespace fettle::core
