#include "core/planned/rollouts.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/health/standing.h"
#include "core/paging/outbox.h"
#include "core/planned/new_version.h"
#include "core/planned/rollout_runs.h"
#include "core/planned/strategies.h"
#include "core/repair/limits.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"
#include "core/repair/traffic.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

void tell(Applying& ap, const Rollout& rollout, std::string kind, std::string reason) {
  ap.happened({.kind = std::move(kind),
               .service = rollout.spec.service,
               .value = rollout.spec.name,
               .reason = std::move(reason)});
}

/// People hear of what they must decide, and of what went wrong while nobody looked.
void page(Applying& ap, const Rollout& rollout, const std::string& text) {
  tell_route(ap, "rollout-" + rollout.spec.name + "/" + std::string(to_string(rollout.state)),
             "rollout " + rollout.spec.name + ": " + text);
}

/// It waits for a person's word.
void ask(Applying& ap, Rollout& rollout, std::string why) {
  rollout.paused = std::move(why);
  rollout.asked_for = RunId{0};
  tell(ap, rollout, "rollout.paused", rollout.paused);
  const bool back = rollout.state == RolloutState::GoingBack;
  page(ap, rollout,
       rollout.paused + ". To go on all the same: fettle rollout resume " + rollout.spec.name +
           (back ? "" : ". To take it back: fettle rollout abort " + rollout.spec.name));
}

/// Who took it back themselves hears of it only if that failed.
void finish(Applying& ap, Rollout& rollout, RolloutState state, std::string reason) {
  rollout.state = state;
  rollout.reason = std::move(reason);
  rollout.paused.clear();
  rollout.finished_at = ap.state.wall;
  ap.watches_changed = true;
  tell(ap, rollout, "rollout.finished", std::string(to_string(state)) + ": " + rollout.reason);
  const bool wanted =
      rollout.aborted && (state == RolloutState::TakenBack || !has_way_back(rollout));
  if (state != RolloutState::Succeeded && !wanted) page(ap, rollout, rollout.reason);
}

/// Planned work at one of these nodes that is not the rollout's: it ends first. Empty: there is
/// none.
std::string work_of_others(const State& state, const std::vector<std::string>& nodes) {
  for (const std::string& name : nodes) {
    const Run* run = planned_run_at(state, name);
    if (run != nullptr) return "waits until run " + std::to_string(run->id.value) + " is over";
  }
  return "";
}

/// What keeps the next node from being changed; empty: nothing does.
std::string why_not_next(const State& state, const Rollout& rollout) {
  if (const auto freeze = freeze_hold(state, rollout.spec.service)) return freeze->reason;
  const ServiceSpec* service = find_service(state.spec, rollout.spec.service);
  if (service == nullptr) return "its service is not in the spec";
  for (const NodeSpec& spec : service->nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    const bool well = node.verdict == Verdict::Healthy || kept_out_by_person(node);
    if (well || spec.role == NodeRole::Leaving) continue;
    return "waits until " + spec.name + " is healthy" +
           (node.reason.empty() ? "" : ": " + node.reason);
  }
  if (std::string other = work_of_others(state, next_nodes(state, rollout)); !other.empty()) {
    return other;
  }
  if (rollout.again > state.now) return "tries again: " + rollout.failure;
  return changeable(state, next_nodes(state, rollout)).empty() ? why_no_step(state, rollout) : "";
}

std::string success_of(const State& state, const Rollout& rollout) {
  const std::vector<std::string> left = old_nodes(state, rollout);
  if (rollout.spec.strategy == Strategy::BlueGreen) {
    return "the new version serves. These have the old one: " + joined(left) +
           ". To go back to it: fettle rollout abort " + rollout.spec.name;
  }
  if (left.empty()) return "every node has the new version";
  return "every node has the new version, but for " + joined(left) +
         ": an operator keeps it out of traffic";
}

void enter(Applying& ap, Rollout& rollout, RolloutState state) {
  rollout.state = state;
  rollout.since = ap.state.now;
  rollout.reminded = false;
}

void change_next(Applying& ap, Rollout& rollout) {
  const bool last = is_last_step(rollout);
  if (last && next_nodes(ap.state, rollout).empty()) {
    return finish(ap, rollout, RolloutState::Succeeded, success_of(ap.state, rollout));
  }
  if (!rollout.paused.empty() || !why_not_next(ap.state, rollout).empty()) return;
  Groups groups = changeable(ap.state, next_nodes(ap.state, rollout));
  if (groups.empty() && last) {
    return finish(ap, rollout, RolloutState::Succeeded, success_of(ap.state, rollout));
  }
  if (groups.empty()) {
    take_step(ap, rollout);
    enter(ap, rollout, RolloutState::Watching);
    groups = changeable(ap.state, next_nodes(ap.state, rollout));
    if (groups.empty()) return;
  }
  groups.resize(at_once(ap.state, rollout, groups.size()));
  enter(ap, rollout, RolloutState::Changing);
  bring_new_version(ap, rollout, groups);
}

