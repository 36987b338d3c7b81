#include "core/repair/failures.h"

#include <algorithm>
#include <set>

#include "core/health/serving.h"
#include "core/model/start_times.h"

namespace fettle::core {
namespace {

/// Doublings of the pause after a failure: an hour has no room for more failed runs of one node.
constexpr std::uint32_t kPauseDoublings = 7;

/// Built-in playbooks count for each service alone.
std::string key_of(const std::string& playbook, Origin origin, const std::string& service) {
  return is_builtin(origin) ? playbook + "/" + service : playbook;
}

/// The built-in restart has its own back-off (next/restart_policy.h), and no breaker: three broken
/// nodes, which it tries again and again, would keep it from all others.
bool backs_off_itself(const State& state, const PlaybookSpec& playbook) {
  return state.level >= kGateKeepTrying && playbook.origin == Origin::Repair;
}

template <typename Count>
void each_recent(const State& state, const std::string& key, Count count) {
  const auto found = state.failures.find(key);
  if (found == state.failures.end()) return;
  for (const RunMark& failure : found->second) {
    if (state.now - failure.at < kBreakerWindow) count(failure);
  }
}

}  // namespace

void note_failure(State& state, const Run& run) {
  auto& failures = state.failures[key_of(run.playbook, run.origin, run.service)];
  std::erase_if(failures, [&](const RunMark& f) { return state.now - f.at >= kBreakerWindow; });
  failures.push_back({state.now, run.node});
}

std::optional<Hold> breaker_hold(const State& state, const PlaybookSpec& playbook) {
  if (is_builtin(playbook.origin) || backs_off_itself(state, playbook)) return std::nullopt;
  std::set<std::string> nodes;
  Time oldest = kNever;
  each_recent(state, key_of(playbook.name, playbook.origin, ""), [&](const RunMark& failure) {
    nodes.insert(failure.node);
    oldest = std::min(oldest, failure.at);
  });
  if (nodes.size() < kBreakerNodes) return std::nullopt;
  return Hold{Rule::Breaker,
              playbook.name + " failed on " + std::to_string(nodes.size()) +
                  " nodes within an hour, so it starts nowhere",
              oldest + kBreakerWindow};
}

std::optional<Hold> failure_hold(const State& state, const PlaybookSpec& playbook,
                                 const std::string& name) {
  if (auto open = breaker_hold(state, playbook)) return open;
  const std::string& service = state.nodes.at(name).service;
  std::uint32_t failed = 0;
  Time newest;
  each_recent(state, key_of(playbook.name, playbook.origin, service), [&](const RunMark& failure) {
    if (failure.node != name) return;
    ++failed;
    newest = std::max(newest, failure.at);
  });
  if (failed == 0) return std::nullopt;
  Duration pause = kFailurePause * (1U << std::min(failed - 1, kPauseDoublings));
  if (is_builtin(playbook.origin)) pause = std::min<Duration>(pause, kBuiltinPauseMax);
  if (backs_off_itself(state, playbook)) {
    // What is left for this pause are runs that failed before their host began a restart.
    const NodeState& node = state.nodes.at(name);
    const Incident* incident = node.incident ? &state.incidents.at(*node.incident) : nullptr;
    if (incident != nullptr && !node.halted &&
        (restarts_in_vain(*incident) > 0 || newest < incident->since))
      return std::nullopt;
    pause = std::min(pause, longest_back_off(somebody_serves(state, service)));
  }
  const Time until = newest + pause;
  if (state.now >= until) return std::nullopt;
  std::string why = "the last run of " + playbook.name + " on " + name + " failed";
  for (const auto& [id, run] : std::views::reverse(state.runs)) {  // the newest first
    if (run.node != name || run.playbook != playbook.name || !has_failed(run.state)) continue;
    why = "run " + std::to_string(id.value) + " failed: " + run.reason;
    break;
  }
  return Hold{Rule::FailedBefore, why + "; Fettle waits before it tries again", until};
}

}  // namespace fettle::core
