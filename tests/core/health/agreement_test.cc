// Stories of the group's part in the comparison of results: baselines, warnings, the gate, rollouts
// and `fettle accept`. What a canary makes of its hints is tested in tests/probes.
#include "core/health/agreement.h"

#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "core/health/agreement_hints.h"
#include "core/health/assignment.h"
#include "core/paging/page_text.h"
#include "core/repair/standby.h"
#include "tests/core/health/agreement_story.h"
#include "tests/support/rollout_story.h"

namespace fettle::core::agreement_test {

TEST_F(Agreeing, OneNodeTriesTheQuestionsForAll) {
  for (const char* node : {"a", "b", "c"}) passes(story, node);
  EXPECT_TRUE(hints("a").enabled);
  EXPECT_FALSE(hints("b").enabled);
  story.dies("a");
  EXPECT_FALSE(hints("b").enabled) << "the questions may have killed a";
  story.returns("a");
  passes(story, "a", {.result = result_at(0)});
  trial_ends(story);
  EXPECT_TRUE(hints("b").enabled);
}

TEST_F(Agreeing, ANodeWhoseCanaryRestsLeavesTheTrialToTheNext) {
  for (const char* node : {"a", "b", "c"}) passes(story, node);
  canaries(story, "a", {.grade = Verdict::Unknown, .outcome = Outcome::Nothing});
  EXPECT_TRUE(hints("b").enabled);
}

TEST_F(Agreeing, ThePastSurvivesRestartsOfTheNodeAndOfTheGroup) {
  all_agree(story);
  story.dies("b");
  canaries(story, "b", {});
  story.returns("b");
  const std::string snapshot = story.engine.save();
  ASSERT_TRUE(story.engine.load(snapshot));
  passes(story, "b");
  EXPECT_EQ(hints("b").references.at(0).own, result_at(0));
  EXPECT_EQ(hints("b").references.at(0).peers, result_at(0));
}

TEST_F(Agreeing, ANodeThatHasAlwaysDifferedKeepsItsPastUnlessItHasAnotherModel) {
  passes(story, "a", {.result = result_at(6000)});
  trial_ends(story);
  passes(story, "b", {.result = result_at(900)});
  EXPECT_TRUE(hints("a").references.at(0).own) << "nobody can tell yet who is right";
  passes(story, "c", {.result = result_at(0)});
  EXPECT_FALSE(hints("a").references.at(0).own);
  EXPECT_EQ(hints("b").references.at(0).own, result_at(900));
  EXPECT_EQ(hints("c").references.at(0).own, result_at(0));
}

TEST_F(Agreeing, ADifferenceAloneOnlyWarnsAndOutlastsARestart) {
  all_agree(story);
  passes(story, "b", difference(), 1);
  EXPECT_EQ(warnings(), Names{"b"});
  story.live(minutes(3));
  EXPECT_EQ(story.node("b").verdict, Verdict::Healthy);
  EXPECT_TRUE(story.node("b").in_turn) << "the observers need not ask more often";
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], kText) && says(story.heard[0], "fettle accept b"));
  story.dies("b");
  canaries(story, "b", {});
  EXPECT_EQ(warnings(), Names{"b"});
  story.returns("b");
  passes(story, "b");
  EXPECT_EQ(warnings(), Names{});
}

TEST_F(Agreeing, MostNodesThatDifferAreOneWarning) {
  all_agree(story);
  passes(story, "a", difference());
  passes(story, "b", difference());
  EXPECT_EQ(warnings(), Names{"chat"});
  passes(story, "a");
  EXPECT_EQ(warnings(), Names{"b"});
}

TEST_F(Agreeing, AFailedComparisonCallsThePeersOnce) {
  all_agree(story);
  canaries(story, "b", {.grade = Verdict::Healthy, .calls = true, .agreement = difference()});
  EXPECT_EQ(hints("a").round, 1U);
  EXPECT_EQ(warnings(), Names{}) << "the quorum decides in a moment";
}

