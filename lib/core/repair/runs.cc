#include "core/repair/runs.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/incidents.h"
#include "core/health/observed.h"
#include "core/model/allow.h"
#include "core/model/playbook_traits.h"
#include "core/model/spec_keys.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"
#include "core/paging/run_notices.h"
#include "core/repair/attempts.h"
#include "core/repair/failures.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/parts.h"
#include "core/repair/planned_playbooks.h"
#include "core/repair/playbook_values.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"
#include "core/repair/run_steps.h"
#include "core/repair/rungs.h"
#include "core/repair/standby.h"
#include "core/repair/stops/intended_stop.h"
#include "core/repair/stops/operator_stop.h"
#include "core/repair/traffic.h"
#include "core/repair/waits.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

void tell(Applying& ap, const Run& run, std::string kind, std::string value, std::string reason) {
  if (run.incident)
    note(ap, *run.incident, kind,
         "run " + std::to_string(run.id.value) + " (" + run.playbook +
             "): " + (reason.empty() ? value : reason));
  ap.happened({.kind = std::move(kind),
               .service = run.service,
               .node = run.node,
               .incident = run.incident,
               .run = run.id,
               .step = run.step < run.steps.size() ? run.steps[run.step].id : "",
               .value = std::move(value),
               .reason = std::move(reason)});
}

void finish_run(Applying& ap, Run& run, RunState state, std::string reason) {
  finish_operator_stop(ap, run, state);
  for (const StepProgress& step : run.steps) {
    if (run.planned) open_after_restart(ap, step.node, true);
    end_start_order(ap, run, step.node);
  }
  run.state = state;
  run.finished_at = ap.state.wall;
  run.finished = ap.state.now;
  run.reason = reason;
  for (StepProgress& step : run.steps) {
    if (step.state == StepState::Pending) step.state = StepState::Skipped;
    if (step.state == StepState::Running || step.state == StepState::Waiting) {
      step.state = StepState::Cancelled;
    }
  }
  leave_run(ap.state, run);
  if (state == RunState::Cancelled) note_cut_short(ap.state, run);
  if (state == RunState::Succeeded) hold_stops(ap.state, run);
  keep_outcome(ap.state, run);
  const bool in_vain = state == RunState::Succeeded && left_in_service(run);
  const bool failed = has_failed(state);
  if ((failed || in_vain) && (!run.deliberate || (run.planned && run.origin == Origin::File)))
    note_failure(ap.state, run);
  if (failed) note_own_restart_failed(ap.state, run);
  if (failed) tell_of_failure(ap, run);
  tell(ap, run, "run.finished", std::string(to_string(state)), std::move(reason));
  if (run.planned) let_go(ap, run);
  note_owed_returns(ap.state, run);
  if (is_limited_everywhere(ap.state, run.playbook)) touch_all(ap);
  ap.touched.insert(run.service);
  for (const StepProgress& step : run.steps) {  // what waited for this run there goes on
    ap.news.nodes.insert(step.node);
    const auto node = ap.state.nodes.find(step.node);
    if (node != ap.state.nodes.end()) ap.touched.insert(node->second.service);
  }
}

void finish_step(Applying& ap, Run& run, StepState state, std::string reason) {
  StepProgress& step = run.steps[run.step];
  step.state = state;
  step.reason = std::move(reason);
  step.finished_at = ap.state.wall;
  for (TaskProgress& task : step.tasks) task.task.input.clear();  // nobody is sent it any more
  if (state == StepState::Failed || step.means.does == Does::AwaitHealth)
    end_start_order(ap, run, step.node);
  const auto node = ap.state.nodes.find(step.node);
  if (step.node != run.node && node != ap.state.nodes.end())
    ap.touched.insert(node->second.service);
  tell(ap, run, "step.finished", std::string(to_string(state)), step.reason);
}

void advance(Applying& ap, Run& run);

