#include "core/repair/rungs.h"

#include <algorithm>

#include "core/health/quiet.h"
#include "core/repair/matching.h"
#include "core/repair/run_steps.h"

namespace fettle::core {
namespace {

template <typename Accepts>
void each_start(const State& state, const std::string& playbook, Duration within, Accepts take) {
  const auto starts = state.starts.find(playbook);
  if (starts == state.starts.end()) return;
  for (const RunMark& start : starts->second) {
    if (state.now - start.at < within) take(start);
  }
}

std::string service_of(const State& state, const std::string& node) {
  const auto found = state.nodes.find(node);
  return found == state.nodes.end() ? "" : found->second.service;
}

bool same_group(const State& state, const std::vector<std::string>& group_by,
                const std::string& one, const std::string& other) {
  return std::ranges::all_of(group_by, [&](const std::string& by) {
    return by == "node" ? one == other : service_of(state, one) == service_of(state, other);
  });
}

/// The playbook stops a whole host, so a run for `one` is a run for `other` too.
bool share_runs(const State& state, const PlaybookSpec& playbook, const std::string& one,
                const std::string& other) {
  if (std::ranges::none_of(playbook.steps, stops_host)) return false;
  const NodeSpec* first = spec_of(state, one);
  const NodeSpec* second = spec_of(state, other);
  return first != nullptr && second != nullptr && !first->host.empty() &&
         first->host == second->host;
}

std::optional<Hold> host_run_hold(const State& state, const PlaybookSpec& playbook,
                                  const std::string& node) {
  for (const Run& run : runs_at(state, node)) {
    if (run.playbook != playbook.name || !share_runs(state, playbook, run.node, node)) continue;
    const std::string number = std::to_string(run.id.value);
    const std::string text = "run " + number + " (" + playbook.name + ") covers the whole host";
    if (run.awaits != Awaits::Approval) return Hold{Rule::Concurrency, text};
    return Hold{Rule::Approval, text + ", and waits for an operator: fettle approve " + number};
  }
  return std::nullopt;
}

std::optional<Hold> throttle_hold(const State& state, const PlaybookSpec& playbook,
                                  const std::string& node) {
  const ThrottleSpec& throttle = playbook.throttle;
  Time newest;
  each_start(state, playbook.name, throttle.once_within, [&](const RunMark& start) {
    if (same_group(state, throttle.group_by, start.node, node)) newest = std::max(newest, start.at);
  });
  if (newest.ns == 0) return std::nullopt;
  return Hold{
      Rule::Throttle,
      playbook.name + " runs once within " + to_string(throttle.once_within) + ", and has just run",
      newest + throttle.once_within};
}

std::optional<Hold> concurrency_hold(const State& state, const PlaybookSpec& playbook,
                                     const std::string& node) {
  const ConcurrencySpec& concurrency = playbook.concurrency;
  if (concurrency.max == 0) return std::nullopt;
  const bool everywhere = concurrency.group == "playbook";
  const auto open = std::ranges::count_if(open_runs(state), [&](const Run& run) {
    const bool here = everywhere || run.service == service_of(state, node);
    return run.playbook == playbook.name && here;
  });
  if (static_cast<std::size_t>(open) < concurrency.max) return std::nullopt;
  return Hold{Rule::Concurrency,
              "as many runs of " + playbook.name + " as may be are open: " + std::to_string(open)};
}

std::optional<Hold> approval_hold(const State& state, const PlaybookSpec& playbook,
                                  const std::string& node) {
  for (const Run& run : runs_at(state, node)) {
    if (run.node != node || run.playbook != playbook.name) continue;
    if (run.awaits != Awaits::Approval) continue;
    const std::string number = std::to_string(run.id.value);
    return Hold{Rule::Approval, "run " + number + " (" + playbook.name +
                                    ") waits for an operator: fettle approve " + number};
  }
  return std::nullopt;
}

/// Most nodes of the service have the same fault and still answer, as under load: taking some of
/// them out would only burden the others.
std::optional<Hold> shared_fault_hold(const State& state, const PlaybookSpec& playbook,
                                      const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (!isolates(playbook) || service == nullptr || node.verdict != Verdict::Degraded)
    return std::nullopt;
  std::size_t active = 0;
  std::size_t alike = 0;
  for (const NodeSpec& spec : service->nodes) {
    const NodeState& other = state.nodes.at(spec.name);
    if (!is_active(spec, other)) continue;
    ++active;
    if (is_bad(other.verdict) && other.cause == node.cause) ++alike;
  }
  if (alike < 2 || alike * 2 <= active) {
    return std::nullopt;
  }
  return Hold{Rule::Panic, std::to_string(alike) + " of " + std::to_string(active) + " nodes of " +
                               service->name + " have this fault: check what they share"};
}

}  // namespace

bool is_limited_everywhere(const State& state, const std::string& playbook) {
  return std::ranges::any_of(state.spec.playbooks, [&](const PlaybookSpec& one) {
    return one.name == playbook && one.concurrency.max > 0 && one.concurrency.group == "playbook";
  });
}

void note_start(State& state, const Run& run) {
  if (run.origin != Origin::File || run.mode == Mode::Observe) return;
  auto& starts = state.starts[run.playbook];
  starts.push_back({state.now, run.node});
  // So many of each node count at most, and none that is older.
  const CapSpec& limits = playbook_of(state, run).limits;
  const Duration reach = std::max(limits.window, playbook_of(state, run).throttle.once_within);
  std::erase_if(starts, [&](const RunMark& start) { return state.now - start.at > reach; });
  const auto same = [&](const RunMark& start) { return start.node == run.node; };
  const auto most = std::max<std::uint32_t>(limits.max_attempts, 1);
  if (std::ranges::count_if(starts, same) <= most) return;
  starts.erase(std::ranges::find_if(starts, same));
}

void forget_old_marks(State& state) {
  constexpr Duration kReach = std::chrono::hours(24 * 30);  // the longest `window`
  for (auto* marks : {&state.starts, &state.failures}) {
    std::erase_if(*marks, [&](const auto& of_playbook) {
      return std::ranges::all_of(of_playbook.second,
                                 [&](const RunMark& mark) { return state.now - mark.at > kReach; });
    });
  }
}

Time used_up_until(const State& state, const PlaybookSpec& playbook, const std::string& node) {
  const CapSpec& limits = playbook.limits;
  if (limits.max_attempts == 0) return Time{};
  std::vector<Time> tried;  // the oldest first
  each_start(state, playbook.name, limits.window, [&](const RunMark& start) {
    if (same_group(state, {limits.group}, start.node, node) ||
        share_runs(state, playbook, start.node, node)) {
      tried.push_back(start.at);
    }
  });
  const std::size_t most = limits.max_attempts;
  return tried.size() < most ? Time{} : tried[tried.size() - most] + limits.window;
}

std::optional<Hold> pace_hold(const State& state, const PlaybookSpec& playbook,
                              const std::string& node) {
  if (auto hold = window_hold(state, node)) return hold;
  if (auto hold = shared_fault_hold(state, playbook, node)) return hold;
  if (auto hold = approval_hold(state, playbook, node)) return hold;
  if (auto hold = host_run_hold(state, playbook, node)) return hold;
  if (auto hold = throttle_hold(state, playbook, node)) return hold;
  return concurrency_hold(state, playbook, node);
}

std::optional<Hold> not_mended_hold(const State& state, const std::string& name,
                                    const PlaybookSpec& playbook) {
  const NodeState& node = state.nodes.at(name);
  const TriggerSpec& trigger = playbook.trigger;
  const bool named =
      !trigger.reasons.empty() || !trigger.classes.empty() || !trigger.probes.empty();
  const bool mends = node.cause != Outcome::Full && node.cause != Outcome::Warned;
  if (mends || named) return std::nullopt;
  const std::string word(to_string(node.cause));
  return Hold{Rule::Busy, name + " " + std::string(in_plain_words(node.cause)) +
                              ": a repair for that needs `reason: " + word + "` at its trigger"};
}

}  // namespace fettle::core
