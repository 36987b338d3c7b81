// Helpers for the stories of rollouts: three units behind a director, and a new version for them.
#pragma once

#include "core/planned/new_version.h"
#include "core/planned/rollouts.h"
#include "core/state/planned_facts.h"
#include "tests/support/unit_story.h"

namespace fettle::core {

inline const std::string kSetModel = "/usr/local/lib/fettle/set-model";

inline Spec release_spec(const Names& nodes) {
  Spec spec = unit_spec(nodes);
  RolloutSpec rollout{.name = "chat-v2", .service = "chat"};
  StepSpec& change = rollout.change.step;
  change.action = change.compensate.action = kExec;
  change.input["command"] = Names{kSetModel, "v2"};
  change.compensate.input["command"] = Names{kSetModel, "v1"};
  rollout.verify.warm_up = std::chrono::seconds(30);
  spec.rollouts = {rollout};
  return spec;
}

class Rollouts : public testing::Test {
 protected:
  explicit Rollouts(const Names& nodes = {"a", "b", "c"}) : Rollouts(release_spec(nodes)) {}
  explicit Rollouts(const Spec& spec) : story(units_healthy(spec)) {}

  ClientAnswer says(RolloutOrder order, bool force = false) {
    return story.tell(command::SteerRollout{"chat-v2", order, force, "ann", ""});
  }
  const Rollout& rollout() const { return story.engine.state().rollouts.at("chat"); }
  RolloutState state() const { return rollout().state; }
  Names changed() const { return changed_nodes(rollout()); }
  void applies(const std::function<void(Spec&)>& change) {
    Spec spec = story.engine.state().spec;
    change(spec);
    const auto answer = story.tell(
        command::ApplySpec{.spec = spec, .removal = command::Removal::Prune, .by = "ann"});
    ASSERT_TRUE(answer.ok) << answer.text;
  }
  void compares(Compared versions) {
    DirectorView view{.process = "7", .seen = Index{story.index}, .compared = versions};
    for (const auto& [name, node] : story.engine.state().nodes) {
      const bool out = node.admin != Admin::InService;
      view.servers[name] = {.admin = out ? ServerAdmin::Maint : ServerAdmin::Ready,
                            .sends = !out,
                            .weight = weight,
                            .idle = out};
    }
    story.tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
  }
  /// From its isolation to its return.
  void is_changed(const std::string& node) {
    if (story.node(node).admin == Admin::InService) is_done(story, kIsolate, node);
    gets_version(node);
    ASSERT_EQ(story.acted_on(kRestore).back(), node);
    is_done(story, kRestore, node);
  }
  const Task* newest(const std::string& action) const {
    for (auto task = story.performed.rbegin(); task != story.performed.rend(); ++task) {
      if (task->action == action) return &*task;
    }
    return nullptr;
  }
  /// For whom the newest of these orders was.
  std::string asked_last(const std::string& action) const {
    const Task* task = newest(action);
    if (task == nullptr) return "nobody";
    return story.engine.state().runs.at(task->key.run).steps.at(task->key.step).node;
  }
  void is_answered(const std::string& action, const std::string& text) {
    story.tell(command::TaskFinished{newest(action)->key, {TaskState::Done, text, {}}});
  }
  /// The first node to get the new version: it has it, and its engine has stopped.
  void is_being_restarted(const std::string& node) {
    says(RolloutOrder::Start);
    is_done(story, kIsolate, node);
    compares(Compared::Unknown);
    is_answered(kExec, "exit code 0");
    story.all_say(node, Verdict::Down, Outcome::Refused);
  }
  /// It is out of traffic, and gets the version that is meant for it.
  void gets_version(const std::string& node) {
    compares(seen);
    ASSERT_EQ(asked_last(kExec), node);
    is_answered(kExec, "exit code 0");
    ASSERT_EQ(units_of(story, kRestartUnit).back(), node + ".service");
    story.all_say(node, Verdict::Down, Outcome::Refused);
    is_answered(kRestartUnit, "started");
    story.all_say(node, Verdict::Healthy);
  }
  /// The new version serves there, and is as good as the old one.
  void is_well(const std::string& node) {
    is_changed(node);
    ASSERT_EQ(state(), RolloutState::Watching) << rollout().reason;
    compares(seen = Compared::Alike);
    story.pass(std::chrono::minutes(3));
  }

  EngineStory story;
  Compared seen = Compared::Unknown;
  std::uint32_t weight = 100;  // of each server, in the director's file
};

}  // namespace fettle::core
