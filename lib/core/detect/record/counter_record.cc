#include "core/detect/record/counter_record.h"

#include <algorithm>
#include <utility>

#include "core/detect/track_since.h"

namespace fettle::core {

void CounterRecord::take(const Sample& sample, bool is_awaited_elsewhere) {
  has_changed_ = is_asleep_ = false;
  if (sample.outcome != Outcome::Pass) return;
  is_refuted_ = false;
  const EngineCounters now = EngineCounters::in(sample.readings);
  has_heartbeat_ = now.heartbeat.has_value();
  has_changed_ = has_heartbeat_ && now.moved_since(newest_);
  if (has_heartbeat_) {
    take_heartbeat(now, sample, is_awaited_elsewhere);
  } else {
    still_since_ = kNever;
    moved_after_ = {};
    newest_.running = now.running;
  }
  probed_at_ = sample.at;
  if (has_heartbeat_ || now.running) read_before_ = std::exchange(read_at_, sample.at);
  waiting_ = now.waiting;
  // Gauges that change only with a step stay empty all through a compilation.
  const bool may_be_stale = still_since_ <= sample.at - std::chrono::minutes(1);
  if (now.running && now.requests() == 0 && !may_be_stale) empty_at_ = sample.at;
  const bool is_deadlocked = now.waiting > 0.0 && now.running.value_or(0) == 0 && now.memory == 0.0;
  track_since(deadlocked_since_, is_deadlocked, sample.at);
  take_ranks(sample);
  is_asleep_ = reading_in<double>(sample.readings, kAsleep) > 0.0;
  if (is_asleep_) {
    drop_work();
    deadlocked_since_ = kNever;
    ranks_.clear();
  }
  steps.counters(sample, still_since_);
}

void CounterRecord::take_heartbeat(const EngineCounters& now, const Sample& sample,
                                   bool is_awaited_elsewhere) {
  const Time ended = sample.at + sample.latency;
  if (has_changed_ || !sample.step.silent) responded_before_ = std::exchange(responded_at_, ended);
  if (has_changed_) {
    const bool has_moved = probed_at_ != Time{} && now.heartbeat >= newest_.heartbeat;
    moved_after_ = has_moved ? probed_at_ : Time{};
    if (has_moved) moved_at_ = sample.at;
    changed_at_ = ended;
    drop_work();
  }
  const bool users_wait = is_awaited_elsewhere || reading_in<double>(sample.readings, kGiven) > 0.0;
  track_since(still_since_, now.requests() > 0 || users_wait || owes_canary_, sample.at);
  newest_ = now;
  has_shown_ = true;
}

void CounterRecord::take_ranks(const Sample& sample) {
  const auto before = std::exchange(ranks_, {});
  for (const auto& [name, readings] : sample.ranks) {
    Rank rank{.counters = EngineCounters::in(readings)};
    if (!rank.counters.heartbeat) continue;
    if (const auto was = before.find(name); was != before.end()) {
      const bool has_moved = rank.counters.moved_since(was->second.counters);
      rank.moved_at = has_moved ? sample.at : was->second.moved_at;
      rank.still_since = has_moved ? kNever : was->second.still_since;
    }
    track_since(rank.still_since, rank.counters.requests() > 0, sample.at);
    ranks_.emplace(name, rank);
  }
}

void CounterRecord::waited_in_vain(const Sample& sample) {
  is_refuted_ = false;
  track_since(still_since_, true, sample.at);
  probed_at_ = sample.at + sample.latency;
}

void CounterRecord::drop_work() {
  still_since_ = kNever;
  owes_canary_ = false;
}

/// The last values stay, since they show what kind of engine it is.
void CounterRecord::begin_anew() {
  drop_work();
  refute();
  steps = {};
  ranks_.clear();
  deadlocked_since_ = kNever;
  probed_at_ = moved_after_ = moved_at_ = {};
  has_shown_ = is_asleep_ = false;
}

bool CounterRecord::has_rank_still_for(Duration length) const {
  Time moved_at;
  for (const auto& [name, rank] : ranks_) moved_at = std::max(moved_at, rank.moved_at);
  return std::ranges::any_of(ranks_, [&](const auto& rank) {
    const Time since = rank.second.still_since;
    return since <= probed_at_ - length && moved_at > since;
  });
}

}  // namespace fettle::core
