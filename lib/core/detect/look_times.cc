// Happy path: due → a look begins → it finishes → the next slot of its phase. A failure: the next
// look follows confirm_gap after the start of this one. An alarm: the same, after kSettle, for
// every probe of the node; one that is looking right now looks again afterwards.
#include "core/detect/look_times.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/bytes.h"
#include "core/detect/health_path.h"
#include "core/detect/signals.h"

namespace fettle::core {
namespace {

/// It knows whether the node's engine sleeps.
bool knows_sleep(const ProbeSpec& probe) {
  return is_progress(probe.question()) && !list_option(probe.options, kAsleep).empty();
}

/// No probe looks more often than once in a slot.
Duration real_interval(const ProbeSpec& probe) {
  return std::max(probe.interval, LookTimes::kSlot);
}

/// The shortest time between two looks of a probe at a director that keeps the bound. Slow probes
/// keep their pace, and the quick ones share what is left.
Duration director_round(const std::vector<Watch>& watches) {
  constexpr Duration kHour = std::chrono::hours(1);
  std::vector<Duration> intervals;
  for (const Watch& watch : watches) {
    for (const ProbeSpec& probe : watch.probes) {
      if (probe.from == From::Director) intervals.push_back(real_interval(probe));
    }
  }
  std::ranges::sort(intervals);
  // Looks in an hour.
  std::int64_t left = LookTimes::kDirectorLooksMax * (kHour / std::chrono::seconds(1));
  for (; !intervals.empty(); intervals.pop_back()) {
    const Duration round = kHour * std::ssize(intervals) / left;
    if (intervals.back() < round) return round;
    left -= kHour / intervals.back();
  }
  return Duration{0};
}

/// So many of its intervals lie between two looks of the probe.
std::uint32_t stretch_of(const ProbeSpec& probe, Duration round) {
  const Duration interval = real_interval(probe);
  if (probe.from != From::Director || round <= interval) return 1;
  return static_cast<std::uint32_t>((round + interval - Duration{1}) / interval);
}

}  // namespace

LookTimes::Changes LookTimes::watch(const std::vector<Watch>& watches, const Now& now) {
  Changes changes;
  director_round_ = director_round(watches);
  std::map<Key, std::pair<const Watch*, const ProbeSpec*>> wanted;
  for (const Watch& watch : watches) {
    for (const ProbeSpec& spec : watch.probes) wanted[{watch.node, spec.name}] = {&watch, &spec};
  }
  for (auto at = targets_.begin(); at != targets_.end();) {
    const auto one = at++;
    const auto found = wanted.find(one->first);
    if (found != wanted.end() && found->second.first->revision == one->second.revision) {
      set_pace(one->second, *found->second.first, now);
      wanted.erase(found);
    } else {
      changes.gone.push_back(one->second.id);
      remove(one);
    }
  }
  for (const auto& [key, what] : wanted) {
    changes.added.push_back({&add(*what.first, *what.second, now), what.first});
  }
  return changes;
}

const LookTimes::Target& LookTimes::add(const Watch& watch, const ProbeSpec& spec, const Now& now) {
  Target& target = targets_[{watch.node, spec.name}];
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(by_id_.size()));
    by_id_.push_back(nullptr);
  }
  target.id = free_.back();
  free_.pop_back();
  by_id_[target.id] = &target;
  target.node = watch.node;
  target.spec = spec;
  target.revision = watch.revision;
  target.confirm_gap =
      is_canary(spec.question()) ? std::max(watch.confirm_gap, kCanaryGap) : watch.confirm_gap;
  const auto slots = std::max<std::int64_t>(1, spec.interval / kSlot);
  const auto hash = stable_hash(watch.node + "/" + spec.name);
  target.phase = kSlot * static_cast<std::int64_t>(hash % static_cast<std::uint64_t>(slots));
  set_pace(target, watch, now);
  // The first look comes at once, so that a start knows soon.
  set_due(target, now.at);
  return target;
}

void LookTimes::drop(const Target& target) {
  remove(targets_.find({target.node, target.spec.name}));
}

void LookTimes::remove(std::map<Key, Target>::iterator target) {
  forget_due(target->second);
  free_.push_back(target->second.id);
  targets_.erase(target);
}

