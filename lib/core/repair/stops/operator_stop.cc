#include "core/repair/stops/operator_stop.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text.h"
#include "core/health/hangs.h"
#include "core/health/liveness.h"
#include "core/health/part_reports.h"
#include "core/health/starts.h"
#include "core/model/unit_name.h"
#include "core/repair/maintenance.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"
#include "core/repair/stops/may_stop.h"
#include "core/repair/traffic.h"
#include "core/state/hold.h"
#include "core/state/in_place.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace operator_stops {
namespace {

/// The nodes of each unit.
using Units = std::vector<std::vector<std::string>>;

std::vector<std::string> nodes_in(const Units& units) {
  std::vector<std::string> nodes;
  for (const auto& unit : units) nodes.insert(nodes.end(), unit.begin(), unit.end());
  return nodes;
}

std::unexpected<Error> cannot_stop(const std::string& node) {
  return fail(Code::Conflict, node +
                                  " has no `unit` or `container` in the spec, so Fettle cannot "
                                  "stop or start it. To do that yourself: fettle maintain " +
                                  node);
}

std::unexpected<Error> refusal_for_run(const Run& run, const std::string& node) {
  const std::string number = std::to_string(run.id.value);
  return fail(Code::Conflict, "run " + number + " (" + run.playbook + ") is at work on " + node +
                                  ". Wait for it, or end it: fettle cancel " + number);
}

/// Fails unless Fettle can stop and start each of them, and no restart or rollout is at work there.
Result<Units> units_named(const Applying& ap, const std::string& name) {
  FETTLE_TRY(const std::vector<std::string> named, named_nodes(ap, {name}));
  Units units = by_unit(ap.state.spec, named);
  for (const std::string& node : nodes_in(units)) {
    const std::string& unit = spec_of(ap.state, node)->unit;
    if (unit.empty() || unit_kind(unit) == UnitKind::ByCommand) {
      return cannot_stop(node);
    }
    if (auto why = why_no_restart(ap.state, node)) return std::unexpected(*std::move(why));
    const Run* run = planned_run_at(ap.state, node);
    if (run == nullptr || run->playbook == kOperatorStop || run->playbook == kOperatorStart)
      continue;
    return refusal_for_run(*run, node);
  }
  return units;
}

/// The table lets a restart wait for capacity, which returns. A stop might wait for ever.
std::optional<std::string> why_not_now(const State& state, const std::string& name,
                                       Waivers waivers) {
  if (state.nodes.at(name).stop) return std::nullopt;
  const Ruling ruling = may_stop(state, {.initiator = Initiator::Operator,
                                         .waivers = waivers,
                                         .node = name,
                                         .only = name,
                                         .lasts = true});
  if (const Objection* objection = ruling.ends()) {
    if (objection->guard != Guard::NoTraffic)
      return objection->hold.reason + ". To stop it all the same: --force";
    return "Fettle does not steer the traffic of " + name +
           ", so a stop cuts its running requests. To do it all the same: --cut-requests";
  }
  const Objection* capacity = ruling.of(Guard::Capacity);
  if (capacity == nullptr) return std::nullopt;
  return to_string(capacity->hold) + ". To stop it all the same: --force";
}

/// An open run of that playbook, if it is for all those nodes.
std::optional<RunId> run_under_way(const State& state, const Units& units,
                                   std::string_view playbook) {
  const Run* run = planned_run_at(state, units.front().front());
  const auto has_it = [&](const auto& unit) { return planned_run_at(state, unit.front()) == run; };
  if (run == nullptr || run->playbook != playbook || run->cancelling ||
      !std::ranges::all_of(units, has_it))
    return std::nullopt;
  return run->id;
}

ClientAnswer answer_with(RunId run) {
  return {.text = "run " + std::to_string(run.value), .number = run.value};
}

RunId start_operators_run(Applying& ap, PlaybookSpec playbook, Waivers waivers,
                          std::string reason) {
  std::string node = playbook.steps.front().node;
  return start_run(ap, {.playbook = std::move(playbook),
                        .node = std::move(node),
                        .initiator = Initiator::Operator,
                        .deliberate = true,
                        .planned = true,
                        .waivers = waivers,
                        .reason = std::move(reason)});
}

/// The stop has taken the node out of traffic, and no later order of an operator keeps it out.
bool stop_holds_out(const NodeState& node) {
  return node.stop && node.stop->holds_out && kept_out_by_person(node) && !node.work;
}

/// The node's intended stop goes on until a start has served or failed.
void forget_stop(Applying& ap, const std::string& name, const std::string& why) {
  NodeState& node = ap.state.nodes.at(name);
  if (stop_holds_out(node)) hand_to_fettle(ap, name, why);
  node.stop.reset();
  node.halted = false;
  node.stopped_by.clear();
  ap.watches_changed = true;
  ap.news.nodes.insert(name);
  ap.touched.insert(node.service);
}

RunId start_units(Applying& ap, const Units& units, const std::string& reason) {
  std::vector<std::string> held_out;
  for (const std::string& name : nodes_in(units)) {
    cancel_runs_of(ap, name, reason);
    NodeState& node = ap.state.nodes.at(name);
    if (stop_holds_out(node)) held_out.push_back(name);
    node.stop.reset();
    forget_stop(ap, name, reason);
    // The start may be ordered in this very entry, and must count as later.
    if (node.intended_stop || !node.incident) node.intended_stop = ap.state.now - Duration{1};
  }
  const RunId run = start_operators_run(ap, start_playbook(ap.state.spec, units), {}, reason);
  for (const std::string& name : held_out) {
    if (ap.state.open.contains(run)) {
      ap.state.nodes.at(name).out_by = run;
    } else {
      hand_to_fettle(ap, name, reason);
    }
  }
  return run;
}

/// The node has been stopped, and no run stops it again.
bool is_at_rest(const State& state, const std::string& name) {
  const Run* run = planned_run_at(state, name);
  return state.nodes.at(name).stop->stopped_at &&
         (run == nullptr || run->playbook != kOperatorStop);
}

/// When the node counts as started by hand. A member that has just started may repeat a verdict
/// from before the stop, so health must last, unless the host has seen a new process serve.
Time serves_again_at(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (!is_at_rest(state, name) || !is_fit_to_return(state, name) || has_no_process(node))
    return kNever;
  const Time stopped_at = *node.stop->stopped_at;
  if (node.start.began > stopped_at && node.start.served) return state.now;
  return std::max(node.verdict_at, stopped_at) + kWellFor;
}

Time time_is_over_at(const State& state, const OperatorStop& stop) {
  if (!stop.until) return kNever;
  return state.now +
         std::chrono::milliseconds(std::max<std::int64_t>(stop.until->ms - state.wall.ms, 0));
}

/// A lost host can start nothing, and has not yet reported whether it has booted.
bool is_stop_in_reach(const State& state, const std::string& name) {
  if (!state.nodes.at(name).stop) return false;
  const NodeSpec* spec = spec_of(state, name);
  return spec != nullptr && is_live(state, spec->host) && lost_part(state, *spec) == nullptr;
}

void stop_after_boot(Applying& ap, const std::string& name) {
  const Units units = by_unit(ap.state.spec, {name});
  for (const std::string& one : units.front()) {
    if (auto& stop = ap.state.nodes.at(one).stop) stop->rebooted = false;
  }
  // `fettle up` remembers the stop itself, and has not started its command.
  if (unit_kind(spec_of(ap.state, name)->unit) == UnitKind::Up) return;
  start_operators_run(ap, stop_playbook(ap.state.spec, units, StopKind::Repeated), {.force = true},
                      "its host has booted, and `fettle stop` is in force");
}

}  // namespace
}  // namespace operator_stops

