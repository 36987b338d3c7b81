#include "core/detect/record/request_ledger.h"

#include <algorithm>
#include <ranges>

namespace fettle::core {

std::string RequestLedger::Sum::in_words() const {
  return std::to_string(lost) + " of " + std::to_string(lost + served) + " requests";
}

void RequestLedger::add(Entry entry, Time at, std::int64_t number) {
  constexpr std::int64_t kInASecondMax = 1'000'000'000;
  if (number == 0) return;
  if (entry == Entry::Whole || entry == Entry::Partial) end_streak();
  if (entry == Entry::Failed || entry == Entry::Starved) {
    if (at - lost_at() > kStreakGapMax) end_streak();
    streak_.lost += number;
    streak_.first_loss = std::min(streak_.first_loss, at);
    if (std::ssize(first_losses_) < kLostMin) first_losses_.push_back(at);
  }
  if (number > 0) newest_.at(index_of(entry)) = at;
  while (!seconds_.empty() && at - seconds_.front().began >= kKeptFor) seconds_.pop_front();
  if (seconds_.empty() || at - seconds_.back().began >= std::chrono::seconds(1))
    seconds_.push_back({.began = at});
  Second& second = seconds_.back();
  second.newest = std::max(second.newest, at);
  second.counts.at(index_of(entry)) =
      static_cast<std::int32_t>(std::min(second.count(entry) + number, kInASecondMax));
}

void RequestLedger::end_streak() {
  streak_ = {};
  first_losses_.clear();
}

void RequestLedger::forget_losses() {
  using enum Entry;
  end_streak();
  for (Second& second : seconds_) {
    for (const Entry entry : {Failed, Starved, Unsaved, Overtaken, Unlogged, CanaryFailed})
      second.counts.at(index_of(entry)) = 0;
  }
}

std::int64_t RequestLedger::count(Entry entry, Time after) const {
  std::int64_t all = 0;
  for (const Second& one : std::views::reverse(seconds_)) {
    if (one.newest <= after) break;
    all += one.count(entry);
  }
  return std::max<std::int64_t>(all, 0);
}

Time RequestLedger::oldest(Entry entry, Time after) const {
  Time oldest = kNever;
  for (const Second& one : std::views::reverse(seconds_)) {
    if (one.newest <= after) break;
    if (one.count(entry) > 0) oldest = one.began;
  }
  return oldest;
}

Time RequestLedger::served_at() const {
  return std::max(newest(Entry::Whole), newest(Entry::Partial));
}

Time RequestLedger::lost_at() const {
  return std::max(newest(Entry::Failed), newest(Entry::Starved));
}

RequestLedger::Sum RequestLedger::sum(Time until, Duration span) const {
  Sum all;
  for (const Second& one : std::views::reverse(seconds_)) {
    if (until - one.began >= span) break;
    if (one.began > until) continue;
    const std::int64_t lost = one.count(Entry::Failed) + one.count(Entry::Starved);
    all.served += one.count(Entry::Whole) + one.count(Entry::Partial);
    all.lost += lost;
    if (lost > 0) all.first_loss = one.began;
  }
  return all;
}

bool RequestLedger::lasts(const Sum& sum) const {
  return sum.lost >= kLostMin && lost_at() - sum.first_loss >= kSpread;
}

}  // namespace fettle::core
