#include "core/repair/next/gateway_watches.h"

#include <algorithm>

#include "core/health/agreement.h"
#include "core/health/hangs.h"
#include "core/health/outages.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/stops/operator_stop.h"
#include "core/state/in_place.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The path of the service's own health probe, unless the engine computes a token for that.
std::string passive_health_path(const ServiceSpec& service) {
  for (const ProbeSpec& probe : service.probes) {
    if (probe.kind != "http" || probe.from != From::Each || probe.affects != Affects::Down)
      continue;
    std::string path = text_option(probe.options, "path");
    const bool infers =
        path.ends_with("/health_generate") || (service.engine == "sglang" && path == "/health");
    if (!infers && !path.empty()) return path;
  }
  return "/v1/models";
}

/// The gateway counts this as a death against the requests there, so a timeout is not enough.
bool has_proven_hang(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return is_unfit(node) && !is_gone(node) && is_hung(state, service, name) &&
         !spares_other_models(state, name);
}

/// The node serves, or will without an operator.
bool serves_soon(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (node.intended_stop) return (!node.halted && !node.stop) || node.start.ordered;
  if (planned_work_at(state, name).value != 0 || is_restarting_in_place(state, name)) return true;
  if (kept_out_by_person(node)) return false;
  if (!is_unfit(node) || may_be_loading(state, node) || node.start.settles_at > state.now)
    return true;
  const NextAct::What next = next_act(state, name).what;
  return next != NextAct::What::Nothing && next != NextAct::What::Operator;
}

/// Of a stopped service. Nothing: each stop lasts until an operator ends it.
std::optional<WallTime> first_start(const State& state, const ServiceSpec& service) {
  std::optional<WallTime> first;
  for (const NodeSpec& spec : service.nodes) {
    const std::optional<WallTime>& until = state.nodes.at(spec.name).stop->until;
    if (until && (!first || *until < *first)) first = until;
  }
  return first;
}

/// No node will serve before the maintenance of a host ends, which a request cannot wait for.
bool is_away_with_hosts(const State& state, const ServiceSpec& service) {
  return !service.nodes.empty() && std::ranges::all_of(service.nodes, [&](const NodeSpec& spec) {
    const std::optional<PlannedWork>& work = state.nodes.at(spec.name).work;
    return work && work->of_host && work->left;
  });
}

/// Maintenance is an operator's will, also where a window has begun it.
bool is_last_resort(const ServiceSpec& service, const NodeState& node) {
  return !service.observes && node.role != NodeRole::Standby && node.admin != Admin::Maintenance &&
         node.owner == Owner::Fettle && may_serve_while_out(node);
}

}  // namespace

bool may_serve_while_out(const NodeState& node) {
  if (node.admin == Admin::InService && node.role != NodeRole::Standby) return false;
  if (is_bad(node.verdict) && computes_wrongly(node.cause)) return false;
  return node.wanted_back || !kept_out_by_person(node);
}

GatewayWatch gateway_watch(const State& state, const ServiceSpec& service) {
  GatewayWatch watch{.engine = service.engine,
                     .model = service.model,
                     .tls = service.access.tls,
                     .health_path = passive_health_path(service),
                     .observes = service.observes,
                     .judges_work = service.judges_work};
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    const bool out = node.admin != Admin::InService || node.role == NodeRole::Standby;
    watch.nodes[spec.name] = {.address = spec.address,
                              .follows_container = spec.follows_container,
                              .rollout = node.version,
                              .out = out,
                              .healthy = node.verdict == Verdict::Healthy,
                              .hangs = has_proven_hang(state, service, spec.name),
                              .may_return = node.verdict == Verdict::Down && node.proven &&
                                            spec.unit.empty() && !kept_out_by_person(node),
                              .last_resort = is_last_resort(service, node)};
    watch.planned_start = is_starting_in_place(state, spec.name);
    if (watch.planned_start && state.level >= kGateOutageWatch)
      watch.usual_start = usual_start(state, spec.name);
    watch.recovering = watch.recovering || (!out && !is_unfit(node));
  }
  // Only now, because a node's next act is much work to find.
  const auto returns = [&](const NodeSpec& spec) { return serves_soon(state, spec.name); };
  watch.recovering = watch.recovering || std::ranges::any_of(service.nodes, returns);
  watch.stopped = is_service_stopped(state, service);
  if (watch.stopped) watch.stopped_until = first_start(state, service);
  watch.stopped = watch.stopped || is_away_with_hosts(state, service);
  return watch;
}

}  // namespace fettle::core