TEST_F(Agreeing, AFaultAtDepthWarnsOnlyIfAQuorumFindsIt) {
  all_agree(story);
  passes(story, "b", {.differs = true, .at_depth = true}, 1);
  EXPECT_EQ(hints("b").depth_round, 1U);
  EXPECT_EQ(warnings(), Names{});
  passes(story, "b", {.differs = true, .at_depth = true}, 2);
  EXPECT_EQ(warnings(), Names{"b"});
}

TEST_F(Agreeing, ACheckStopsOnceTwoNodesHaveDiedRightAfterIt) {
  all_agree(story);
  const auto dies_after = [&](const std::string& node, ResultTest check) {
    story.dies(node);
    story.says(story.node(node).observers[0], node,
               {.question = {FaultClass::Reachability},
                .grade = Verdict::Down,
                .outcome = Outcome::Refused,
                .agreement = {.broke = check}});
    story.live(seconds(5));
    story.returns(node);
  };
  dies_after("a", ResultTest::Depth);
  dies_after("a", ResultTest::Questions);
  const bool once_stops_depth = EngineStory::level >= kGateSafeChecks;
  EXPECT_TRUE(hints("c").enabled && hints("c").depth != once_stops_depth);
  dies_after("b", ResultTest::Depth);
  EXPECT_TRUE(hints("c").enabled && !hints("c").depth);
  dies_after("b", ResultTest::Questions);
  EXPECT_FALSE(hints("c").enabled);
  EXPECT_EQ(story.engine.state().troubles.size(), 2U);
  applies([](ServiceSpec& service) { service.probes.back().interval = seconds(9); });
  if (EngineStory::level >= kGateSafeChecks) {
    EXPECT_FALSE(hints("c").enabled) << "one node tries them first again";
    story.everything_is_healthy();
    all_agree(story);
  }
  EXPECT_TRUE(hints("c").enabled && hints("c").depth);
  EXPECT_TRUE(story.engine.state().troubles.empty());
}

TEST_F(Agreeing, TheIncidentOfANodeThatReturnsWithOtherWeightsSaysSo) {
  all_agree(story);
  story.dies("b");
  canaries(story, "b", {});
  story.returns("b");
  fails(story, "b");
  const Incident& incident = story.engine.state().incidents.at(story.node("b").incident.value());
  EXPECT_TRUE(incident.reason.starts_with(kText)) << incident.reason;
}

TEST_F(Agreeing, ANodeThatChangedIsOutUntilItAgrees) {
  all_agree(story);
  fails(story, "b");
  EXPECT_FALSE(in_traffic("b"));
  EXPECT_TRUE(story.node("b").reason.starts_with(kText)) << story.node("b").reason;
  story.dies("b");
  canaries(story, "b", {});
  story.returns("b");
  EXPECT_TRUE(hints("b").enforced && hints("b").required) << "a restart does not open the gate";
  EXPECT_FALSE(hints("a").enforced);
  passes(story, "b");
  EXPECT_TRUE(in_traffic("b"));
  EXPECT_FALSE(hints("b").enforced);
}

TEST_F(Agreeing, NonsenseClosesTheGateAndADeathDoesNot) {
  all_agree(story);
  story.dies("a");
  EXPECT_FALSE(hints("a").enforced);
  canaries(story, "b", {.grade = Verdict::Down, .outcome = Outcome::Nonsense});
  EXPECT_TRUE(hints("b").enforced);
}

TEST_F(Agreeing, IfAllChangeAlikeNoneLosesItsTraffic) {
  all_agree(story);
  for (const char* node : {"a", "b", "c"}) {
    canaries(story, node, {.grade = Verdict::Healthy, .calls = true, .agreement = difference()});
  }
  for (const char* node : {"a", "b", "c"}) fails(story, node);
  story.live(minutes(1));
  EXPECT_EQ(story.acted_on(kIsolate), Names{});
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded);
}

class TwoAgreeing : public Agreeing {
 protected:
  TwoAgreeing() : Agreeing(story_spec({"a", "b"})) {}
};

