#include "core/repair/attempts.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/health/host_reports.h"
#include "core/health/liveness.h"
#include "core/model/allow.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"
#include "core/model/urls.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/next/without_leader.h"
#include "core/repair/parts.h"
#include "core/repair/playbook_values.h"
#include "core/repair/refusals.h"
#include "core/repair/runs.h"
#include "core/repair/stops/may_stop.h"
#include "core/repair/stops/slow_stop.h"
#include "core/repair/traffic.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The longest pause between two tries to take a dead node out of traffic.
constexpr Duration kDeadAgain = std::chrono::seconds(1);

/// One host's share of an attempt.
struct Share {
  std::string host;  // a lost one has no part in the attempt
  std::string resource;
  Options input;
};

std::unexpected<Error> host_dead(const std::string& host) {
  return fail(Code::Unreachable, "host_dead: " + host + " is lost");
}

/// A director host that is lost, or no member, is absent at once: what it misses is left pending
/// for its return.
TaskState first_state(const State& state, const std::string& host) {
  return is_live(state, host) ? TaskState::Open : TaskState::Unreachable;
}

Result<std::vector<Share>> director_shares(const Applying& ap, const Run& run,
                                           const ServiceSpec& service, const NodeSpec& spec) {
  auto hosts = director_hosts(ap.state, service);
  if (!run.hosts.empty()) {  // and the spec may have taken the director from them since
    std::erase_if(hosts, [&](const std::string& host) {
      return std::ranges::find(run.hosts, host) == run.hosts.end();
    });
    if (hosts.empty())
      return fail(Code::NotFound, run.hosts.front() + " is no load balancer any more");
  }
  if (hosts.empty()) {
    return fail(Code::Refused, "no member's allow-list holds " + service.traffic.place);
  }
  const auto lost = [&](const std::string& host) { return !is_live(ap.state, host); };
  if (std::ranges::all_of(hosts, lost)) return host_dead(hosts.front());
  std::vector<Share> shares;
  for (const std::string& host : hosts) {
    Options input = traffic_input(ap.state, service, spec, host);
    std::string resource = traffic_resource(service, input);
    shares.push_back({host, std::move(resource), std::move(input)});
  }
  return shares;
}

/// The step's input with its templates filled in.
Result<Options> filled(const Options& input, const Lookup& lookup) {
  Options whole = input;
  for (auto& [name, option] : whole) {
    if (auto* text = std::get_if<std::string>(&option)) {
      FETTLE_TRY(*text, fill(*text, lookup));
    } else if (auto* list = std::get_if<std::vector<std::string>>(&option)) {
      for (std::string& item : *list) {
        FETTLE_TRY(item, fill(item, lookup));
      }
    } else if (auto* texts = std::get_if<Texts>(&option)) {
      for (auto& [key, value] : *texts) {
        FETTLE_TRY(value, fill(value, lookup));
      }
    }
  }
  return whole;
}

/// The address is a node's, or a receiver's: without a list of its own a host may ask those.
bool is_in_spec(const Spec& spec, const Address& at) {
  const bool node = std::ranges::any_of(spec.services, [&](const ServiceSpec& service) {
    return std::ranges::find(service.nodes, at, &NodeSpec::address) != service.nodes.end();
  });
  return node || std::ranges::any_of(spec.receivers, [&](const ReceiverSpec& receiver) {
           const auto url = parts_of_url(text_option(receiver.options, "url"));
           return url && url->at == at;
         });
}

/// An earlier step of the run has stopped the node's unit: nobody else did.
bool run_stopped(const State& state, const Run& run, const std::string& unit) {
  const std::string& node = run.steps[run.step].node;
  for (std::uint32_t i = 0; i < run.step; ++i) {
    const StepProgress& step = run.steps[i];
    const Declared& act = playbook_of(state, run).steps[i].declared;
    const bool same = act.uses.empty() || act.uses == unit;
    const bool refused =
        std::ranges::count(step.tasks, TaskState::Refused, &TaskProgress::state) > 0;
    const bool stops = act.what == Uses::Unit && act.means.lowers && step.attempt > 0 && !refused;
    if (stops && same && step.node == node) return true;
  }
  return false;
}

