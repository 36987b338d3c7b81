#include "core/repair/restarts.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "core/health/agreement.h"
#include "core/health/hangs.h"
#include "core/health/liveness.h"
#include "core/model/allow.h"
#include "core/model/unit_name.h"
#include "core/repair/maintenance.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/node_version.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/parts.h"
#include "core/repair/run_history.h"
#include "core/repair/runs.h"
#include "core/repair/start_obstacles.h"
#include "core/repair/stops/may_stop.h"
#include "core/repair/traffic.h"

namespace fettle::core {
namespace {

/// `node` is restarted with the unit of `named`.
std::optional<Error> refusal_of(const Applying& ap, const std::string& named,
                                const std::string& node, Waivers waivers) {
  if (const Run* run = planned_run_at(ap.state, node); run != nullptr) {
    const std::string number = std::to_string(run->id.value);
    return Error{Code::Conflict, "run " + number + " restarts " + node +
                                     " already. To stop it: fettle cancel " + number};
  }
  const Ruling ruling =
      may_stop(ap.state,
               {.initiator = Initiator::Operator, .waivers = waivers, .node = named, .only = node});
  const Objection* objection = ruling.ends();
  if (objection == nullptr) return std::nullopt;
  const std::string& why = objection->hold.reason;
  if (row_of(objection->guard).waiver == Waiver::Force)
    return Error{Code::Conflict, why + ". To restart it all the same: --force"};
  const std::string shared =
      node == named ? "" : named + " and " + node + " are the same unit on one host. ";
  return Error{Code::Conflict,
               shared + why + ". To do it all the same: " +
                   (ap.state.level < kGateStopTable ? "--force" : "--cut-requests, or --force")};
}

/// Fettle's own restart may wait a whole start period for a node that is up and still wrong. An
/// operator who has repaired that node need not wait behind it.
void end_vain_wait(Applying& ap, const std::string& name, const std::string& why) {
  const NodeState& node = ap.state.nodes.at(name);
  if (ap.state.level < kGateAgreement || !computes_wrongly(node.cause)) return;
  for (const RunId id : open_runs_of(ap.state, name)) {
    const Run& run = ap.state.runs.at(id);
    const StepProgress* step = step_of(run);
    const bool waits = step != nullptr && step->means.does == Does::AwaitHealth;
    if (run.origin == Origin::Repair && waits) cancel_run(ap, id, why);
  }
}

}  // namespace

Result<std::vector<std::string>> named_nodes(const Applying& ap,
                                             const std::vector<std::string>& names) {
  std::vector<std::string> nodes;
  const auto add = [&nodes](const std::string& node) {
    if (std::ranges::find(nodes, node) == nodes.end()) nodes.push_back(node);
  };
  for (const std::string& name : names) {
    const ServiceSpec* service = ap.service(name);
    if (ap.state.nodes.contains(name)) {
      add(name);
    } else if (service == nullptr) {
      return fail(Code::NotFound, "no node and no service named " + name);
    } else {
      for (const NodeSpec& node : service->nodes) {
        if (node.role != NodeRole::Leaving) add(node.name);
      }
    }
  }
  if (nodes.empty()) return fail(Code::Invalid, "no node is named");
  if (nodes.size() <= kRestartNodesMax) return nodes;
  return fail(Code::Invalid, "more than " + std::to_string(kRestartNodesMax) +
                                 " nodes: restart them in several parts");
}

const Run* planned_run_at(const State& state, const std::string& node) {
  for (const Run& run : runs_at(state, node)) {
    if (!run.planned) continue;
    if (std::ranges::find(run.steps, node, &StepProgress::node) != run.steps.end()) return &run;
  }
  return nullptr;
}

bool cuts_answers(const State& state, const std::string& node) {
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  return service == nullptr || service->traffic.kind.empty();
}

std::vector<std::vector<std::string>> by_unit(const Spec& spec,
                                              const std::vector<std::string>& nodes) {
  std::vector<const NodeSpec*> all;  // in the order of the spec
  std::map<std::string_view, std::size_t> places;
  std::map<std::pair<std::string, std::string>, std::vector<std::size_t>> at_unit;  // by host, unit
  for (const ServiceSpec& service : spec.services) {
    for (const NodeSpec& node : service.nodes) {
      places[node.name] = all.size();
      for (const PartSpec& part : parts_of(node)) {
        if (!part.unit.empty()) at_unit[{part.host, part.unit}].push_back(all.size());
      }
      all.push_back(&node);
    }
  }
  std::vector<std::vector<std::string>> groups;
  std::set<std::size_t> taken;
  for (const std::string& name : nodes) {
    const auto own = places.find(name);
    if (own == places.end() || taken.contains(own->second)) continue;
    std::set<std::size_t> together{own->second};
    for (const PartSpec& part : parts_of(*all[own->second])) {
      for (const std::size_t other : at_unit[{part.host, part.unit}]) together.insert(other);
    }
    auto& group = groups.emplace_back();
    for (const std::size_t place : together) group.push_back(all[place]->name);
    taken.merge(together);
    // The restart is of the first one's units: of the one that has the most.
    std::ranges::stable_sort(group, std::greater{}, [&](const std::string& member) {
      return all[places.at(member)]->parts.size();
    });
  }
  return groups;
}

std::optional<Error> why_no_restart(const State& state, const std::string& node) {
  const NodeSpec* spec = spec_of(state, node);
  const auto error = [](Code code, std::string what) { return Error{code, std::move(what)}; };
  if (spec == nullptr) return error(Code::NotFound, node + " is not in the spec");
  if (spec->unit.empty()) {
    return error(Code::Conflict, node + " has no `unit` in the spec, so Fettle cannot restart it");
  }
  for (const PartSpec& part : parts_of(*spec)) {
    const auto host = state.members.find(part.host);
    if (host == state.members.end()) {
      return error(Code::Conflict, part.host + ", the host of " + node + ", is not a member");
    }
    if (const auto missing = missing_entry(host->second.allow, "units", part.unit)) {
      const auto& [word, value] = *missing;
      return error(Code::Refused, "the allow-list of " + part.host + " does not hold " + value +
                                      ": add it there, as allow: {" + word + ": [\"" + value +
                                      "\"]}");
    }
    if (!is_live(state, part.host)) {
      return error(Code::Unreachable, "host_dead: " + part.host + " is lost");
    }
  }
  return std::nullopt;
}

bool mended_by_restart(const NodeState& node) {
  if (node.fault.remedy != Remedy::None) return node.fault.remedy == Remedy::Restart;
  switch (node.cause) {
    case Outcome::Refused:
    case Outcome::Reset:
    case Outcome::Exited:
    case Outcome::Timeout:
    case Outcome::BadStatus:
    case Outcome::BadBody:
    case Outcome::Slow:
    case Outcome::NoProgress:
    case Outcome::Crawls:
    case Outcome::Nonsense:
    case Outcome::Differs:
      return true;
    default:
      return false;
  }
}

bool can_restart(const State& state, const std::string& node) {
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  return service != nullptr && service->builtin == BuiltIn::Restart && !why_no_restart(state, node);
}

ClientAnswer restart(Applying& ap, const command::Restart& command) {
  const auto nodes = named_nodes(ap, command.names);
  if (!nodes) return refused(nodes.error());
  for (const std::string& node : *nodes) {
    if (const auto why = why_no_restart(ap.state, node)) return refused(*why);
  }
  const Waivers waivers{command.force, command.cut_requests && ap.state.level >= kGateStopTable};
  const auto groups = by_unit(ap.state.spec, *nodes);
  for (const std::vector<std::string>& group : groups) {
    for (const std::string& node : group) {
      if (const auto why = refusal_of(ap, group.front(), node, waivers)) {
        return refused(*why);
      }
    }
  }
  const std::string reason = "restarted by " + who_said(command.by, command.reason);
  for (const std::string& node : *nodes) {
    ap.touched.insert(ap.state.nodes.at(node).service);
    end_vain_wait(ap, node, reason);
  }
  const RunId run = start_run(ap, {.playbook = restart_playbook(ap.state.spec, groups),
                                   .node = nodes->front(),
                                   .initiator = Initiator::Operator,
                                   .deliberate = true,
                                   .planned = true,
                                   .waivers = waivers,
                                   .reason = reason});
  std::string text = "run " + std::to_string(run.value);
  for (const std::string& node : *nodes) {
    const auto obstacle = start_obstacle(ap.state, node);
    if (!obstacle) continue;
    text += " is forced, although " + *obstacle;
    break;
  }
  return {.text = std::move(text), .number = run.value};
}

bool holds_out(const State& state, const Run& run) {
  return std::ranges::any_of(state.nodes,
                             [&](const auto& node) { return node.second.out_by == run.id; });
}

void let_go(Applying& ap, const Run& run) {
  for (const StepProgress& step : run.steps) {
    const auto node = ap.state.nodes.find(step.node);
    if (node == ap.state.nodes.end() || node->second.out_by != run.id) continue;
    hand_to_fettle(ap, step.node, "the planned restart has ended");
  }
}

bool repairs_own(const Run& run) {
  const StepProgress& step = run.steps[run.step];
  return !run.deliberate && step.means.does == Does::Restart && step.node == run.node;
}

bool is_needless_restart(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const NodeState& node = state.nodes.at(step.node);
  const Trigger trigger = playbook_of(state, run).trigger.verdict;
  if ((trigger != Trigger::Down && trigger != Trigger::Degraded) ||
      node.verdict != Verdict::Healthy)
    return false;
  return repairs_own(run) ||
         (run.initiator == Initiator::Degraded && step.means.does == Does::Restart && !node.halted);
}

bool has_only_checked(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const auto node = state.nodes.find(step.node);
  const bool untouched = node != state.nodes.end() && !node->second.halted;
  return repairs_own(run) && step.attempt > 0 && !step.acts.empty() && untouched;
}

void count_restart(Applying& ap, const Run& run, bool begun) {
  if (!run.incident || !ap.state.incidents.contains(*run.incident)) return;
  Incident& incident = ap.state.incidents.at(*run.incident);
  incident.restarts = begun ? incident.restarts + 1 : std::max(incident.restarts, 1U) - 1;
  if (run.origin == Origin::Repair) count_own_restart(ap.state, incident, begun);
}

std::optional<Hold> just_restarted_hold(const State& state, const std::string& node) {
  if (auto hold = unseen_version_hold(state, node)) return hold;
  const NodeState& known = state.nodes.at(node);
  const Time until = known.cut_short + kWellFor;
  const bool just = known.cut_short.ns != 0 && until > state.now;
  if (!just || known.verdict_index > known.cut_short_by) return std::nullopt;
  return Hold{Rule::HoldDown, node + " was just restarted, and is probed again first", until};
}

void note_cut_short(State& state, const Run& run) {
  if (run.step >= run.steps.size()) return;
  const StepProgress& step = run.steps[run.step];
  const auto node = state.nodes.find(step.node);
  if (step.means.does != Does::Restart || step.attempt == 0 || node == state.nodes.end()) return;
  node->second.cut_short = state.now;
  node->second.cut_short_by = step.index;
}

void let_start(Applying& ap, const std::string& name) {
  const auto node = ap.state.nodes.find(name);
  const ServiceSpec* service =
      node == ap.state.nodes.end() ? nullptr : ap.service(node->second.service);
  if (service == nullptr) return;
  if (ap.state.level >= kGateNoDeadEnd) {
    ++node->second.restarts;
    ap.watches_changed = true;
  }
  // Probes may miss a quick restart. The new process has its own `hang_after`.
  if (ap.state.level >= kGateNoHarm && node->second.hung_at != kNever) {
    node->second.hung_at = ap.state.now + hang_after_of(*service);
  }
  if (node->second.verdict == Verdict::Healthy) return;
  const Duration start = start_period_of(*service);
  if (start.count() > 0) node->second.start_until = ap.state.now + start;
}

}  // namespace fettle::core
