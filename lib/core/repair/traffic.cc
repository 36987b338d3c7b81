#include "core/repair/traffic.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/health/troubles.h"
#include "core/repair/attempts.h"
#include "core/repair/limits.h"
#include "core/repair/maintenance.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/runs.h"
#include "core/repair/shares.h"
#include "core/repair/spec_files.h"
#include "core/repair/standby.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// Every director that confirmed had found the node out already: somebody else did that.
bool was_out_before(const NodeState& node, const Run& run) {
  bool any = false;
  for (const TaskProgress& task : run.steps[run.step].tasks) {
    const auto hold = node.holds.find(task.host);
    if (task.state != TaskState::Done || hold == node.holds.end()) continue;
    if (hold->second.found == ServerAdmin::Ready) return false;
    any = true;
  }
  return any;
}

void isolated(Applying& ap, const Run& run) {
  NodeState& node = ap.state.nodes.at(run.steps[run.step].node);
  const bool kept_out = node.admin != Admin::InService;  // re-asserted: it was out before
  if (!kept_out && is_planned_stop(node)) {
    node.relapses = 0;
  } else if (!kept_out && !is_stalled(node)) {  // a long response is no relapse
    const bool again =
        node.isolated_time.ns != 0 && ap.state.now - node.isolated_time < kRelapseWindow;
    node.relapses = again ? node.relapses + 1 : 0;
    node.isolated_time = ap.state.now;
  }
  const bool by_other = !kept_out && !node.isolation_in_doubt && was_out_before(node, run);
  node.isolation_in_doubt = node.restoration_in_doubt = false;
  if (node.incident) {
    Incident& incident = ap.state.incidents.at(*node.incident);
    if (!incident.isolated_at) incident.isolated_at = ap.state.wall;
    incident.blocked_by.clear();
  }
  const bool kept = node.owner == Owner::Person;  // re-asserted, not taken over
  if (run.deliberate) {
    node.out_until = run.out_for.count() > 0 ? ap.state.now + run.out_for : kNever;
  }
  set_admin(ap, run.steps[run.step].node, kept_out ? node.admin : Admin::Isolated,
            run.deliberate || kept || by_other ? Owner::Person : Owner::Fettle,
            by_other ? "external: it was out already" : run.steps[run.step].reason);
  if (by_other && node.from_copy && !run.deliberate) ask_who_isolated(ap, run.steps[run.step].node);
  if (!kept_out) node.out_by = run.planned && !by_other ? run.id : RunId{0};
}

/// A person who cancelled a return meant that one: not the one after the node's next fall.
void forget_cancelled_returns(Applying& ap, const std::string& name) {
  for (const RunId id : ids_at(ap.state, name)) {
    Run& run = ap.state.runs.at(id);
    const bool its = run.origin == Origin::Reflex && run.node == name;
    if (its && run.steps.front().means.does == Does::PutBack) run.cancelled_by_person = false;
  }
  const NodeState& node = ap.state.nodes.at(name);
  if (!node.incident) return;
  auto& tried = ap.state.incidents.at(*node.incident).tried;
  const auto returns = tried.find(own_name(Origin::Reflex, Does::PutBack));
  if (returns != tried.end()) returns->second.stopped.clear();
}

void restored(Applying& ap, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  NodeState& node = ap.state.nodes.at(step.node);
  forget_cancelled_returns(ap, step.node);
  node.isolation_in_doubt = node.restoration_in_doubt = false;
  set_admin(ap, step.node, Admin::InService, Owner::Nobody, step.reason);
  node.out_by = RunId{0};
  node.wanted_back = node.owed_return = false;
  if (node.role == NodeRole::Standby) took_over(ap, step.node, run);
}

/// The spec, which may have changed while an attempt was open, has a director of the service there.
bool steers(const Applying& ap, const std::string& host, const std::string& service) {
  const ServiceSpec* spec = ap.service(service);
  return spec != nullptr && has_director(ap.state, *spec, host);
}

/// The hosts that confirmed are in the wanted state; those out of reach must be brought there.
void update_pending(Applying& ap, const Run& run, const AttemptEnd& end) {
  const std::string& name = run.steps[run.step].node;
  NodeState& node = ap.state.nodes.at(name);
  for (const TaskProgress& task : run.steps[run.step].tasks) {
    if (task.state != TaskState::Done) continue;
    node.pending_hosts.erase(task.host);
    close_trouble(ap, about_restart(task.host, name),
                  name + " is in the wanted state again at " + task.host);
  }
  for (const std::string& host : end.absent) {
    if (!steers(ap, host, node.service)) continue;
    node.pending_hosts.insert(host);
    open_trouble(ap, about_director(host, node.service),
                 "the load balancer of " + node.service + " on " + host +
                     " is out of reach: " + name + " is not yet in the wanted state there");
  }
}

}  // namespace

