// StopStory: a story about stops of the node `a`. Its hosts do what they are ordered to, but leave
// each stop and start of a unit open until the test ends it.
#pragma once

#include "tests/support/unit_story.h"

namespace fettle::core {

inline StepSpec pause_step(Duration length) {
  return {.id = "pause",
          .action = story_word("wait.time"),
          .input = {{"for", length}},
          .timeout = length * 2};
}

inline PlaybookSpec triggered(const std::string& name, Trigger trigger,
                              std::vector<StepSpec> steps) {
  PlaybookSpec one = playbook(name, std::move(steps));
  one.cooperative = true;
  one.trigger.verdict = trigger;
  if (trigger == Trigger::Schedule) one.trigger.schedule = "daily 04:00";
  if (trigger == Trigger::Log) one.trigger.log = "no usable GPU";
  if (trigger == Trigger::When) one.trigger.when = "gpu.temperature > 90";
  return one;
}

class StopStory : public EngineStory {
 public:
  explicit StopStory(Spec spec) : EngineStory(units_healthy(std::move(spec))) {
    pass(std::chrono::seconds(1));
    steers();
  }

  [[nodiscard]] WallTime wall() const { return {now.ns / 1'000'000}; }

  void reports(const std::string& member, Firings firings) {
    const Opinion opinion{.node = "a",
                          .watch_revision = watch_revision_of(engine.state(), "a", member),
                          .sequence = ++sequence,
                          .classes = node("a").opinions.at(member).classes,
                          .firings = std::move(firings)};
    tell(command::ReportOpinions{member, "i-" + member, {opinion}});
  }
  void fires(const std::string& name) { reports("m2", {{name, {wall()}}}); }

  void host_asks_for_restart(const std::string& name) {
    MemberFacts facts = engine.state().members.at("m2");
    facts.report.restarts[name].text = "it is so";
    meets(std::move(facts));
  }

  /// Ends the open acts that stop and start nothing, and shows the load balancer.
  void steers() {
    for (const Effect& effect : engine.outstanding()) {
      const auto* order = std::get_if<effect::Perform>(&effect);
      if (order == nullptr) continue;
      const Task& task = order->task;
      const std::string server = text_option(task.input, "server");
      if (task.action == kIsolate || task.action == kRestore) is_done(*this, task.action, server);
      if (task.action == kEvidence || task.action == kExec)
        tell(command::TaskFinished{task.key, {TaskState::Done}});
    }
    const ServiceSpec& chat = engine.state().spec.services.front();
    if (chat.traffic.kind.empty()) return;
    DirectorView view{.process = "7", .seen = Index{index}};
    for (const NodeSpec& one : chat.nodes) {
      const bool out = node(one.name).admin != Admin::InService;
      view.servers[one.name] = {.admin = out ? ServerAdmin::Maint : ServerAdmin::Ready,
                                .sends = !out,
                                .idle = out && !requests_run,
                                .pending = requests_run ? Pending::Running : Pending::None};
    }
    tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
  }

  void works(Duration length) {
    constexpr int kRounds = 6;
    for (int round = 0; round < kRounds; ++round) {
      steers();
      pass(length / kRounds);
    }
    steers();
  }

  /// The host ends the newest act of this kind.
  void ends(const std::string& action, TaskState state = TaskState::Done) {
    const auto task =
        std::ranges::find(performed.rbegin(), performed.rend(), action, &Task::action);
    ASSERT_NE(task, performed.rend()) << action << " was not ordered";
    tell(command::TaskFinished{task->key, {state}});
  }

  [[nodiscard]] bool was_stopped_by(const std::string& name) const {
    return std::ranges::any_of(performed, [&](const Task& task) {
      const bool stops = task.action == kRestartUnit || task.action == kStopUnit ||
                         task.action == story_word("drill.break");
      return stops && text_option(task.input, "node") == "a" &&
             engine.state().runs.at(task.key.run).playbook == name;
    });
  }

  bool requests_run = false;
};

}  // namespace fettle::core
