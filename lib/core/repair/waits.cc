#include "core/repair/waits.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "core/health/agreement.h"
#include "core/health/agreement_hints.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/health/verdicts.h"
#include "core/health/votes.h"
#include "core/model/playbook_traits.h"
#include "core/repair/attempts.h"
#include "core/repair/maintenance.h"
#include "core/repair/matching.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"
#include "core/repair/run_steps.h"
#include "core/repair/rungs.h"
#include "core/repair/slow_restart.h"
#include "core/repair/standby.h"
#include "core/repair/stops/drain_guards.h"
#include "core/repair/stops/run_phases.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

bool is_at_traffic(const Run& run, const std::string& node) {
  const StepProgress* step = step_of(run);
  const bool paused = run.awaits != Awaits::Nothing;
  return step != nullptr && step->node == node && moves_traffic(step->means.does) && !paused;
}

/// A run that comes first at the node: an older one of it, unless only the newer has begun, or one
/// with an act under way there. Of a step that only helps another node: every run of that one.
bool others_come_first(const State& state, const Run& run, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& other) {
    if (other.id == run.id || !concerns(other, node)) return false;
    if (node != run.node || other.node != node) return true;
    return std::pair(!has_begun(other), other.id) < std::pair(!has_begun(run), run.id);
  });
}

/// An older run that is at the node's traffic: only one run at a time may be.
bool older_run_at_traffic(const State& state, const Run& run, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& other) {
    return other.id < run.id && is_at_traffic(other, node);
  });
}

/// Another run has an act on the node's traffic open: one at a time.
bool other_open_at_traffic(const State& state, const Run& run, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& other) {
    return other.id != run.id && is_at_traffic(other, node) && !attempt_is_closed(other);
  });
}

}  // namespace

bool must_queue(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const Does does = step.means.does;
  if (moves_traffic(does) && other_open_at_traffic(state, run, step.node)) return true;
  const bool only_looks = does == Does::AwaitHealth && step.node != run.node;
  const bool free = run.beside || does == Does::Tell || is_of_drill(does) || only_looks;
  if (free || !others_come_first(state, run, step.node)) return false;
  const auto node = state.nodes.find(step.node);
  const bool down = node != state.nodes.end() && node->second.verdict == Verdict::Down;
  const bool persons = acts_at_once(run);
  const bool at_once = (does == Does::TakeOut && (down || persons)) ||
                       (moves_traffic(does) && is_builtin(run.origin));
  return !at_once || older_run_at_traffic(state, run, step.node);
}

bool was_put_back(const State& state, const Run& run) {
  const std::string& node = run.steps[run.step].node;
  return node != run.node && has_out(run, node) && state.nodes.at(node).admin == Admin::InService;
}

bool keeps_out(const State& state, const std::string& node) {
  const bool held = std::ranges::any_of(
      runs_at(state, node), [&](const Run& run) { return run.node != node && has_out(run, node); });
  if (!held) return false;
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(node).service);
  // With too few in service, what took it out would no longer be let.
  return service == nullptr || serving_of(state, service->name).serving >= service->min_healthy;
}

std::optional<Hold> why_wait(const State& state, const Run& run, const Ruling& ruling) {
  const Objection* objection = ruling.waits();
  if (objection != nullptr && objection->guard != Guard::GpuTurn) return objection->hold;
  const StepProgress& step = run.steps[run.step];
  if (step.means.does == Does::PutBack && !acts_at_once(run))
    return why_not_restore(state, step.node);
  const bool follows_verdict = step.means.does == Does::TakeOut && !run.deliberate;
  return follows_verdict ? stale_hold(state, step.node) : std::nullopt;
}

