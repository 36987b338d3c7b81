#include "core/planned/guard_rails.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/observed.h"
#include "core/health/quiet.h"
#include "core/health/slo.h"
#include "core/health/troubles.h"
#include "core/model/faults.h"
#include "core/planned/drills.h"
#include "core/planned/new_version.h"
#include "core/repair/limits.h"
#include "core/repair/restarts.h"
#include "core/repair/start_obstacles.h"
#include "core/repair/stops/may_stop.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// Another node that runs as the same unit, and would be broken too; empty: there is none.
std::string shares_unit(const State& state, const std::string& node) {
  const std::vector<std::string> group = by_unit(state.spec, {node}).front();
  const auto other = std::ranges::find_if(group, [&](const auto& one) { return one != node; });
  return other == group.end() ? "" : *other;
}

/// Why the fault cannot be made at the node; empty: it can.
std::string why_not_at(const State& state, Fault fault, const NodeSpec& node) {
  if (node.host.empty()) return node.name + " has no `host` in the spec that could break it";
  const auto host = state.members.find(node.host);
  if (host == state.members.end()) return node.host + " is not a member";
  if (!is_live(state, node.host)) return node.host + " is lost";
  const std::string why = why_not_fault(host->second.allow, fault, node.unit);
  if (!why.empty()) return node.host + " does not let " + node.name + " be broken: " + why;
  if (const auto obstacle = start_obstacle(state, node.name)) return *obstacle;
  const std::string other = needs_unit(fault) ? shares_unit(state, node.name) : "";
  return other.empty() ? "" : node.name + " and " + other + " are one unit";
}

/// Something is told of the service: an incident of it, or one of Fettle's own about it.
const Incident* told_of(const State& state, const std::string& service) {
  for (const auto& [id, incident] : state.incidents) {
    if (!incident.resolved_at && incident.service == service) return &incident;
  }
  for (const auto& [about, id] : state.troubles) {
    const auto node = state.nodes.find(about.node);
    const bool its_node = node != state.nodes.end() && node->second.service == service;
    if (about.service == service || its_node) return &state.incidents.at(id);
  }
  return nullptr;
}

std::string budget_left(const State& state, const ServiceSpec& service) {
  const auto allowed = allowed_loss(service.slo.availability);
  if (!allowed) return "";
  const std::uint64_t spent = fared(state, service.name, service.slo.window).tenths_spent(*allowed);
  return spent < 10 ? "" : service.name + " has lost all that its `slo` allows";
}

/// A director that could not take the broken node out; empty: there is none.
std::string blind_director(const State& state, const ServiceSpec& service) {
  for (const std::string& host : director_hosts(state, service)) {
    const auto views = state.directors.find(host);
    if (!is_live(state, host) || views == state.directors.end()) return host;
    const auto view = views->second.find(service.name);
    if (view == views->second.end() || !view->second.problem.empty()) return host;
  }
  return "";
}

/// It failed by itself a short while ago, and counts as well after this. Zero: it did not.
Duration until_calm(const State& state, const NodeState& node) {
  const auto last =
      node.last_incident ? state.incidents.find(*node.last_incident) : state.incidents.end();
  if (last == state.incidents.end() || last->second.planned) return {};
  return std::max(last->second.relapse_until - state.now, Duration{0});
}

/// A node that is not as it should be; empty: there is none.
std::string not_well(const State& state, const ServiceSpec& service) {
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    const bool serves = !is_active(spec, node) || node.admin == Admin::InService;
    if (spec.role == NodeRole::Leaving || !serves) return spec.name + " is out of traffic";
    if (node.verdict != Verdict::Healthy) {
      return spec.name + " is " + std::string(to_string(node.verdict));
    }
    const Duration calm = until_calm(state, node);
    if (calm == Duration{0}) continue;
    return spec.name + " failed a short while ago. It can begin in " +
           to_string(Duration(std::chrono::ceil<std::chrono::minutes>(calm)));
  }
  return "";
}

}  // namespace