TEST_F(TwoAgreeing, TheGateHoldsBackNoNodeThatIsNeeded) {
  all_agree(story);
  fails(story, "b");
  ASSERT_FALSE(in_traffic("b"));
  story.dies("a");
  canaries(story, "a", {});
  EXPECT_TRUE(in_traffic("b"));
  EXPECT_EQ(story.node("b").verdict, Verdict::Degraded);
  story.returns("a");
  passes(story, "a");
  EXPECT_TRUE(in_traffic("a"));
  EXPECT_FALSE(in_traffic("b")) << "it is not needed any more";
}

class WithStandby : public Agreeing {
 protected:
  WithStandby() : Agreeing(fleet()) {}
  static Spec fleet() {
    Spec spec = story_spec({"a", "b", "s"});
    spec.services[0].nodes[2].role = NodeRole::Standby;
    spec.services[0].max_isolated = 2;
    return spec;
  }
};

TEST_F(WithStandby, AComparisonDelaysOnlyAReturnThatItCouldPrevent) {
  all_agree(story);
  story.dies("s");
  EXPECT_TRUE(hints("s").enabled);
  story.dies("a");
  EXPECT_FALSE(hints("a").enabled);
  story.returns("a");
  EXPECT_TRUE(hints("a").enabled);
  passes(story, "b", difference());
  story.dies("b");
  EXPECT_TRUE(hints("b").enabled) << "or its warning would end";
  applies([](ServiceSpec& service) { service.agreement = Agreement::Enforce; });
  story.dies("a");
  EXPECT_TRUE(hints("a").enabled);
}

TEST_F(WithStandby, OneThatDiffersTakesOverOnlyIfItIsNeeded) {
  all_agree(story);
  story.live(minutes(1));
  ASSERT_TRUE(is_warm(story.engine.state(), "s"));
  passes(story, "s", difference());
  story.dies("a", Outcome::BadStatus);
  EXPECT_FALSE(in_traffic("s"));
  story.dies("b", Outcome::BadStatus);
  EXPECT_TRUE(in_traffic("s"));
}

TEST_F(Agreeing, AcceptMakesTheNextResultItsPastWhateverThePeersSay) {
  all_agree(story);
  passes(story, "b", difference());
  EXPECT_FALSE(story.tell(command::Accept{"x", "ann", ""}).ok);
  EXPECT_TRUE(story.tell(command::Accept{"b", "ann", "v2"}).ok);
  EXPECT_EQ(warnings(), Names{}) << "what the observers still hold is void";
  EXPECT_TRUE(hints("b").references.empty());
  story.says(
      story.node("b").observers[0], "b",
      {.question = kCanary, .grade = Verdict::Healthy, .agreement = {.result = result_at(0)}});
  EXPECT_TRUE(hints("b").references.empty()) << "a result from before is not taken";
  passes(story, "b", {.result = result_at(6000)});
  EXPECT_EQ(hints("b").references.at(0).own, result_at(6000));
  EXPECT_EQ(hints("a").references.at(0).own, result_at(0));
}

TEST_F(Agreeing, AcceptRefusesAnotherModelAndNamesTheKey) {
  applies([](ServiceSpec& service) { service.model.id = "old"; });
  all_agree(story);
  const std::string names = "it serves new, but `model.id` is old";
  canaries(story, "b",
           {.grade = Verdict::Down, .outcome = Outcome::WrongModel, .host = {.text = names}});
  EXPECT_TRUE(story.node("b").reason.starts_with("serves another model: " + names));
  for (const char* name : {"b", "chat"}) {
    const ClientAnswer answer = story.tell(command::Accept{name, "ann", ""});
    EXPECT_FALSE(answer.ok);
    EXPECT_TRUE(answer.text.contains(names) && answer.text.contains("edit `model.id`"));
  }
  EXPECT_TRUE(story.tell(command::Accept{"a", "ann", ""}).ok);
  story.live(minutes(3));
  const std::string alert = firing_text(story.engine.state(), {*story.node("b").incident}, "").text;
  EXPECT_TRUE(alert.contains(names) && alert.contains("edit `model.id`")) << alert;
}

