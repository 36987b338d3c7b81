// What apply() refuses because it could not work with it, whoever proposed it.
#include "core/engine/usable.h"

#include <gtest/gtest.h>

#include "core/state/codec.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace usable_test {

/// What is said to a spec that only a forger can send; nothing of it comes into force.
std::string refusal_of(const Spec& spec) {
  EngineStory story(story_spec({"a", "b"}));
  const std::uint64_t before = story.engine.state().revision;
  const ClientAnswer answer = story.tell(command::ApplySpec{.spec = spec, .by = "a forger"});
  EXPECT_FALSE(answer.ok);
  EXPECT_EQ(story.engine.state().revision, before);
  return answer.text;
}

Spec with_steps(std::vector<StepSpec> steps) {
  Spec spec = story_spec({"a", "b"});
  spec.playbooks = {{.name = "heal", .mode = Mode::Enforce, .steps = std::move(steps)}};
  return spec;
}

TEST(Usable, APlaybookWithoutStepsIsRefusedAndEndsNoVoter) {
  EXPECT_EQ(refusal_of(with_steps({})), "the playbook heal needs 1 to 100 steps");
}

TEST(Usable, AStepNeedsAnAction) {
  EXPECT_EQ(refusal_of(with_steps({{.id = "x"}})), "the step x of heal has no action");
}

/// A voter of another version may know it, and all must hold the same state. Its host refuses it.
TEST(Usable, AnActionThatThisVersionLacksIsTaken) {
  EngineStory story(with_steps({{.id = "x", .action = "host.explode", .on = "m2"}}));
  story.everything_is_healthy();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.done("7", "ready", "maint");
  EXPECT_EQ(story.performed.back().action, "host.explode");
}

TEST(Usable, NobodyMakesAPlaybookOfFettlesOwn) {
  Spec spec = with_steps({{.id = "x", .action = kIsolate}});
  spec.playbooks[0].origin = Origin::Reflex;
  EXPECT_EQ(refusal_of(spec), "heal is a name of Fettle's own");
  spec.playbooks[0].origin = Origin::File;
  spec.playbooks[0].name = "operator-isolate";
  EXPECT_EQ(refusal_of(spec), "operator-isolate is a name of Fettle's own");
}

TEST(Usable, AProbeNeedsItsTimes) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].probes[0].interval = Duration{0};
  EXPECT_EQ(refusal_of(spec),
            "the probe port of chat needs an interval, a timeout, `fall` and `rise`");
}

TEST(Usable, TwoNodesOfOneNameAreRefused) {
  EXPECT_EQ(refusal_of(story_spec({"a", "a"})), "two nodes named a");
}

TEST(Usable, AnInputHasRoomForWhatProgramsAreTold) {
  StepSpec step{.id = "x", .action = kExec};
  const std::string word(std::size_t{4} * 1024, 'x');
  step.input["command"] = std::vector<std::string>(15, word);
  EngineStory story(story_spec({"a", "b"}));
  EXPECT_TRUE(story.tell(command::ApplySpec{.spec = with_steps({step})}).ok);
  step.input["command"] = std::vector<std::string>(16, word);
  EXPECT_EQ(refusal_of(with_steps({step})),
            "the step x of heal: its input is larger than 65536 bytes");
}

TEST(Usable, APersonsWordsAreOneShortLine) {
  EngineStory story(story_spec({"a", "b"}));
  const auto isolate = [&](const std::string& reason) {
    return story.tell(command::Isolate{.node = "a", .by = "ann", .reason = reason});
  };
  EXPECT_EQ(isolate("x\n2026-01-01 info spec.applied").text,
            "a text holds a line break or another control character");
  EXPECT_EQ(isolate("\xc2\x9b"
                    "2K")
                .text,
            "a text holds a line break or another control character");
  EXPECT_EQ(isolate(std::string(kSaidBytesMax + 1, 'x')).text, "a text is longer than 4096 bytes");
  EXPECT_TRUE(isolate("Würfel getauscht").ok);
}

TEST(Usable, AKeyOfFourMegabytesIsNotKept) {
  EngineStory story(story_spec({"a", "b"}));
  const std::string key(std::size_t{4} * 1024 * 1024, 'k');
  EXPECT_FALSE(story.tell(command::Unfreeze{.service = "chat"}, key).ok);
  EXPECT_LT(story.engine.save().size(), std::size_t{100} * 1024);
}

TEST(Usable, AnOpinionNamesEachClassOnce) {
  EngineStory story(story_spec({"a", "b"}));
  Opinion opinion{.node = "a",
                  .watch_revision = watch_revision_of(story.engine.state(), "a", "m1"),
                  .sequence = 1,
                  .classes = std::vector<ClassOpinion>(290'000)};
  EXPECT_FALSE(story.tell(command::ReportOpinions{"m1", "i-m1", {opinion}}).ok);
  EXPECT_TRUE(story.node("a").opinions.empty());
}

TEST(Usable, WhatAnAgentSaysOfItselfIsShort) {
  MemberFacts facts{.name = "g1", .role = MemberRole::Agent};
  facts.problem = std::string(kAgentFactsBytesMax, 'x');
  EXPECT_FALSE(check_facts(facts));
  facts.role = MemberRole::Voter;
  EXPECT_TRUE(check_facts(facts));
  facts.name = "../m1";
  EXPECT_FALSE(check_facts(facts));
}

TEST(Usable, ThirtyRunsOfOneLargePlaybookHoldItOnce) {
  std::vector<std::string> nodes;
  for (int i = 0; i < 30; ++i) nodes.push_back("n" + std::to_string(i));
  Spec spec = story_spec(nodes);
  StepSpec step{.id = "x", .action = kExec, .on = "m2"};
  step.input["command"] = std::vector<std::string>{"/lib/x", std::string(50'000, 'x')};
  spec.playbooks = {{.name = "watch", .mode = Mode::Observe, .steps = {step}}};
  EngineStory story(spec);
  story.everything_is_healthy();
  for (const std::string& node : nodes) story.all_say(node, Verdict::Down, Outcome::Refused);
  const State& state = story.engine.state();
  const auto watching = std::ranges::count_if(
      state.runs, [](const auto& run) { return run.second.playbook == "watch"; });
  EXPECT_EQ(watching, 30);
  EXPECT_LT(story.engine.save().size(), std::size_t{500} * 1024);
}

TEST(Usable, AStateWithoutRoomTakesNothingNewAndGoesOnHealing) {
  EngineStory story(story_spec({"a", "b", "c"}));
  story.everything_is_healthy();
  story.engine.set_room(1);
  const auto refusal = story.engine.check_room(command::KvPut{"k", "1", {}});
  ASSERT_FALSE(refusal);
  EXPECT_EQ(refusal.error().code, Code::Busy);
  EXPECT_TRUE(story.engine.check_room(command::KvDelete{"k", {}}));
  EXPECT_TRUE(story.engine.check_room(command::Isolate{.node = "a"}));
  EXPECT_TRUE(story.engine.check_room(command::ApplySpec{.spec = story_spec({"a"})}))
      << "a smaller spec is the way out";
}

}  // namespace usable_test
}  // namespace fettle::core
