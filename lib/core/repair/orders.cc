#include "core/repair/orders.h"

#include <algorithm>
#include <utility>

#include "core/health/troubles.h"
#include "core/repair/diversions.h"
#include "core/repair/limits.h"
#include "core/repair/maintenance.h"
#include "core/repair/menders.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/playbook_values.h"
#include "core/repair/run_history.h"
#include "core/repair/run_steps.h"
#include "core/repair/runs.h"
#include "core/repair/standby.h"
#include "core/repair/stops/may_stop.h"
#include "core/repair/traffic.h"
#include "core/state/hold.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

std::string said_by(const std::string& by, const std::string& reason) {
  return "by " + who_said(by, reason);
}

/// The person's run that is already at it, so that asking twice neither cancels nor repeats it.
Run* already_at_it(State& state, const std::string& node, Does does) {
  for (const RunId id : ids_at(state, node)) {
    Run& run = state.runs.at(id);
    const bool same = run.node == node && acts_at_once(run) && !run.cancelling;
    if (same && run.steps.front().means.does == does) return &run;
  }
  return nullptr;
}

ClientAnswer person_acts(Applying& ap, const std::string& name, Does does, const std::string& why,
                         bool force, Duration out_for) {
  if (Run* run = already_at_it(ap.state, name, does); run != nullptr) {
    run->out_for = out_for;
    return {.text = "run " + std::to_string(run->id.value) + " does that already",
            .number = run->id.value};
  }
  cancel_runs_of(ap, name, why);
  const RunId run = start_run(ap, {.playbook = own_playbook(ap.state.spec, Origin::Order, does),
                                   .node = name,
                                   .initiator = Initiator::Operator,
                                   .deliberate = true,
                                   .waivers = {.force = force},
                                   .reason = why,
                                   .out_for = out_for});
  return {.text = "run " + std::to_string(run.value), .number = run.value};
}

std::string ends_in(const State& state, const Hold& hold) {
  if (hold.until == kNever || hold.until <= state.now) return "";
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(hold.until - state.now);
  return " (for " + std::to_string(seconds.count()) + " s more)";
}

/// A person has it out already: their newest word counts.
ClientAnswer stay_out(Applying& ap, const command::Isolate& command, const std::string& why) {
  NodeState& node = ap.state.nodes.at(command.node);
  const bool ends = command.length.count() > 0;
  drop_work(ap, node);
  node.out_by = RunId{0};  // a planned restart leaves it out, too
  if (node.stop) node.stop->holds_out = false;
  close_who_isolated(ap, command.node);
  is_peoples(ap.state, command.node);
  set_admin(ap, command.node, Admin::Isolated, Owner::Person, why);
  node.out_until = ends ? ap.state.now + command.length : kNever;
  ap.touched.insert(node.service);
  const char* how = take_out_everywhere(node)
                        ? " leaves its other load balancers too, and stays out "
                        : " is already out of traffic, and stays so ";
  return {.text = command.node + how +
                  (ends ? "for " + to_string(command.length) : "until an operator restores it")};
}

/// The node is in service. Whatever a person ordered that would take it out is called off; if that
/// was done already, Fettle puts the node back.
ClientAnswer call_off(Applying& ap, const command::Restore& command) {
  NodeState& node = ap.state.nodes.at(command.node);
  Run* isolates = already_at_it(ap.state, command.node, Does::TakeOut);
  const bool spared = spare(ap, command.node, "restored " + said_by(command.by, command.reason));
  if (!node.work && isolates == nullptr) {
    return {.text = command.node + (spared ? " gets requests again, and is not diverted for " +
                                                 to_string(kSparedFor)
                                           : " is already in service")};
  }
  drop_work(ap, node);
  if (ap.state.level >= kGateStopTable) ap.touched.insert(node.service);  // a guard has ended
  if (isolates != nullptr) isolates->deliberate = false;
  cancel_runs_of(ap, command.node, "restored " + said_by(command.by, command.reason));
  return {.text = command.node + " stays in service: what was planned for it is called off"};
}

