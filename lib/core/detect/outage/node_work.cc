#include "core/detect/outage/node_work.h"

#include <utility>

#include "core/detect/footprint/bypass_watch.h"
#include "core/detect/host_readings.h"
#include "core/detect/outage/request_ledger.h"

namespace fettle::core {

void NodeWork::lives(Time at) {
  lived_at = at;
  silent_since.reset();
  given_up.clear();
  late_canaries.clear();
  first.reset();
}

void NodeWork::rest_unless_abandoned(Time now) {
  if (given_up.count(now) + late_canaries.count(now) > 0) return;
  silent_since.reset();
  first.reset();
}

bool NodeWork::has_counters(Time now) const {
  return read_at && now - *read_at < RecentCount::kWindow;
}

/// Counters prove a standstill only up to when they were read.
bool NodeWork::stands_still(Time now) const {
  const Time known = read_at && has_counters(now) ? *read_at : now;
  return silent_since && known - *silent_since >= kStandsAfter;
}

bool NodeWork::hangs(Time now, Duration hang_after) const {
  if (!blocked.empty()) return true;
  if (now - silent_since.value_or(now) >= hang_after) return true;
  return stalled.value_or(has_counters(now));
}

void NodeWork::listed(std::set<std::uint64_t> ids, Duration hang_after, Time now) {
  waiting = std::ssize(ids);
  if (!silent_since) return;
  if (first && !first->empty() && !hangs(now, hang_after)) given_up.clear();
  if (first) std::erase_if(ids, [this](std::uint64_t id) { return !first->contains(id); });
  first = std::move(ids);
}

/// Some servers respond only between two requests, so there a long response blocks it too.
void NodeWork::take_health(const Sample& sample, Outcome seen) {
  constexpr Duration kAtOnce = std::chrono::milliseconds(500);
  if (seen == Outcome::Timeout && respond_beside_work.contains(sample.probe)) {
    blocked.insert(sample.probe);
  }
  if (sample.outcome != Outcome::Timeout) blocked.erase(sample.probe);
  if (seen != Outcome::Pass) return;
  if (sample.latency >= kAtOnce) {
    respond_beside_work.erase(sample.probe);
  } else if (running > 0) {
    respond_beside_work.insert(sample.probe);
  }
}

void NodeWork::take_readings(const Sample& sample) {
  const Values& readings = sample.readings;
  prepares = reading_in<bool>(readings, kPreparing).value_or(prepares);
  queue_stalls = reading_in<bool>(readings, kQueueStalls).value_or(queue_stalls);
  if (readings.contains(kBypassed)) bypassed_until = sample.at + BypassWatch::kLastsFor;
  if (const auto activity = reading_in<std::string>(readings, "activity")) {
    // Where a request only waits, the activity is not named.
    const auto gpu = reading_in<std::string>(readings, "gpu");
    // A proxy is idle while its engine works. Without a canary, only a pile of requests can tell.
    const bool piles_up =
        waiting >= RequestLedger::kLostMin && lived_at != Time{} && !canary_has_passed;
    const bool is_idle = reading_in<Duration>(readings, "idle") >= kStandsAfter &&
                         (gpu == "idle" || gpu == "none") && !prepares &&
                         (piles_up || !readings.contains(kIdleUnknown));
    const bool rests = is_idle || *activity == to_string(Activity::Stopped) ||
                       sample.outcome == Outcome::NoProgress;
    rests_until = rests ? sample.at + RecentCount::kWindow : Time{};
  }
  const EngineCounters now = EngineCounters::of(sample);
  if (!now.heartbeat) return;
  if (now.moved_since(std::exchange(counters, now))) lives(sample.at);
  read_at = sample.at;
}

bool NodeWork::is_hopeless(Time now, Duration hang_after) const {
  if (waiting == 0 || !silent_since) return false;
  const Time since = std::max(*silent_since, grew_at);
  const Duration overdue = now - since - in_duration(usual_wait.at(since));
  return overdue >= (now < rests_until ? RecentCount::kWindow : hang_after);
}

}  // namespace fettle::core
