#include "api/views/views.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/views/diagnosis_view.h"
#include "api/views/diversion_view.h"
#include "api/views/drill_views.h"
#include "api/views/explanations.h"
#include "api/views/or_null.h"
#include "api/views/rollout_views.h"
#include "api/views/summary.h"
#include "api/views/unknown_servers.h"
#include "core/cluster/lease.h"
#include "core/health/history.h"
#include "core/health/outage_reports.h"
#include "core/health/serving.h"
#include "core/health/verdicts.h"
#include "core/model/urls.h"
#include "core/paging/alert_title.h"
#include "core/paging/incident_summary.h"
#include "core/planned/drills.h"
#include "core/planned/new_version.h"
#include "core/planned/rollouts.h"
#include "core/repair/diversions.h"
#include "core/repair/host_maintenance.h"
#include "core/repair/maintenance.h"
#include "core/repair/restarts.h"
#include "core/repair/stops/operator_stop.h"
#include "core/repair/trace.h"
#include "core/repair/weigh.h"
#include "core/state/hold.h"
#include "core/state/in_place.h"
#include "core/state/maintained_hosts.h"
#include "core/state/planned_facts.h"
#include "spec/advised_commands.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

/// The open incidents that the lists show.
std::size_t open_faults(const core::State& state) {
  std::size_t open = 0;
  for (const auto& [id, incident] : state.incidents) {
    if (!incident.resolved_at && core::listed_in_place_of(state, incident) == nullptr) ++open;
  }
  return open;
}

std::size_t open_incidents(const core::State& state) {
  std::size_t open = 0;
  for (const auto& [id, incident] : state.incidents) open += incident.resolved_at ? 0U : 1U;
  return open;
}

/// What Fettle does by itself for the service's nodes: `restart` only where it can.
std::string_view builtin_of(const core::State& state, const core::ServiceSpec& service) {
  if (service.builtin != core::BuiltIn::Restart) return to_string(service.builtin);
  const bool restarts = std::ranges::any_of(service.nodes, [&](const core::NodeSpec& node) {
    return !node.unit.empty() && core::can_restart(state, node.name);
  });
  return to_string(restarts ? core::BuiltIn::Restart : core::BuiltIn::Isolate);
}

std::string_view mode_of(const core::ServiceSpec& service) {
  return to_string(service.observes ? core::Mode::Observe : core::Mode::Enforce);
}

std::string shown_reason(const core::State& state, const core::NodeState& node) {
  if (node.stop) return core::operator_stop_in_words(state, node);
  return node.reason == core::kNoViewYet ? "waiting for the first check" : node.reason;
}

ordered_json stop_view(const core::NodeState& node) {
  if (!node.stop) return nullptr;
  return {{"by", node.stop->by},
          {"reason", node.stop->reason},
          {"since", to_string(node.stop->since)},
          {"until", node.stop->until ? ordered_json(to_string(*node.stop->until)) : nullptr}};
}

ordered_json node_brief(const core::State& state, const core::NodeSpec& spec) {
  const core::NodeState& node = state.nodes.at(spec.name);
  ordered_json view = {
      {"name", spec.name},
      {"address", to_string(spec.address)},
      {"role", to_string(spec.role == core::NodeRole::Leaving ? spec.role : node.role)},
      {"stands_for", node.stands_for},
      {"verdict", to_string(node.verdict)},
      {"admin", to_string(node.admin)},
      {"by_person", core::kept_out_by_person(node)},
      {"gets_traffic", core::gets_traffic(state, spec.name)},
      {"reason", shown_reason(state, node)},
      {"since", to_string(node.since)},
      {"stop", stop_view(node)}};
  add_diversion(view, state, spec.name);
  view["host"] = spec.host;
  add_unit(view, spec.unit);
  add_parts(view, state, spec);
  view["next_act"] = next_act_view(state, spec.name);
  return view;
}

}  // namespace

ordered_json members_view(const Snapshot& snapshot) {
  ordered_json list = ordered_json::array();
  for (const MemberStatus& member : snapshot.group.members) {
    list.push_back({{"name", member.name},
                    {"role", member.role},
                    {"zone", member.zone},
                    {"state", member.state},
                    {"rtt_ms", or_null(member.rtt_ms)},
                    {"version", member.version},
                    {"address", member.address}});
    if (!member.connects_from.empty()) list.back()["connects_from"] = member.connects_from;
    const auto lost = snapshot.state->lost.find(member.name);
    if (lost != snapshot.state->lost.end()) list.back()["lost_since"] = to_string(lost->second.at);
  }
  return list;
}