ClientAnswer stop_nodes(Applying& ap, const command::Stop& command) {
  using namespace operator_stops;
  const auto units = units_named(ap, command.name);
  if (!units) return refused(units.error());
  if (units->size() > 1 && !command.force) {
    return refused(Code::Conflict, "that would stop every node of " + command.name +
                                       ". Name one of them, such as " + units->front().front() +
                                       ", or add --force");
  }
  const std::vector<std::string> nodes = nodes_in(*units);
  const auto has_no_requests = [&](const std::string& name) {
    const NodeState& node = ap.state.nodes.at(name);
    return node.stop || is_gone(node);
  };
  const Waivers waivers{command.force,
                        command.cut_requests || std::ranges::all_of(nodes, has_no_requests)};
  for (const std::string& name : nodes) {
    if (auto why = why_not_now(ap.state, name, waivers)) return refused(Code::Conflict, *why);
  }
  const std::string reason = "stopped by " + who_said(command.by, command.reason);
  // A second order only changes the end of a stop that is under way, unless it forces that.
  const auto under_way =
      command.force ? std::nullopt : run_under_way(ap.state, *units, kOperatorStop);
  if (!under_way) {
    for (const std::string& name : nodes) cancel_runs_of(ap, name, reason);
  }
  for (const std::string& name : nodes) {
    NodeState& node = ap.state.nodes.at(name);
    if (!node.stop) node.stop = OperatorStop{.since = ap.state.wall};
    node.stop->by = who_said(command.by);
    node.stop->reason = command.reason;
    node.stop->until.reset();
    if (command.length.count() > 0)
      node.stop->until =
          WallTime{ap.state.wall.ms + (command.length / std::chrono::milliseconds(1))};
    node.stop->run = under_way.value_or(RunId{ap.state.next_run});
    ap.touched.insert(node.service);
  }
  ap.watches_changed = true;
  const StopKind kind = command.force ? StopKind::Forced : StopKind::Drained;
  return answer_with(under_way ? *under_way
                               : start_operators_run(ap, stop_playbook(ap.state.spec, *units, kind),
                                                     waivers, reason));
}