void LookTimes::set_pace(Target& target, const Watch& watch, const Now& now) {
  const bool paused = watch.hints.paused && is_canary(target.spec.question());
  if (std::exchange(target.paused, paused) && !paused) {
    target.follows = false;
    set_due(target, now.at);
  }
  const std::uint32_t stretch = stretch_of(target.spec, director_round_);
  const auto own_turn = static_cast<std::uint32_t>(stable_hash(target.node) % stretch);
  target.turn = target.spec.interval * (stretch > 1 ? own_turn : watch.turn.number);
  const Duration before = std::exchange(target.interval, watch.interval_of(target.spec) * stretch);
  const bool was_called = target.called;
  target.called = target.spec.from == From::Turn && watch.turn.called;
  const bool called = target.called && !was_called;
  if (target.interval == before && !called) return;
  // A confirmation that is due comes first.
  if (target.interval != target.spec.interval && !called) {
    return set_due(target, std::min(target.due, next_slot(target, now.at, now)));
  }
  // Another one found something.
  if (target.in_flight) {
    target.again = true;
  } else {
    set_due(target, std::max(now.at, target.began + target.confirm_gap));
  }
}

void LookTimes::set_due(Target& target, Time due) {
  forget_due(target);
  target.due = due;
  due_[due].push_back(&target);
}

void LookTimes::forget_due(Target& target) {
  const auto slot = due_.find(target.due);
  if (slot == due_.end()) return;
  std::erase(slot->second, &target);
  if (slot->second.empty()) due_.erase(slot);
}

/// Members take their turns by the wall clock, which is about the same on all hosts. It is set now
/// and then: half of the time must have passed, or one turn would be taken twice.
Time LookTimes::next_slot(const Target& target, Time after, const Now& now) {
  std::int64_t phase = target.phase.count();
  if (target.interval != target.spec.interval) {
    phase += target.turn.count() - now.wall.count();
    after = std::max(after, target.began + target.interval / 2);
  }
  const std::int64_t interval = std::max<std::int64_t>(kSlot.count(), target.interval.count());
  const std::int64_t since = after.ns - phase;
  return Time{(since / interval + 1) * interval + phase};
}

LookTimes::Looks LookTimes::begin(const Now& now) {
  Looks looks;
  // A timer may fire a millisecond early, so looks that are due by then begin now.
  const Time until = now.at + std::chrono::milliseconds(1);
  while (!due_.empty() && due_.begin()->first <= until) {
    const auto slot = due_.extract(due_.begin());
    for (Target* target : slot.mapped()) {
      if (target->in_flight) {
        ++looks.missed;
        set_due(*target, next_slot(*target, until, now));
      } else if (const auto late = begin(*target, now)) {
        looks.begin.push_back({target, *late});
      }
    }
  }
  for (const Look& look : looks.begin) {
    if (look.target->gauges_every > Duration{0}) read_gauges_beside_canary(look.target->node, now);
  }
  return looks;
}

/// How late the look is. Nothing: it is a canary that may not be sent.
std::optional<Duration> LookTimes::begin(Target& target, const Now& now) {
  target.again = false;
  if (target.alarm == Target::Alarm::Due) target.alarm = Target::Alarm::Looking;
  const Duration late = std::max(Duration{0}, now.at - target.due);
  set_due(target, next_slot(target, std::max(now.at, target.due), now));
  if (is_canary(target.spec.question()) && !may_ask(target, now.at)) return std::nullopt;
  target.in_flight = true;
  target.began = now.at;
  return late;
}

auto LookTimes::of_node(const std::string& node) {
  return std::ranges::subrange(targets_.lower_bound({node, ""}),
                               targets_.lower_bound({node + '\0', ""}));
}

/// Its health path answers, or nobody can tell, and its engine does not sleep.
bool LookTimes::is_ready(const std::string& node) {
  return std::ranges::none_of(of_node(node), [](const auto& entry) {
    const Target& target = entry.second;
    const bool fine = target.last && is_fine(*target.last);
    return (!fine && is_health_path(target.spec)) || target.last == Outcome::Asleep;
  });
}

bool LookTimes::may_ask(Target& canary, Time now) {
  const bool awake = std::exchange(canary.awake, false);
  if (canary.paused || !is_ready(canary.node)) return false;
  if (now - canary.hour >= std::chrono::hours(1)) {
    canary.hour = now;
    canary.sent = 0;
  }
  const bool extra = now - canary.began < canary.interval / 2;
  if (canary.sent >= kCanariesMax && extra && !canary.hurried) return false;
  if (!awake && awaits_wakefulness(canary, now)) return false;
  if (!std::exchange(canary.hurried, false)) ++canary.sent;
  return true;
}

