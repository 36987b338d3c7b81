#include "core/detect/speed/slow_spell.h"

#include <algorithm>

namespace fettle::core {

void SlowSpell::timed(const CanaryTiming& canary) {
  const Time now = canary.span.to;
  timed_at_ = timed_at_.value_or(now);
  const bool stale = now - *timed_at_ > kStandsFor;
  if (canary.model != model_) {
    // A node may serve several models in turn, and be slow with only one.
    if ((since_ || score_ > 0) && !stale) return rest();
    *this = {};
    model_ = canary.model;
  }
  if (stale) interrupt();
  timed_at_ = now;
  // Some engines' gauges are read only on demand, so an unknown load may be none.
  constexpr double kFewRequests = 2;
  may_run_alone_ = canary.load.value_or(0) <= kFewRequests;
  count_for_restart(canary);
  if (canary.load && (quick_ == 0 || !since_)) count_for_warning(canary);
  suspected_ = canary.times >= kWarnsAt;
  // Canaries may follow each other faster than the host's readings come.
  const bool shows_more = !pending_ || (pending_->times_alone == 0 && canary.times_alone > 0);
  if (suspected_ && shows_more) pending_ = canary;
}

void SlowSpell::count_for_warning(const CanaryTiming& canary) {
  if (std::max(canary.times_at_load, canary.times_alone) < kWarnsAt) {
    score_ /= 2;
    if (score_ == 0) slow_ = slow_alone_ = false;
    return;
  }
  if (score_ == 0) scored_since_ = canary.span.from;
  // A very slow node completes few canaries.
  const bool clear = canary.times_at_load >= kSlowRestartsAt && canary.load <= 1.0;
  score_ = std::min(score_ + (clear ? 2 : 1), kCanaries);
  slow_alone_ = slow_alone_ || canary.times_alone >= kWarnsAt;
  if (slow_ || score_ < kCanaries || canary.span.to - scored_since_ < kWarnsAfter) return;
  slow_ = true;
  load_at_warning_ = *canary.load;
}

void SlowSpell::count_for_restart(const CanaryTiming& canary) {
  if (canary.times >= kSlowRestartsAt) {
    since_ = since_.value_or(canary.span.from);
    quick_ = 0;
    return;
  }
  // An engine that runs in bursts may write all tokens of a late canary in one.
  if (!canary.late || ++quick_ >= kCanaries) interrupt();
}

void SlowSpell::conclude(const NodeConditions& conditions, Time now) {
  if (confirmations_ > 0 && now - confirmed_at_ > kStandsFor) {
    confirmations_ = 0;
    due_ = false;
  }
  if (!pending_ || now < pending_->span.to + NodeConditions::kHostLag) return;
  const CanaryTiming canary = *pending_;
  pending_.reset();
  cause_ = conditions.host_cause(canary.span);
  if (cause_ == HostCause::Loading) return interrupt();
  if (cause_ != HostCause::None) {
    confirmations_ -= std::min(confirmations_, 1U);
    due_ = false;
    return;
  }
  if (!since_) return;
  if (canary.times_alone >= kSlowRestartsAt) {
    confirmations_ = std::min(confirmations_ + 1, kConfirmations);
    confirmed_at_ = now;
  }
  // A slow node is seldom free, so the newest confirmation may be a little older.
  if (now - confirmed_at_ > kSlowRestartsAfter / 2) return;
  due_ = confirmations_ == kConfirmations && now - *since_ >= kSlowRestartsAfter;
}

void SlowSpell::begin_anew() {
  interrupt();
  score_ = std::min(score_, 1U);
  cause_ = HostCause::Unseen;
}

void SlowSpell::interrupt() {
  since_.reset();
  pending_.reset();
  quick_ = confirmations_ = 0;
  due_ = false;
}

double SlowSpell::excused_load(double load) const {
  return slow_ ? std::min(load, load_at_warning_) : load;
}

bool SlowSpell::needs_canary(Time now) const {
  return may_run_alone_ && !due_ && since_ && now - *since_ < kExaminedFor;
}

}  // namespace fettle::core