/// The node is not healthy yet: nobody holds it out any more, so its traffic follows by itself.
ClientAnswer restore_later(Applying& ap, const command::Restore& command, const Hold& why) {
  NodeState& node = ap.state.nodes.at(command.node);
  if (node.admin == Admin::InService) return refused(Code::Conflict, why.reason);
  node.wanted_back = true;
  reclaim_place(ap, command.node);
  const std::string reason = "restored " + said_by(command.by, command.reason);
  cancel_runs_of(ap, command.node, reason);
  hand_to_fettle(ap, command.node, reason);
  return {.text = why.reason};
}

Result<Run*> run_called(Applying& ap, RunId id) {
  const auto found = ap.state.runs.find(id);
  if (found == ap.state.runs.end()) {
    return fail(Code::NotFound, "no run " + std::to_string(id.value));
  }
  return &found->second;
}

/// What the old run took out before its step `from`, and is in traffic now: a new run that begins
/// there does that again first.
std::vector<StepSpec> isolations_again(const State& state, const Run& old,
                                       const PlaybookSpec& playbook, std::uint32_t from) {
  std::vector<StepSpec> again;
  for (std::uint32_t i = 0; i < from; ++i) {
    const StepProgress& step = old.steps[i];
    const Does does = step.means.does;
    if (does == Does::PutBack) {
      std::erase_if(again, [&](const StepSpec& one) {
        return (one.node.empty() ? old.node : one.node) == step.node;
      });
    }
    const auto node = state.nodes.find(step.node);
    const bool serves = node != state.nodes.end() && node->second.admin == Admin::InService;
    if (!serves || (does != Does::TakeOut && does != Does::AwaitIdle)) continue;
    again.push_back(playbook.steps[i]);
    again.back().id.insert(0, kAgain);
  }
  return again;
}

/// A run that is tried again keeps its steps, also if somebody has corrected the playbook since.
std::string where_new_steps_are(const State& state, const Run& old) {
  if (!has_other_steps_now(state, old)) return "";
  return " keeps the steps of revision " + std::to_string(old.revision) +
         ". For those of now: fettle run " + old.playbook + " --node " + old.node;
}

Initiator initiator_of_retry(const State& state, const Run& old) {
  const Initiator first = initiator_of(state, old);
  if (first == Initiator::Protective || (first == Initiator::Operator && old.deliberate))
    return first;
  return old.origin == Origin::Order && old.deliberate ? Initiator::Operator : Initiator::Manual;
}

/// `fettle switch`. Its isolation is no order to keep the node out, so the node is a warm standby.
ClientAnswer switch_to_standby(Applying& ap, const command::RunPlaybook& command) {
  constexpr Duration kSwitchesWithin = std::chrono::minutes(1);
  const std::string& name = command.node;
  const auto node = steerable(ap, name);
  if (!node) return refused(node.error());
  if (const auto standby = stands_in_for(ap.state, name))
    return {.text = *standby + " serves in the place of " + name + " already"};
  if ((*node)->role != NodeRole::Active)
    return refused(Code::Conflict, name + " is a standby. Name the node that is to leave traffic");
  if (const auto freeze = freeze_hold(ap.state, (*node)->service))
    return refused(Code::Conflict, to_string(*freeze));
  if (const auto why = why_no_standby(ap.state, name)) return refused(Code::Conflict, *why);
  if (const auto open = open_runs_of(ap.state, name); !open.empty()) {
    return refused(Code::Conflict,
                   "run " + std::to_string(open.front().value) + " is at " + name + " already");
  }
  PlaybookSpec playbook = own_playbook(ap.state.spec, Origin::Order, Does::TakeOut);
  playbook.name = kOperatorSwitch;
  playbook.trigger.verdict = Trigger::Manual;
  playbook.steps.insert(playbook.steps.begin(),
                        {.id = "promote",
                         .action = "service.promote",
                         .declared = {.means = {.does = Does::Promote, .idempotent = true}},
                         .timeout = kSwitchesWithin});
  const RunId id = start_run(ap, {.playbook = std::move(playbook),
                                  .node = name,
                                  .initiator = Initiator::Operator,
                                  .reason = "switched " + said_by(command.by, command.reason)});
  return {.text = "run " + std::to_string(id.value), .number = id.value};
}

}  // namespace

