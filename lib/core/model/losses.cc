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

Saves& Saves::operator+=(const Saves& more) {
  moved += more.moved;
  continued += more.continued;
  waited += more.waited;
  return *this;
}

Saves more_than(const Saves& before, const Saves& now) {
  if (now.moved < before.moved || now.continued < before.continued || now.waited < before.waited)
    return now;
  return {.moved = now.moved - before.moved,
          .continued = now.continued - before.continued,
          .waited = now.waited - before.waited};
}

std::string saved_text(const Saves& saves) {
  std::string how;
  if (saves.continued > 0) how = std::to_string(saves.continued) + " continued";
  if (saves.waited > 0) how += (how.empty() ? "" : ", ") + std::to_string(saves.waited) + " waited";
  return "saved " + std::to_string(saves.all()) + (saves.all() == 1 ? " request" : " requests") +
         (how.empty() ? "" : " (" + how + ")");
}

void SaveCount::saved(const Saves& more, Time at) {
  if (bad_ || (bad_at_ && at - *bad_at_ <= LossCount::kKept)) {
    saves_ += more;
    return;
  }
  forget(at);
  constexpr Duration kTogether = std::chrono::seconds(1);
  if (recent_.empty() || at - recent_.back().first >= kTogether) recent_.emplace_back(at, Saves{});
  recent_.back().second += more;
}

void SaveCount::judged(bool bad, Time at) {
  if (std::exchange(bad_, bad) || bad) bad_at_ = at;
  if (!bad) return;
  forget(at);
  for (const auto& [second, saves] : recent_) saves_ += saves;
  recent_.clear();
}

void SaveCount::forget(Time at) {
  while (!recent_.empty() && at - recent_.front().first > LossCount::kKept) recent_.pop_front();
}

}  // namespace fettle::core
