#include <algorithm>
#include <ranges>

#include "base/text.h"
#include "core/engine/revisions.h"
#include "core/health/troubles.h"
#include "core/repair/run_history.h"
#include "core/repair/run_steps.h"
#include "migration/upgrade.h"

namespace fettle::migration {
namespace {

std::unexpected<Error> contradiction(const std::string& what) {
  return fail(Code::Corrupt, "the state in this snapshot is damaged: " + printable(what));
}

Status check_open(const core::State& state, IncidentId id) {
  if (state.incidents.contains(id) && !state.incidents.at(id).resolved_at) return {};
  return contradiction("incident " + std::to_string(id.value) + " is in use, but not open");
}

core::Incident upgrade_incident(const format2::Incident& old) {
  core::Incident incident{.id = old.id,
                          .service = old.service,
                          .node = old.node,
                          .fault_class = old.fault_class.value,
                          .verdict = old.verdict.value,
                          .reason = old.reason,
                          .blocked_by = old.blocked_by,
                          .fault_at = old.fault_at,
                          .detected_at = old.detected_at,
                          .isolated_at = old.isolated_at,
                          .resolved_at = old.resolved_at,
                          .mttd_ms = old.mttd_ms,
                          .mttr_ms = old.mttr_ms,
                          .runs = old.runs,
                          .opened = old.opened,
                          .since = old.opened,
                          .turned = old.opened,
                          .falls = old.verdict.value == core::Verdict::Down ? 1U : 0U};
  for (const format2::Vote& vote : old.votes) {
    incident.votes.push_back({vote.observer, vote.opinion.value, vote.outcome.value, vote.age_ms});
  }
  for (const format2::TimelineEntry& entry : old.timeline) {
    incident.timeline.push_back({entry.at, entry.index, entry.what, entry.reason});
    if (entry.what == "incident.resolved") incident.ended = entry.reason;
  }
  return incident;
}

/// An incident that was alerted is not alerted again, and its end is.
void open_page(core::State& state, core::Incident& incident) {
  const bool critical = incident.node.empty() ? incident.service != core::kOwnService
                                              : incident.verdict == core::Verdict::Down;
  incident.page = incident.id;
  incident.told = {.severity = critical ? core::Severity::Critical : core::Severity::Warning,
                   .verdict = incident.verdict};
  incident.told_critical = critical;
  incident.told_at = incident.opened;
  incident.mender = core::Mender::Person;
  incident.firing = incident.alarms = 1;
  state.pages[incident.id] = {incident.id};
}

Status add_incidents(core::State& state, const format2::State& old) {
  for (const auto& [id, one] : old.incidents) {
    if (id != one.id || id.value >= state.next_incident) {
      return contradiction("incident " + std::to_string(id.value) + " has a wrong ID");
    }
    core::Incident& incident = state.incidents[id] = upgrade_incident(one);
    const bool routed = !state.spec.route.receiver.empty();
    if (one.alerted && !one.resolved_at && routed) open_page(state, incident);
  }
  return {};
}

core::NodeState upgrade_node(const format2::Node& old) {
  core::NodeState node{.service = old.service,
                       .watch_revision = old.watch_revision,
                       .observers = old.observers,
                       .verdict = old.verdict.value,
                       .cause = old.cause.value,
                       .cause_of = {.fault_class = old.cause_class.value},
                       .reason = old.reason,
                       .since = old.since,
                       .verdict_at = old.verdict_at,
                       .verdict_index = old.verdict_index,
                       .start_until = old.start_until,
                       .proven = old.verdict.value != core::Verdict::Unknown,
                       .watched_since = old.since,
                       .admin = old.admin.value,
                       .owner = old.owner.value,
                       .admin_since = old.admin_since,
                       .pending_hosts = old.pending_hosts,
                       .traffic_index = old.traffic_index,
                       .incident = old.incident,
                       .last_incident = old.incident,
                       .isolation_in_doubt = old.isolation_in_doubt,
                       .restoration_in_doubt = old.restoration_in_doubt,
                       .relapses = old.relapses,
                       .isolated_time = old.isolated_time,
                       .blind_since = old.blind_since};
  for (const auto& [fault_class, verdict] : old.classes) {
    node.answers[{.fault_class = fault_class.value}] = {
        .verdict = verdict.value,
        .cause = is_bad(verdict.value) ? node.cause : core::Outcome::Pass};
  }
  for (const auto& [host, hold] : old.holds) {
    node.holds[host] = {.process = hold.process, .found = hold.found.value, .set = hold.set.value};
  }
  return node;
}

Status add_node(core::State& state, const core::ServiceSpec& service, std::uint32_t place,
                const format2::State& old) {
  const core::NodeSpec& spec = service.nodes[place];
  const auto found = old.nodes.find(spec.name);
  if (found == old.nodes.end() || found->second.service != service.name) {
    return contradiction("the spec has the node " + spec.name + ", and the state has not");
  }
  core::NodeState& node = state.nodes[spec.name] = upgrade_node(found->second);
  node.place = place;
  node.role = spec.role;
  const bool down = node.verdict == core::Verdict::Down;
  if (down) {
    core::PanicWatch& panic = state.panics[service.name];
    panic.downs[spec.name] = node.verdict_at;
    panic.newest = std::max(panic.newest, node.verdict_at);
  }
  if (!node.incident) return {};
  FETTLE_CHECK(check_open(state, *node.incident));
  state.incidents.at(*node.incident).fallen = down;
  return {};
}

Status add_nodes(core::State& state, const format2::State& old) {
  for (const core::ServiceSpec& service : state.spec.services) {
    for (std::uint32_t place = 0; place < service.nodes.size(); ++place) {
      FETTLE_CHECK(add_node(state, service, place, old));
    }
  }
  if (state.nodes.size() != old.nodes.size()) return contradiction("a node is not in the spec");
  return {};
}

/// A panic had an incident of its service. That goes on as the service's outage, which ends when
/// no node is down.
Status add_panics(core::State& state, const format2::State& old) {
  for (const auto& [service, panic] : old.panics) {
    if (!panic.incident) continue;
    FETTLE_CHECK(check_open(state, *panic.incident));
    core::Incident& incident = state.incidents.at(*panic.incident);
    incident.severity = core::Severity::Critical;
    state.outages[service] = incident.id;
    core::PanicWatch& watch = state.panics[service];
    watch.on = watch.careful = true;
    watch.reason = incident.reason;
  }
  return {};
}

/// `key`: `blind/NODE`, `member/NAME`, `director/HOST/SERVICE` or `drift/HOST/NODE`.
Result<core::Concern> concern_of(const std::string& key) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(key, '/')) parts.emplace_back(part.begin(), part.end());
  if (parts.size() == 2 && parts[0] == "blind") {
    return core::Concern{.trouble = core::Trouble::Blind, .node = parts[1]};
  }
  if (parts.size() == 2 && parts[0] == "member") return core::about_member(parts[1]);
  if (parts.size() == 3 && parts[0] == "director") return core::about_director(parts[1], parts[2]);
  if (parts.size() == 3 && parts[0] == "drift") return core::about_restart(parts[1], parts[2]);
  return contradiction("an incident is about '" + key + "'");
}

