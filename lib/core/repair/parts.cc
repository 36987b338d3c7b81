#include "core/repair/parts.h"

#include <algorithm>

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
bool all_are_fresh(const StepProgress& step) {
  const auto checks = std::ranges::count(step.acts, Round::Check, &PartAct::round);
  return checks > 0 && step.fresh == checks && step.act == checks;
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

std::vector<PartAct> acts_on(const NodeSpec& node, const StepSpec& step) {
  const bool named = !step.declared.uses.empty() || !step.on.empty();
  if (named || step.declared.what != Uses::Unit || node.parts.empty()) return {};
  std::vector<PartAct> parts;
  for (const PartSpec& part : node.parts) parts.push_back({part.host, part.unit, part.gpus});
  if (step.declared.means.does == Does::Restart) return restart_of(parts);
  if (step.declared.means.destructive) std::ranges::reverse(parts);  // it stops them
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
  if (act == nullptr || act->round != Round::Stop || step.halted_until.ns != 0) return;
  step.halted_until = ap.state.now + std::max(step.timeout, kStartsWithin);
  ap.state.nodes.at(step.node).halted = true;
}

bool part_goes_on(Applying& ap, Run& run, AttemptEnd& end) {
  StepProgress& step = run.steps[run.step];
  const PartAct* act = part_act(step);
  if (act == nullptr) return false;
  const Time now = ap.state.now;
  const bool explains = step.means.does == Does::Explain;
  step.state = StepState::Waiting;
  step.reason = end.reason;
  if (!end.ok && !explains) {
    const bool starts =
        is_away(end) || act->round != Round::Start;  // else its host says that it cannot
    if (is_halfway(run) && starts && now < step.halted_until) {
      step.next_attempt = now + kPartAgain;
      return true;
    }
    if (is_halfway(run)) end.reason += "; parts of " + step.node + " are stopped";
    step.halted_until = Time{};
    return false;
  }
  ++step.act;
  const bool late = explains && step.began + step.timeout <= now;
  if (part_act(step) != nullptr && !late && !all_are_fresh(step)) {
    step.next_attempt = now;
    step.deadline = now + step.timeout;  // for what may hold it up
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

}  // namespace fettle::core
