#include "core/detect/stop_judge.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

StopJudge::StopJudge(Time now, Duration start_period)
    : starts_within_(std::max(start_period, kPlannedGrace)), until_(now + kPlannedGrace) {}

void StopJudge::set(StopSign sign, Time until) {
  sign_ = sign;
  until_ = until;
}

void StopJudge::heard(Time now, const RunFacts& facts) {
  using Is = RunFacts::Is;
  heard_ = true;
  away_since_ = kNever;
  // An order explains the end that follows it, whatever the runtime still knows by then.
  const bool ordered = sign_ == StopSign::Stopped && facts.name == name_ &&
                       (facts.start == start_ || facts.start.empty());
  switch (facts.is) {
    case Is::Running:
      runs(now, facts);
      break;
    case Is::Queued:
      return;
    case Is::Unknown:
      if (sign_ != StopSign::Stopped && sign_ != StopSign::ByItself) set(StopSign::None);
      return;
    case Is::Paused:
      set(StopSign::Paused);
      break;
    case Is::Stopped:
      set(StopSign::Stopped);
      break;
    case Is::JustEnded:
      if (!ordered) set(StopSign::Pending);
      break;
    case Is::Ended:
      if (!ordered) set(StopSign::ByItself);
      return;  // the start that follows is compared with the last one that ran
    case Is::StartFailed:
      return set(StopSign::ByItself);
  }
  name_ = facts.name;
  start_ = facts.start;
  restarts_ = facts.restarts;
}

void StopJudge::runs(Time now, const RunFacts& facts) {
  const bool same_name = facts.name == name_;
  if (same_name && facts.start == start_) {
    if (sign_ == StopSign::Paused) return set(StopSign::Starting, now + starts_within_);
    if (sign_ == StopSign::Stopped) set(StopSign::None);  // it has outlived the signal
    return;
  }
  // An operator's start sets the count back, or leaves it.
  const bool by_policy = facts.restarts != 0 && (!same_name || facts.restarts != restarts_);
  // Something outside the runtime may start it too, such as a unit that runs `docker start`.
  const bool after_crash = same_name && sign_ == StopSign::Pending && !facts.after_order;
  if (by_policy || after_crash) return set(StopSign::ByItself, now - facts.age + kPlannedGrace);
  // A quick restart may show no stop. The sign must change, or it would explain nothing new.
  constexpr Duration kChangeShowsFor = std::chrono::seconds(2);
  if (sign(now) == StopSign::Starting) renewed_until_ = now + kChangeShowsFor;
  set(StopSign::Starting, now - facts.age + starts_within_);
}

void StopJudge::lost_runtime(Time now) {
  if (heard_) away_since_ = std::min(away_since_, now);
}

StopSign StopJudge::sign(Time now) const {
  StopSign known = now < until_ ? sign_ : StopSign::None;
  if (known == StopSign::Starting && now < renewed_until_) known = StopSign::Awaited;
  const bool away = away_since_ != kNever && now < away_since_ + kPlannedGrace;
  const bool has_ended = until_ == kNever && known != StopSign::None;
  return away && !has_ended ? StopSign::RuntimeAway : known;
}

}  // namespace fettle::core
