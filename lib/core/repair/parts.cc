#include "core/repair/parts.h"

#include <algorithm>
#include <ranges>

#include "core/health/hangs.h"
#include "core/health/part_reports.h"
#include "core/health/starts.h"
#include "core/model/start_times.h"
#include "core/repair/runs.h"

namespace fettle::core {
namespace {

std::vector<PartAct> restart_of(const std::vector<PartAct>& parts) {
  std::vector<PartAct> all;
  const auto add = [&](PartAct act, Round round) {
    act.round = round;
    all.push_back(std::move(act));
  };
  for (const PartAct& part : parts) add(part, Round::Check);
  for (auto part = parts.rbegin(); part != parts.rend(); ++part) {
    add(*part, Round::Stop);
  }
  for (const PartAct& part : parts) add(part, Round::Start);
  return all;
}

/// No host says why it failed: it may be away.
bool is_away(const AttemptEnd& end) { return end.in_doubt || !end.absent.empty(); }

/// Each part was started by systemd since the fault: the node may come up by itself.
bool all_are_fresh(const State& state, const StepProgress& step) {
  const auto checks = std::ranges::count(step.acts, Round::Check, &PartAct::round);
  const NodeSpec* spec = spec_of(state, step.node);
  return checks > 0 && step.fresh == checks && step.act == checks &&
         (spec == nullptr || replaced_part(state, *spec) == nullptr);
}

/// How often the step starts the part among its acts from `first` on.
std::ptrdiff_t starts_of(const StepProgress& step, const PartAct& part, std::size_t first = 0) {
  return std::ranges::count_if(step.acts | std::views::drop(first), [&](const PartAct& act) {
    return act.round == Round::Start && act.host == part.host && act.unit == part.unit;
  });
}

/// The part that it needs may not listen yet. The first repair must not cost users much time, and
/// each further one is more patient.
Duration pause_before_second_start(const State& state, const Run& run) {
  if (run.deliberate || !run.incident || !state.incidents.contains(*run.incident))
    return std::chrono::seconds(5);
  const std::uint32_t restarts = restarts_in_vain(state.incidents.at(*run.incident));
  if (restarts <= 1) return std::chrono::milliseconds(500);
  return doubled(std::chrono::seconds(15), restarts - 2, std::chrono::minutes(2));
}

/// The step's next act is a part's second start.
bool comes_to_second_start(const StepProgress& step) {
  const PartAct* act = part_act(step);
  return act != nullptr && act->round == Round::Start &&
         starts_of(step, *act) > starts_of(step, *act, step.act);
}

}  // namespace

std::vector<PartSpec> parts_of(const NodeSpec& node) {
  if (!node.parts.empty()) return node.parts;
  return {PartSpec{.host = node.host, .unit = node.unit, .gpus = node.gpus}};
}

bool runs_on(const NodeSpec& node, const std::string& host) {
  const auto there = [&](const PartSpec& part) { return part.host == host; };
  return node.host == host || std::ranges::any_of(node.parts, there);
}

bool runs_as(const NodeSpec& node, const std::vector<PartSpec>& parts) {
  return std::ranges::any_of(parts, [&](const PartSpec& part) {
    const auto same = [&](const auto& own) {
      return own.host == part.host && own.unit == part.unit;
    };
    return !part.unit.empty() &&
           (node.parts.empty() ? same(node) : std::ranges::any_of(node.parts, same));
  });
}

std::vector<PartAct> acts_on(const State& state, const NodeSpec& node, const StepSpec& step) {
  const bool named = !step.declared.uses.empty() || !step.on.empty();
  if (named || step.declared.what != Uses::Unit || node.parts.empty()) return {};
  std::vector<PartAct> parts;
  for (const PartSpec& part : node.parts) parts.push_back({part.host, part.unit, part.gpus});
  if (step.declared.means.does == Does::Restart) return restart_of(parts);
  if (step.declared.means.destructive) std::ranges::reverse(parts);  // it stops them
  if (has_several_parts(state, node) && step.declared.means.starts && !step.declared.means.lowers) {
    for (PartAct& part : parts) part.round = Round::Start;
  }
  return parts;
}

const PartAct* part_act(const StepProgress& step) {
  return step.act < step.acts.size() ? &step.acts[step.act] : nullptr;
}

Duration act_length(const StepProgress& step, const Options& input, Time now) {
  const PartAct* act = part_act(step);
  if (act == nullptr) return step.timeout;
  if (act->round == Round::Check) return kCheckWithin;
  if (step.means.does == Does::Explain) return step.began + step.timeout - now;  // all together
  if (act->round != Round::Stop) return step.timeout;
  const auto patience = input.find("kill_after");
  const auto* killed = patience == input.end() ? nullptr : std::get_if<Duration>(&patience->second);
  return kStopsWithin + (killed == nullptr ? Duration{0} : *killed);
}

bool is_halfway(const Run& run) {
  const StepProgress* step = step_of(run);
  return step != nullptr && step->halted_until.ns != 0;
}

void part_begins(Applying& ap, StepProgress& step) {
  const PartAct* act = part_act(step);
  if (act == nullptr) return;
  const bool stops = act->round == Round::Stop || (act->round == Round::Whole && step.means.lowers);
  if (stops && ap.state.level >= kGateParts)
    ap.state.nodes.at(step.node).parts.stopped.insert(part_key(act->host, act->unit));
  if (act->round != Round::Stop || step.halted_until.ns != 0) return;
  step.halted_until = ap.state.now + std::max(step.timeout, kStartsWithin);
  ap.state.nodes.at(step.node).halted = true;
  ap.state.nodes.at(step.node).start.is_uneven = false;
}

void add_part_input(const State& state, const StepProgress& step, Options& input) {
  const PartAct* act = part_act(step);
  if (act == nullptr || state.level < kGateParts) return;
  if (state.nodes.at(step.node).parts.stopped.contains(part_key(act->host, act->unit)))
    input["again"] = true;
  input["lifts_start_limit"] = true;  // a part may have reached it for want of another
  input.erase("awaits_supervisor");
  if (act->round == Round::Start && !comes_to_second_start(step)) input[kOnlyOneTry] = true;
}

bool part_finished(Applying& ap, Run& run, const TaskResult& result) {
  StepProgress& step = run.steps[run.step];
  const PartAct* act = part_act(step);
  if (act == nullptr || ap.state.level < kGateParts || !ap.state.nodes.contains(step.node))
    return false;
  const bool starts = act->round == Round::Start;
  const bool ended = starts && flag_option(result.output, kStartEnded);
  const bool runs = starts && result.state == TaskState::Done;
  const bool is_operators =
      result.state == TaskState::Refused && !flag_option(result.output, kLater);
  if (runs || is_operators || (ended && !flag_option(result.output, kNeverRan)))
    ap.state.nodes.at(step.node).parts.stopped.erase(part_key(act->host, act->unit));
  if (!ended) return false;
  if (comes_to_second_start(step)) {
    blame_start_of(ap, step.node, {act->host, act->unit, {}});
    return false;
  }
  const bool is_first = step.act == 0 || step.acts[step.act - 1].round != Round::Start;
  if (!is_first) ap.state.nodes.at(step.node).start.is_uneven = true;
  step.acts.push_back(PartAct(*act));
  return true;
}

bool part_goes_on(Applying& ap, Run& run, AttemptEnd& end) {
  StepProgress& step = run.steps[run.step];
  const PartAct* act = part_act(step);
  if (act == nullptr) return false;
  const Time now = ap.state.now;
  const bool explains = step.means.does == Does::Explain;
  step.state = StepState::Waiting;
  step.reason = end.reason;
  const bool has_second_start = act->round == Round::Start && starts_of(step, *act, step.act) > 1;
  if (!end.ok && !explains && !has_second_start) {
    const bool starts =
        is_away(end) || act->round != Round::Start;  // else its host says that it cannot
    if (is_halfway(run) && starts && now < step.halted_until) {
      step.next_attempt = now + kPartAgain;
      return true;
    }
    const bool some_are_stopped = ap.state.level < kGateParts ||
                                  !ap.state.nodes.contains(step.node) ||
                                  !ap.state.nodes.at(step.node).parts.stopped.empty();
    if (is_halfway(run) && some_are_stopped)
      end.reason += "; parts of " + step.node + " are stopped";
    step.halted_until = Time{};
    return false;
  }
  ++step.act;
  const bool late = explains && step.began + step.timeout <= now;
  if (part_act(step) != nullptr && !late && !all_are_fresh(ap.state, step)) {
    step.next_attempt =
        comes_to_second_start(step) ? now + pause_before_second_start(ap.state, run) : now;
    step.deadline = step.next_attempt + step.timeout;  // for what may hold it up
    return true;
  }
  step.halted_until = Time{};
  return false;
}

void settle_halted(State& state, const Run& run, const AttemptEnd& end) {
  const StepProgress& step = run.steps[run.step];
  const Declared& act = playbook_of(state, run).steps[run.step].declared;
  const auto node = state.nodes.find(step.node);
  const bool own = act.what == Uses::Unit && act.uses.empty() && act.means.does != Does::Explain;
  if (!own || node == state.nodes.end()) return;
  const bool stops = act.means.lowers && act.means.does != Does::Restart;
  if (end.ok) {
    node->second.halted = stops;
    node->second.stopped_by.clear();
  } else if (!stops && !is_away(end)) {
    node->second.halted = false;  // it was tried, and its host says why it does not run
  }
}

bool start_ended_part_again(Applying& ap, Run& run) {
  StepProgress& wait = run.steps[run.step];
  const NodeSpec* spec = spec_of(ap.state, wait.node);
  const PartSpec* part = spec == nullptr ? nullptr : ended_part(ap.state, *spec);
  if (part == nullptr || run.step == 0 || ap.state.nodes.at(wait.node).verdict == Verdict::Healthy)
    return false;
  StepProgress& step = run.steps[run.step - 1];
  if (step.node != wait.node || step.state != StepState::Succeeded || part_act(step) != nullptr)
    return false;
  const PartAct again{part->host, part->unit, part->gpus, Round::Start};
  const std::ptrdiff_t starts = starts_of(step, again);
  if (starts > 1) blame_start_of(ap, wait.node, *part);
  if (starts != 1) return false;
  ap.state.nodes.at(wait.node).start.is_uneven = true;
  step.acts.push_back(again);
  step.state = StepState::Waiting;
  step.finished_at.reset();
  step.reason = part_in_words(*part) + " ended while it started";
  step.next_attempt = ap.state.now + pause_before_second_start(ap.state, run);
  step.deadline = step.next_attempt + step.timeout;
  wait.state = StepState::Pending;
  --run.step;
  if (run.incident) note(ap, *run.incident, "step.finished", step.reason);
  return true;
}

std::optional<Hold> supervisors_hold(const State& state, const std::string& name) {
  // With the repair's own time, a crash takes at most 10 s longer than under a supervisor alone.
  constexpr Duration kAfterEnd = std::chrono::seconds(4);
  // A host that has booted starts its parts, and one that has not reports that they work.
  constexpr Duration kAfterReturn = std::chrono::seconds(10);
  const NodeState& node = state.nodes.at(name);
  if (!has_several_parts(state, *spec_of(state, name))) return std::nullopt;
  const Time back_at = node.parts.back_at;
  const auto hold = [&](const char* reason, Time until) {
    return until > state.now ? std::optional(Hold{Rule::Busy, reason, until}) : std::nullopt;
  };
  // A head that returns 503 has met its workers. After a failed restart, so has one that loads.
  const bool advances = is_loading(node) && node.start.advanced_at == kNever &&
                        restarts_in_vain(state.incidents.at(node.incident.value())) > 0;
  if ((advances || may_be_loading(state, node)) && !node.start.hangs && !has_no_process(node)) {
    const Duration period = start_period_of(*find_service(state.spec, node.service));
    if (auto loads = hold("its parts may still be loading", node.start.began + period))
      return loads;
  }
  if (back_at != Time{} && back_at != kNever && back_at + kAfterReturn > state.now)
    return hold("the host of a part has just returned", back_at + kAfterReturn);
  if (!is_death(node.cause)) return std::nullopt;
  return hold("its parts' supervisors may start them again", node.verdict_at + kAfterEnd);
}

}  // namespace fettle::core