namespace {

/// The run has stopped, started or restarted a unit of the node, or changed the node by a program,
/// and no look since shows that: its verdict may be that of before.
bool is_of_before(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const StepProgress* newest = nullptr;
  for (std::uint32_t i = 0; i < run.step; ++i) {
    const StepProgress& one = run.steps[i];
    const bool unit = playbook_of(state, run).steps[i].declared.what == Uses::Unit;
    const bool changed = run.planned && one.means.destructive;
    if ((unit || changed) && one.means.does != Does::Explain && one.node == step.node)
      newest = &one;
  }
  if (newest == nullptr || newest->state != StepState::Succeeded) return false;
  const bool seen = state.nodes.at(step.node).verdict_index > newest->index;
  return !seen && state.now < step.began + kWellFor;
}

/// The program that reboots a host returns at once. Nodes that look healthy before it takes effect
/// must not get their traffic back.
constexpr Duration kRebootBeginsWithin = std::chrono::minutes(2);

/// It answers, and what it says is wrong: no start that still goes on explains that.
bool answers_badly(const NodeState& node) {
  const bool wrong = node.cause == Outcome::BadBody || node.cause == Outcome::Nonsense ||
                     node.cause == Outcome::WrongModel;
  return node.verdict == Verdict::Degraded || (node.verdict == Verdict::Down && wrong);
}

/// The node is down for a fault that each observer began to see after `since`.
bool is_down_anew(const State& state, const NodeState& node, Time since) {
  if (node.verdict != Verdict::Down) return false;
  std::vector<Vote> votes = votes_of(state, node);
  std::erase_if(votes, [](const Vote& vote) { return !is_bad(vote.opinion); });
  return !votes.empty() && std::ranges::all_of(votes, [&](const Vote& vote) {
    return since + std::chrono::milliseconds(vote.age_ms) < state.now;
  });
}

/// After a restart, no report about the old process is older than this.
constexpr Duration kOldFaultEndsWithin = std::chrono::seconds(30);
/// The same for StopSign::ByItself.
constexpr Duration kOldSignEndsWithin = kPlannedGrace + std::chrono::seconds(5);

/// No start that still goes on explains that.
bool has_ended_or_hangs(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (node.verdict != Verdict::Down || service == nullptr) return false;
  const bool waits = node.cause_of.from == From::Each
                         ? has_served_since(node, node.start.ordered_at)
                         : is_slowness(node.cause);
  return node.cause == Outcome::Exited || has_no_process(node) ||
         (waits && is_hung(state, *service, name));
}

/// No node serves meanwhile, so a start that has ended badly does not get the whole start period.
std::optional<Wait> bad_start_in_place(const State& state, const Run& run) {
  constexpr Duration kDegradedFor = std::chrono::seconds(15);
  const StepProgress& step = run.steps[run.step];
  const NodeState& node = state.nodes.at(step.node);
  if (!is_bad(node.verdict) || !restarts_in_place(state, run, step.node)) return std::nullopt;
  const bool serves = is_fit_to_return(state, step.node);
  const bool fails = is_canary(node.cause_of) && !is_slowness(node.cause);
  if (!serves && !fails && !has_ended_or_hangs(state, step.node)) return std::nullopt;
  const Time until =
      std::max(step.began, node.verdict_at) + (serves ? kDegradedFor : kOldFaultEndsWithin);
  return Wait{.reason = "waits until " + step.node + " is healthy",
              .late = step.node + " is " + std::string(to_string(node.verdict)) +
                      " after its restart: " + node.reason,
              .in_vain = until <= state.now,
              .again = until};
}

/// A playbook for the node's present fault has not had its turn, and the run is not for that fault.
bool hides_playbook(const State& state, const Run& run, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (run.origin == Origin::File && takes(playbook_of(state, run), node)) return false;
  return std::ranges::any_of(matching(state, name, true), [&](const PlaybookSpec* one) {
    return !is_passive(*one) && tried_for(state, node, one->name) == nullptr &&
           used_up_until(state, *one, name) <= state.now;
  });
}

/// The process that the run has started has a fault that no start explains. The rest of the start
/// period would only delay the alert, and the playbook for that fault.
std::optional<Wait> own_fault_of_start(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const NodeState& node = state.nodes.at(step.node);
  if (state.level < kGatePromptPlaybooks || node.verdict != Verdict::Down ||
      is_of_rollout(state, run))
    return std::nullopt;
  bool has_started = false;
  for (std::uint32_t i = 0; i < run.step; ++i) {
    has_started = has_started ||
                  (starts_node(playbook_of(state, run).steps[i]) &&
                   run.steps[i].node == step.node && run.steps[i].state == StepState::Succeeded);
  }
  if (!has_started) return std::nullopt;
  Wait wait{.reason = "waits until " + step.node + " is healthy",
            .late = step.node + " is down after its restart: " + node.reason,
            .in_vain = node.cause == Outcome::Nonsense && is_down_anew(state, node, step.began)};
  if (wait.in_vain) return wait;
  const bool responds = node.cause == Outcome::BadStatus
                            ? !may_be_loading(state, node)
                            : answers_badly(node) || node.cause == Outcome::Differs;
  const bool is_own = (is_canary(node.cause_of) && responds) || needs_more_than_restart(node);
  if (!is_own || !hides_playbook(state, run, step.node)) return std::nullopt;
  wait.again = step.began + kOldFaultEndsWithin;
  wait.in_vain = wait.again <= state.now;
  return wait;
}

}  // namespace

