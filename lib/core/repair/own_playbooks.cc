#include "core/repair/own_playbooks.h"

#include <algorithm>
#include <utility>

#include "core/model/unit_name.h"
#include "core/repair/run_steps.h"
#include "core/repair/runs.h"
#include "core/repair/waits.h"

namespace fettle::core {

namespace {

constexpr Duration kTakeOutWithin = std::chrono::seconds(5);
constexpr Duration kPutBackWithin = std::chrono::seconds(30);
constexpr Duration kExplainWithin = std::chrono::seconds(20);
constexpr RetryPolicy kRetry{
    .count = 2, .delay = std::chrono::milliseconds(200), .backoff_permille = 2000};

/// `timeout` 0: as long as such a step may take.
StepSpec own_step(const Spec& spec, Does does, std::string id, Duration timeout) {
  StepSpec step = spec.own.at(does);
  step.id = std::move(id);
  step.timeout = timeout;
  return step;
}

}  // namespace

bool is_reserved(std::string_view name) {
  return name.starts_with("builtin-") || name.starts_with("operator-");
}

std::string own_name(Origin origin, Does does) {
  const bool out = does == Does::TakeOut;
  if (origin == Origin::Reassertion) return "builtin-reassert";
  if (origin == Origin::Repair) return "builtin-restart";
  if (origin == Origin::Order) return out ? "operator-isolate" : "operator-restore";
  return out ? "builtin-isolate" : "builtin-restore";
}

PlaybookSpec own_playbook(const Spec& spec, Origin origin, Does does) {
  const bool out = does == Does::TakeOut;
  PlaybookSpec playbook;
  playbook.name = own_name(origin, does);
  playbook.origin = origin;
  playbook.mode = Mode::Enforce;
  playbook.trigger.verdict = out ? Trigger::Down : Trigger::Healthy;
  StepSpec step = out ? own_step(spec, does, "switch", kTakeOutWithin)
                      : own_step(spec, does, "return", kPutBackWithin);
  step.retry = kRetry;
  playbook.steps.push_back(std::move(step));
  return playbook;
}

PlaybookSpec repair_playbook(const Spec& spec) {
  PlaybookSpec playbook{.name = own_name(Origin::Repair, Does::Restart),
                        .origin = Origin::Repair,
                        .mode = Mode::Enforce};
  StepSpec explain = own_step(spec, Does::Explain, "evidence", kExplainWithin);
  explain.on_failure = OnFailure::Continue;
  playbook.steps.push_back(std::move(explain));
  playbook.steps.push_back(own_step(spec, Does::Restart, "restart", Duration{0}));
  playbook.steps.push_back(own_step(spec, Does::AwaitHealth, "healthy", Duration{0}));
  return playbook;
}

namespace {

const ServiceSpec* service_of(const Spec& spec, const std::string& node) {
  const auto has = [&](const ServiceSpec& service) {
    return std::ranges::find(service.nodes, node, &NodeSpec::name) != service.nodes.end();
  };
  return &*std::ranges::find_if(spec.services, has);
}

/// A person's order that waits for the limits, and loses no answer.
class PlannedWorkSteps {
 public:
  PlannedWorkSteps(const Spec& spec, std::string name) : spec_(spec) {
    playbook_ = {.name = std::move(name),
                 .origin = Origin::Order,
                 .mode = Mode::Enforce,
                 .trigger = {.verdict = Trigger::Manual}};
  }

  void leave(const std::vector<std::string>& nodes) {
    for (const std::string& node : nodes) add(node, Does::TakeOut, "out", kTakeOutWithin);
    for (const std::string& node : nodes) add(node, Does::AwaitIdle, "idle", Duration{0});
  }
  void change(const std::string& node, StepSpec step) {
    step.id = node + "-change";
    step.node = node;
    step.declared.means.changes_version = true;
    playbook_.steps.push_back(std::move(step));
  }
  void restart(const std::string& node) { add(node, Does::Restart, "restart", Duration{0}); }
  /// Spec::own has no step for these two, so they are made from the restart, as the actions
  /// declare them.
  void stop(const std::string& node) {
    StepSpec& step = add_half_of_restart(node, "stop");
    step.input[kStaysStopped] = true;
  }
  void start(const std::string& node) {
    StepSpec& step = add_half_of_restart(node, "start");
    step.input.erase("kill_after");
    step.declared.means.destructive = step.declared.means.lowers = false;
  }
  void await_health(const std::vector<std::string>& nodes) {
    for (const std::string& node : nodes) add(node, Does::AwaitHealth, "healthy", Duration{0});
  }
  /// Of a new version: it answers as the canary wants it before any user asks it something.
  void await_canary(const std::string& node) {
    const ServiceSpec* service = service_of(spec_, node);
    const auto canary = std::ranges::find_if(
        service->probes, [](const ProbeSpec& probe) { return is_canary(probe.question()); });
    if (canary == service->probes.end()) return;
    StepSpec step = verification(
        {.probe = canary->name, .within = passes_take(*canary, 1) + std::chrono::minutes(1)});
    step.id = node + "-canary";
    step.node = node;
    playbook_.steps.push_back(std::move(step));
  }
  void come_back(const std::vector<std::string>& nodes) {
    for (const std::string& node : nodes) add(node, Does::PutBack, "return", kPutBackWithin);
  }
  PlaybookSpec take() { return std::move(playbook_); }