Result<std::string> node_for(const State& state, const DrillSpec& drill, const std::string& asked) {
  const ServiceSpec* service = find_service(state.spec, drill.service);
  if (service == nullptr) return fail(Code::NotFound, "no service named " + drill.service);
  const std::string& wanted = asked.empty() ? drill.node : asked;
  const NodeSpec* chosen = nullptr;
  std::string why = wanted.empty() ? drill.service + " has no active node"
                                   : wanted + " is not an active node of " + drill.service;
  for (const NodeSpec& node : service->nodes) {
    const bool other = !wanted.empty() && node.name != wanted;
    if (other || !is_active(node, state.nodes.at(node.name))) continue;
    const std::string not_here = why_not_at(state, drill.fault, node);
    if (!not_here.empty()) {
      why = not_here;
      continue;
    }
    const bool first = chosen == nullptr;
    const auto drilled = [&](const NodeSpec& one) { return state.nodes.at(one.name).drilled; };
    if (first || drilled(node) < drilled(*chosen)) chosen = &node;
  }
  if (chosen != nullptr) return chosen->name;
  return fail(Code::Conflict, std::move(why));
}

std::string why_no_drill(const State& state, const DrillSpec& drill, const std::string& node) {
  if (const Drill* open = open_drill(state); open != nullptr) {
    return "the drill " + open->spec.name + " goes on at " + open->node;
  }
  const ServiceSpec& service = *find_service(state.spec, drill.service);
  if (service.traffic.kind.empty()) {
    return "Fettle does not steer the traffic of " + service.name + ": its users would get errors";
  }
  if (service.observes) return service.name + " is in observe mode: its users would get errors";
  const bool closed = service.access.auth.type != AuthType::None || !service.access.tls.ca.empty();
  if (drill.fault == Fault::Load && closed)
    return "the fault `load` cannot ask a service that needs a key or TLS";
  const Ruling ruling = may_stop(state, {.initiator = Initiator::Drill, .node = node});
  for (const Guard guard :
       {Guard::Freeze, Guard::Window}) {  // the checks below say more than the others
    if (const Objection* objection = ruling.of(guard)) return objection->hold.reason;
  }
  if (const Incident* incident = told_of(state, service.name); incident != nullptr) {
    return "incident " + std::to_string(incident->id.value) + " is open: " + incident->reason;
  }
  if (const Rollout* rollout = open_rollout(state, service.name); rollout != nullptr) {
    return "the rollout " + rollout->spec.name + " goes on";
  }
  for (const Run& run : open_runs(state)) {
    if (run.service != service.name && !concerns(run, node)) continue;
    return "run " + std::to_string(run.id.value) + " is at " + run.node;
  }
  if (std::string why = not_well(state, service); !why.empty()) return why;
  if (const std::string host = blind_director(state, service); !host.empty()) {
    return "the load balancer on " + host + " cannot be asked";
  }
  const auto active = std::ranges::count_if(service.nodes, [&](const NodeSpec& spec) {
    return is_active(spec, state.nodes.at(spec.name));
  });
  const std::int64_t others = active - 1;
  if (others < std::max<std::int64_t>(service.min_healthy, 1)) {
    return "without " + node + " only " + std::to_string(others) + " would serve";
  }
  return ruling.first() != nullptr ? ruling.first()->hold.reason : budget_left(state, service);
}

std::string touched_rail(const State& state, const Drill& drill) {
  if (auto freeze = freeze_hold(state, drill.spec.service)) return freeze->reason;
  if (only_observes(state, drill.spec.service)) {
    return drill.spec.service + " is in observe mode now";
  }
  if (kept_out_by_person(state.nodes.at(drill.node)))
    return "an operator took " + drill.node + " out";
  for (const Run& run : open_runs(state)) {
    const bool works = run.planned && run.service == drill.spec.service;
    if (works) return "run " + std::to_string(run.id.value) + " works on " + run.node;
  }
  for (const auto& [id, incident] : state.incidents) {
    if (incident.resolved_at) continue;
    const std::string name = "incident " + std::to_string(id.value);
    if (incident.node == drill.node) {
      if (incident.acknowledged) return incident.acknowledged->by + " is at " + name;
      continue;
    }
    const auto trouble =
        std::ranges::find(state.troubles, id, [](const auto& one) { return one.second; });
    const bool its = trouble != state.troubles.end() && trouble->first.node == drill.node;
    const bool fresh = std::max(incident.opened, incident.since) >= drill.began;
    if (fresh && !its) return name + " opened: " + incident.reason;
  }
  return "";
}

}  // namespace fettle::core
