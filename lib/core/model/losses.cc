#include "core/model/losses.h"

namespace fettle::core {
namespace {

void add(Losses& losses, Loss what) {
  ++(what == Loss::Failed ? losses.failed : what == Loss::Cut ? losses.cut : losses.late);
}

}  // namespace

Losses& Losses::operator+=(const Losses& more) {
  failed += more.failed;
  cut += more.cut;
  late += more.late;
  return *this;
}

Losses more_than(const Losses& before, const Losses& now) {
  const bool anew = now.failed < before.failed || now.cut < before.cut || now.late < before.late;
  if (anew) return now;
  return {now.failed - before.failed, now.cut - before.cut, now.late - before.late};
}

void LossCount::lost(Loss what, Time at) {
  if (bad_) return add(losses_, what);
  forget(at);
  constexpr Duration kTogether = std::chrono::seconds(1);
  if (recent_.empty() || at - recent_.back().first >= kTogether) recent_.push_back({at, {}});
  add(recent_.back().second, what);
}

void LossCount::judged(bool bad, Time at) {
  if (std::exchange(bad_, bad) == bad) return;
  losses_ = {};
  forget(at);
  for (const auto& [second, losses] : recent_) losses_ += losses;
  recent_.clear();
}

void LossCount::forget(Time at) {
  while (!recent_.empty() && at - recent_.front().first > kKept) recent_.pop_front();
}

}  // namespace fettle::core