/// A person starts a `manual` playbook for one node after the other. Once it has failed for one,
/// those that it has not touched yet stay as they are.
void spare_the_next(Applying& ap, const Run& failed) {
  const bool manual = playbook_of(ap.state, failed).trigger.verdict == Trigger::Manual;
  const bool own = failed.origin != Origin::File;
  if (!manual || own) return;
  for (const RunId id : std::set<RunId>(ap.state.open)) {
    const Run& run = ap.state.runs.at(id);
    const bool same = run.playbook == failed.playbook && run.origin == failed.origin;
    if (!same || has_begun(run) || id == failed.id) continue;
    cancel_run(ap, id,
               failed.playbook + " failed for " + failed.node + " (run " +
                   std::to_string(failed.id.value) + "), so " + run.node + " stays as it is");
  }
}

/// The run has failed: it takes back what it did, if its playbook or the step wants that, and ends.
void fail_run(Applying& ap, Run& run, bool rollback, const std::string& reason) {
  spare_the_next(ap, run);
  if (run.undo_from > 0 || !rollback || !plan_rollback(ap, run)) {
    return finish_run(ap, run, RunState::Failed, reason);
  }
  run.cancelling = false;
  run.awaits = Awaits::Nothing;
  run.ends_by = kNever;  // each step that takes something back has its own time
  run.reason = reason;
  tell(ap, run, "run.rolls_back", "takes back what it did", reason);
  advance(ap, run);
}

/// Whether people are told follows from what users get, not from the failed run
/// (core/paging/pages.h).
void step_failed(Applying& ap, Run& run, const std::string& reason) {
  finish_step(ap, run, StepState::Failed, reason);
  const PlaybookSpec& playbook = playbook_of(ap.state, run);
  const OnFailure then = playbook.steps[run.step].on_failure;
  if (then == OnFailure::Pause) {
    spare_the_next(ap, run);
    run.awaits = Awaits::Resume;
    run.reason = reason;
    keep_outcome(ap.state, run);
    if (run.planned) run.ends_by = ap.state.now + kAskedFor;
    ap.touched.insert(run.service);  // its rollout tells people
    return tell(ap, run, "run.paused", "waits for a person", reason);
  }
  if (then != OnFailure::Continue) {
    const bool rollback = playbook.on_failure.rollback || then == OnFailure::Rollback;
    return fail_run(ap, run, rollback, reason);
  }
  ++run.step;
  advance(ap, run);
}

void step_succeeded(Applying& ap, Run& run, std::string reason) {
  finish_step(ap, run, StepState::Succeeded, std::move(reason));
  ++run.step;
  advance(ap, run);
}

void step_skipped(Applying& ap, Run& run, std::string reason) {
  finish_step(ap, run, StepState::Skipped, std::move(reason));
  ++run.step;
  advance(ap, run);
}

/// A step that needs no host, only that something comes true.
void await(Applying& ap, Run& run, const Wait& wait) {
  StepProgress& step = run.steps[run.step];
  if (wait.over) return step_succeeded(ap, run, wait.reason);
  if (step.state == StepState::Pending) step.deadline = ap.state.now + step.timeout;
  if (step.deadline <= ap.state.now || wait.in_vain) return step_failed(ap, run, wait.late);
  if (step.state == StepState::Pending) ap.touched.insert(run.service);  // others may be called
  step.state = StepState::Waiting;
  step.next_attempt = wait.again;
  step.reason = wait.reason;
}

/// From here on nothing holds the step back.
void try_step(Applying& ap, Run& run) {
  StepProgress& step = run.steps[run.step];
  const Status begun = begin_attempt(ap, run);
  if (!begun) {
    AttemptEnd end{.in_doubt = true, .reason = begun.error().what};
    if (part_goes_on(ap, run, end)) return;
    const bool away = begun.error().code == Code::Unreachable;
    if (away && has_only_checked(ap.state, run)) count_restart(ap, run, false);
    return step_failed(ap, run, end.reason);
  }
  note_intended_stop(ap, run);
  if (repairs_own(run) && step.attempt == 1) count_restart(ap, run, true);
  tell(ap, run, "step.started", "attempt " + std::to_string(step.attempt), step.reason);
}