 private:
  StepSpec& add_half_of_restart(const std::string& node, const char* verb) {
    add(node, Does::Restart, verb, Duration{0});
    StepSpec& step = playbook_.steps.back();
    step.action = std::string("unit.") + verb;
    step.declared.means.does = Does::Work;
    step.declared.means.reversible = true;
    return step;
  }
  void add(const std::string& node, Does does, const char* what, Duration timeout) {
    StepSpec step = own_step(spec_, does, node + "-" + what, timeout);
    step.node = node;
    if (moves_traffic(does)) step.retry = kRetry;
    if (does == Does::AwaitIdle) step.on_failure = OnFailure::Pause;
    playbook_.steps.push_back(std::move(step));
  }

  const Spec& spec_;
  PlaybookSpec playbook_;
};

}  // namespace

PlaybookSpec restart_playbook(const Spec& spec,
                              const std::vector<std::vector<std::string>>& groups) {
  PlannedWorkSteps steps(spec, "operator-restart");
  for (const std::vector<std::string>& nodes : groups) {
    steps.leave(nodes);
    steps.restart(nodes.front());
    steps.await_health(nodes);
    steps.come_back(nodes);
  }
  return steps.take();
}

PlaybookSpec stop_playbook(const Spec& spec, const std::vector<std::vector<std::string>>& groups,
                           StopKind kind) {
  // After a boot, systemd or the container runtime may not respond yet.
  constexpr RetryPolicy kAfterBoot{
      .count = 10, .delay = std::chrono::seconds(3), .backoff_permille = 1000};
  PlannedWorkSteps steps(spec, std::string(kOperatorStop));
  if (kind != StopKind::Repeated) {
    std::vector<std::string> all;
    for (const auto& nodes : groups) all.insert(all.end(), nodes.begin(), nodes.end());
    steps.leave(all);
  }
  for (const std::vector<std::string>& nodes : groups) steps.stop(nodes.front());
  PlaybookSpec playbook = steps.take();
  playbook.intended_stop = true;
  for (StepSpec& step : playbook.steps) {
    if (kind == StopKind::Repeated) {
      step.retry = kAfterBoot;
      step.input[kOnlyIfNew] = true;
      // A container's first process ignores SIGTERM until it has a handler, and would load its
      // model.
      step.input["kill_after"] = Duration(std::chrono::seconds(2));
    }
    if (step.declared.means.lowers) step.timeout = 2 * kStopsWithin;
    if (kind == StopKind::Forced && step.declared.means.does == Does::AwaitIdle)
      step.on_failure = OnFailure::Continue;
  }
  return playbook;
}

PlaybookSpec start_playbook(const Spec& spec, const std::vector<std::vector<std::string>>& groups) {
  PlannedWorkSteps steps(spec, std::string(kOperatorStart));
  for (const std::vector<std::string>& nodes : groups) {
    steps.start(nodes.front());
    steps.await_health(nodes);
    steps.come_back(nodes);
  }
  return steps.take();
}

PlaybookSpec rollout_playbook(const Spec& spec, const std::vector<std::string>& group,
                              const StepSpec& change, bool restart) {
  PlannedWorkSteps steps(spec, "operator-rollout");
  steps.leave(group);
  for (const std::string& node : group) steps.change(node, change);
  if (restart) steps.restart(group.front());
  steps.await_health(group);
  for (const std::string& node : group) steps.await_canary(node);
  steps.come_back(group);
  return steps.take();
}

PlaybookSpec drill_playbook(const Spec& spec, const DrillSpec& drill, const std::string& name,
                            Does does) {
  constexpr Duration kWithin = std::chrono::seconds(10);
  const NodeSpec& node = *find_node(spec, name);
  StepSpec step = own_step(spec, does, does == Does::Break ? "break" : "mend", kWithin);
  step.on = node.host;
  step.input = {{"fault", std::string(to_string(drill.fault))},
                {"lasts", drill.lasts},
                {"unit", node.unit},
                {"address", to_string(node.address)},
                {"model", service_of(spec, name)->model.id}};
  if (node.follows_container) step.input["follows_container"] = true;
  return {.name = "operator-drill",
          .origin = Origin::Order,
          .mode = Mode::Enforce,
          .trigger = {.verdict = Trigger::Manual},
          .steps = {std::move(step)}};
}

}  // namespace fettle::core
