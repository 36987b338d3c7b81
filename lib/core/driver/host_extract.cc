#include "core/driver/host_extract.h"

#include <algorithm>
#include <utility>

#include "core/health/director_hosts.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/model/playbook_traits.h"
#include "core/repair/node_version.h"
#include "core/state/codec.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace host_extract {
namespace {

/// Marks the revision of a watch that has other probes than the cluster assigned to the host.
constexpr std::uint64_t kOwnRevision = std::uint64_t{1} << 62U;

bool lists(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::find(names, name) != names.end();
}

/// Empty: its host may restart the node, as far as the engine's usual rules allow.
std::string why_left_alone(const State& state, const NodeSpec& spec) {
  const NodeState& node = state.nodes.at(spec.name);
  if (needs_more_than_restart(node)) return "its GPU needs more than a restart";
  if (state.on_its_own) return "";  // its runs are the host's own
  if (state.level < kGateOwnRepair) return "the cluster's engine level is too low";
  if (!spec.parts.empty()) return "it has several parts";
  if (node.work || node.owner == Owner::Person) return "an operator is working on it";
  if (node.halted) return "a playbook or a run has stopped it";
  if (open_rollout(state, node.service) != nullptr || may_be_of_version(state, spec.name))
    return "a rollout is open";
  if (is_drilled(state, spec.name)) return "a drill is open";
  const std::set<RunId>& runs = ids_at(state, spec.name);
  return runs.empty() ? "" : "run " + std::to_string(runs.begin()->value) + " is open";
}

/// What the back-off and the limits of restarts need of the node's newest incident.
std::optional<Incident> restart_history(const State& state, const NodeState& node) {
  if (!node.last_incident || !state.incidents.contains(*node.last_incident)) return std::nullopt;
  const Incident& whole = state.incidents.at(*node.last_incident);
  return Incident{.id = whole.id,
                  .service = whole.service,
                  .node = whole.node,
                  .verdict = whole.verdict,
                  .reason = whole.reason,
                  .fault_at = whole.fault_at,
                  .detected_at = whole.detected_at,
                  .resolved_at = whole.resolved_at,
                  .mttd_ms = whole.mttd_ms,
                  .restarts = whole.restarts,
                  .own_restarts = whole.own_restarts,
                  .tried = whole.tried,
                  .opened = whole.opened,
                  .since = whole.since,
                  .turned = whole.turned,
                  .relapse_until = whole.relapse_until,
                  .falls = whole.falls,
                  .fallen = whole.fallen,
                  .planned = whole.planned};
}

NodeState without_verdict(const NodeState& node) {
  return {.service = node.service,
          .role = node.role,
          .version = node.version,
          .reason = "this host has no result yet",
          .since = node.since,
          .proven = node.proven,
          .canary_passed = node.canary_passed,
          .watched_since = node.watched_since,
          .admin = node.admin,
          .owner = node.owner,
          .admin_since = node.admin_since,
          .restarts = node.restarts};
}

void add_lost_member(State& extract, const std::string& name) {
  if (name.empty() || !extract.members.try_emplace(name, MemberFacts{.name = name}).second) return;
  extract.lost[name] = {.since = extract.now, .at = extract.wall};
}

/// Only what decides whether it takes the place of the built-in restart.
PlaybookSpec outline_of(PlaybookSpec playbook) {
  for (StepSpec& step : playbook.steps) {
    Declared act{.means = step.declared.means};
    if (step.declared.what == Uses::Unit) act = step.declared;
    step = {.id = step.id, .action = step.action, .declared = act, .node = step.node};
  }
  return playbook;
}

State without_nodes(const State& state, const std::string& host, Time now) {
  State extract{.now = std::max(now, state.now),
                .wall = state.wall,
                .applied = state.applied,
                .level = std::max(state.level, kGateOwnRepair),
                .generation = state.generation,
                .cluster = state.cluster,
                .next_run = state.next_run,
                .next_incident = state.next_incident,
                .revision = state.revision,
                .freezes = state.freezes,
                .windows = state.windows,
                .canary_deaths = state.canary_deaths,
                .on_its_own = state.on_its_own.value_or(OnItsOwn{.host = host})};
  MemberFacts& own = extract.members[host] = {.name = host};
  if (state.members.contains(host)) own.allow = state.members.at(host).allow;
  extract.spec.own = state.spec.own;
  extract.spec.maintenance = state.spec.maintenance;
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    const bool runs_beside = playbook.cooperative && is_passive(playbook);
    if (playbook.trigger.verdict == Trigger::Down && playbook.mode != Mode::Observe && !runs_beside)
      extract.spec.playbooks.push_back(outline_of(playbook));
  }
  return extract;
}

/// Without its nodes, and with everything turned off that needs a leader.
ServiceSpec reduced(ServiceSpec service, std::vector<std::string> balancer_hosts) {
  service.nodes.clear();
  service.traffic.hosts = std::move(balancer_hosts);
  service.traffic.end_hung_requests = false;
  service.divert = Divert::Off;
  service.agreement = Agreement::Off;
  service.restart_slow = false;
  service.discover = {};
  service.slo = {};
  return service;
}

