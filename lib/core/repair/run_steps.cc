#include "core/repair/run_steps.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "core/model/playbook_traits.h"
#include "core/repair/parts.h"
#include "core/repair/runs.h"

namespace fettle::core {
namespace {

/// The time of an attempt; else as long as a node of its service may take to start, or to end its
/// last answers.
Duration timeout_of(const Applying& ap, const StepSpec& step, const std::string& node) {
  if (step.declared.means.does == Does::AwaitTime) return pause_of(step) + kStopsWithin;
  if (step.timeout.count() > 0) return step.timeout;
  const auto known = ap.state.nodes.find(node);
  const ServiceSpec* service =
      known == ap.state.nodes.end() ? nullptr : ap.service(known->second.service);
  if (service == nullptr) return StepSpec{}.timeout;
  const Does does = step.declared.means.does;
  if (does == Does::AwaitIdle) return service->traffic.drain_timeout;
  const Duration start = start_period_of(*service);
  if (does == Does::Restart) return start + kStopsWithin;
  return start.count() > 0 ? start : StepSpec{}.timeout;
}

StepProgress progress_of(const Applying& ap, const Run& run, const StepSpec& step) {
  const std::string& node = step.node.empty() ? run.node : step.node;
  Meaning means = step.declared.means;
  // A destructive step may harm another node, which may serve: the limits hold for it.
  const bool other = node != run.node;
  means.lowers = means.lowers || (other && means.destructive);
  return {.id = step.id,
          .action = step.action,
          .means = means,
          .node = node,
          .timeout = timeout_of(ap, step, node)};
}

/// Runs that go by the same playbook share it.
std::uint64_t keep_playbook(State& state, PlaybookSpec playbook) {
  const std::uint64_t digest = stable_hash(encode(playbook, state.level));
  state.playbooks.try_emplace(digest, std::move(playbook));
  return digest;
}

/// What takes the step back: for the same node, by the same member, for as long and as often.
StepSpec undo_of(const StepSpec& step) {
  StepSpec undo{.id = "undo:" + step.id,
                .action = step.compensate.action,
                .declared = step.compensate.declared,
                .node = step.node,
                .input = step.compensate.input,
                .on = step.on};
  undo.timeout = undo.declared.means.starts ? Duration{0} : step.timeout;
  undo.retry = step.retry;
  undo.on_failure = OnFailure::Continue;  // the others are taken back all the same
  return undo;
}

/// What the playbook verifies becomes its last step, also of a run that tries this one again.
void verify_by_a_step(PlaybookSpec& playbook) {
  if (playbook.verify.probe.empty()) return;
  playbook.steps.push_back(verification(playbook.verify));
  playbook.verify = {};
}

/// How the ids of the steps begin that drain a host.
constexpr std::string_view kDrain = "drain:";

/// The steps that take every node off the host that `stop` stops, and wait for their requests.
std::vector<StepSpec> drain_before(const State& state, const Run& run, const StepSpec& stop) {
  const NodeSpec* target = spec_of(state, stop.node.empty() ? run.node : stop.node);
  const std::string host = stop.on.empty() && target != nullptr ? target->host : stop.on;
  if (host.empty()) return {};
  std::vector<StepSpec> steps;
  for (const Does does : {Does::TakeOut, Does::AwaitIdle}) {
    const bool waits = does == Does::AwaitIdle;
    for (const ServiceSpec& service : state.spec.services) {
      for (const NodeSpec& node : service.nodes) {
        if (!runs_on(node, host)) continue;
        StepSpec& step = steps.emplace_back(state.spec.own.at(does));
        step.id = std::string(kDrain) + stop.id + ":" + node.name + (waits ? "-idle" : "-out");
        step.node = node.name;
        if (!waits) continue;
        step.timeout = service.traffic.drain_timeout;
        step.on_failure = OnFailure::Continue;
      }
    }
  }
  return steps;
}

/// A run that tries another one again has these steps already.
void drain_by_steps(const State& state, const Run& run, PlaybookSpec& playbook) {
  const auto drains = [](const StepSpec& step) { return step.id.starts_with(kDrain); };
  if (std::ranges::any_of(playbook.steps, drains)) return;
  for (StepSpec& step : std::exchange(playbook.steps, {})) {
    if (stops_host(step)) {
      std::ranges::move(drain_before(state, run, step), std::back_inserter(playbook.steps));
    }
    playbook.steps.push_back(std::move(step));
  }
}

}  // namespace

bool stops_host(const StepSpec& step) {
  return step.declared.means.whole_host && step.declared.means.destructive;
}

StepSpec verification(const VerifySpec& verify) {
  return {.id = "verify:" + verify.probe,
          .action = "verify",
          .declared = {.means = {.does = Does::AwaitPasses, .idempotent = true}},
          .input = {{"probe", verify.probe}, {"count", std::int64_t{verify.count}}},
          .timeout = verify.within};
}

void plan_steps(Applying& ap, Run& run, PlaybookSpec playbook) {
  verify_by_a_step(playbook);
  drain_by_steps(ap.state, run, playbook);
  for (const StepSpec& step : playbook.steps) run.steps.push_back(progress_of(ap, run, step));
  run.steps_of = keep_playbook(ap.state, std::move(playbook));
}

bool plan_rollback(Applying& ap, Run& run) {
  PlaybookSpec playbook = playbook_of(ap.state, run);
  const std::size_t begun = run.steps.size();
  std::vector<StepSpec> undo;
  for (std::size_t i = 0; i < begun; ++i) {
    const bool done = run.steps[i].state == StepState::Succeeded;
    const StepSpec& step = playbook.steps[i];
    if (done && !step.compensate.action.empty()) undo.push_back(undo_of(step));
  }
  if (undo.empty()) return false;
  std::ranges::reverse(undo);
  for (StepSpec& step : undo) {
    run.steps.push_back(progress_of(ap, run, step));
    playbook.steps.push_back(std::move(step));
  }
  run.steps_of = keep_playbook(ap.state, std::move(playbook));
  run.undo_from = static_cast<std::uint32_t>(begun);
  for (std::size_t i = run.step; i < begun; ++i) {
    StepState& state = run.steps[i].state;
    if (state == StepState::Pending) state = StepState::Skipped;
    if (state == StepState::Running || state == StepState::Waiting) state = StepState::Cancelled;
  }
  run.step = run.undo_from;
  return true;
}

std::string not_taken_back(const Run& run) {
  std::vector<std::string> left;
  for (std::size_t i = run.undo_from; i < run.steps.size(); ++i) {
    if (run.steps[i].state == StepState::Failed) left.push_back(run.steps[i].id);
  }
  return joined(left);
}

bool left_in_service(const Run& run) {
  return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::TakeOut && step.node == run.node &&
           step.state == StepState::Failed;
  });
}

bool has_begun(const Run& run) {
  return std::ranges::any_of(run.steps, [](const StepProgress& step) { return step.attempt > 0; });
}

PlaybookSpec playbook_as_begun(const State& state, const Run& run) {
  PlaybookSpec playbook = playbook_of(state, run);
  if (run.undo_from > 0) playbook.steps.resize(run.undo_from);
  return playbook;
}

bool has_other_steps_now(const State& state, const Run& run) {
  const auto found = std::ranges::find(state.spec.playbooks, run.playbook, &PlaybookSpec::name);
  if (run.origin != Origin::File || found == state.spec.playbooks.end()) return false;
  PlaybookSpec now{.steps = found->steps, .verify = found->verify};
  verify_by_a_step(now);
  PlaybookSpec begun{.steps = playbook_as_begun(state, run).steps};
  std::erase_if(begun.steps, [](const StepSpec& step) {
    return step.id.starts_with(kAgain) || step.id.starts_with(kDrain);
  });
  return encode(begun) != encode(now);
}

}  // namespace fettle::core
