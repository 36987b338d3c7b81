#include "core/replay/start_hangs.h"

#include <algorithm>

#include "core/model/start_times.h"
#include "core/state/time_words.h"

namespace fettle::core::replay {
namespace {

/// When the start counts as hung if it goes on spinning; kNever: that limit does not apply.
Time spin_ends_at(const State& state, Duration limit, Duration spun) {
  // The host reports a longer spin every 10 s at first, and only its report confirms the hang.
  constexpr Duration kNextReportIn = std::chrono::seconds(10);
  if (state.level < kGateActivity || spun == Duration{0} || limit == Duration{0}) return kNever;
  const Duration left = limit - spun;
  if (left > kRestartBackOffMax) return kNever;  // an old process says nothing of its start
  return left <= Duration{0} ? state.now : state.now + std::max(left, kNextReportIn);
}

}  // namespace

void derive_start_hang(Applying& ap, NodeState& node, const StartLimits& limits, bool idle,
                       Duration spun) {
  NodeStart& start = node.start;
  const Time now = ap.state.now;
  idle = idle && limits.idle > Duration{0};
  const Time spin_ends = spin_ends_at(ap.state, limits.stall, spun);
  if (!idle) start.idle_since = kNever;
  if (start.hangs && (start.spins ? spin_ends != kNever : idle)) return;
  Time idle_ends = kNever;
  if (idle) {
    start.idle_since = std::min(start.idle_since, now - kIdleStartFor);
    idle_ends = std::max({now, start.idle_since + limits.idle, start.began + limits.idle_age});
  }
  start.spins = spin_ends < idle_ends;
  start.hangs_at = std::min(spin_ends, idle_ends);
  start.hangs = start.hangs_at == now;
  if (!start.hangs) return;
  node.start_until = Time{};
  node.fault = {.text = start.spins
                            ? "its start loaded nothing more for " + in_words(spun)
                            : "its start showed no work for " + in_words(now - start.idle_since),
                .remedy = Remedy::Restart};
  if (node.incident) note(ap, *node.incident, "verdict.changed", node.fault.text);
}

}  // namespace fettle::core::replay