ordered_json group_view(const Snapshot& snapshot) {
  const GroupStatus& group = snapshot.group;
  const auto in_ms = [](core::Duration time) { return time / std::chrono::milliseconds(1); };
  return {{"members", members_view(snapshot)},
          {"leader", group.leader.empty() ? ordered_json(nullptr) : ordered_json(group.leader)},
          {"quorum_rtt_ms", or_null(group.quorum_rtt_ms)},
          {"timing",
           {{"election_timeout_ms", in_ms(group.election_timeout)},
            {"heartbeat_ms", in_ms(group.heartbeat)},
            {"from", group.timing_set ? "file" : "measured"}}}};
}

ordered_json services_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const core::ServiceSpec& service : state.spec.services) {
    ordered_json nodes = ordered_json::array();
    std::size_t healthy = 0;
    for (const core::NodeSpec& node : service.nodes) {
      nodes.push_back(node_brief(state, node));
      if (state.nodes.at(node.name).verdict == core::Verdict::Healthy) ++healthy;
    }
    list.push_back({{"name", service.name},
                    {"verdict", to_string(core::shown_verdict(state, service.name))},
                    {"outage", core::shown_outage(state, service.name)},
                    {"stopped", core::is_service_stopped(state, service)},
                    {"steered", !service.traffic.kind.empty()},
                    {"mode", mode_of(service)},
                    {"builtin", builtin_of(state, service)},
                    {"diverts", core::diverts(state, service)},
                    {"healthy", healthy},
                    {"serving", core::serving_of(state, service.name).serving},
                    {"total", service.nodes.size()},
                    {"nodes", std::move(nodes)},
                    {"summary", service_summary_view(state, service)}});
  }
  return list;
}

namespace {

/// What Fettle has to say of itself and its surroundings: the open incidents of its own service.
/// `critical`: only those that users may notice.
ordered_json problems_of(const core::State& state, bool critical = false) {
  ordered_json problems = ordered_json::array();
  for (const auto& [about, id] : state.troubles) {
    const core::Incident& incident = state.incidents.at(id);
    if (critical && incident.severity != core::Severity::Critical) continue;
    problems.push_back(spec::with_engine_names(state.spec, incident.reason));
  }
  return problems;
}

/// What the playbooks that only observe would have done so far.
ordered_json observing_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [playbook, seen] : state.observed) {
    list.push_back({{"playbook", playbook},
                    {"since", to_string(seen.since)},
                    {"times", seen.times},
                    {"in_vain", seen.in_vain}});
  }
  return list;
}

/// The open runs that go on with a person's word.
ordered_json awaiting_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [id, run] : state.runs) {
    if (core::is_over(run.state) || run.awaits == core::Awaits::Nothing) continue;
    list.push_back({{"id", id.value},
                    {"playbook", run.playbook},
                    {"node", run.node},
                    {"awaits", to_string(run.awaits)},
                    {"reason", run.reason}});
  }
  return list;
}

ordered_json maintained_hosts_view(const Snapshot& snapshot) {
  const core::State& state = *snapshot.state;
  ordered_json list = ordered_json::array();
  for (const auto& [host, order] : state.maintained) {
    std::vector<std::string> waits = core::maintenance_waits_for(state, host);
    if (!order.ended && snapshot.group.leader == host && !core::voters_beside(state, host).empty())
      waits.push_back(host + " still leads the cluster");
    list.push_back({{"host", host},
                    {"since", to_string(order.since)},
                    {"until", to_string(order.until)},
                    {"by", order.by},
                    {"reason", order.reason},
                    {"ended", order.ended},
                    {"nodes", order.nodes},
                    {"work_can_begin", !order.ended && waits.empty()},
                    {"waits_for", waits},
                    {"undrained", core::undrained_nodes(state, host)},
                    {"drain_timeout_ms", core::to_ms(core::host_drain_timeout(state, host))}});
  }
  return list;
}

}  // namespace