/// The host spares a process that began after this time, or a few seconds before it, since a
/// supervisor may have replaced the faulty one. The present process is known to be the faulty one
/// if its host has found it hung, or if it has served and was there before the fault. Then only a
/// later one is spared, however soon after its start it has failed.
Time replaced_after(const State& state, const Incident& incident) {
  constexpr Duration kClearlyLater = std::chrono::seconds(10);
  const NodeState& node = state.nodes.at(incident.node);
  const Time began = fault_began(state, incident);
  const Time later = node.start.began + kClearlyLater;
  // Just after a start, the verdict may still be that of the process before.
  const bool is_faulty = (has_idle_processes(node) && later <= state.now) ||
                         (node.start.served && node.start.began <= began);
  return state.level >= kGateAssessment && is_faulty ? std::max(began, later) : began;
}

/// What a host needs to know to act on a unit. The node's own listens at its address; one part of
/// several only once all of them have started.
void add_unit(const Applying& ap, const Run& run, const NodeSpec& spec, const std::string& unit,
              Options& input) {
  const StepProgress& step = run.steps[run.step];
  const PartAct* part = part_act(step);
  input["unit"] = unit;
  choose_kill_after(ap.state, run, unit, input);
  const bool listens =
      part == nullptr || (step.means.does == Does::Explain &&
                          (part->host == spec.host || ap.state.level < kGateParts));
  if (unit == spec.unit && listens) input["node_address"] = to_string(spec.address);
  if (spec.follows_container) input["follows_container"] = true;
  input["by_person"] = passes_host_guards(ap.state, run);
  // Then Fettle itself may have stopped it.
  input["again"] = step.attempt > step.act || step.halted_until.ns != 0 ||
                   ap.state.nodes.at(spec.name).halted || run_stopped(ap.state, run, unit);
  adapt_runner_attempt(step, input);
  if (part != nullptr) {
    input["round"] = std::string(to_string(part->round));
    input["gpus"] = part->gpus;
  }
  const auto& node = ap.state.nodes.at(spec.name);
  if (ap.state.level >= kGateOwnRepair && step.means.does == Does::Restart && part == nullptr &&
      unit == spec.unit && node.start.life != 0)
    input[kReplaces] = static_cast<std::int64_t>(node.start.life);
  if (run.planned && !passes_host_guards(ap.state, run)) {
    input["lifts_start_limit"] = true;
    return;  // the node serves, so a process that is younger than its incident is replaced too
  }
  if (!node.incident) return;
  const Incident& incident = ap.state.incidents.at(*node.incident);
  if (node.start.hangs) input["start_hangs"] = true;
  if (ap.state.level >= kGateKeepTrying && run.origin == Origin::Repair) {
    input["lifts_start_limit"] = ap.service(node.service)->keep_trying;
    input["awaits_supervisor"] = failed_restarts(incident) > 0;
  }
  // As it will be at the deadline, which the host knows: an order may come late.
  input["fault_age"] =
      ap.state.now + attempt_length(ap.state, run, input) - replaced_after(ap.state, incident);
}