Status add_troubles(core::State& state, const format2::State& old) {
  for (const auto& [key, id] : old.troubles) {
    FETTLE_CHECK(check_open(state, id));
    FETTLE_TRY(const core::Concern about, concern_of(key));
    state.troubles[about] = id;
  }
  return {};
}

core::Fence upgrade_fence(const format2::Fence& old) {
  return {.generation = old.generation, .term = old.term, .index = old.index};
}

void copy_progress(const format2::Step& old, core::StepProgress& step) {
  step.state = old.state.value;
  step.attempt = old.attempt;
  step.index = old.index;
  step.began = old.began;
  step.deadline = old.deadline;
  step.next_attempt = old.next_attempt;
  step.started_at = old.started_at;
  step.finished_at = old.finished_at;
  step.reason = old.reason;
  step.told = step.means.does == core::Does::Tell && step.state == core::StepState::Succeeded;
  for (const format2::Task& task : old.tasks) {
    const format2::TaskKey& key = task.key;
    step.tasks.push_back(
        {.host = task.host,
         .state = task.state.value,
         .result = task.result,
         .task = {.key = {key.generation, key.run, key.step, key.attempt, key.host},
                  .fence = upgrade_fence(task.fence),
                  .action = task.action,
                  .resource = task.resource,
                  .input = upgrade_options(task.input),
                  .deadline = old.deadline,
                  .idempotent = task.idempotent,
                  .reason = task.reason}});
  }
}

Result<core::Run> upgrade_run(core::Applying& applying, const format2::Run& old) {
  FETTLE_TRY(core::PlaybookSpec playbook, upgrade_playbook(old.playbook));
  core::Run run{.id = old.id,
                .playbook = playbook.name,
                .origin = playbook.origin,
                .revision = old.revision,
                .incident = old.incident,
                .service = old.service,
                .node = old.node,
                .mode = old.mode.value,
                .deliberate = old.by_person,
                .waivers = {.force = old.force},
                .hosts = old.hosts,
                .cancelled_by_person = old.cancelled_by_person,
                .state = old.state.value,
                .step = old.step,
                .cancelling = old.cancelling,
                .cancel_reason = old.cancel_reason,
                .reason = old.reason,
                .fence = upgrade_fence(old.fence),
                .started_at = old.started_at,
                .finished_at = old.finished_at,
                .finished = old.finished,
                .bound = {old.bound.begin(), old.bound.end()}};
  core::plan_steps(applying, run, std::move(playbook));
  const bool past_end = !is_over(run.state) && run.step >= run.steps.size();
  if (past_end || run.steps.size() != old.steps.size()) {
    return contradiction("run " + std::to_string(run.id.value) + " lacks a step of its playbook");
  }
  for (std::size_t i = 0; i < run.steps.size(); ++i) copy_progress(old.steps[i], run.steps[i]);
  return run;
}