ordered_json status_view(const Snapshot& snapshot) {
  const core::State& state = *snapshot.state;
  ordered_json freezes = ordered_json::array();
  for (const core::FreezeState& freeze : state.freezes) {
    freezes.push_back({{"service", freeze.service},
                       {"until", to_string(freeze.wall_until)},
                       {"by", freeze.by},
                       {"reason", freeze.reason}});
  }
  ordered_json deaf = ordered_json::array();
  for (const auto& [receiver, trouble] : state.deaf) {
    deaf.push_back(
        {{"receiver", receiver}, {"since", to_string(trouble.since)}, {"reason", trouble.reason}});
  }
  std::vector<std::string> notes = snapshot.group.notes;
  for (const core::ServiceSpec& service : state.spec.services) {
    std::string unknown = unknown_servers_of(state, service);
    if (!unknown.empty()) notes.push_back(std::move(unknown));
  }
  const ordered_json leader =
      snapshot.group.leader.empty() ? ordered_json(nullptr) : ordered_json(snapshot.group.leader);
  return {{"cluster",
           {{"name", snapshot.group.cluster},
            {"generation", snapshot.group.generation},
            {"term", snapshot.group.term},
            {"leader", leader},
            {"commit_index", snapshot.group.commit_index},
            {"level", state.level},
            {"members", members_view(snapshot)}}},
          {"member", snapshot.group.self},
          {"services", services_view(state)},
          {"open_incidents", open_incidents(state)},
          {"open_faults", open_faults(state)},
          {"problems", problems_of(state)},
          {"critical", problems_of(state, true)},
          {"revision", state.revision},
          {"frozen", !state.freezes.empty()},
          {"freezes", std::move(freezes)},
          {"silences", silences_view(state)},
          {"maintenance", maintenance_view(state)},
          {"maintained_hosts", maintained_hosts_view(snapshot)},
          {"observing", observing_view(state)},
          {"awaiting", awaiting_view(state)},
          {"rollouts", open_rollouts_view(state)},
          {"drills", open_drills_view(state)},
          {"doubts", doubts_view(state)},
          {"undelivered", std::move(deaf)},
          {"notes", std::move(notes)}};
}

ordered_json node_view(const core::State& state, const std::string& name) {
  const core::NodeSpec* spec = core::spec_of(state, name);
  const core::NodeState& node = state.nodes.at(name);
  ordered_json view = node_brief(state, *spec);
  view["service"] = node.service;
  view["server"] = spec->server;
  view["zone"] = spec->zone;
  view["observers"] = node.observers;
  view["work_planned"] = state.nodes.at(name).work.has_value();
  view["work_can_begin"] = core::work_can_begin(state, name);
  view["only_node"] = state.level >= core::kGateStopTable && core::is_only_node(state, name);
  view["steered"] = !core::cuts_answers(state, name);
  view["stale"] = core::is_stale(state, node);
  ordered_json opinions = ordered_json::array();
  for (const auto& [observer, held] : node.opinions) {
    ordered_json classes = ordered_json::array();
    for (const core::ClassOpinion& c : held.classes) {
      classes.push_back({{"class", to_string(c.question.fault_class)},
                         {"from", to_string(c.question.from)},
                         {"opinion", to_string(c.grade)},
                         {"outcome", to_string(c.outcome)}});
    }
    opinions.push_back(
        {{"observer", observer}, {"at", to_string(held.wall_at)}, {"classes", std::move(classes)}});
  }
  view["opinions"] = std::move(opinions);
  view["incident"] = node.incident ? ordered_json(node.incident->value) : ordered_json(nullptr);
  return view;
}

namespace {

std::vector<core::Hold> person_holds(const core::State& state, const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  if (const core::Rollout* rollout = core::kept_out_by_rollout(state, name); rollout != nullptr) {
    return {{core::Rule::Person, "the rollout " + rollout->spec.name +
                                     " keeps it out: it has the new version, which was worse. To "
                                     "take that back: fettle rollout abort " +
                                     rollout->spec.name}};
  }
  if (node.work && !node.work->left) {
    return {{core::Rule::Person, node.work->reason + " takes it out as soon as the limits allow it",
             node.work->until}};
  }
  if (node.stop) return {{core::Rule::Person, "`fettle stop` is in force"}};
  if (node.intended_stop)
    return {{core::Rule::Person, "it was stopped as intended, so nobody is alerted"}};
  if (node.work && node.work->of_host)
    return {{core::Rule::Person, node.work->reason + ": it ends with that host's maintenance"}};
  if (node.work && node.work->until_restored)
    return {{core::Rule::Person, node.work->reason + ": it lasts until `fettle restore`",
             node.work->until}};
  if (node.work) {
    return {{core::Rule::Person,
             node.work->reason + ": its traffic returns 10 seconds after it was restarted and "
                                 "responds, or by `fettle restore`",
             node.work->until}};
  }
  if (node.owner != core::Owner::Person) return {};
  if (node.out_by.value != 0) {
    return {{core::Rule::Person, "run " + std::to_string(node.out_by.value) +
                                     " has it out of traffic for planned work, and puts it back"}};
  }
  if (node.admin == core::Admin::InService) {
    return {{core::Rule::Person,
             "an operator put it back: Fettle acts on it again once it is healthy"}};
  }
  if (node.out_until != core::kNever) {
    return {{core::Rule::Person, "an operator took it out of traffic for a while", node.out_until}};
  }
  return {{core::Rule::Person,
           "an operator took it out of traffic, and only an operator puts it back"}};
}

/// In words: who has the node out of traffic.
std::string kept_out_by(const core::State& state, const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  if (node.admin == core::Admin::InService) return "";
  const core::Rollout* rollout = core::kept_out_by_rollout(state, name);
  if (rollout != nullptr) return "the rollout " + rollout->spec.name;
  if (node.out_by.value != 0) return "run " + std::to_string(node.out_by.value);
  return node.owner == core::Owner::Person ? "a person" : "Fettle";
}

}  // namespace