void host_step(Applying& ap, Run& run, const Ruling& ruling) {
  StepProgress& step = run.steps[run.step];
  const ServiceSpec* service = ap.service(ap.state.nodes.at(step.node).service);
  const bool steered = service != nullptr && !service->traffic.kind.empty();
  if (moves_traffic(step.means.does) && service != nullptr && !steered) {
    return step_skipped(ap, run, service->name + " is only watched: it has no `traffic`");
  }
  if (step.means.does == Does::PutBack) {
    const auto failback = run.deliberate ? std::nullopt : failback_hold(ap.state, step.node);
    if (failback) return step_skipped(ap, run, to_string(*failback));
    if (auto why = why_not_put_back(ap.state, run, step.node)) {
      // A node that the run took out returns by itself once nothing keeps it out.
      if (run.undo_from > 0) return step_skipped(ap, run, *why);
      return step_failed(ap, run, "refused: " + *why);
    }
  }
  if (step.means.destructive && was_put_back(ap.state, run)) {
    return step_failed(ap, run, step.node + " was needed, and is in traffic again");
  }
  if (is_needless_restart(ap.state, run)) {
    return step_skipped(ap, run, step.node + " is healthy again without it");
  }
  if (auto why = why_wait(ap.state, run, ruling)) {
    if (stays_as_last(run, *why)) return step_skipped(ap, run, to_string(*why));
    if (step.state == StepState::Pending) {
      // One that already has a node out, of the same unit, does not keep it out for ever.
      const Time patience = holds_out(ap.state, run) ? ap.state.now + kGroupWithin : kNever;
      step.deadline = run.planned ? patience : ap.state.now + step.timeout;
    }
    if (step.deadline <= ap.state.now) return step_failed(ap, run, to_string(*why));
    step.state = StepState::Waiting;
    step.next_attempt = why->until;
    step.reason = to_string(*why);
    return;
  }
  if (const Objection* turn = ruling.of(Guard::GpuTurn)) {
    // Each turn ends, so waiting for one uses up none of the step's own time.
    step.deadline =
        run.planned && !holds_out(ap.state, run) ? kNever : turn->hold.until + step.timeout;
    step.state = StepState::Waiting;
    step.next_attempt = turn->hold.until;
    step.reason = to_string(turn->hold);
    return;
  }
  try_step(ap, run);
}

/// How a run has ended that came to its last step: it names each one that was skipped or failed.
std::string steps_in_words(const State& state, const Run& run) {
  std::vector<std::string> left;
  for (const StepProgress& step : run.steps) {
    if (step.state == StepState::Succeeded) continue;
    const bool was_skipped = step.state == StepState::Skipped;
    left.push_back("`" + step.id + (was_skipped ? "` was skipped" : "` failed"));
  }
  if (left.empty() || state.level < kGateTrueReports) return "every step is done";
  return "it has ended, but " + joined(left);
}

/// The run has come to the end of its steps.
void finish_whole(Applying& ap, Run& run) {
  if (run.undo_from == 0)
    return finish_run(ap, run, RunState::Succeeded, steps_in_words(ap.state, run));
  const std::string left = not_taken_back(run);
  if (left.empty()) return finish_run(ap, run, RunState::RolledBack, run.reason);
  finish_run(ap, run, RunState::Failed, run.reason + "; not everything was taken back: " + left);
}