Result<const NodeState*> steerable(const Applying& ap, const std::string& name) {
  const auto found = ap.state.nodes.find(name);
  if (found == ap.state.nodes.end()) return fail(Code::NotFound, "no node named " + name);
  const ServiceSpec* service = ap.service(found->second.service);
  if (service == nullptr || service->traffic.kind.empty()) {
    return fail(Code::Conflict, name + "'s service has no traffic to steer");
  }
  return &found->second;
}

ClientAnswer isolate(Applying& ap, const command::Isolate& command) {
  const auto node = steerable(ap, command.node);
  if (!node) return refused(node.error());
  const std::string why = "isolated " + said_by(command.by, command.reason);
  const bool returns = is_returning(ap.state, command.node);
  if (kept_out_by_person(**node) && !returns) return stay_out(ap, command, why);
  if (!command.force) {
    const auto reasons = why_not_order_isolation(ap.state, command.node);
    if (!reasons.empty()) {
      return refused(Code::Conflict, to_string(reasons.front()) +
                                         ends_in(ap.state, reasons.front()) +
                                         ". To do it all the same: --force");
    }
  }
  drop_work(ap, ap.state.nodes.at(command.node));
  is_peoples(ap.state, command.node);
  return person_acts(ap, command.node, Does::TakeOut, why, command.force, command.length);
}

ClientAnswer restore(Applying& ap, const command::Restore& command) {
  if (end_unsteered_work(ap, command.node, "restored " + said_by(command.by, command.reason)))
    return {.text = "the maintenance of " + command.node + " has ended"};
  const auto node = steerable(ap, command.node);
  if (!node) return refused(node.error());
  const Rollout* rollout = kept_out_by_rollout(ap.state, command.node);
  if (rollout != nullptr && !command.force) {
    return refused(Code::Conflict, command.node + " has the version of the rollout " +
                                       rollout->spec.name + ", which was worse: " +
                                       rollout->reason + ". To restore it all the same: --force");
  }
  is_peoples(ap.state, command.node);
  if ((*node)->admin == Admin::InService && !(*node)->isolation_in_doubt) {
    return call_off(ap, command);
  }
  if (auto why = why_not_restore(ap.state, command.node)) {
    return restore_later(ap, command, *why);
  }
  if (ap.state.level >= kGateRequestJudge) {  // with an isolation in doubt it may still be diverted
    spare(ap, command.node, "restored " + said_by(command.by, command.reason));
  }
  return person_acts(ap, command.node, Does::PutBack,
                     "restored " + said_by(command.by, command.reason), false, Duration{0});
}

ClientAnswer cancel(Applying& ap, const command::Cancel& command) {
  const auto run = run_called(ap, command.run);
  if (!run) return refused(run.error());
  const std::string name = "run " + std::to_string(command.run.value);
  if (is_over((*run)->state)) {
    return refused(Code::Conflict, name + " is over: it " + std::string(to_string((*run)->state)));
  }
  (*run)->cancelled_by_person = true;
  cancel_run(ap, command.run, "cancelled " + said_by(command.by, command.reason));
  keep_outcome(ap.state, **run);
  ap.touched.insert((*run)->service);
  return {.text = is_over((*run)->state) ? name + " is cancelled" : name + " is being cancelled",
          .number = command.run.value};
}