ordered_json why_view(const core::State& state, const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  core::Plan plan = core::plan_for(state, name);
  if (const core::Rollout* rollout = core::open_rollout(state, node.service); rollout != nullptr) {
    plan.others.push_back("rollout " + rollout->spec.name + " " + core::stand_of(state, *rollout));
  }
  const core::Drill* drill = core::open_drill(state);
  if (drill != nullptr && drill->node == name) {
    plan.others.push_back("the drill " + drill->spec.name +
                          " broke it on purpose. To end that: fettle drill stop " +
                          drill->spec.name);
  }
  std::vector<core::Hold> holds = person_holds(state, name);
  for (const auto& intent : {plan.traffic, plan.repair}) {
    if (intent) holds.insert(holds.end(), intent->holds.begin(), intent->holds.end());
  }
  ordered_json blocks = ordered_json::array();
  std::set<std::string> said;  // one rule may hold back both the traffic and the repair
  for (const core::Hold& hold : holds) {
    if (!said.insert(hold.reason).second) continue;
    blocks.push_back({{"rule", to_string(hold.rule)},
                      {"reason", hold.reason},
                      {"until", wall_time_view(state, hold.until)},
                      {"meaning", meaning_of(hold.rule)}});
  }
  ordered_json open = ordered_json::array();
  for (const auto& [id, run] : state.runs) {
    if (core::concerns(run, name) || (run.node == name && state.open.contains(id)))
      open.push_back(run_view(run));
  }
  const std::optional<core::Intent>& wanted = plan.traffic ? plan.traffic : plan.repair;
  ordered_json would(nullptr);
  if (wanted) {
    ordered_json steps = ordered_json::array();
    for (const core::StepSpec& step : wanted->playbook.steps) steps.push_back(step.id);
    would = {{"playbook", wanted->playbook.name},
             {"mode", to_string(wanted->mode())},
             {"first_action", wanted->playbook.steps.front().action},
             {"steps", std::move(steps)},
             {"reason", wanted->reason}};
  }
  ordered_json view = {
      {"node", name},
      {"service", node.service},
      {"mode", mode_of(*core::find_service(state.spec, node.service))},
      {"verdict", to_string(node.verdict)},
      {"reason", shown_reason(state, node)},
      {"stop", stop_view(node)},
      {"admin", to_string(node.admin)},
      {"owner", to_string(node.owner)},
      {"kept_out_by", kept_out_by(state, name)},
      {"pending_hosts", node.pending_hosts},
      {"incident", node.incident ? ordered_json(node.incident->value) : ordered_json(nullptr)},
      {"diagnosis", diagnosis_view(state, node.service, name)},
      {"would", std::move(would)},
      {"blocked_by", std::move(blocks)},
      {"others", plan.others},
      {"unmet", plan.unmet},
      {"playbooks", core::trace_at(state, name, plan)},
      {"runs", std::move(open)},
      {"next_act", next_act_view(state, name)},
      {"activity", activity_view(state, name)},
      {"stop_guards", stop_guards_view(state, name)},
      {"hang_limit", hang_limit_view(state, name)},
      {"single_host", is_single_host(state)},
      {"summary", node_summary_view(state, name)}};
  add_diversion(view, state, name);
  const core::NodeSpec& spec = *core::spec_of(state, name);
  view["host"] = spec.host;
  add_unit(view, spec.unit);
  add_parts(view, state, spec);
  return view;
}