/// Takes the run on from its current step, as far as this entry allows.
void advance(Applying& ap, Run& run) {
  if (run.step >= run.steps.size()) return finish_whole(ap, run);
  if (is_halfway(run)) return try_step(ap, run);
  StepProgress& step = run.steps[run.step];
  if (must_queue(ap.state, run)) {
    if (step.node == run.node) return;
    // Two runs may want each other's nodes: this one gives up after the time of an attempt.
    const bool patient = run.planned && !holds_out(ap.state, run);
    if (step.queued_until == kNever && !patient) step.queued_until = ap.state.now + step.timeout;
    if (step.queued_until > ap.state.now) return;
    return step_failed(ap, run,
                       "another run was at " + step.node + " for " + to_string(step.timeout));
  }
  if (!ap.state.nodes.contains(step.node)) {
    return step_failed(ap, run, step.node + " is not in the spec any more");
  }
  const StepSpec& spec = playbook_of(ap.state, run).steps[run.step];
  if (step.state == StepState::Pending) {
    step.began = ap.state.now;
    step.started_at = ap.state.wall;
    if (!spec.when.empty() && !holds(spec.when, look_up(ap.state, step.node, &run))) {
      return step_skipped(ap, run, "`" + spec.when + "` does not hold");
    }
  }
  const Ruling ruling = may_stop(ap.state, request_of(ap.state, run, Moment::Step, ap.census()));
  if (auto why = why_planned_skips(ap.state, run, ruling)) return step_skipped(ap, run, *why);
  if (const Objection* end = ruling.ends()) {
    if (end->response == Response::Skip) return cancel_run(ap, run.id, end->hold.reason);
    finish_step(ap, run, StepState::Failed, end->hold.reason);
    return finish_run(ap, run, RunState::Failed, end->hold.reason);
  }
  if (step.means.does == Does::Tell) {
    auto sent = send_notice(ap, run);
    return sent ? step_succeeded(ap, run, *std::move(sent))
                : step_failed(ap, run, sent.error().what);
  }
  if (step.means.does == Does::AwaitHealth) {
    if (!start_ended_part_again(ap, run)) await(ap, run, health_wait(ap.state, run));
    return;
  }
  if (step.means.does == Does::AwaitTime) {
    const Time end = step.began + pause_of(spec);
    return await(ap, run,
                 {.over = end <= ap.state.now,
                  .reason = "a pause of " + to_string(pause_of(spec)),
                  .again = end});
  }
  if (step.means.does == Does::AwaitIdle) return await(ap, run, idle_wait(ap.state, run));
  if (step.means.does == Does::Promote) return await(ap, run, standby_wait(ap.state, run));
  if (step.means.does == Does::AwaitPasses) {
    const Wait wait = passes_wait(ap.state, run);
    // While it waits, a canary may load a model (core/health/canary_hints.h).
    if (step.state != StepState::Waiting || wait.over) ap.watches_changed = true;
    return await(ap, run, wait);
  }
  host_step(ap, run, ruling);
}

bool persons(const State& state, const std::string& node) {
  const auto found = state.nodes.find(node);
  return found != state.nodes.end() && found->second.owner == Owner::Person;
}

/// A run whose time was over has failed; any other was stopped, and takes nothing back.
void finish_cancelled(Applying& ap, Run& run) {
  if (run.ends_by > ap.state.now) {
    return finish_run(ap, run, RunState::Cancelled, run.cancel_reason);
  }
  fail_run(ap, run, playbook_of(ap.state, run).on_failure.rollback, run.cancel_reason);
}

void attempt_closed(Applying& ap, Run& run) {
  StepProgress& step = run.steps[run.step];
  const StepSpec& spec = playbook_of(ap.state, run).steps[run.step];
  AttemptEnd end = judge_attempt(run);
  if (step.abandoned && has_started_anyway(ap.state, run)) end = {.ok = true, .reason = end.reason};
  if (part_goes_on(ap, run, end)) {
    tell(ap, run, "step.finished", "one part", end.reason);
    if (run.cancelling && !is_halfway(run)) return finish_cancelled(ap, run);
    if (step.next_attempt <= ap.state.now) advance(ap, run);
    return;
  }
  settle_halted(ap.state, run, end);
  if (end.ok) {
    const std::string node = step.node;
    if (step.means.does == Does::Restart) let_start(ap, node);
    const bool was_persons = persons(ap.state, node);
    settle_traffic(ap, run, end);
    if (!run.deliberate && !was_persons && node == run.node && persons(ap.state, node)) {
      finish_step(ap, run, StepState::Succeeded, end.reason);
      return finish_run(ap, run, RunState::Cancelled,
                        "external: " + node + " was out already; an operator decides");
    }
    if (run.cancelling) {  // a late run takes this step back, too
      if (run.ends_by <= ap.state.now) finish_step(ap, run, StepState::Succeeded, end.reason);
      return finish_cancelled(ap, run);
    }
    return step_succeeded(ap, run, end.reason);
  }
  settle_traffic(ap, run, end);
  if (run.cancelling) return finish_cancelled(ap, run);
  if (end.may_repeat && step.attempt - step.act <= spec.retry.count) {
    step.state = StepState::Waiting;
    step.next_attempt = ap.state.now + retries_after(ap.state, run, spec.retry);
    step.reason = "attempt " + std::to_string(step.attempt) + ": " + end.reason;
    tell(ap, run, "step.finished", "attempt failed", step.reason);
    if (step.next_attempt <= ap.state.now) advance(ap, run);
    return;
  }
  const bool begun = end.absent.empty() || (end.in_doubt && !has_only_checked(ap.state, run));
  if (repairs_own(run) && !begun) {
    count_restart(ap, run, false);
  }
  step_failed(ap, run, end.reason);
}