Result<std::vector<Share>> member_shares(const Applying& ap, const Run& run, const StepSpec& step,
                                         const NodeSpec& spec) {
  const PartAct* part = part_act(run.steps[run.step]);
  const std::string& host = part != nullptr ? part->host : step.on.empty() ? spec.host : step.on;
  if (host.empty()) {
    return fail(Code::NotFound, "no host: " + spec.name + " names none, and neither does `on`");
  }
  const auto facts = ap.state.members.find(host);
  if (facts == ap.state.members.end()) {
    return fail(Code::NotFound, "no host: " + host + " is no member of this group");
  }
  if (!is_live(ap.state, host)) return host_dead(host);
  const bool other = spec.name != run.node;  // its texts speak of that one
  const Lookup lookup = other ? look_up(ap.state, spec.name, &run) : lookup_in(run.bound);
  FETTLE_TRY(Options input, filled(step.input, lookup));
  if (ap.state.level >= kGateTriggers && input.contains("body")) {
    const std::string body = text_option(step.input, "body");
    Texts headers = texts_option(input, "headers");
    if (is_json_body(body, "")) headers.emplace("content-type", "application/json");
    input["headers"] = headers;
    FETTLE_TRY(input["body"], fill_body(body, headers["content-type"], lookup));
  }
  if (wants_output(ap.state, run)) input[kWantsOutput] = true;
  if (ap.state.level >= kGateTriggers) FETTLE_CHECK(check_input_allowed(facts->second, input));
  Declared act = step.declared;
  if (act.what == Uses::Unit) {
    if (act.uses.empty()) act.uses = part != nullptr ? part->unit : spec.unit;
    if (act.uses.empty()) return fail(Code::NotFound, spec.name + " has no `unit` in the spec");
    add_unit(ap, run, spec, act.uses, input);
    add_part_input(ap.state, run.steps[run.step], input);
  }
  if (act.what == Uses::Url) {
    FETTLE_CHECK(check_url(ap.state.spec, facts->second, input));
  } else {
    FETTLE_CHECK(check_allowed(facts->second, act));
  }
  input["node"] = spec.name;
  input["service"] = ap.state.nodes.at(spec.name).service;
  input["step"] = step.id;
  // A drill's fault can be ended while a repair works on the node: the two wait for no common lock.
  const std::string kind = run.beside                              ? run.playbook + ":"
                           : is_of_drill(step.declared.means.does) ? "drill:"
                                                                   : "node:";
  return std::vector<Share>{{host, kind + spec.name, std::move(input)}};
}

}  // namespace

Status check_allowed(const MemberFacts& host, const Declared& act) {
  const bool plain = act.what != Uses::Program || is_plain_path(act.uses);
  const auto missing = missing_entry(host.allow, act.allow, act.uses);
  if (act.allow.empty() || (plain && !missing)) return {};
  const auto [word, value] = missing.value_or(AllowEntry{act.allow, act.uses});
  return fail(Code::Refused,
              "the allow-list of " + host.name + " (allow." + word + ") does not hold " + value);
}

Status begin_attempt(Applying& ap, Run& run) {
  StepProgress& step = run.steps[run.step];
  const StepSpec& spec = playbook_of(ap.state, run).steps[run.step];
  const NodeSpec* node_spec = ap.node_spec(step.node);
  const ServiceSpec* service =
      node_spec == nullptr ? nullptr : ap.service(ap.state.nodes.at(step.node).service);
  if (service == nullptr) {
    return fail(Code::NotFound, step.node + " is not in the spec any more");
  }
  if (step.attempt == 0) step.acts = acts_on(ap.state, *node_spec, spec);
  const bool at_directors = moves_traffic(step.means.does);
  FETTLE_TRY(std::vector<Share> shares, at_directors
                                            ? director_shares(ap, run, *service, *node_spec)
                                            : member_shares(ap, run, spec, *node_spec));
  if (at_directors) ap.state.nodes.at(step.node).traffic_index = ap.index;
  part_begins(ap, step);
  const Duration length = attempt_length(ap.state, run, shares.front().input);
  ++step.attempt;
  step.abandoned = false;
  note_start_order(ap, run);
  step.state = StepState::Running;
  step.index = ap.index;
  step.deadline = ap.state.now + length;
  step.reason = run.reason;
  step.queued_until = kNever;
  step.slow_stop_at = slow_stop_due(ap.state, run);
  step.tasks.clear();
  run.state = RunState::Running;
  run.fence = {ap.state.generation, Term{}, ap.index};
  for (Share& share : shares) {
    Task task;
    task.key = {ap.state.generation, run.id, run.step, step.attempt, share.host};
    task.fence = run.fence;
    task.action = spec.action;
    task.input = std::move(share.input);
    task.resource = std::move(share.resource);
    task.deadline = step.deadline;
    task.idempotent = step.means.idempotent;
    task.reason = run.reason;
    const TaskState first = first_state(ap.state, share.host);
    if (first == TaskState::Open) ap.effects.emplace_back(effect::Perform{task});
    step.tasks.push_back({.host = share.host,
                          .state = first,
                          .result = first == TaskState::Open ? "" : "host_dead",
                          .task = std::move(task)});
  }
  return {};
}