ClientAnswer retry(Applying& ap, const command::Retry& command) {
  const auto found = run_called(ap, command.run);
  if (!found) return refused(found.error());
  const Run& old = **found;
  const std::string name = "run " + std::to_string(command.run.value);
  if (is_of_drill(old.steps.front().means.does)) {
    return refused(Code::Conflict, name + " is of a drill. To begin one: fettle drill start");
  }
  const auto changes = [](const StepProgress& step) { return step.means.changes_version; };
  if (std::ranges::any_of(old.steps, changes)) {
    return refused(Code::Conflict, name + " is of a rollout. To begin one: fettle rollout start");
  }
  const bool undone = old.undo_from > 0;
  if (old.state != RunState::Failed && old.state != RunState::Cancelled && !undone) {
    return refused(Code::Conflict, name + " is " + std::string(to_string(old.state)) +
                                       "; only one that failed or was cancelled is tried again");
  }
  if (!ap.state.nodes.contains(old.node)) {
    return refused(Code::NotFound, "no node named " + old.node);
  }
  for (const Run& run : runs_at(ap.state, old.node)) {
    if (!concerns(run, old.node)) continue;
    return refused(Code::Conflict,
                   "run " + std::to_string(run.id.value) + " is at " + old.node + " already");
  }
  const bool isolates =
      old.step < old.steps.size() && old.steps[old.step].means.does == Does::TakeOut;
  if (old.deliberate && !old.waivers.force && isolates) {
    const auto reasons = why_not_order_isolation(ap.state, old.node);
    if (!reasons.empty()) return refused(Code::Conflict, to_string(reasons.front()));
  }
  RunOrder order{.playbook = playbook_as_begun(ap.state, old),
                 .node = old.node,
                 .initiator = initiator_of_retry(ap.state, old),
                 .deliberate = old.deliberate,
                 .waivers = old.waivers,
                 .reason = "run " + std::to_string(old.id.value) + " tried again " +
                           said_by(command.by, command.reason)};
  order.planned = old.planned;
  order.hosts = old.hosts;
  order.beside = old.beside;
  order.values = old.bound;
  std::erase_if(order.values, [](const auto& one) {
    return std::ranges::count(step_values(), one.first, &ValueSpec::name) > 0;
  });
  order.out_for = old.out_for;
  if (!undone) {  // else it begins anew
    order.first_step = std::min<std::uint32_t>(
        old.step, static_cast<std::uint32_t>(order.playbook.steps.size()) - 1);
    auto& steps = order.playbook.steps;
    const auto again = isolations_again(ap.state, old, order.playbook, order.first_step);
    steps.insert(steps.begin() + order.first_step, again.begin(), again.end());
  }
  leave_to_fettle(ap.state, old.node);
  const std::uint64_t revision = old.revision;
  const std::string steps = where_new_steps_are(ap.state, old);
  const RunId id = start_run(ap, std::move(order));  // `old` may be dropped now
  ap.state.runs.at(id).revision = revision;
  return {.text = "run " + std::to_string(id.value) + steps, .number = id.value};
}

ClientAnswer let_proceed(Applying& ap, const command::Proceed& command) {
  const auto run = run_called(ap, command.run);
  if (!run) return refused(run.error());
  const std::string name = "run " + std::to_string(command.run.value);
  const bool approves = command.awaited == Awaits::Approval;
  if (is_over((*run)->state) || (*run)->awaits != command.awaited) {
    return refused(Code::Conflict, name + " does not wait for " +
                                       (approves ? "an approval" : "an operator to resume it"));
  }
  const std::string who = said_by(command.by, command.reason);
  if ((*run)->incident) {
    note(ap, *(*run)->incident, "run.resumed",
         name + (approves ? " was approved " : " was resumed ") + who);
  }
  ap.touched.insert((*run)->service);
  proceed(ap, command.run);
  return {.text = name + " goes on", .number = command.run.value};
}

ClientAnswer run_playbook(Applying& ap, const command::RunPlaybook& command) {
  if (ap.state.level >= kGateSwitch && command.playbook == kOperatorSwitch)
    return switch_to_standby(ap, command);
  const auto& playbooks = ap.state.spec.playbooks;
  const auto playbook = std::ranges::find(playbooks, command.playbook, &PlaybookSpec::name);
  if (playbook == playbooks.end()) {
    return refused(Code::NotFound, "no playbook named " + command.playbook);
  }
  if (!ap.state.nodes.contains(command.node)) {
    return refused(Code::NotFound, "no node named " + command.node);
  }
  for (const Run& run : runs_at(ap.state, command.node)) {
    if (!concerns(run, command.node)) continue;
    return refused(Code::Conflict,
                   "run " + std::to_string(run.id.value) + " is at " + command.node + " already");
  }
  leave_to_fettle(ap.state, command.node);
  const RunId id = start_run(
      ap, {.playbook = *playbook,
           .node = command.node,
           .mode = playbook->mode == Mode::Observe ? Mode::Observe : Mode::Enforce,
           .initiator = playbook->protective ? Initiator::Protective : Initiator::Manual,
           .reason = "started " + said_by(command.by, command.reason),
           .values = playbook->trigger.verdict == Trigger::Log ? Values{{kLogLine, std::string()}}
                                                               : Values{}});
  return {.text = "run " + std::to_string(id.value), .number = id.value};
}

}  // namespace fettle::core