/// The node could not be taken back: it leaves traffic, as far as the limits allow, until a person
/// restores it. One that is needed serves as it is.
void keep_out(Applying& ap, const Rollout& rollout, ChangedNode& changed) {
  const NodeState& node = ap.state.nodes.at(changed.name);
  const ServiceSpec* service = ap.service(node.service);
  if (changed.out || kept_out_by_person(node)) return;
  if (service == nullptr || needs_every_node(ap.state, *service)) return;
  const std::string why = "rollout " + rollout.spec.name + ": " + rollout.reason;
  if (node.admin != Admin::InService) {
    changed.out = true;
    return set_admin(ap, changed.name, Admin::Isolated, Owner::Person, why);
  }
  if (!why_not_order_isolation(ap.state, changed.name).empty()) return;
  changed.out = true;
  PlaybookSpec isolation = own_playbook(ap.state.spec, Origin::Order, Does::TakeOut);
  isolation.on_failure.notify = ap.state.spec.route.receiver;  // no person waits for its end
  start_run(ap, {.playbook = std::move(isolation),
                 .node = changed.name,
                 .initiator = Initiator::Rollout,
                 .deliberate = true,
                 .reason = why});
}

/// Which of those that still have the new version serve users.
std::string where_they_are(const State& state, const Rollout& rollout) {
  std::vector<std::string> out, needed;
  for (const ChangedNode& changed : rollout.fresh) {
    const bool is_out = changed.out || kept_out_by_person(state.nodes.at(changed.name));
    (is_out ? out : needed).push_back(changed.name);
  }
  const char* until = ". Out of traffic until an operator restores it: ";
  return (out.empty() ? "" : until + joined(out)) +
         (needed.empty() ? "" : ". Still in traffic, because it is needed: " + joined(needed));
}

/// Nothing of it runs now.
void go_back(Applying& ap, Rollout& rollout) {
  if (rollout.fresh.empty()) {
    return finish(ap, rollout, RolloutState::TakenBack,
                  rollout.reason + (rollout.returning ? ". Its nodes have the old version again"
                                                      : ". No node was changed"));
  }
  if (freeze_hold(ap.state, rollout.spec.service) || !old_ones_serve(ap, rollout)) return;
  std::vector<std::string> newest = changed_nodes(rollout);
  std::ranges::reverse(newest);
  if (!work_of_others(ap.state, newest).empty()) return;
  Groups groups = changeable(ap.state, newest);
  if (has_way_back(rollout) && !groups.empty() && rollout.in_vain < kTriesMax) {
    if (ap.state.now < rollout.again) return;
    std::erase_if(groups, [&](const std::vector<std::string>& group) {
      return std::ranges::any_of(
          group, [&](const std::string& node) { return host_is_lost(ap.state, node); });
    });
    if (groups.empty()) return;  // once their hosts are back
    rollout.returning = true;
    ++rollout.in_vain;  // until one of them has the old version again
    return bring_old_version(ap, rollout, groups);
  }
  const bool stays = rollout.aborted && !has_way_back(rollout);  // it is not worse, only unwanted
  for (ChangedNode& node : rollout.fresh) {
    if (!stays) keep_out(ap, rollout, node);
  }
  const std::string have = ". These still have the new version: " + joined(changed_nodes(rollout));
  if (!has_way_back(rollout)) {
    const std::string none = ". Nothing says how to take it back (`compensate`)";
    return finish(
        ap, rollout, RolloutState::Failed,
        rollout.reason + have + none + (rollout.aborted ? "" : where_they_are(ap.state, rollout)));
  }
  finish(ap, rollout, RolloutState::Failed,
         rollout.reason + have + where_they_are(ap.state, rollout) +
             (rollout.failure.empty() ? "" : ". " + rollout.failure) +
             ". To take it back again: fettle rollout abort " + rollout.spec.name);
}

/// A run that was to give the old version back has not. What came between is tried again, but for
/// answers that do not end: their node would take more of them.
void not_returned(Applying& ap, Rollout& rollout, const Run& run) {
  rollout.failure = in_words(run);
  rollout.again = ap.state.now + kChangesAgain;
  const bool answers =
      run.step < run.steps.size() && run.steps[run.step].means.does == Does::AwaitIdle;
  std::vector<std::string> failed;
  for (const StepProgress& step : run.steps) {
    if (has_changed(step) || answers) failed.push_back(step.node);
  }
  for (ChangedNode& node : rollout.fresh) {
    if (std::ranges::find(failed, node.name) != failed.end()) keep_out(ap, rollout, node);
  }
}