ordered_json nodes_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [name, node] : state.nodes) list.push_back(node_view(state, name));
  return list;
}

ordered_json silences_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [name, silence] : state.silences) {
    list.push_back({{"name", name},
                    {"until", to_string(silence.wall_until)},
                    {"by", silence.by},
                    {"reason", silence.reason}});
  }
  return list;
}

ordered_json maintenance_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const core::WindowSpec& window : state.spec.maintenance) {
    const auto open = state.windows.find(window.name);
    const bool is_open = open != state.windows.end();
    list.push_back({{"name", window.name},
                    {"nodes", window.nodes},
                    {"weekdays", window.weekdays},
                    {"times", window.times},
                    {"location", window.location},
                    {"until", is_open ? ordered_json(to_string(open->second.wall_until))
                                      : ordered_json(nullptr)}});
  }
  return list;
}

ordered_json leases_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [name, lease] : state.leases) {
    if (core::lease_free_at(lease) <= state.now) continue;
    const auto duration = std::chrono::duration_cast<std::chrono::milliseconds>(lease.duration);
    list.push_back({{"name", name},
                    {"holder", lease.holder},
                    {"token", lease.token},
                    {"duration_ms", duration.count()}});
  }
  return list;
}

ordered_json files_view(const std::vector<core::SourceFile>& files) {
  ordered_json list = ordered_json::array();
  for (const core::SourceFile& file : files) {
    list.push_back({{"name", file.name}, {"text", core::without_secrets(file.text)}});
  }
  return list;
}

ordered_json spec_view(const core::State& state) {
  return {{"revision", state.revision},
          {"files", files_view(state.spec.sources)},
          {"applied_at", state.revisions.empty() ? "" : to_string(state.revisions.back().at)},
          {"needs_apply", state.had_peers}};
}

ordered_json event_view(const core::Event& event) {
  ordered_json view = {{"id", std::to_string(event.index.value) + "." + std::to_string(event.n)},
                       {"at", to_string(event.at)},
                       {"kind", event.kind}};
  const auto add = [&view](const char* key, const std::string& value) {
    if (!value.empty()) view[key] = value;
  };
  add("service", event.service);
  add("node", event.node);
  if (event.incident) view["incident"] = event.incident->value;
  if (event.run) view["run"] = event.run->value;
  add("step", event.step);
  add("value", event.value);
  add("reason", event.reason);
  if (const auto& figures = event.measurement) {
    view["evidence"] = {{"of", to_string(figures->of)},
                        {"measured", figures->measured},
                        {"usual", figures->usual ? ordered_json(*figures->usual) : ordered_json()},
                        {"limit", figures->limit},
                        {"key", figures->key.empty() ? ordered_json() : ordered_json(figures->key)},
                        {"text", to_string(*figures)}};
  }
  return view;
}

ordered_json error_view(std::string_view code, const std::string& message,
                        const std::string& path) {
  return {{"error", {{"code", code}, {"message", message}, {"path", path}}}};
}

std::string text_of(const core::Alert& alert) {
  return (alert.unanswered > 0 ? "(repeat) " : "") + alert.text;
}

std::string webhook_body(const core::State& state, const core::Alert& alert, core::WallTime sent_at,
                         const std::function<Term(Index)>& term_at) {
  ordered_json incidents = ordered_json::array();
  for (const IncidentId id : alert.incidents) {
    const auto incident = state.incidents.find(id);
    if (incident == state.incidents.end()) continue;
    incidents.push_back(incident_view(incident->second));
    incidents.back()["diagnosis"] = diagnosis_view(state, incident->second);
  }
  ordered_json runs = ordered_json::array();
  for (const RunId id : alert.runs) {
    const auto run = state.runs.find(id);
    if (run == state.runs.end()) continue;
    core::Run told = run->second;
    if (term_at) told.fence.term = term_at(told.fence.index);
    runs.push_back(run_view(told));
  }
  return dump({{"version", 1},
               {"key", alert.key},
               {"status", to_string(alert.status)},
               {"severity", to_string(alert.severity)},
               {"cluster", state.cluster},
               {"incidents", std::move(incidents)},
               {"runs", std::move(runs)},
               {"title", spec::with_up_host(state.spec, core::title_of(state, alert))},
               {"text", text_of(alert)},
               {"sent_at", to_string(sent_at)}});
}

std::string dump(const ordered_json& value) {
  return value.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace fettle::api