/// Appends the node to the extract's last service, with the host as its only observer.
NodeState& append_node(State& extract, const NodeSpec& spec, NodeState node) {
  const std::string& host = extract.on_its_own.value().host;
  ServiceSpec& service = extract.spec.services.back();
  node.place = static_cast<std::uint32_t>(service.nodes.size());
  node.observers = {host};
  service.nodes.push_back(spec);
  return extract.nodes[spec.name] = std::move(node);
}

void add_node(State& extract, const State& state, const ServiceSpec& service,
              const NodeSpec& spec) {
  OnItsOwn& own = extract.on_its_own.value();
  std::vector<ServiceSpec>& services = extract.spec.services;
  if (services.empty() || services.back().name != service.name) {
    services.push_back(service);
    if (!lists(service.traffic.hosts, own.host)) services.back().traffic.options.clear();
    for (const std::string& other : service.traffic.hosts) add_lost_member(extract, other);
  }
  add_lost_member(extract, spec.host);
  if (has_several_parts(state, spec)) {
    for (const PartSpec& part : spec.parts) add_lost_member(extract, part.host);
  }
  const NodeState& known = state.nodes.at(spec.name);
  NodeState& node = append_node(extract, spec, without_verdict(known));
  node.watch_revision = watch_revision_of(state, spec.name, own.host);
  if (!lists(known.observers, own.host)) node.watch_revision |= kOwnRevision;
  for (const auto& [from, members] : known.on_site) {
    if (lists(members, own.host)) node.on_site[from] = {own.host};
  }
  if (known.pending_hosts.contains(own.host)) node.pending_hosts = {own.host};
  if (spec.host != own.host) return;
  node.on_site[From::Host] = {own.host};
  node.start = known.start;
  node.start_until = known.start_until;
  node.planned_stop = known.planned_stop;
  if (const auto history = restart_history(state, known)) {
    extract.incidents[history->id] = *history;
    node.incident = known.incident;
    node.last_incident = known.last_incident;
  }
  if (std::string why = why_left_alone(state, spec); !why.empty())
    own.left_alone[spec.name] = std::move(why);
}

/// Calls `visit` with each entry of `by_host` whose host runs the node or observes it.
template <typename ByHost, typename Visit>
void for_hosts_of(const State& state, const NodeSpec& spec, ByHost& by_host, Visit visit) {
  const bool stands_alone = state.members.size() == 1 && !state.on_its_own;
  if (spec.role == NodeRole::Leaving || stands_alone) return;
  const auto visit_host = [&](const std::string& host) {
    const auto found = by_host.find(host);
    if (found != by_host.end() && state.members.contains(host)) visit(host, found->second);
  };
  visit_host(spec.host);
  for (const std::string& observer : state.nodes.at(spec.name).observers) {
    if (observer != spec.host) visit_host(observer);
  }
}

std::uint64_t node_digest(const State& state, const NodeSpec& spec, const std::string& host,
                          std::uint64_t before) {
  const NodeState& node = state.nodes.at(spec.name);
  Writer writer;
  writer(before, spec.name, watch_revision_of(state, spec.name, host), node.role, node.proven,
         node.canary_passed, node.admin, node.owner, node.restarts);
  // The indexes show a state that came and went, which another voter may have sent.
  if (spec.host == host) {
    writer(node.start, node.start_until, node.planned_stop, restart_history(state, node),
           why_left_alone(state, spec), node.traffic_index, node.verdict_index);
  }
  return stable_hash(writer.take());
}

}  // namespace
}  // namespace host_extract

std::map<std::string, State> extracts_for(const State& state, const std::set<std::string>& hosts,
                                          Time now) {
  std::map<std::string, State> extracts;
  std::map<std::string, std::size_t> others;
  for (const std::string& host : hosts)
    extracts[host] = host_extract::without_nodes(state, host, now);
  for (const ServiceSpec& whole : state.spec.services) {
    const ServiceSpec service = host_extract::reduced(whole, director_hosts(state, whole));
    for (const NodeSpec& spec : whole.nodes) {
      host_extract::for_hosts_of(state, spec, extracts, [&](const auto& host, State& extract) {
        if (spec.host == host || ++others[host] <= kExtractOtherNodesMax)
          host_extract::add_node(extract, state, service, spec);
      });
    }
  }
  return extracts;
}

std::map<std::string, std::uint64_t> extract_digests(const State& state,
                                                     const std::set<std::string>& hosts) {
  Writer writer;
  writer(state.level, state.generation, state.revision, state.freezes, state.windows,
         state.canary_deaths);
  for (const ServiceSpec& service : state.spec.services) writer(director_hosts(state, service));
  const std::uint64_t common = stable_hash(writer.take());
  std::map<std::string, std::uint64_t> digests;
  for (const std::string& host : hosts) {
    digests[host] = common;
    if (state.members.contains(host))
      digests[host] ^= stable_hash(encode(state.members.at(host).allow));
  }
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& spec : service.nodes) {
      host_extract::for_hosts_of(state, spec, digests, [&](const auto& host, auto& digest) {
        digest = host_extract::node_digest(state, spec, host, digest);
      });
    }
  }
  return digests;
}

}  // namespace fettle::core