/// A run that was to bring the new version has not. Only if that speaks of the version it goes
/// back.
void not_brought(Applying& ap, Rollout& rollout, const Run& run, bool changed) {
  rollout.failure = in_words(run);
  const bool stopped = run.state == RunState::Cancelled && ap.state.nodes.contains(run.node);
  if (stopped) {  // by a person, who knows it
    rollout.paused = rollout.failure;
    rollout.asked_for = RunId{0};
    return tell(ap, rollout, "rollout.paused", rollout.paused);
  }
  if (changed && speaks_of_version(ap.state, rollout, run)) {
    return turn_back(ap, rollout, rollout.failure);
  }
  rollout.again = ap.state.now + kChangesAgain;
  if (++rollout.in_vain < kTriesMax || !rollout.paused.empty()) return;
  rollout.in_vain = 0;
  ask(ap, rollout, rollout.failure);
}

/// Keeps who has the new version by now, and what became of the runs that have ended.
void take_runs(Applying& ap, Rollout& rollout) {
  std::erase_if(rollout.fresh,
                [&](const ChangedNode& node) { return !ap.state.nodes.contains(node.name); });
  const std::vector<RunId> runs = rollout.runs;
  for (const RunId id : runs) {
    const auto found = ap.state.runs.find(id);
    const bool known = found != ap.state.runs.end();
    const bool changed = known && !rollout.returning && note_changed(ap, rollout, found->second);
    if (known && !is_over(found->second.state)) continue;
    std::erase(rollout.runs, id);
    if (!known) continue;
    const Run& run = found->second;
    const bool well = went_well(run);
    if (rollout.returning && well) {
      note_returned(ap, rollout, run);
      rollout.in_vain = 0;
    }
    if (rollout.returning && !well) not_returned(ap, rollout, run);
    if (rollout.state == RolloutState::GoingBack) continue;
    if (!well) {
      not_brought(ap, rollout, run, changed);
      continue;
    }
    enter(ap, rollout, RolloutState::Watching);
    rollout.in_vain = 0;
  }
}

/// From then on what was seen of the newest nodes is enough. Every director is heard by then.
Time watched_until(const Rollout& rollout) {
  constexpr Duration kHeardWithin = std::chrono::seconds(10);
  return rollout.since +
         std::max<Duration>(rollout.spec.verify.warm_up + rollout.spec.verify.lasts, kHeardWithin);
}

void watch(Applying& ap, Rollout& rollout) {
  const Time enough = watched_until(rollout);
  if (!is_shown(rollout)) return change_next(ap, rollout);
  if (!rollout.paused.empty()) return;
  if (ap.state.now < enough) return;
  if (is_as_good(ap.state, rollout) || rollout.trusted) {
    return change_next(ap, rollout);
  }
  if (ap.state.now < enough + kUnsureFor) return;
  rollout.unsure = true;
  ask(ap, rollout,
      "too few requests came to tell whether the new version is as good as the old one");
}

/// When people hear that it does not get on.
Time late_at(const Rollout& rollout) {
  const bool back = rollout.state == RolloutState::GoingBack;
  if (rollout.reminded || !rollout.paused.empty()) return kNever;
  const Time since =
      rollout.state == RolloutState::Watching ? watched_until(rollout) : rollout.since;
  return since + (back ? kBackWithin : kChangedWithin);
}

/// What starts after its host was away is not blamed before it has had the time for that.
void wait_for_hosts(Applying& ap, Rollout& rollout) {
  const ServiceSpec* service = ap.service(rollout.spec.service);
  if (service == nullptr) return;
  for (ChangedNode& node : rollout.fresh) {
    if (!host_is_lost(ap.state, node.name)) continue;
    node.spared = ap.state.now + std::max<Duration>(start_period_of(*service), kChangesAgain);
  }
}

std::string lost_hosts(const State& state, const Rollout& rollout) {
  std::vector<std::string> waits;
  for (const ChangedNode& node : rollout.fresh) {
    if (host_is_lost(state, node.name)) waits.push_back(node.name);
  }
  return waits.empty() ? "" : "; waits for the hosts of " + joined(waits);
}

const Run* waiting_run(const State& state, const Rollout& rollout) {
  for (const RunId id : rollout.runs) {
    const auto run = state.runs.find(id);
    const bool open = run != state.runs.end() && !is_over(run->second.state);
    if (open && run->second.awaits != Awaits::Nothing) return &run->second;
  }
  return nullptr;
}

}  // namespace

bool has_way_back(const Rollout& rollout) {
  return !rollout.spec.change.step.compensate.action.empty();
}

