#include "core/repair/stops/may_stop.h"

#include <algorithm>

#include "core/model/playbook_traits.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/stops/guards.h"
#include "core/repair/stops/run_phases.h"
#include "core/replay/stop_cells.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace stops {
namespace {

Cells column_of(Initiator initiator) {
  Cells cells;
  for (const GuardRow& row : stop_table()) cells.push_back({row.guard, row.response_to(initiator)});
  return cells;
}

/// For a step such as a program, an isolation or a start. No guard cancels its run.
Cells cells_of_other_step(const State& state, const StopRequest& request) {
  const Run& run = *request.run;
  const StepProgress& step = run.steps.at(run.step);
  const bool is_for_fault =
      request.initiator == Initiator::Repair || request.initiator == Initiator::Manual;
  const bool is_owed = run.planned || (has_out(run, step.node) && !is_for_fault) ||
                       (state.nodes.contains(step.node) && state.nodes.at(step.node).owed_return);
  if (step.means.does == Does::PutBack && is_owed) return {};
  Cells cells;
  for (const Guard guard : {Guard::Freeze, Guard::Drain, Guard::Capacity, Guard::Panic}) {
    const Response response = row_of(guard).response_to(request.initiator);
    cells.push_back({guard, response == Response::Skip ? Response::Wait : response});
  }
  cells.push_back({Guard::GpuTurn, Response::Wait});
  return cells;
}

Cells cells_of(const State& state, const StopRequest& request) {
  if (request.run != nullptr && acts_at_once(*request.run))
    return {};  // it was checked at admission
  if (request.run == nullptr && request.playbook != nullptr && is_passive(*request.playbook))
    return {{Guard::Freeze, Response::Skip}};
  if (state.level < kGateStopTable) return replay::stop_cells(state, request);
  if (request.run == nullptr) return column_of(request.initiator);
  if (owes_start(state, *request.run)) return {{Guard::GpuTurn, Response::Wait}};
  return leads_to_stop(*request.run) ? column_of(request.initiator)
                                     : cells_of_other_step(state, request);
}

bool applies(const Cell& cell, const StopRequest& request) {
  const Waiver waiver = row_of(cell.guard).waiver;
  if (waiver != Waiver::None && request.waivers.force) return false;
  if (waiver == Waiver::CutRequests && request.waivers.cut_requests) return false;
  if (request.moment == Moment::Review) return cell.response == Response::Skip;
  if (cell.response == Response::Pause && request.run != nullptr)
    return request.run->steps.at(request.run->step).means.does == Does::TakeOut;
  return cell.response != Response::Go;
}

/// The nodes that would be stopped. To find them takes a walk over the spec, so a repair, of which
/// there may be thousands at once, does that only at dispatch.
std::vector<std::string> subjects_of(const State& state, const StopRequest& request) {
  if (!request.only.empty()) return {request.only};
  if (state.level < kGateStopTable || spec_of(state, request.node) == nullptr)
    return {request.node};
  if (request.run != nullptr) {
    const std::set<std::string> touched = touched_by(state, *request.run);
    return {touched.begin(), touched.end()};
  }
  if (request.initiator == Initiator::Repair || !stops_own_unit(request)) return {request.node};
  return by_unit(state.spec, {request.node}).front();
}

template <typename Test>
const Objection* find(const std::vector<Objection>& objections, Test test) {
  const auto found = std::ranges::find_if(objections, test);
  return found == objections.end() ? nullptr : &*found;
}

}  // namespace
}  // namespace stops

const Objection* Ruling::first() const { return objections.empty() ? nullptr : objections.data(); }

const Objection* Ruling::ends() const {
  return stops::find(objections,
                     [](const Objection& one) { return one.response >= Response::Skip; });
}

const Objection* Ruling::waits() const {
  return stops::find(objections,
                     [](const Objection& one) { return one.response < Response::Skip; });
}

const Objection* Ruling::of(Guard guard) const {
  return stops::find(objections, [guard](const Objection& one) { return one.guard == guard; });
}

Ruling may_stop(const State& state, const StopRequest& request) {
  const bool is_known = state.nodes.contains(request.node);
  const std::vector<std::string> subjects = stops::subjects_of(state, request);
  Ruling ruling;
  for (const stops::Cell& cell : stops::cells_of(state, request)) {
    if (!stops::applies(cell, request) || (!is_known && cell.guard != Guard::Drain)) continue;
    for (const std::string& subject : subjects) {
      auto hold = stops::hold_of(cell.guard, state, request, subject);
      if (!hold) continue;
      ruling.objections.push_back({cell.guard, cell.response, *std::move(hold)});
      break;
    }
  }
  return ruling;
}

StopRequest request_of(const State& state, const Run& run, Moment moment, TakeCensus census) {
  return {.initiator = initiator_of(state, run),
          .waivers = run.waivers,
          .node = moment == Moment::Step ? run.steps.at(run.step).node : run.node,
          .playbook = &playbook_of(state, run),
          .moment = moment,
          .run = &run,
          .census = std::move(census)};
}

Initiator initiator_of(const State& state, const Run& run) {
  if (run.initiator) return *run.initiator;
  if (is_slow_restart(state, run)) return Initiator::Slowness;
  if (is_of_rollout(state, run)) return Initiator::Rollout;
  if (run.origin == Origin::Order) return Initiator::Operator;
  const Trigger trigger = playbook_of(state, run).trigger.verdict;
  if (trigger == Trigger::Manual) return run.planned ? Initiator::Operator : Initiator::Manual;
  if (is_event(trigger)) return Initiator::Trigger;
  return run.planned ? Initiator::Degraded : Initiator::Repair;
}

bool passes_host_guards(const State& state, const Run& run) {
  return run.deliberate &&
         (state.level < kGateStopTable ||
          row_of(Guard::Taken).response_to(initiator_of(state, run)) == Response::Go);
}

std::vector<Objection> guards_in_force(const State& state, const std::string& node) {
  const StopRequest request{.initiator = Initiator::Trigger, .node = node};
  std::vector<Objection> found;
  for (const GuardRow& row : stop_table()) {
    if (auto hold = stops::hold_of(row.guard, state, request, node))
      found.push_back({row.guard, row.response_to(Initiator::Operator), *std::move(hold)});
  }
  return found;
}

}  // namespace fettle::core