TEST_F(Agreeing, AcceptHoldsForEachModelOfTheNode) {
  const auto of_second_model = [](int distance) {
    Fingerprint result = result_at(distance);
    result.model = "second";
    return result;
  };
  all_agree(story);
  for (const char* node : {"a", "c"}) passes(story, node, {.result = of_second_model(0)});
  ASSERT_TRUE(story.tell(command::Accept{"b", "ann", ""}).ok);
  passes(story, "b", {.result = result_at(6000)});
  EXPECT_EQ(hints("b").references.size(), 1U) << "nothing that the second model must match";
  passes(story, "b", {.result = of_second_model(6000)});
  EXPECT_EQ(hints("b").references.at(1).own, of_second_model(6000));
}

TEST_F(Agreeing, TheSpecDropsThePastWithAnotherRevisionOrAddressOnly) {
  all_agree(story);
  passes(story, "b", difference());
  applies([](ServiceSpec& service) { service.probes.back().interval = seconds(9); });
  EXPECT_EQ(warnings(), Names{"b"});
  applies([](ServiceSpec& service) { service.nodes[1].address.port = 9000; });
  EXPECT_EQ(warnings(), Names{});
  EXPECT_FALSE(hints("b").references.at(0).own);
  EXPECT_TRUE(hints("a").references.at(0).own);
  applies([](ServiceSpec& service) { service.model.revision = "2"; });
  EXPECT_TRUE(agreement_of(story.engine.state(), "a").baselines.empty());
  applies([](ServiceSpec& service) { service.nodes.pop_back(); });
  EXPECT_FALSE(story.engine.state().agreements.nodes.contains("c"));
}

TEST_F(Agreeing, TheSpecEnforcesItOrTurnsItOff) {
  all_agree(story);
  applies([](ServiceSpec& service) { service.agreement = Agreement::Enforce; });
  EXPECT_TRUE(hints("a").enforced);
  applies([](ServiceSpec& service) { service.agreement = Agreement::Off; });
  EXPECT_EQ(hints("a"), AgreementHints{});
  EXPECT_FALSE(story.tell(command::Accept{"chat", "ann", ""}).ok);
}

TEST(AgreeingAtLevel1, NothingIsComparedAndItsWordsAreRefused) {
  EngineStory story(with_canary(story_spec({"a", "b"})), {"m1", "m2", "m3"}, 1);
  story.everything_is_healthy();
  passes(story, "a");
  EXPECT_FALSE(hints_of(story, "a").enabled);
  const State& state = story.engine.state();
  EXPECT_FALSE(check_command_level(state, command::Accept{"a", "ann", ""}));
  Spec spec = state.spec;
  spec.services[0].agreement = Agreement::Enforce;
  EXPECT_FALSE(check_level(state, spec));
}

/// Node b differed and was restarted. Its run waits until it is healthy.
EngineStory restarted_for_a_difference() {
  EngineStory story = units_healthy(with_canary(unit_spec({"a", "b", "c"})));
  all_agree(story);
  fails(story, "b");
  story.done("7", "ready", "maint");
  story.shows("m1", {{"b", ServerView{.idle = true}}});
  for (int i = 0; i < 3; ++i) {
    story.pass(seconds(5));
    if (story.last_run().steps[story.last_run().step].state == StepState::Running) {
      story.answers(TaskState::Done, "done");
    }
  }
  return story;
}

