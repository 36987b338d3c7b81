#include "core/repair/menders.h"

#include <algorithm>

#include "core/health/panic.h"
#include "core/health/starts.h"
#include "core/health/verdicts.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/refusals.h"
#include "core/repair/run_history.h"
#include "core/repair/weigh.h"
#include "core/state/hold.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The newest run of the incident, or of the planned work that it began with, that `wanted`
/// accepts; or null.
template <typename Wanted>
const Run* newest_work(const State& state, const Incident& incident, Wanted wanted) {
  if (const Run* run = newest_run(state, incident, wanted)) return run;
  const auto work = state.runs.find(incident.work);
  return work != state.runs.end() && wanted(work->second) ? &work->second : nullptr;
}

/// It goes on, and not only to take back what it did or after its repair failed.
bool is_at_work(const Run& run) {
  const bool goes_on = !is_over(run.state) && run.awaits == Awaits::Nothing && !run.cancelling;
  return goes_on && run.undo_from == 0 &&
         std::ranges::any_of(run.steps, [](const StepProgress& step) {
           return repairs(step.means) && step.state != StepState::Failed;
         });
}

/// A host would not do its repair at all, and will not the next time.
bool was_refused(const Run& run) {
  return std::ranges::any_of(run.steps, [](const StepProgress& step) {
    const auto refused = std::ranges::count(step.tasks, TaskState::Refused, &TaskProgress::state);
    return repairs(step.means) && step.state == StepState::Failed && refused > 0;
  });
}

/// All that holds the next repair back ends soon, and it need not fail like the last one.
bool is_repaired_soon(const State& state, const Incident& incident) {
  const std::string& node = incident.node;
  const auto next = next_repair(state, node);
  if (!next || next->mode() != Mode::Enforce) return false;
  const Run* last = repaired_in_vain(state, incident);
  const bool same = last != nullptr && last->playbook == next->playbook.name;
  if (same && was_refused(*last)) return false;
  if (!correction_of(state, node, next->playbook).empty()) return false;
  const bool any = std::ranges::any_of(next->playbook.steps, [](const StepSpec& step) {
    return repairs(step.declared.means) && step.node.empty();
  });
  return any && std::ranges::all_of(next->holds, [&](const Hold& hold) {
           const bool by_policy = state.level >= kGateNoDeadEnd && hold.until != kNever &&
                                  (hold.rule == Rule::BackOff || hold.rule == Rule::Busy);
           return by_policy || hold.until <= state.now + kRepairSoon;
         });
}

std::string deed_of(const Run& run, const std::string& node) {
  const bool restarts = std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::Restart && step.node == node;
  });
  const std::string who =
      run.origin == Origin::File ? "the playbook `" + run.playbook + "`" : "Fettle";
  return who + (restarts ? " restarts " : " works on ") + node;
}

}  // namespace

const Run* newest_repair(const State& state, const Incident& incident) {
  return newest_work(state, incident, [&](const Run& run) {
    if (run.mode == Mode::Observe || run.awaits == Awaits::Approval) return false;
    return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
      const bool left_out = step.state == StepState::Skipped;
      return repairs(step.means) && !left_out && step.node == incident.node;
    });
  });
}

std::string mended_by(const State& state, const Incident& incident) {
  const auto node = state.nodes.find(incident.node);
  if (node == state.nodes.end()) return "";
  const Run* run = newest_repair(state, incident);
  if (run != nullptr && is_at_work(*run)) return deed_of(*run, incident.node);
  const bool done = run != nullptr && run->state == RunState::Succeeded;
  if (done && is_starting(state, node->second))
    return incident.node + " was restarted, and is starting";
  if (worked_until(state, incident) > state.now) {
    return incident.node + " was repaired just now, and is looked at";
  }
  const bool soon = is_repaired_soon(state, incident);
  return soon ? "Fettle is about to repair " + incident.node : "";
}

bool waits_for_calm(const State& state, const Incident& incident) {
  if (!panic_hold(state, incident.service)) return false;
  if (const Run* run = newest_repair(state, incident); run != nullptr && is_at_work(*run)) {
    return std::ranges::none_of(run->steps, [](const StepProgress& step) {
      return repairs(step.means) && step.attempt > 0;
    });
  }
  const auto next = next_repair(state, incident.node);
  return next && std::ranges::count(next->holds, Rule::Panic, &Hold::rule) > 0;
}

bool any_was_just_repaired(const State& state) {
  return std::ranges::any_of(state.runs.rows(), [&](const RunRow& run) {
    return run.repaired_at.ns != 0 && run.repaired_at + kRepairSoon > state.now;
  });
}

Time worked_until(const State& state, const Incident& incident) {
  const Run* run = newest_repair(state, incident);
  const bool done = run != nullptr && run->state == RunState::Succeeded;
  return done ? run->finished + kRepairSoon : Time{};
}

const Run* asking_run(const State& state, const Incident& incident) {
  return newest_work(state, incident, [](const Run& run) {
    return !is_over(run.state) && !run.cancelling && run.awaits != Awaits::Nothing;
  });
}

const Run* repaired_in_vain(const State& state, const Incident& incident) {
  const Run* run = newest_repair(state, incident);
  return run != nullptr && has_failed(run->state) ? run : nullptr;
}

Mender mender_of(const State& state, const Incident& incident) {
  const auto node = state.nodes.find(incident.node);
  if (node == state.nodes.end()) return Mender::Fettle;  // the incidents of nodes tell that
  if (asking_run(state, incident) != nullptr) return Mender::Asked;
  if (!is_bad(node->second.verdict)) return Mender::Fettle;  // its traffic returns by itself
  if (is_held_stopped(node->second)) return Mender::Person;
  // Fettle only waits for such a start, perhaps for hours.
  if (start_outlasts_until(state, node->second) > state.now) return Mender::Person;
  if (keeps_trying(state, incident)) {
    const bool goes_on = next_act(state, incident.node).what != NextAct::What::Operator;
    return goes_on ? Mender::Both : Mender::Person;
  }
  // An outage's alert that announces the restart of a stalled node must be followed if that fails.
  if (state.level >= kGateOneStory && node->second.verdict == Verdict::Degraded &&
      next_act(state, incident.node).restarts)
    return Mender::Fettle;
  return mended_by(state, incident).empty() ? Mender::Person : Mender::Fettle;
}

bool is_peoples_turn(const State& state, const Incident& incident) {
  if (!incident.page || incident.mender == Mender::Asked) return false;
  if (incident.acknowledged && incident.mender == Mender::Person) return false;
  if (asking_run(state, incident) != nullptr) return true;
  if (incident.mender == Mender::Person) return false;
  if (keeps_trying(state, incident) && mender_of(state, incident) == Mender::Both)
    return incident.mender == Mender::Fettle;
  const auto open = [](const Run& run) { return !is_over(run.state); };
  if (newest_work(state, incident, open) != nullptr) return false;  // it may take back what it did
  return mender_of(state, incident) == Mender::Person;
}

void leave_to_fettle(State& state, const std::string& name) {
  const auto node = state.nodes.find(name);
  if (node == state.nodes.end() || !node->second.incident) return;
  state.incidents.at(*node->second.incident).mender = Mender::Fettle;
}

}  // namespace fettle::core