bool expire_tasks(Applying& ap, Run& run) {
  StepProgress& step = run.steps[run.step];
  if (ap.state.now < step.deadline + kTaskMargin) return false;
  for (TaskProgress& task : step.tasks) {
    if (task.state != TaskState::Open) continue;
    task.state = TaskState::Expired;
    task.result = "no response from " + task.host + " by its deadline";
  }
  return true;
}

TaskProgress* open_task(Run& run, const TaskKey& key) {
  if (is_over(run.state) || key.step != run.step || run.step >= run.steps.size()) return nullptr;
  StepProgress& step = run.steps[run.step];
  if (key.attempt != step.attempt) return nullptr;
  for (TaskProgress& task : step.tasks) {
    if (task.host == key.host && task.state == TaskState::Open) return &task;
  }
  return nullptr;
}

bool was_asked(const State& state, const TaskKey& key) {
  const auto run = state.runs.find(key.run);
  if (run == state.runs.end() || key.step >= run->second.steps.size()) return false;
  const StepProgress& step = run->second.steps[key.step];
  if (key.attempt == 0 || key.attempt > step.attempt) return false;
  const auto task = std::ranges::find(step.tasks, key.host, &TaskProgress::host);
  return task != step.tasks.end() && task->task.key.generation == key.generation;
}

Duration retries_after(const State& state, const Run& run, const RetryPolicy& retry) {
  const StepProgress& step = run.steps[run.step];
  const Duration delay = retry_delay(retry, step.attempt);
  const auto node = state.nodes.find(step.node);
  const bool dead = step.means.does == Does::TakeOut && node != state.nodes.end() &&
                    node->second.verdict == Verdict::Down;
  return dead ? std::min(delay, kDeadAgain) : delay;
}

AttemptEnd judge_attempt(const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const bool at_directors = moves_traffic(step.means.does);
  AttemptEnd end{.ok = true};
  std::size_t done = 0;
  for (const TaskProgress& task : step.tasks) {
    if (!end.reason.empty()) end.reason += "; ";
    end.reason +=
        task.host + ": " + (task.result.empty() ? std::string(to_string(task.state)) : task.result);
    if (task.state == TaskState::Done) ++done;
    const bool absent = task.state == TaskState::Expired || task.state == TaskState::Unreachable;
    if (absent) end.absent.push_back(task.host);
    if (task.state != TaskState::Done && !(absent && at_directors)) end.ok = false;
    if (task.state == TaskState::InDoubt || task.state == TaskState::Expired) end.in_doubt = true;
  }
  end.ok = end.ok && done > 0;
  end.in_doubt = !end.ok && (end.in_doubt || done > 0);
  if (step.abandoned && !end.ok) end.reason = step.reason;
  end.may_repeat = step.means.idempotent || !end.in_doubt;
  return end;
}

Status check_url(const Spec& spec, const MemberFacts& host, Options& input) {
  const std::string text = text_option(input, "url");
  const auto url = parts_of_url(text);
  if (!url) return fail(Code::Invalid, without_secrets(text) + " is not a valid URL");
  const bool in_spec = is_in_spec(spec, url->at);
  input["in_spec"] = in_spec;
  if (in_spec || host.allow.contains("http")) return {};
  return fail(Code::Refused, to_string(url->at) +
                                 " is neither a node nor a receiver of the spec: " + host.name +
                                 " may ask it only with `allow: {http: [RANGE]}`");
}

}  // namespace fettle::core