void observe(Applying& ap, Run& run) {
  for (std::size_t i = 0; i < run.steps.size(); ++i) {
    run.steps[i].state = StepState::Would;
    const std::string& when = playbook_of(ap.state, run).steps[i].when;
    run.steps[i].reason = "observe: would do " + run.steps[i].action + " on " + run.steps[i].node +
                          (when.empty() ? "" : " if `" + when + "`");
  }
  run.step = static_cast<std::uint32_t>(run.steps.size());
  finish_run(ap, run, RunState::Succeeded, "observe mode: this was only recorded");
  if (!run.deliberate) note_observed(ap.state, run);
}

/// From here on it counts, and its time runs.
void begin_run(Applying& ap, Run& run) {
  note_start(ap.state, run);
  const Duration deadline = playbook_of(ap.state, run).limits.deadline;
  if (deadline.count() > 0) run.ends_by = ap.state.now + deadline;
}

}  // namespace

RunId start_run(Applying& ap, RunOrder order) {
  drop_old_runs(ap);
  plan_if_serving(ap.state, order);
  Run run;
  run.id = RunId{ap.state.next_run++};
  const NodeState& node = ap.state.nodes.at(order.node);
  run.revision = ap.state.revision;
  run.incident = order.incident ? order.incident : node.incident;
  if (is_event(order.playbook.trigger.verdict)) run.incident.reset();
  run.beside = order.beside;
  run.service = node.service;
  run.node = std::move(order.node);
  run.mode = order.mode;
  run.deliberate = order.deliberate;
  run.planned = order.planned;
  run.waivers = order.waivers;
  if (ap.state.level >= kGateStopTable) run.initiator = order.initiator;
  run.hosts = std::move(order.hosts);
  run.out_for = order.out_for;
  run.reason = std::move(order.reason);
  run.started_at = ap.state.wall;
  run.playbook = order.playbook.name;
  run.origin = order.playbook.origin;
  plan_steps(ap, run, std::move(order.playbook));
  for (std::uint32_t i = 0; i < order.first_step; ++i) {
    run.steps[i].state = StepState::Skipped;
    run.steps[i].reason = "done by an earlier run";
  }
  run.step = order.first_step;
  run.bound = values_used(ap.state, run, playbook_of(ap.state, run));
  for (auto& [name, value] : order.values) run.bound[name] = std::move(value);
  list_run(ap, run);
  const RunId id = run.id;
  Run& kept = ap.state.runs[id] = std::move(run);
  enter_run(ap.state, kept);
  tell(ap, kept, "run.started", kept.playbook, kept.reason);
  if (kept.mode == Mode::Observe) {
    observe(ap, kept);
  } else if (kept.mode == Mode::Approve) {
    kept.awaits = Awaits::Approval;
    request_approval(ap, kept);
  } else {
    begin_run(ap, kept);
    continue_run(ap, id);
  }
  return id;
}

