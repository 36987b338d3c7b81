// The whole story: every command there is, with refusals, repeats and what is left open in between;
// for tests that compare engines entry by entry.
#pragma once

#include "tests/support/engine_story.h"

namespace fettle::core {

/// Three nodes, a playbook that runs a program on m2, and a director on m1.
inline Spec whole_spec() {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].max_isolated = 2;
  StepSpec program{.id = "heal", .action = kExec, .on = "m2"};
  program.input["command"] = std::vector<std::string>{"/usr/bin/heal", "${node.name}"};
  StepSpec wait{.id = "wait", .action = kWait, .timeout = std::chrono::minutes(1)};
  PlaybookSpec playbook{.name = "heal", .mode = Mode::Enforce, .steps = {program, wait}};
  playbook.trigger.verdict = Trigger::Degraded;
  spec.playbooks.push_back(playbook);
  spec.route.repeat_interval = std::chrono::minutes(5);
  spec.deadman.receiver = "oncall";
  RolloutSpec rollout{.name = "chat-v2", .service = "chat", .restart = false};
  rollout.change.step.on = "m2";
  rollout.change.step.action = rollout.change.step.compensate.action = kExec;
  rollout.change.step.input["command"] = std::vector<std::string>{"/usr/bin/set-model"};
  rollout.change.step.compensate.input = rollout.change.step.input;
  spec.rollouts.push_back(rollout);
  spec.drills.push_back({.name = "kill-one", .service = "chat"});
  spec.maintenance.push_back({.name = "patch", .nodes = {"b"}, .times = "02:00-04:00"});
  return spec;
}

/// The newest run's act is tried as often as it may be.
inline void fails_to_the_end(EngineStory& story) {
  constexpr int kTries = 3;
  for (int i = 0; i < kTries; ++i) {
    story.answers(TaskState::Failed, "no such server");
    story.pass(std::chrono::seconds(1));
  }
}

inline void tell_of_traffic(EngineStory& story) {
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  story.sees("m1", "7", {{"a", ServerAdmin::Maint}, {"b", ServerAdmin::Ready}});
  story.tell(command::Isolate{.node = "b", .by = "ann", .reason = "a new disk"}, "ask-1");
  story.tell(command::Isolate{.node = "c", .by = "ann"}, "ask-2");
  story.tell(command::Cancel{story.last_run().id, "ann", "not today"});
  story.answers(TaskState::Cancelled, "stopped");
  story.tell(command::Retry{story.last_run().id, "ann", "today"});
  fails_to_the_end(story);
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  story.tell(command::Restore{.node = "b", .by = "ann"}, "ask-1");
  story.tell(command::Restore{.node = "b", .by = "ann"}, "ask-3");
}

inline void tell_of_people(EngineStory& story) {
  story.tell(command::Freeze{.length = std::chrono::seconds(30), .by = "ann", .reason = "lunch"});
  story.all_say("c", Verdict::Down, Outcome::Timeout);
  story.pass(std::chrono::seconds(31));
  fails_to_the_end(story);
  story.tell(command::Freeze{"chat", std::chrono::hours(1), "ann", ""});
  story.tell(command::Unfreeze{"chat", "ann"});
  for (const std::string& key : story.outbox()) {
    story.tell(command::AlertBegun{key, "m1"});
    const auto result = key.ends_with("/1") ? DeliveryResult::Delivered : DeliveryResult::NotSent;
    story.tell(command::AlertFinished{key, "m1", 1, result, ""});
  }
}

inline void tell_of_quiet(EngineStory& story) {
  story.tell(command::Silence{"a", std::chrono::hours(1), "ann", "a new disk"});
  story.tell(command::Silence{"chat", std::chrono::seconds(5), "ann", ""});
  story.tell(command::EndSilence{"a", "ann"});
  story.tell(command::WindowOpened{"patch", std::chrono::hours(2)});
  story.pass(std::chrono::minutes(6));
  story.tell(command::WindowClosed{"patch"});
  for (const auto& [id, incident] : State(story.engine.state()).incidents) {
    story.tell(command::Acknowledge{id, "ann", ""});
    story.tell(command::Resolve{id, "ann", "done"});
  }
}

inline void tell_of_store(EngineStory& story) {
  story.tell(command::KvPut{"x", "{\"n\":1}", {}}, "put-1");
  story.tell(command::KvPut{"x", "2", 7});
  story.tell(command::KvPut{"y/z", "3", 0});
  story.tell(command::KvDelete{"x", 1});
  story.tell(command::KvPut{"x", "{\"n\":1}", {}}, "put-1");
  const std::uint64_t token =
      story.tell(command::LeaseGrant{"vip", "m1", std::chrono::seconds(3)}).number;
  story.tell(command::LeaseGrant{"vip", "m2", std::chrono::seconds(3)});
  story.pass(std::chrono::seconds(2));
  story.tell(command::LeaseRenew{"vip", "m1", token});
  story.tell(command::LeaseGrant{"lock", "m3", std::chrono::seconds(9)});
  story.tell(command::LeaseRelease{"vip", "m1", token});
}