/// A question may crash an engine that sleeps, so whether it does is asked first: then the canary
/// follows that look.
bool LookTimes::awaits_wakefulness(Target& canary, Time now) {
  canary.follows = false;
  for (auto& [key, target] : of_node(canary.node)) {
    if (!knows_sleep(target.spec)) continue;
    canary.follows = true;
    if (!target.in_flight) set_due(target, now);
  }
  return canary.follows;
}

void LookTimes::finished(const Target& finished, const Judgement& judgement, const Now& now) {
  Target& target = *by_id_[finished.id];
  using Alarm = Target::Alarm;
  target.in_flight = false;
  const bool fine = is_fine(judgement.counted);
  if (target.alarm != Alarm::Due) {
    target.alarm = target.alarm == Alarm::Looking && fine ? Alarm::Passed : Alarm::None;
  }
  const bool was_fine = target.last && is_fine(*target.last);
  target.last = judgement.counted;
  const bool recovers = !was_fine && fine && is_health_path(target.spec);
  const bool wakes = knows_sleep(target.spec);
  if ((recovers || wakes) && is_ready(target.node)) send_canaries(target.node, wakes, now.at);
  if (recovers) recheck_slower_probes(target, now.at);
  if (!target.again) target.rechecks = fine && target.rechecks > 0 ? target.rechecks - 1 : 0;
  if (judgement.confirm || target.again || target.rechecks > 0) {
    set_due(target, std::max(now.at, target.began + target.confirm_gap));
  }
  if (was_fine && !fine && is_health_path(target.spec)) read_activity_first(target.node, now.at);
  if (judgement.needs.canary) hurry(target.node, Duration{0}, now);
  if (judgement.needs.counters) hurry(target.node, Duration{0}, now, kProgress);
  const SpeedCheck& check = judgement.speed_check;
  target.gauges_every = check.gauges_every;
  if (check.canary_in > Duration{0})
    set_due(target, std::min(target.due, now.at + check.canary_in));
  if (is_progress(target.spec.question())) read_gauges_beside_canary(target.node, now);
}

void LookTimes::recheck_slower_probes(const Target& health, Time now) {
  for (auto& [key, target] : of_node(health.node)) {
    const bool takes_no_turns = target.spec.from == From::Each || target.spec.from == From::Host;
    const bool has_failed =
        target.last && (!is_fine(*target.last) || *target.last == Outcome::Warned);
    if (!takes_no_turns || !has_failed || target.interval <= health.interval) continue;
    target.rechecks = target.spec.rise;
    target.again = target.in_flight;
    if (!target.in_flight) set_due(target, now);
  }
}

/// The verdict on a failing health path depends on whether the node works.
void LookTimes::read_activity_first(const std::string& node, Time now) {
  for (auto& [key, target] : of_node(node)) {
    if (target.spec.kind == "process" && !target.in_flight) set_due(target, now);
  }
}

/// The gauges show whether a slow node's canary runs alone.
void LookTimes::read_gauges_beside_canary(const std::string& node, const Now& now) {
  for (const auto& [key, canary] : of_node(node)) {
    if (canary.in_flight && canary.gauges_every > Duration{0})
      hurry(node, canary.gauges_every, now, kProgress);
  }
}

/// `following`: only those that wait for this.
void LookTimes::send_canaries(const std::string& node, bool following, Time now) {
  for (auto& [key, target] : of_node(node)) {
    if (!is_canary(target.spec.question()) || target.in_flight) continue;
    if (following && !std::exchange(target.follows, false)) continue;
    target.awake = following;
    set_due(target, std::min(target.due, now));
  }
}

void LookTimes::hurry(const std::string& node, Duration gap, const Now& now, Question which) {
  for (auto& [key, target] : of_node(node)) {
    const bool decides = target.spec.question() == which &&
                         (which != kCanary || target.spec.affects == Affects::Down);
    if (!decides || target.in_flight || target.follows) continue;
    target.hurried = true;
    set_due(target, std::min(target.due, std::max(now.at, target.began + gap)));
  }
}

void LookTimes::alarm(const std::string& node, const Now& now) {
  for (auto& [key, target] : of_node(node)) {
    // A probe on the node's host answers from memory, so no alarm is too much for it.
    const bool of_host = target.spec.from == From::Host;
    if (target.alarm == Target::Alarm::Passed && !of_host) continue;
    target.alarm = Target::Alarm::Due;
    if (target.in_flight) {
      target.again = true;
      continue;
    }
    set_due(target,
            of_host ? now.at : std::max(now.at + kSettle, target.began + target.confirm_gap));
  }
}

}  // namespace fettle::core