Options traffic_input(const State& state, const ServiceSpec& service, const NodeSpec& spec,
                      const std::string& host) {
  const NodeState& node = state.nodes.at(spec.name);
  Options input = service.traffic.options;
  input["director"] = service.traffic.kind;
  input["node"] = spec.name;
  input["server"] = server_of(spec);
  const auto before = node.holds.find(host);
  if (before != node.holds.end()) {
    input["pid"] = before->second.process;
    input["found"] = std::string(to_string(before->second.found));
    input["set"] = std::string(to_string(before->second.set));
  }
  // A weight that somebody set by hand stays, unless a rollout needs another one.
  const std::uint32_t share = wanted_share(state, spec.name);
  if (share != kWholeShare || node.shares.contains(host)) input["share"] = std::int64_t{share};
  return input;
}

std::string traffic_resource(const ServiceSpec& service, const Options& input) {
  return service.traffic.kind + ":" + service.traffic.place + "/" + text_option(input, "server");
}

void remember_director(Applying& ap, const Run& run, const TaskProgress& task,
                       const TaskResult& result) {
  const StepProgress& step = run.steps[run.step];
  if (!moves_traffic(step.means.does) || task.state != TaskState::Done) return;
  const auto node = ap.state.nodes.find(step.node);
  if (node == ap.state.nodes.end()) return;  // it left the spec meanwhile
  auto& holds = node->second.holds;
  const auto found = server_admin_from(text_option(result.output, "found"));
  const auto set = server_admin_from(text_option(result.output, "set"));
  const std::string process = text_option(result.output, "pid");
  const bool other = text_option(task.task.input, "server") != server_of(*ap.node_spec(step.node));
  if (process.empty() || !set || other || !steers(ap, task.host, node->second.service)) {
    holds.erase(task.host);  // the next look at its director tells, if it ever has one again
    return;
  }
  const auto before = holds.find(task.host);
  const bool ours = before != holds.end() && before->second.process == process &&
                    before->second.set != ServerAdmin::Ready;
  holds[task.host] = {process, ours ? before->second.found : found.value_or(ServerAdmin::Ready),
                      *set};
  const auto share = std::uint32_t(integer_option(result.output, "share", 0));
  if (share == kWholeShare) node->second.shares.erase(task.host);
  if (share > 0 && share < kWholeShare) node->second.shares[task.host] = {process, share};
}

void settle_traffic(Applying& ap, const Run& run, const AttemptEnd& end) {
  const StepProgress& step = run.steps[run.step];
  const auto found = ap.state.nodes.find(step.node);
  if (!moves_traffic(step.means.does) || found == ap.state.nodes.end()) return;
  found->second.traffic_index = ap.index;
  if (step.node != run.node) ap.touched.insert(found->second.service);
  for (const TaskProgress& task : step.tasks) {
    const bool unknown = task.state == TaskState::InDoubt || task.state == TaskState::Expired;
    if (!unknown) continue;
    found->second.holds.erase(task.host);  // what it holds is not known any more
    if (task.task.input.contains("share")) found->second.shares[task.host] = {};
  }
  if (end.ok) update_pending(ap, run, end);
  if (step.means.does == Does::TakeOut) {
    if (end.ok) return isolated(ap, run);
    if (end.in_doubt) found->second.isolation_in_doubt = true;
    return;
  }
  if (end.ok) return restored(ap, run);
  // For a node in service nothing is in doubt: the next looks tell what its directors hold.
  const bool out = found->second.admin != Admin::InService;
  if (end.in_doubt && out) found->second.restoration_in_doubt = true;
}

bool is_returning(const State& state, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    if (step == nullptr || step->node != node || step->means.does != Does::PutBack) return false;
    return !attempt_is_closed(run) || (acts_at_once(run) && !run.cancelling);
  });
}

bool take_out_everywhere(NodeState& node) {
  bool any = false;
  for (const auto& [host, hold] : node.holds) {
    if (hold.set == ServerAdmin::Maint || hold.set == ServerAdmin::Drain) continue;
    node.pending_hosts.insert(host);
    any = true;
  }
  return any;
}

void hand_to_fettle(Applying& ap, const std::string& name, const std::string& why) {
  NodeState& node = ap.state.nodes.at(name);
  forget_cancelled_returns(ap, name);
  drop_work(ap, node);
  node.out_by = RunId{0};
  node.relapses = 0;
  set_admin(ap, name, Admin::Isolated, Owner::Fettle, why);
  ap.touched.insert(node.service);
}

void set_admin(Applying& ap, const std::string& name, Admin admin, Owner owner,
               const std::string& reason) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.admin == admin && node.owner == owner) return;
  node.admin = admin;
  node.owner = owner;
  if (owner != Owner::Person || admin == Admin::InService) node.out_until = kNever;
  node.admin_since = ap.state.wall;
  if (!kept_out_by_person(node) || node.work) close_who_isolated(ap, name);
  if (node.incident) {
    note(ap, *node.incident, "node.admin_changed",
         std::string(to_string(admin)) + (reason.empty() ? "" : ": " + reason));
  }
  ap.happened({.kind = "node.admin_changed",
               .service = node.service,
               .node = name,
               .incident = node.incident,
               .value = std::string(to_string(admin)),
               .reason = reason});
}

}  // namespace fettle::core