inline void tell_of_members(EngineStory& story) {
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["exec"] = {"/usr/bin/*"};
  story.meets(facts);
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.loses("m2");
  story.pass(std::chrono::seconds(40));
  story.regains("m2");
  story.meets({.name = "edge", .incarnation = "i-edge", .role = MemberRole::Agent});
  story.tell(command::UpdateMembers{
      .facts = {{.name = "edge2", .incarnation = "i-edge2", .role = MemberRole::Agent}},
      .lost = {{"edge", "no link"}}});
  story.tell(command::RemoveAgent{"edge2"});
  story.says("m2", "b", Verdict::Healthy);
  Spec next = whole_spec();
  next.services[0].nodes.pop_back();
  story.tell(command::ApplySpec{.spec = next, .by = "ann"});
  story.tell(command::ApplySpec{.spec = next, .removal = command::Removal::Prune, .by = "ann"},
             "apply-1");
}

inline void tell_of_repairs(EngineStory& story) {
  story.tell(command::Restart{{"a"}, false, "ann", "a new driver"});
  story.tell(command::SteerRollout{"chat-v2", RolloutOrder::Start, false, "ann", "a new model"});
  story.tell(command::SteerRollout{"chat-v2", RolloutOrder::Pause, false, "ann", ""});
  story.tell(command::RunPlaybook{"heal", "a", "ann", ""});
  story.tell(command::Proceed{story.last_run().id, Awaits::Approval, "ann", ""});
}

inline void tell_of_rehearsals(EngineStory& story) {
  story.tell(command::SteerDrill{.drill = "kill-one", .by = "ann"});
  story.tell(command::DrillDue{"kill-one", WallTime{story.now.ns}, true});
  story.tell(command::PlaybookAsks{"heal"});
  story.tell(command::Rollback{.revision = 1, .by = "ann"});
}

inline void tell_of_access(EngineStory& story) {
  story.caller = {"root", "local", "", "m1"};
  story.tell(command::CreateToken{"ann", "hash-1", ApiRole::Admin});
  story.caller = {"ann", "10.0.0.5", "hash-1", "m2"};
  story.tell(command::CreateToken{"a9", "hash-2", {}, MemberRole::Agent, std::chrono::hours(1)});
  story.tell(command::Join{"hash-2", "key"});
  story.tell(command::RevokeKeys{"a9"});
  story.tell(command::RenewCertificate{"a9", "key"});
  story.tell(command::RevokeToken{"ann"});
  story.tell(command::Note{"snapshot save"});
  story.caller = {};
}

/// The nodes' results are kept, and one differs until it is accepted.
inline void tell_of_results(EngineStory& story) {
  Spec spec = whole_spec();
  ProbeSpec canary = spec.services[0].probes.front();
  canary.name = "canary";
  canary.from = kCanary.from;
  canary.fault_class = kCanary.fault_class;
  spec.services[0].probes.push_back(canary);
  story.tell(command::ApplySpec{.spec = spec, .by = "ann"});
  const auto reports = [&](const std::string& node, const std::string& text, bool differs) {
    const ModelOutput output{.text = text, .tokens = {{1, {{1, 60'000}}}}};
    story.says("m1", node,
               {.question = kCanary,
                .grade = Verdict::Healthy,
                .outcome = Outcome::Pass,
                .agreement = {.result = Fingerprint{.model = "m", .outputs = {output}},
                              .differs = differs,
                              .text = differs ? "its results differ" : ""}});
  };
  for (const char* node : {"a", "b"}) reports(node, "one", false);
  reports("b", "two", true);
  story.tell(command::Accept{"b", "ann", "a new model"});
  story.loses("m2");
  story.regains("m2");  // the new probe has made every observer begin anew
}

/// Across index 1000, where the state is hashed, and the leader's word on it.
inline void tell_of_hash(EngineStory& story) {
  story.index = Bounds{}.hash_every - 2;
  story.pass(std::chrono::seconds(1));
  story.pass(std::chrono::seconds(1));
  const auto due = story.effects_of<effect::HashDue>();
  if (due.empty()) return;
  story.tell(command::StateHash{"m1", due[0].index, due[0].hash});
  story.tell(command::StateHash{"m2", due[0].index, due[0].hash + 1});
}

inline EngineStory whole_story() {
  EngineStory story(whole_spec());
  story.everything_is_healthy();
  story.sees("m1", "7", {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Ready}});
  tell_of_traffic(story);
  story.tell(command::RaiseLevel{EngineStory::level});
  tell_of_people(story);
  tell_of_quiet(story);
  story.tell(command::Maintain{.node = "b", .length = std::chrono::hours(1), .by = "ann"});
  tell_of_store(story);
  tell_of_members(story);
  tell_of_repairs(story);
  tell_of_rehearsals(story);
  tell_of_access(story);
  if (EngineStory::level >= kGateAgreement) tell_of_results(story);
  if (EngineStory::level >= kGateOperatorStop) {
    story.tell(command::Start{"a", "ann", "the new driver is there"});
    story.tell(command::Stop{"b", std::chrono::hours(1), true, false, "ann", "a new driver"});
  }
  if (EngineStory::level >= kGateHostMaintenance) {
    story.tell(command::MaintainHost{"m3", std::chrono::hours(2), true, "ann", "a new kernel"});
    story.tell(command::RestoreHost{"m1", "ann", "the new kernel runs"});
  }
  tell_of_hash(story);
  return story;
}

}  // namespace fettle::core