void task_finished(Applying& ap, const command::TaskFinished& event) {
  const auto found = ap.state.runs.find(event.key.run);
  if (found == ap.state.runs.end()) return;
  Run& run = found->second;
  ap.touched.insert(run.service);
  TaskProgress* task = open_task(run, event.key);
  if (task == nullptr || event.key.generation != task->task.key.generation) {
    return tell(ap, run, "step.finished", "late answer",
                "a late answer of " + to_string(event.key) + " to a closed attempt: " +
                    std::string(to_string(event.result.state)) + ", not applied");
  }
  task->state = event.result.state == TaskState::Open ? TaskState::Failed : event.result.state;
  StepProgress& step = run.steps[run.step];
  const bool later = task->state == TaskState::Refused && flag_option(event.result.output, kLater);
  if (later && !moves_traffic(step.means.does)) task->state = TaskState::Unreachable;
  task->result = beginning(printable(event.result.text), kTaskTextBytesMax);
  remember_director(ap, run, *task, event.result);
  const PartAct* part = part_act(step);
  if (step.means.does == Does::Explain && run.incident) {
    keep_evidence(ap.state, *run.incident,
                  part == nullptr ? "" : unit_in_words(part->unit) + " on " + part->host,
                  event.result.output);
  }
  const bool counts_fresh = part != nullptr || ap.state.level >= kGateContainers;
  if (counts_fresh && flag_option(event.result.output, "fresh")) ++step.fresh;
  if (!part_finished(ap, run, event.result)) note_own_restart_result(ap, run, event.result.output);
  keep_output(ap.state, run, event.result.output);
  if (attempt_is_closed(run)) attempt_closed(ap, run);
}

void cancel_run(Applying& ap, RunId id, const std::string& reason) {
  Run& run = ap.state.runs.at(id);
  if (is_over(run.state) || run.cancelling) return;
  run.cancelling = true;
  run.cancel_reason = reason;
  // It has not failed, however long its end takes.
  if (run.ends_by > ap.state.now) run.ends_by = kNever;
  if (is_halfway(run)) return;  // what it stopped is started first
  if (attempt_is_closed(run)) return finish_cancelled(ap, run);
  const StepProgress& step = run.steps[run.step];
  for (const TaskProgress& task : step.tasks) {
    if (task.state != TaskState::Open || !step.means.interruptible) continue;  // it may end first
    ap.effects.emplace_back(effect::Cancel{task.task.key, task.task.fence, reason});
  }
}

void cancel_runs_of(Applying& ap, const std::string& node, const std::string& reason) {
  for (const RunId id : open_runs_of(ap.state, node)) cancel_run(ap, id, reason);
}

void continue_run(Applying& ap, RunId id) {
  Run& run = ap.state.runs.at(id);
  if (is_over(run.state)) return;
  if (run.ends_by <= ap.state.now && !run.cancelling) {
    cancel_run(ap, id, "its time is over: the playbook's `limits.deadline`");
  }
  if (is_over(run.state)) return;
  if (run.awaits != Awaits::Nothing) {
    if (!run.planned) return;
    const Ruling ruling = may_stop(ap.state, request_of(ap.state, run, Moment::Step));
    if (const Objection* end = ruling.ends())
      finish_run(ap, run, RunState::Failed, end->hold.reason);
    return;
  }
  if (!attempt_is_closed(run)) {
    alert_of_slow_stop(ap, run);
    const bool closed = close_start_at_lost_host(ap.state, run) || expire_tasks(ap, run);
    return closed ? attempt_closed(ap, run) : abandon_vain_start(ap, run);
  }
  if (run.cancelling && !is_halfway(run)) return finish_cancelled(ap, run);
  const StepProgress* step = step_of(run);  // none once a dry run has passed over the last one
  const bool retry_pending = step != nullptr && step->state == StepState::Waiting &&
                             step->attempt > 0 && step->next_attempt != kNever &&
                             step->next_attempt > ap.state.now;
  if (!retry_pending) advance(ap, run);
}

void proceed(Applying& ap, RunId id) {
  Run& run = ap.state.runs.at(id);
  if (run.awaits == Awaits::Resume) ++run.step;
  if (run.awaits == Awaits::Approval) begin_run(ap, run);
  if (run.planned) run.ends_by = kNever;
  run.awaits = Awaits::Nothing;
  leave_to_fettle(ap.state, run.node);
  tell(ap, run, "run.resumed", "a person lets it go on", "");
  advance(ap, run);
}

}  // namespace fettle::core