Status add_runs(core::Applying& applying, const format2::State& old) {
  core::State& state = applying.state;
  for (const auto& [id, one] : old.runs) {
    if (id != one.id || id.value >= state.next_run) {
      return contradiction("run " + std::to_string(id.value) + " has a wrong ID");
    }
    FETTLE_TRY(state.runs[id], upgrade_run(applying, one));
    const core::Run& run = state.runs.at(id);
    core::keep_outcome(state, run);
    if (is_over(run.state)) continue;
    core::enter_run(state, run);
    if (!state.nodes.contains(run.node)) state.orphans.insert(id);
  }
  for (const auto& [playbook, failures] : old.failures) {
    for (const auto& [at, node] : failures) state.failures[playbook].push_back({at, node});
  }
  return {};
}

/// An alert's key is `CLUSTER/INCIDENT/firing/1`, the same with `resolved`, or that of a notice.
void add_outbox(core::State& state, const format2::State& old) {
  std::set<IncidentId> waiting;
  for (const auto& [key, one] : old.outbox) {  // `firing` sorts before `resolved`
    const bool of_page = key.ends_with("/firing/1") || key.ends_with("/resolved/1");
    const bool second = of_page && !waiting.insert(one.incident).second;
    core::Alert alert{.key = key,
                      .receiver = one.receiver,
                      .status = one.status.value,
                      .severity = one.severity.value,
                      .page = of_page ? std::optional(one.incident) : std::nullopt,
                      .text = one.text,
                      .runs = one.runs,
                      .at = one.at,
                      .due = second ? core::kNever : state.now};
    if (state.incidents.contains(one.incident)) alert.incidents = {one.incident};
    state.outbox[key] = std::move(alert);
  }
}

Status add_members(core::State& state, const format2::State& old) {
  for (const auto& [name, one] : old.members) {
    state.members[name] = {.name = name,
                           .zone = one.zone,
                           .incarnation = one.incarnation,
                           .version = one.version,
                           .role = one.role.value,
                           .allow = one.allow};
  }
  for (const auto& [name, one] : old.lost) {
    if (!state.members.contains(name)) return contradiction(name + " is lost, but no member");
    state.lost[name] = {.since = one.since, .at = one.at, .reason = one.reason};
  }
  return {};
}

/// What clients wrote. The command of an idempotency key was not stored, so a repeat of that key is
/// refused as reused: it is never applied twice.
void add_client_data(core::State& state, const format2::State& old) {
  state.kv = {.revision = old.kv.revision, .bytes = old.kv.bytes};
  for (const auto& [key, one] : old.kv.values) state.kv.values[key] = {one.first, one.second};
  for (const auto& [name, one] : old.leases) {
    state.leases[name] = {one.holder, one.duration, one.renewed, one.token};
  }
  for (const format2::Freeze& one : old.freezes) {
    state.freezes.push_back({one.service, one.until, one.wall_until, one.by, one.reason});
  }
  for (const auto& [key, one] : old.clients) {
    state.clients[key] = {one.ok, one.code.value, one.text, one.number, one.at};
  }
}

}  // namespace

Result<core::State> upgrade_state(const format2::State& old) {
  core::State state;  // g++ 12 wrongly warns of designated initializers here
  state.now = old.now;
  state.wall = old.wall;
  state.applied = old.applied;
  state.level = 1;
  state.generation = old.generation;
  state.cluster = old.cluster;
  state.next_run = old.next_run;
  state.next_incident = old.next_incident;
  state.revision = old.revision;
  state.joined = old.joined;
  // In that release `fettle apply` set the spec of a stand-alone member too. Its files may be out
  // of date, and must not replace the stored spec at the next start.
  state.had_peers = true;
  std::vector<core::Effect> effects;
  core::RingCache ring;
  core::Applying applying{.state = state, .index = old.applied, .effects = effects, .ring = ring};
  if (old.revision > 0) {
    FETTLE_TRY(state.spec, upgrade_spec(old.spec));
    core::keep_revision(applying, state.spec, "the migration from format 2");
  }
  FETTLE_CHECK(add_members(state, old));
  FETTLE_CHECK(add_incidents(state, old));
  FETTLE_CHECK(add_nodes(state, old));
  FETTLE_CHECK(add_panics(state, old));
  FETTLE_CHECK(add_troubles(state, old));
  FETTLE_CHECK(add_runs(applying, old));
  add_outbox(state, old);
  add_client_data(state, old);
  return state;
}

}  // namespace fettle::migration