TEST(AgreeingUnits, ARestartHasFailedAsSoonAsTheNewProcessDiffersToo) {
  EngineStory story = restarted_for_a_difference();
  story.pass(seconds(5));
  ASSERT_FALSE(is_over(story.last_run().state)) << "the difference is that of the old process";
  canaries(story, "b", {});
  story.pass(seconds(5));
  ASSERT_FALSE(is_over(story.last_run().state)) << "the new one loads";
  fails(story, "b");
  EXPECT_EQ(story.last_run().state, RunState::Failed);
  EXPECT_TRUE(firing_text(story.engine.state(), {*story.node("b").incident})
                  .text.contains("check the weights"));
  EXPECT_EQ(story.acted_on(kRestore), Names{});
  passes(story, "b");
  EXPECT_EQ(story.acted_on(kRestore), Names{"b"});
}

TEST(AgreeingUnits, ARestartHasFailedAsSoonAsTheNewProcessServesAnotherModel) {
  EngineStory story = restarted_for_a_difference();
  canaries(story, "b", {});
  story.pass(seconds(5));
  canaries(story, "b", {.grade = Verdict::Down, .outcome = Outcome::WrongModel});
  EXPECT_EQ(story.last_run().state, RunState::Failed);
}

TEST(AgreeingUnits, AnOperatorsRestartDoesNotWaitBehindOneThatWasInVain) {
  EngineStory story = restarted_for_a_difference();
  const RunId repair = story.last_run().id;
  ASSERT_EQ(step_of(story.last_run())->id, "healthy");
  ASSERT_TRUE(story.tell(command::Restart{{"b"}, false, "ann", "new weights"}).ok);
  EXPECT_EQ(story.engine.state().runs.at(repair).state, RunState::Cancelled);
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"b.service", "b.service"}));
}

class AgreeingRollouts : public Rollouts {
 protected:
  AgreeingRollouts() : Rollouts(with_canary(release_spec({"a", "b", "c"}))) { all_agree(story); }
  /// It has the new version, and its run waits for its canary.
  void reaches_the_gate(const std::string& node) {
    is_done(story, kIsolate, node);
    compares(seen);
    EXPECT_FALSE(hints_of(story, node).enabled) << "it may still run the old version";
    gets_version(node);
    ASSERT_TRUE(hints_of(story, node).enforced);
  }
};

TEST_F(AgreeingRollouts, ANewVersionThatComputesOtherwiseIsTakenBack) {
  says(RolloutOrder::Start);
  reaches_the_gate("a");
  EXPECT_EQ(hints_of(story, "a").references.at(0).own, result_at(0));
  fails(story, "a");
  EXPECT_EQ(state(), RolloutState::GoingBack);
  EXPECT_TRUE(rollout().reason.contains("`new_model: true`")) << rollout().reason;
  EXPECT_EQ(story.acted_on(kRestore), Names{});
}

TEST_F(AgreeingRollouts, NoneBeginsWhileANodeDiffers) {
  passes(story, "b", difference());
  EXPECT_TRUE(says(RolloutOrder::Start).text.contains("fettle accept b"));
  EXPECT_FALSE(story.engine.state().rollouts.contains("chat"));
}

TEST_F(AgreeingRollouts, NodesWithANewModelAreComparedWithEachOther) {
  applies([](Spec& spec) { spec.rollouts[0].new_model = true; });
  says(RolloutOrder::Start);
  for (const char* node : {"a", "b"}) {
    reaches_the_gate(node);
    EXPECT_TRUE(hints_of(story, node).references.empty());
    passes(story, node, {.result = result_at(6000)});
    story.pass(seconds(5));
    is_done(story, kRestore, node);
    EXPECT_EQ(hints_of(story, "c").references.at(0).own, result_at(0));
    compares(seen = Compared::Alike);
    story.pass(minutes(3));
  }
  reaches_the_gate("c");
  EXPECT_FALSE(hints_of(story, "c").references.at(0).own);
  EXPECT_EQ(hints_of(story, "c").references.at(0).peers, result_at(6000));

  says(RolloutOrder::Abort);
  gets_version("c");
  EXPECT_TRUE(hints_of(story, "c").references.empty()) << "a and b are not its peers any more";
  EXPECT_FALSE(hints_of(story, "c").enforced);
}

}  // namespace fettle::core::agreement_test