ClientAnswer start_nodes(Applying& ap, const command::Start& command) {
  using namespace operator_stops;
  auto units = units_named(ap, command.name);
  if (!units) return refused(units.error());
  std::erase_if(*units, [&](const std::vector<std::string>& unit) {
    return std::ranges::none_of(unit, [&](const std::string& name) {
      const NodeState& node = ap.state.nodes.at(name);
      return node.stop || node.halted || node.verdict == Verdict::Down ||
             node.verdict == Verdict::Unknown;
    });
  });
  if (units->empty()) return {.text = command.name + " runs already"};
  if (const auto run = run_under_way(ap.state, *units, kOperatorStart)) return answer_with(*run);
  return answer_with(start_units(ap, *units, "started by " + who_said(command.by, command.reason)));
}

void finish_operator_stop(Applying& ap, const Run& run, RunState state) {
  if (run.playbook != kOperatorStop) return;
  for (const StepProgress& step : run.steps) {
    if (!ap.state.nodes.contains(step.node)) continue;
    NodeState& node = ap.state.nodes.at(step.node);
    if (!node.stop || (node.stop->run != run.id && !node.stop->stopped_at)) continue;
    if (state == RunState::Succeeded || (node.halted && !node.stop->stopped_at)) {
      node.stop->stopped_at = ap.state.now;
      node.halted = true;  // also a node that shares the unit
      if (!node.intended_stop) node.intended_stop = ap.state.now;
      if (node.out_by != run.id) continue;
      node.stop->holds_out = true;
      node.out_by = RunId{0};
    } else if (!node.stop->stopped_at) {
      operator_stops::forget_stop(ap, step.node, "the stop was not carried out");
    }
  }
}

void continue_operator_stop(Applying& ap, const std::string& name) {
  using namespace operator_stops;
  if (!is_stop_in_reach(ap.state, name)) return;
  const NodeState& node = std::as_const(ap.state).nodes.at(name);
  if (time_is_over_at(ap.state, *node.stop) <= ap.state.now) {
    start_units(ap, by_unit(ap.state.spec, {name}), "the time of `fettle stop --for` is over");
    return;
  }
  if (!is_at_rest(ap.state, name)) return;
  if (node.start.ordered_at > *node.stop->stopped_at)
    return forget_stop(ap, name, "a run starts it");
  if (node.stop->rebooted) return stop_after_boot(ap, name);
  if (serves_again_at(ap.state, name) <= ap.state.now)
    forget_stop(ap, name, "an operator has started it");
}

Time operator_stop_due(const State& state, const std::string& name) {
  using namespace operator_stops;
  if (!is_stop_in_reach(state, name)) return kNever;
  return std::min(time_is_over_at(state, *state.nodes.at(name).stop), serves_again_at(state, name));
}

bool is_service_stopped(const State& state, const ServiceSpec& service) {
  return !service.nodes.empty() && std::ranges::all_of(service.nodes, [&](const NodeSpec& spec) {
    const NodeState& node = state.nodes.at(spec.name);
    return node.stop && node.intended_stop;
  });
}

std::string operator_stop_in_words(const State& state, const NodeState& node) {
  const OperatorStop& stop = *node.stop;
  return std::string(stop.stopped_at ? "stopped" : "being stopped") + " by " + stop.by + " at " +
         clock_time(stop.since, state.wall) +
         (stop.until ? " until " + clock_time(*stop.until, state.wall) : "") +
         (stop.reason.empty() ? "" : " (" + stop.reason + ")");
}

}  // namespace fettle::core
