#include "core/replay/stop_cells.h"

#include <algorithm>

#include "core/repair/start_obstacles.h"
#include "core/state/planned_facts.h"

namespace fettle::core::replay {
namespace {

using stops::Cells;

Cells each(Response response, std::initializer_list<Guard> guards, Cells cells = {}) {
  for (const Guard guard : guards) cells.push_back({guard, response});
  return cells;
}

Cells cells_at_step(const State& state, const Run& run) {
  using enum Guard;
  if (!run.planned) return each(Response::Wait, {Freeze, Capacity, Requests, Panic, GpuTurn});
  Cells cells = each(Response::Fail, {Obstacle, Drain, Needed});
  if (is_of_rollout(state, run)) cells.push_back({Freeze, Response::Pause});
  cells.push_back({Capacity, Response::Pause});
  return each(Response::Wait, {Requests, GpuTurn}, std::move(cells));
}

}  // namespace

stops::Cells stop_cells(const State& state, const StopRequest& request) {
  using enum Guard;
  if (request.moment == Moment::Step) return cells_at_step(state, *request.run);
  const bool is_review = request.moment == Moment::Review;
  switch (request.initiator) {
    case Initiator::Repair:
    case Initiator::Degraded:
    case Initiator::Trigger:
      if (is_review) return each(Response::Skip, {Freeze, Observe, Maintenance, NotServing});
      if (request.initiator != Initiator::Trigger) return each(Response::Wait, {Panic});
      return each(Response::Skip,
                  {Freeze, Taken, Maintenance, Rollout, NotServing, Panic, Capacity});
    case Initiator::Slowness:
      return each(Response::Skip, {Observe, Obstacle, Rollout, Maintenance, Freeze});
    case Initiator::Operator:
      return each(Response::Fail, {Obstacle, NoTraffic});
    case Initiator::Drill:
      return each(Response::Fail, {Freeze, Window});
    case Initiator::Protective:
    case Initiator::Manual:
    case Initiator::Rollout:
      break;
  }
  return {};
}

std::optional<std::string> obstacle_at_step(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const bool stops = step.means.does == Does::TakeOut || step.means.does == Does::Restart;
  const auto changes = [](const StepProgress& one) { return one.means.changes_version; };
  if (!stops || step.attempt > 0 || std::ranges::any_of(run.steps, changes)) return std::nullopt;
  return start_obstacle(state, step.node);
}

}  // namespace fettle::core::replay