Wait health_wait(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const std::string& name = step.node;
  const NodeState& node = state.nodes.at(name);
  if (auto wait = bad_start_in_place(state, run)) return *std::move(wait);
  const bool in_vain = answers_badly(node) && is_of_rollout(state, run);
  if (in_vain && !is_of_before(state, run)) {  // no time mends that once it is warm
    const Time warm = node.verdict_at + open_rollout(state, run.service)->spec.verify.warm_up;
    return {
        .reason = "checks whether " + name + " does better once it is warm",
        .late = name + " is " + std::string(to_string(node.verdict)) + " with it: " + node.reason,
        .in_vain = warm <= state.now,
        .again = warm};
  }
  // The model has loaded, so the rest of the start period would only delay the alert.
  if (run.origin == Origin::Repair && is_wrong_after_start(state, node.cause) &&
      is_down_anew(state, node, step.began)) {
    const char* does = node.cause == Outcome::Differs ? " still differs" : " is down";
    return {.late = name + does + " after its restart: " + node.reason, .in_vain = true};
  }
  if (ordered_start_hangs(node) && node.start.hangs_at > run.steps.front().began)
    return {.late = "the start of " + name + " hung", .in_vain = true};
  if (auto wait = own_fault_of_start(state, run)) return *std::move(wait);
  const bool is_own = run.origin == Origin::Repair && state.level >= kGateNoDeadEnd;
  if (node.verdict != Verdict::Healthy) {
    Wait wait{.reason = "waits until " + name + " is healthy",
              .late = name + " was not healthy within " + to_string(step.timeout) +
                      (node.reason.empty() ? "" : ": " + node.reason)};
    if (!is_own && !is_slow_restart(state, run) && !(run.planned && run.origin == Origin::File) &&
        run.playbook != kOperatorStart)
      return wait;
    const bool seen = has_ended_or_hangs(state, name);
    if (!seen && !runtime_reports_exit(state, node)) return wait;
    wait.again = step.began + (seen ? kOldFaultEndsWithin : kOldSignEndsWithin);
    const NodeSpec& spec = *spec_of(state, name);
    const bool new_one_ended = spec.parts.empty() ? !node.start.ordered && has_no_process(node)
                                                  : ended_part(state, spec) != nullptr;
    wait.in_vain = wait.again <= state.now || new_one_ended;
    if (wait.in_vain) wait.late = name + " failed again after its restart: " + node.reason;
    return wait;
  }
  if (is_of_before(state, run)) {
    return {.reason = "checks whether " + name + " is healthy after its restart",
            .late = name + " was not seen to be healthy after its restart",
            .again = step.began + kWellFor};
  }
  const auto earlier = playbook_of(state, run).steps | std::views::take(run.step);
  if (std::ranges::any_of(earlier, stops_host) && state.now < step.began + kRebootBeginsWithin) {
    return {.reason = "waits for the reboot to begin",
            .late = name + " was not seen to be healthy after the reboot",
            .again = step.began + kRebootBeginsWithin};
  }
  // The built-in restart returns no traffic, and must not be in the way of the next one.
  const auto hold = run.deliberate || is_own ? std::nullopt : hold_down(state, name);
  if (!hold) return {.over = true, .reason = name + " is healthy"};
  return {.reason = hold->reason,
          .late = hold->reason + "; " + to_string(step.timeout) + " was too short for that",
          .again = hold->until};
}

Wait idle_wait(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const std::string& name = step.node;
  if (state.nodes.at(name).admin == Admin::InService) {
    return {.over = true, .reason = name + " is in service: there is no last response to wait for"};
  }
  const auto lost = run.planned ? lost_director(state, name) : std::nullopt;
  if (lost) {
    const std::string why = "the load balancer on " + *lost + " cannot be asked";
    return {.reason = why, .late = why + ", and may still send requests to " + name};
  }
  if (work_can_begin(state, name)) return {.over = true, .reason = name + " has no request left"};
  return {.reason = "waits until the last responses of " + name + " have ended",
          .late = name + " still responds to requests after " + to_string(step.timeout)};
}

Wait standby_wait(const State& state, const Run& run) {
  const std::string& name = run.steps[run.step].node;
  const NodeState& node = state.nodes.at(name);
  for (const auto& [other, standby] : state.nodes) {
    if (standby.stands_for == name) return {.over = true, .reason = other + " stands in for it"};
  }
  if (node.role == NodeRole::Standby) return {.over = true, .reason = "another one took its place"};
  if (auto why = why_no_standby(state, name)) return {.late = *std::move(why), .in_vain = true};
  const auto standby = standby_for(state, name);
  if (!standby) {
    return {.late = state.level >= kGateSwitch
                        ? "no_standby: each warm one is needed for another node"
                        : "no_standby: none of its service is warm",
            .in_vain = true};
  }
  return {.reason = *standby + " takes over",
          .late = *standby + " did not take over within " + to_string(run.steps[run.step].timeout)};
}