std::string stand_of(const State& state, const Rollout& rollout) {
  if (is_over(rollout.state)) return rollout.reason;
  if (!rollout.paused.empty()) return "waits for an operator: " + rollout.paused;
  for (const RunId id : rollout.runs) {
    const auto run = state.runs.find(id);
    if (run == state.runs.end() || is_over(run->second.state)) continue;
    const StepProgress* step = step_of(run->second);
    return "run " + std::to_string(id.value) + " is at " +
           (step == nullptr ? run->second.node : step->id) +
           (step == nullptr || step->reason.empty() ? "" : ": " + step->reason);
  }
  if (rollout.state == RolloutState::GoingBack) {
    const auto freeze = freeze_hold(state, rollout.spec.service);
    const std::string other = work_of_others(state, changed_nodes(rollout));
    return "goes back: " + rollout.reason + (freeze ? "; " + freeze->reason : "") +
           (other.empty() ? "" : "; " + other) + lost_hosts(state, rollout);
  }
  const bool watched = rollout.state == RolloutState::Watching && is_shown(rollout) &&
                       state.now < watched_until(rollout);
  if (watched)
    return "compares the new version with the old one: " + joined(changed_nodes(rollout));
  const std::string why = why_not_next(state, rollout);
  return why.empty() ? "waits until more requests show how good the new version is" : why;
}

void turn_back(Applying& ap, Rollout& rollout, std::string reason) {
  enter(ap, rollout, RolloutState::GoingBack);
  rollout.returning = false;
  rollout.again = ap.state.now;
  rollout.in_vain = 0;
  rollout.reason = std::move(reason);
  rollout.paused.clear();
  tell(ap, rollout, "rollout.goes_back", rollout.reason);
  const std::vector<RunId> runs = rollout.runs;
  for (const RunId run : runs) cancel_run(ap, run, "the rollout goes back: " + rollout.reason);
  ap.touched.insert(rollout.spec.service);
}

void continue_rollout(Applying& ap, const std::string& service) {
  if (open_rollout(ap.state, service) == nullptr) return;
  Rollout& rollout = ap.state.rollouts.at(service);
  take_runs(ap, rollout);
  if (rollout.from_copy && !rollout.paused.empty()) return;
  rollout.from_copy = false;
  wait_for_hosts(ap, rollout);
  if (rollout.state != RolloutState::GoingBack) {
    std::string worse = why_worse(ap.state, rollout);
    if (!worse.empty()) turn_back(ap, rollout, std::move(worse));
  }
  const Run* waiting = waiting_run(ap.state, rollout);
  if (waiting != nullptr && rollout.paused.empty()) {
    const RunId id = waiting->id;
    ask(ap, rollout, waiting->reason);
    if (ap.state.level >= kGateFreeWording) rollout.asked_for = id;
  }
  if (late_at(rollout) <= ap.state.now) {
    rollout.reminded = true;
    page(ap, rollout, "does not get on: " + stand_of(ap.state, rollout));
  }
  take_runs(ap, rollout);  // those that were just stopped, too
  if (!rollout.runs.empty()) return;
  if (rollout.state == RolloutState::GoingBack) return go_back(ap, rollout);
  if (rollout.state == RolloutState::Changing) return change_next(ap, rollout);
  watch(ap, rollout);
}

void end_lost_rollouts(Applying& ap) {
  for (auto& [service, rollout] : ap.state.rollouts) {
    if (ap.service(service) != nullptr || is_over(rollout.state)) continue;
    const std::string have = rollout.fresh.empty()
                                 ? ". No node was changed"
                                 : ". These had the new version: " + joined(changed_nodes(rollout));
    finish(ap, rollout, RolloutState::Failed, service + " is not in the spec any more" + have);
  }
  std::erase_if(ap.state.rollouts,
                [&](const auto& rollout) { return ap.service(rollout.first) == nullptr; });
}

void pause_recovered_rollouts(Applying& ap, const std::string& why) {
  for (auto& [service, rollout] : ap.state.rollouts) {
    if (is_over(rollout.state)) continue;
    for (const RunId id : std::exchange(rollout.runs, {})) {
      const auto run = ap.state.runs.find(id);
      if (run != ap.state.runs.end() && !rollout.returning) note_changed(ap, rollout, run->second);
    }
    rollout.from_copy = true;
    rollout.unsure = false;
    ask(ap, rollout, why + ". Check which version each node has");
  }
}

Time rollout_due(const State& state) {
  Time due = kNever;
  for (const auto& [service, rollout] : state.rollouts) {
    if (is_over(rollout.state)) continue;
    const Time enough = watched_until(rollout);
    for (const Time next : {enough, enough + kUnsureFor, rollout.again, late_at(rollout),
                            blamed_at(state, rollout)}) {
      if (next > state.now) due = std::min(due, next);
    }
  }
  return due;
}

}  // namespace fettle::core
