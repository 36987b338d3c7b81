#include "core/repair/director_watches.h"

#include <algorithm>
#include <cmath>

#include "core/health/agreement_hints.h"
#include "core/health/director_hosts.h"
#include "core/health/hangs.h"
#include "core/health/part_reports.h"
#include "core/health/shared_work.h"
#include "core/health/votes.h"
#include "core/model/container_name.h"
#include "core/repair/diversions.h"
#include "core/repair/ends/end_orders.h"
#include "core/repair/host_maintenance.h"
#include "core/repair/next/gateway_watches.h"
#include "core/repair/spec_files.h"
#include "core/state/in_place.h"
#include "core/state/maintained_hosts.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// As the probe says that goes by the users' requests.
Outlier outlier_of(const ServiceSpec& service) {
  const auto probe = std::ranges::find(service.probes, From::Director, &ProbeSpec::from);
  if (probe == service.probes.end()) return {};
  const auto number = [&](const char* option, double unit, double standard) {
    return double(integer_option(probe->options, option, std::llround(standard * unit))) / unit;
  };
  constexpr Outlier kStandard;
  const auto pause = probe->options.find("outlier.pause");
  const auto* declared =
      pause == probe->options.end() ? nullptr : std::get_if<Duration>(&pause->second);
  return {.latency = number("outlier.latency", 1000, kStandard.latency),
          .errors = number("outlier.errors", 100, kStandard.errors),
          .pause = declared == nullptr ? kStandard.pause : *declared,
          .failures = std::uint32_t(
              integer_option(probe->options, "outlier.failures", kStandard.failures))};
}

std::map<std::string, FollowedNode> followed_at(const State& state, const ServiceSpec& service,
                                                const std::string& member) {
  std::map<std::string, FollowedNode> followed;
  for (const NodeSpec& spec : service.nodes) {
    if (!spec.follows_container || spec.host != member) continue;
    followed[spec.name] = {.container = container_of(spec.unit),
                           .port = spec.address.port,
                           .is_replica = service.discover.from == NodeSource::Compose &&
                                         spec.role != NodeRole::Leaving,
                           .admitted = service.observes || !state.newcomers.contains(spec.name),
                           .judged = state.nodes.at(spec.name).verdict != Verdict::Unknown,
                           .observes = service.observes};
  }
  return followed;
}

/// The gateway moves requests before a drain's deadline, which a step's `timeout` may bring
/// forward.
Duration drain_timeout_of(const State& state, const ServiceSpec& service) {
  Duration timeout = service.traffic.drain_timeout;
  if (service.traffic.kind != kGatewayKind) return timeout;
  for (const Run& run : open_runs(state)) {
    if (run.step >= run.steps.size()) continue;
    const StepProgress& step = run.steps[run.step];
    if (step.means.does != Does::AwaitIdle || !state.nodes.contains(step.node)) continue;
    if (state.nodes.at(step.node).service == service.name)
      timeout = std::min(timeout, step.timeout);
  }
  return timeout;
}

void add_activity(const std::string& name, const NodeState& node, DirectorWatch& watch) {
  if (count_finding(node, kProcess, &Findings::preparing) > 0) watch.preparing.insert(name);
  if (answer_to(node, kProcess).cause == Outcome::NoProgress) watch.stuck.insert(name);
}

}  // namespace

bool is_late(const State& state, const NodeState& node) {
  constexpr Duration kJustNow = std::chrono::seconds(30);  // later it is the observer's own trouble
  return std::ranges::any_of(node.opinions, [&](const auto& held) {
    const bool recent = state.now - held.second.at <= kJustNow;
    return std::ranges::any_of(held.second.classes, [&](const ClassOpinion& said) {
      // Observers take turns, so its next probe may come much later, and complete a quorum.
      if (said.late && said.question.from == From::Turn) return true;
      const bool silent = is_bad(said.grade) && said.outcome == Outcome::Timeout;
      // Under load the node stays healthy only while its requests show that it works.
      const bool blocks = may_block_in_requests(state, said.question) &&
                          is_bad(answer_to(node, said.question).verdict);
      return recent ? said.late || silent : silent && (said.findings.queued || blocks);
    });
  });
}

std::vector<DirectorWatch> director_watches(const State& state, const std::string& member) {
  std::vector<DirectorWatch> watches;
  for (const ServiceSpec& service : state.spec.services) {
    const bool discovers = service.discover.host == member;
    if (!has_director(state, service, member)) {
      if (discovers)
        watches.push_back({.service = service.name, .compose = service.discover.compose});
      continue;
    }
    DirectorWatch watch{
        .service = service.name, .kind = service.traffic.kind, .options = service.traffic.options};
    if (discovers) watch.compose = service.discover.compose;
    watch.followed = followed_at(state, service, member);
    if (watch.kind == kGatewayKind) watch.gateway = gateway_watch(state, service);
    if (const auto* order = maintenance_of(state, member); order && watch.kind == kGatewayKind) {
      watch.gateway.maintained_until = order->until;
      watch.gateway.leaves_within = host_drain_timeout(state, member);
    }
    watch.paused = is_service_paused(state, service.name);
    watch.losses_elsewhere = losses_elsewhere(state, service, member);
    watch.outlier = outlier_of(service);
    watch.hang_after = service.hang_after;
    if (state.level >= kGateNoDeadEnd)
      watch.given_up_after = std::max(service.hang_after, kHangsWithoutClient);
    watch.drain_timeout = drain_timeout_of(state, service);
    watch.diverts = diverts(state, service);
    watch.hung = hung_nodes_at(state, service, member);
    if (const Rollout* rollout = open_rollout(state, service.name); rollout != nullptr) {
      for (const ChangedNode& node : rollout->fresh) watch.fresh.insert(node.name);
      watch.compare = rollout->spec.verify;
    }
    for (const NodeSpec& spec : service.nodes) {
      watch.servers.emplace(spec.name, server_of(spec));
      if (state.level >= kGateRequestJudge)
        watch.versions[spec.name] = version_of(state, service, spec);
      const NodeState& node = state.nodes.at(spec.name);
      const bool bad = is_bad(node.verdict);
      const bool late = !bad && is_late(state, node);
      if (node.restarts > 0) watch.restarts.emplace(spec.name, node.restarts);
      if (bad) watch.bad.emplace(spec.name, node.cause);
      if (const auto fault = pending_matters(state, node)) watch.unfit.emplace(spec.name, *fault);
      if (awaits_restart_in_place(state, spec.name)) {
        watch.unfit.emplace(spec.name, Outcome::Pass);  // for the idle moment
        watch.closely = true;
      }
      if (state.level >= kGateSharedWork && (spec.host != member || has_several_parts(state, spec)))
        add_activity(spec.name, node, watch);
      if (late) watch.late.insert(spec.name);
      if (is_diverted_at(state, spec.name, member)) watch.diverted.insert(spec.name);
      watch.closely = watch.closely || bad || late || node.admin != Admin::InService ||
                      node.pending_hosts.contains(member);
    }
    watches.push_back(std::move(watch));
  }
  return watches;
}

}  // namespace fettle::core
