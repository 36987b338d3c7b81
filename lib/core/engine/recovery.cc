#include "core/engine/recovery.h"

#include <algorithm>

#include "core/health/history.h"
#include "core/health/quiet.h"
#include "core/health/troubles.h"
#include "core/planned/drills.h"
#include "core/planned/rollouts.h"
#include "core/repair/attempts.h"
#include "core/repair/runs.h"
#include "core/repair/traffic.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The hosts may have dropped these tasks from their journals, so they cannot be asked.
void close_in_doubt(Applying& ap, Run& run) {
  for (TaskProgress& task : run.steps[run.step].tasks) {
    if (task.state != TaskState::Open) continue;
    task.state = TaskState::InDoubt;
    task.result = kRecovered;
  }
  // A person's order is not undone: the next look at the director shows how it ended.
  if (!run.deliberate || run.planned) settle_traffic(ap, run, {.in_doubt = true});
}

void end_run(Applying& ap, Run& run) {
  if (!attempt_is_closed(run)) close_in_doubt(ap, run);
  for (StepProgress& step : run.steps) step.halted_until = Time{};
  run.cancelling = false;
  run.ends_by = kNever;  // a late run would take its steps back
  cancel_run(ap, run.id, kRecovered);
  // The lost group may have done the later steps too.
  const bool only_once = std::ranges::any_of(run.steps, [](const StepProgress& step) {
    return !step.means.idempotent && step.means.does != Does::Tell;
  });
  if (!only_once || !run.incident || !ap.state.incidents.contains(*run.incident)) return;
  ap.state.incidents.at(*run.incident).tried[run.playbook].in_doubt = true;
}

}  // namespace

void catch_up_with(State& state, WallTime wall) {
  if (wall <= state.wall) return;
  const auto shorten = [&](Time& until, WallTime end) {
    const std::chrono::milliseconds left(std::max<std::int64_t>(end.ms - wall.ms, 0));
    until = std::min(until, state.now + left);
  };
  for (FreezeState& freeze : state.freezes) shorten(freeze.until, freeze.wall_until);
  for (auto& [name, quiet] : state.silences) shorten(quiet.until, quiet.wall_until);
  for (auto& [name, quiet] : state.windows) shorten(quiet.until, quiet.wall_until);
  for (auto& [name, node] : state.nodes.to_change()) {
    Time& until = node.work ? node.work->until : node.out_until;
    if (until != kNever) shorten(until, WallTime{state.wall.ms + to_ms(until - state.now)});
  }
  std::erase_if(state.freezes, [&](const FreezeState& one) { return one.until <= state.now; });
  end_quiet_times(state);
  state.wall = wall;
}

bool may_be_behind(const State& state, const std::string& survivor) {
  return std::ranges::any_of(state.members, [&](const auto& member) {
    return member.first != survivor && member.second.role == MemberRole::Voter;
  });
}

void end_work_of_copy(Applying& ap) {
  State& state = ap.state;
  for (const RunId id : std::set<RunId>(state.open)) end_run(ap, state.runs.at(id));
  pause_recovered_rollouts(ap, kRecovered);
  stop_recovered_drills(ap, kRecovered);
  for (auto& [name, node] : state.nodes.to_change()) {
    node.from_copy = true;
    node.opinions.clear();
    if (node.work && !node.work->left) node.work.reset();
    if (node.admin != Admin::InService) continue;
    // An isolation was done at only some directors. The next look there shows what counts.
    std::erase_if(node.holds, [&pending = node.pending_hosts](const auto& hold) {
      return hold.second.set == ServerAdmin::Maint && !pending.contains(hold.first);
    });
  }
  state.directors.clear();
}

}  // namespace fettle::core
