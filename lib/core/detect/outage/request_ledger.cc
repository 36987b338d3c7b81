#include "core/detect/outage/request_ledger.h"

#include <algorithm>
#include <ranges>

namespace fettle::core {

std::string RequestLedger::Sum::in_words() const {
  return std::to_string(lost) + " of " + std::to_string(lost + served) + " requests";
}

RequestLedger::Second& RequestLedger::second_of(Time at) {
  while (!seconds_.empty() && at - seconds_.front().began >= kKeptFor) seconds_.pop_front();
  if (seconds_.empty() || at - seconds_.back().began >= std::chrono::seconds(1))
    seconds_.push_back({at});
  return seconds_.back();
}

void RequestLedger::served(Time at) {
  ++second_of(at).served;
  served_at_ = at;
  end_streak();
}

void RequestLedger::lost(Time at) {
  ++second_of(at).lost;
  if (at - lost_at_ > kStreakGapMax) end_streak();
  lost_at_ = at;
  ++streak_.lost;
  streak_.first_loss = std::min(streak_.first_loss, at);
}

RequestLedger::Sum RequestLedger::sum(Time until, Duration span) const {
  Sum all;
  for (const Second& one : std::views::reverse(seconds_)) {
    if (until - one.began >= span) break;
    if (one.began > until) continue;
    all.served += one.served;
    all.lost += one.lost;
    if (one.lost > 0) all.first_loss = one.began;
  }
  return all;
}

bool RequestLedger::lasts(const Sum& sum) const {
  return sum.lost >= kLostMin && lost_at_ - sum.first_loss >= kSpread;
}

bool RequestLedger::loses_a_tenth(Time now) const {
  constexpr Duration kLastsFor = std::chrono::minutes(5), kThird = kKeptFor / 3;
  constexpr std::int64_t kOneIn = 10;
  if (lost_at_ == Time{} || now - lost_at_ >= kThird) return false;
  for (const Time until : {now, now - kThird, now - (2 * kThird)}) {
    const Sum third = sum(until, kThird);
    if (third.lost == 0 || third.lost * kOneIn < third.lost + third.served) return false;
  }
  return now - sum(now, kKeptFor).first_loss >= kLastsFor;
}

}  // namespace fettle::core
