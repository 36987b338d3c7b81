#include "core/planned/rollout_runs.h"

#include <algorithm>

#include "core/repair/own_playbooks.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"

namespace fettle::core {
namespace {

void start_runs(Applying& ap, Rollout& rollout, const Groups& groups, const StepSpec& change) {
  for (const std::vector<std::string>& group : groups) {
    const bool unit = !spec_of(ap.state, group.front())->unit.empty();
    const auto own = std::ranges::find_if(group, [&](const std::string& name) {
      return ap.state.nodes.at(name).service == rollout.spec.service;
    });
    const RunId run = start_run(
        ap,
        {.playbook = rollout_playbook(ap.state.spec, group, change, rollout.spec.restart && unit),
         .node = own == group.end() ? group.front() : *own,
         .initiator = Initiator::Rollout,
         .deliberate = true,
         .planned = true,
         .reason = "rollout " + rollout.spec.name + " by " + rollout.by});
    rollout.runs.push_back(run);
  }
}

/// The service still has the probe that the run's step waits for.
bool still_asks(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(step.node).service);
  const std::string probe = text_option(playbook_of(state, run).steps[run.step].input, "probe");
  return service != nullptr &&
         std::ranges::find(service->probes, probe, &ProbeSpec::name) != service->probes.end();
}

/// The step that gives a node the old version back.
StepSpec change_back(const Rollout& rollout) {
  StepSpec back = rollout.spec.change.step;
  back.action = back.compensate.action;
  back.input = back.compensate.input;
  back.declared = back.compensate.declared;
  back.compensate = {};
  return back;
}

}  // namespace

std::string in_words(const Run& run) {
  return "run " + std::to_string(run.id.value) + " " + std::string(to_string(run.state)) + ": " +
         run.reason;
}

Groups changeable(const State& state, const std::vector<std::string>& nodes) {
  Groups groups = by_unit(state.spec, nodes);
  std::erase_if(groups, [&](const std::vector<std::string>& group) {
    return std::ranges::any_of(group, [&](const std::string& name) {
      const NodeState& node = state.nodes.at(name);
      return kept_out_by_person(node) && node.out_by == RunId{0};  // a planned restart ends
    });
  });
  return groups;
}

bool host_is_lost(const State& state, const std::string& node) {
  const NodeSpec* spec = spec_of(state, node);
  return spec != nullptr && std::ranges::any_of(parts_of(*spec), [&](const PartSpec& part) {
           return state.lost.contains(part.host);
         });
}

void bring_new_version(Applying& ap, Rollout& rollout, const Groups& groups) {
  start_runs(ap, rollout, groups, rollout.spec.change.step);
}

void bring_old_version(Applying& ap, Rollout& rollout, const Groups& groups) {
  start_runs(ap, rollout, groups, change_back(rollout));
}

bool has_changed(const StepProgress& step) {
  if (!step.means.changes_version || step.attempt == 0) return false;
  return step.attempt > 1 || std::ranges::any_of(step.tasks, [](const TaskProgress& task) {
           return task.state != TaskState::Open && task.state != TaskState::Refused &&
                  task.state != TaskState::Unreachable;
         });
}

bool went_well(const Run& run) {
  const bool returns =
      run.step < run.steps.size() && run.steps[run.step].means.does == Does::PutBack;
  return run.state == RunState::Succeeded || (run.state == RunState::Failed && returns);
}

bool note_changed(Applying& ap, Rollout& rollout, const Run& run) {
  bool any = false;
  for (const StepProgress& step : run.steps) {
    if (!has_changed(step) || !ap.state.nodes.contains(step.node)) continue;
    any = true;
    auto node = std::ranges::find(rollout.fresh, step.node, &ChangedNode::name);
    if (node == rollout.fresh.end()) {
      std::uint64_t& version = ap.state.nodes.at(step.node).version;
      node = rollout.fresh.insert(node, {.name = step.node, .before = version});
      version = rollout.number;
      ap.watches_changed = true;
    }
    node->whole = went_well(run);
  }
  return any;
}

void note_returned(Applying& ap, Rollout& rollout, const Run& run) {
  for (const StepProgress& step : run.steps) {
    const auto node = std::ranges::find(rollout.fresh, step.node, &ChangedNode::name);
    if (!step.means.changes_version || node == rollout.fresh.end()) continue;
    const auto known = ap.state.nodes.find(step.node);
    if (known != ap.state.nodes.end()) known->second.version = node->before;
    rollout.fresh.erase(node);
    ap.watches_changed = true;
  }
}

bool speaks_of_version(const State& state, const Rollout& rollout, const Run& run) {
  if (run.step >= run.steps.size()) return false;
  const StepProgress& failed = run.steps[run.step];
  const bool lost =
      state.lost.contains(rollout.spec.change.step.on) || host_is_lost(state, failed.node);
  if (lost || spec_of(state, failed.node) == nullptr) return false;
  if (failed.means.does == Does::AwaitHealth) return true;
  if (failed.means.does == Does::AwaitPasses) return still_asks(state, run);
  if (failed.means.changes_version) {  // in doubt: its host may only have been restarted
    return std::ranges::any_of(
        failed.tasks, [](const TaskProgress& task) { return task.state == TaskState::Failed; });
  }
  return failed.means.destructive && failed.attempt > 0;
}

}  // namespace fettle::core