std::optional<std::string> why_planned_skips(const State& state, const Run& run,
                                             const Ruling& ruling) {
  if (!run.planned) return std::nullopt;
  const StepProgress& step = run.steps[run.step];
  const NodeState& node = state.nodes.at(step.node);
  if (step.means.does == Does::TakeOut && node.admin != Admin::InService) {
    return step.node + " is out of traffic already, and stays so";
  }
  if (step.means.does == Does::TakeOut && step.attempt == 0 &&
      stops::may_stay_in_traffic(state, run, step.node) &&
      (ruling.of(Guard::Capacity) != nullptr || ruling.of(Guard::Requests) != nullptr)) {
    if (!is_gone(node)) return node.service + " has no `traffic`";
    return step.node + " is dead and may not leave traffic, so it is restarted where it is";
  }
  if (step.means.does == Does::PutBack && node.out_by != run.id) {
    return step.node + " was not taken out by this restart: it stays as it is";
  }
  return std::nullopt;
}

Duration passes_take(const ProbeSpec& probe, std::int64_t count) {
  // One that is asked in turn is told of at its first failure.
  const std::int64_t seen_by = probe.from == From::Turn ? 1 : probe.fall;
  return probe.interval * std::max(count, seen_by) + probe.timeout;
}

namespace {

/// A quorum finds that the node passes, and nobody has doubts since its newest look.
bool passes(const State& state, const std::string& name, const Question& question) {
  const NodeState& node = state.nodes.at(name);
  if (is_canary(question)) return node.canary.how == CanaryStand::How::Passes;
  const auto answer = node.answers.find(question);
  if (answer == node.answers.end() || answer->second.verdict != Verdict::Healthy) return false;
  const std::vector<std::string> voters = voters_on(node, question);
  return std::ranges::none_of(voters, [&](const std::string& member) {
    const ClassOpinion* said = said_by(node, member, question);
    return said != nullptr && (said->late || said->calls);
  });
}

}  // namespace

Wait passes_wait(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const Options& input = playbook_of(state, run).steps[run.step].input;
  const std::string name = text_option(input, "probe");
  const std::int64_t count = integer_option(input, "count", 1);
  const std::string what = step.node + " has not passed " + name + " " + std::to_string(count) +
                           (count == 1 ? " time" : " times in a row");
  Wait wait{.reason = "checks whether " + step.node + " passes " + name,
            .late = what + " within " + to_string(step.timeout)};
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(step.node).service);
  if (service == nullptr) return wait;
  const auto probe = std::ranges::find(service->probes, name, &ProbeSpec::name);
  if (probe == service->probes.end()) {
    wait.late = service->name + " has no probe " + name;
    return wait;
  }
  const NodeState& node = state.nodes.at(step.node);
  if (is_bad(node.verdict) && node.cause == Outcome::Differs && is_of_rollout(state, run) &&
      is_at_rollout_gate(state, step.node)) {
    return {.late = step.node + ": " + node.reason +
                    ". A rollout that brings other weights must say `new_model: true`",
            .in_vain = true};
  }
  if (!passes(state, step.node, probe->question())) return wait;
  const bool goes_on = step.state == StepState::Waiting && step.next_attempt != kNever;
  wait.again = goes_on ? step.next_attempt : state.now + passes_take(*probe, count);
  wait.over = wait.again <= state.now;
  if (wait.over) wait.reason = step.node + " passes " + name;
  return wait;
}

bool stays_as_last(const Run& run, const Hold& hold) {
  const bool takes_out = run.steps[run.step].means.does == Does::TakeOut;
  return hold.rule == Rule::LastNode && takes_out && run.steps.size() > 1 && !run.planned;
}

std::optional<std::string> why_not_put_back(const State& state, const Run& run,
                                            const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (!run.deliberate && kept_out_by_person(node)) {
    return "an operator keeps " + name + " out";
  }
  // A quorum may tell in a moment. A person who puts the node back is told at once why not.
  const bool may_wait = (!run.deliberate || run.planned) && !is_bad(node.verdict);
  const auto why = may_wait ? std::nullopt : why_not_restore(state, name);
  return why ? std::optional(why->reason) : std::nullopt;
}

}  // namespace fettle::core
