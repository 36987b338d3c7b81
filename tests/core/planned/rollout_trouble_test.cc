// What comes between while a new version is on its way: sick nodes, lost hosts, people. None of
// that speaks against the version, and nobody's work is undone.
#include "tests/support/rollout_story.h"

namespace fettle::core {
namespace rollout_trouble_test {

using std::chrono::minutes;
using std::chrono::seconds;

class RolloutTroubles : public Rollouts {
 protected:
  explicit RolloutTroubles(const Names& nodes = {"a", "b", "c"}) : Rollouts(nodes) {
    applies([](Spec& spec) { spec.services[0].max_isolated = 2; });
  }
  /// It has left traffic, and its program is to run.
  void is_out(const std::string& node) {
    is_done(story, kIsolate, node);
    compares(seen);
    ASSERT_EQ(story.performed.back().action, kExec) << node;
  }
  void lives_on(const std::string& node, const std::string& host) {
    applies([&](Spec& spec) {
      for (NodeSpec& one : spec.services[0].nodes) one.host = one.name == node ? host : one.host;
    });
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.name = host;
    facts.incarnation = "i-" + host;
    story.meets(facts);
  }
};

TEST_F(RolloutTroubles, ANodeThatIsRemovedWhileItIsChangedEndsNobody) {
  says(RolloutOrder::Start);
  is_well("a");
  is_out("b");
  story.answers(TaskState::Done, "exit code 0");
  const Task restart = story.performed.back();
  ASSERT_EQ(restart.action, kRestartUnit);
  says(RolloutOrder::Abort);
  applies([](Spec& spec) { spec.services[0].nodes.erase(spec.services[0].nodes.begin() + 1); });
  story.tell(command::TaskFinished{restart.key, {TaskState::Done, "started", {}}});
  EXPECT_EQ(changed(), Names{"a"});
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
}

TEST_F(RolloutTroubles, AVersionThatCannotBeTakenBackIsKeptOutOfTraffic) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(seen = Compared::Fails);
  is_out("a");
  story.answers(TaskState::Failed, "exit code 1");
  EXPECT_EQ(state(), RolloutState::Failed);
  EXPECT_EQ(story.due_alerts.size(), 1U);
  story.pass(minutes(60));
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  ASSERT_TRUE(says(RolloutOrder::Abort).ok) << "somebody has mended what was in the way";
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_EQ(story.node("a").admin, Admin::InService);
}

TEST_F(RolloutTroubles, AWorseVersionThatCannotBeTakenOutOfTrafficIsTold) {
  applies([](Spec& spec) { spec.rollouts[0].change.step.compensate = {}; });
  says(RolloutOrder::Start, true);
  is_changed("a");
  compares(Compared::Slower);
  ASSERT_EQ(state(), RolloutState::Failed);
  for (int attempt = 0; attempt < 3; ++attempt) {
    story.answers(TaskState::Failed, "permission denied");
    story.pass(seconds(1));
  }
  ASSERT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_TRUE(std::ranges::any_of(story.engine.state().outbox, [](const auto& one) {
    return one.second.text.starts_with("a may STILL GET TRAFFIC");
  }));
}

TEST_F(RolloutTroubles, ASilenceDoesNotSwallowItsQuestion) {
  ASSERT_TRUE(story.tell(command::Silence{"a", minutes(120), "bob", ""}).ok);
  says(RolloutOrder::Start);
  is_done(story, kIsolate, "a");
  story.pass(minutes(30));
  ASSERT_FALSE(rollout().paused.empty());
  EXPECT_EQ(story.due_alerts.size(), 1U) << "nobody else would tell that it waits";
}

TEST_F(RolloutTroubles, AReturnThatCameToNothingIsTriedAgain) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(seen = Compared::Slower);
  is_done(story, kIsolate, "a");
  dies(story, "c");
  EXPECT_EQ(state(), RolloutState::GoingBack) << "a is needed in traffic";
  is_done(story, kRestore, "a");
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  story.all_say("c", Verdict::Healthy);
  story.pass(seconds(30));
  is_done(story, kRestore, "c");
  story.pass(minutes(2));
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
}

TEST_F(RolloutTroubles, APauseIsNoWordOnAnswersThatDoNotEnd) {
  says(RolloutOrder::Start);
  is_done(story, kIsolate, "a");
  says(RolloutOrder::Pause);
  story.pass(minutes(30));
  says(RolloutOrder::Resume);
  EXPECT_EQ(story.performed.back().action, kIsolate) << "nobody was asked yet";
  EXPECT_EQ(story.due_alerts.size(), 1U);
  says(RolloutOrder::Resume);
  EXPECT_EQ(story.performed.back().action, kExec);
}

TEST_F(RolloutTroubles, ANodeThatIsNeededIsChangedLater) {
  says(RolloutOrder::Start);
  is_well("a");
  is_done(story, kIsolate, "b");
  story.all_say("c", Verdict::Down, Outcome::Refused);
  story.pass(seconds(1));
  EXPECT_EQ(state(), RolloutState::Changing) << rollout().reason;
  EXPECT_NE(stand_of(story.engine.state(), rollout()).find("c is healthy"), std::string::npos)
      << stand_of(story.engine.state(), rollout());
  is_done(story, kRestore, "b");
  is_done(story, kIsolate, "c");
  story.all_say("c", Verdict::Healthy);
  story.pass(minutes(2));
  is_done(story, kRestore, "c");
  story.pass(minutes(2));
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "b", "c", "b"}));
  EXPECT_EQ(changed(), Names{"a"});
}

TEST_F(RolloutTroubles, APersonWhoStopsARunIsAsked) {
  says(RolloutOrder::Start);
  story.tell(command::Cancel{rollout().runs.front(), "bob", ""});
  is_done(story, kIsolate, "a");
  is_done(story, kRestore, "a");
  story.pass(minutes(60));
  EXPECT_FALSE(rollout().paused.empty());
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_TRUE(story.due_alerts.empty()) << "bob knows it";
  EXPECT_TRUE(says(RolloutOrder::Resume).ok);
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
}

TEST_F(RolloutTroubles, AnAnswerThatDoesNotEndIsCutOnlyByAPerson) {
  says(RolloutOrder::Start);
  is_done(story, kIsolate, "a");
  story.pass(minutes(30));
  EXPECT_EQ(story.performed.back().action, kIsolate);
  EXPECT_EQ(story.due_alerts.size(), 1U) << rollout().paused;
  EXPECT_TRUE(says(RolloutOrder::Resume).ok);
  EXPECT_EQ(story.performed.back().action, kExec);
}

TEST_F(RolloutTroubles, AHostThatIsGoneSaysNothingOfTheVersion) {
  lives_on("a", "m3");
  says(RolloutOrder::Start);
  is_changed("a");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(seconds(3));
  story.loses("m3");
  story.pass(minutes(5));
  EXPECT_EQ(state(), RolloutState::Watching) << rollout().reason;
  story.regains("m3");
  story.pass(seconds(10));
  EXPECT_EQ(state(), RolloutState::Watching) << "it starts: " << rollout().reason;
}

TEST_F(RolloutTroubles, AHostThatIsGoneHidesNoOtherNodeThatFails) {
  lives_on("a", "m3");
  says(RolloutOrder::Start);
  is_well("a");
  is_changed("b");
  dies(story, "a");
  story.loses("m3");
  story.pass(minutes(1));
  ASSERT_EQ(state(), RolloutState::Watching) << rollout().reason;
  story.all_say("b", Verdict::Down, Outcome::Refused);
  story.pass(kBlamedAfter);
  EXPECT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  is_changed("b");
  EXPECT_EQ(changed(), Names{"a"});
  story.pass(minutes(5));
  EXPECT_EQ(state(), RolloutState::GoingBack) << "it waits for m3: " << rollout().reason;
  story.regains("m3");
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(1));
  gets_version("a");
  story.pass(minutes(1));
  is_done(story, kRestore, "a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
}

TEST_F(RolloutTroubles, APersonWhoRestoresANodeIsAsked) {
  says(RolloutOrder::Start);
  is_out("a");
  story.tell(command::Restore{.node = "a", .by = "bob"});
  story.answers(TaskState::Cancelled, "stopped");
  story.pass(minutes(60));
  EXPECT_NE(state(), RolloutState::GoingBack) << "that says nothing of the version";
  EXPECT_FALSE(rollout().paused.empty());
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST_F(RolloutTroubles, AChangeInDoubtSaysNothingOfTheVersion) {
  says(RolloutOrder::Start);
  is_out("a");
  story.answers(TaskState::InDoubt, "fettled was restarted meanwhile");
  story.pass(minutes(2));
  EXPECT_NE(state(), RolloutState::GoingBack) << rollout().reason;
}

TEST_F(RolloutTroubles, OthersWorkEndsBeforeTheVersionIsTakenBack) {
  says(RolloutOrder::Start);
  is_changed("a");
  story.tell(command::Restart{.names = {"a"}, .by = "bob"});
  is_done(story, kIsolate, "a");
  ASSERT_TRUE(says(RolloutOrder::Abort).ok);
  EXPECT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  compares(seen);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_answered(kRestartUnit, "started");
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
}

TEST_F(RolloutTroubles, WhatAPersonTookOverStaysOut) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(seen = Compared::Fails);
  is_out("a");
  story.answers(TaskState::Failed, "exit code 1");
  ASSERT_EQ(state(), RolloutState::Failed);
  EXPECT_FALSE(story.tell(command::Restore{.node = "a", .by = "bob"}).ok) << "it was worse";
  story.tell(command::Isolate{.node = "a", .by = "bob", .reason = "its fan"});
  const std::size_t acts = story.performed.size();
  says(RolloutOrder::Abort);
  story.pass(minutes(5));
  EXPECT_EQ(story.performed.size(), acts) << "bob has opened the machine";
}

TEST_F(RolloutTroubles, AVersionIsTakenBackAsItWasBrought) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(seen = Compared::Fails);
  is_out("a");
  story.answers(TaskState::Failed, "exit code 1");
  ASSERT_EQ(state(), RolloutState::Failed);
  applies([](Spec& spec) {
    StepSpec& change = spec.rollouts[0].change.step;
    change.input["command"] = Names{kSetModel, "v3"};
    change.compensate.input["command"] = Names{kSetModel, "v2"};
  });
  ASSERT_TRUE(says(RolloutOrder::Abort).ok);
  is_out("a");
  EXPECT_EQ(list_option(story.performed.back().input, "command").back(), "v1");
}

TEST_F(RolloutTroubles, AVersionThatNobodyHasSeenStaysOutOfTraffic) {
  says(RolloutOrder::Start);
  is_out("a");
  story.answers(TaskState::Done, "exit code 0");
  story.tell(command::Cancel{rollout().runs.front(), "bob", ""});
  is_answered(kRestartUnit, "started");
  story.pass(minutes(5));
  EXPECT_TRUE(story.acted_on(kRestore).empty()) << "bob is asked first";
  says(RolloutOrder::Abort);
  gets_version("a");
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
}

TEST_F(RolloutTroubles, TheirRestartsAreNoPartOfAnEarlierFault) {
  dies(story, "a");
  is_answered(kEvidence, "");
  is_answered(kRestartUnit, "started");
  story.pass(seconds(5));
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  const auto fault = story.node("a").last_incident;
  is_being_restarted("a");
  ASSERT_TRUE(story.node("a").incident.has_value());
  EXPECT_NE(story.node("a").incident, fault) << "people would read that it crashes again and again";
}

TEST_F(RolloutTroubles, AVersionThatFailsAgainAndAgainIsToldOnce) {
  says(RolloutOrder::Start);
  is_changed("a");
  for (int i = 0; i < 4; ++i) {
    story.all_say("a", Verdict::Down, Outcome::Refused);
    story.pass(seconds(1));
    story.all_say("a", Verdict::Healthy);
    story.pass(seconds(1));
  }
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(kBlamedAfter);
  ASSERT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  const auto incident = story.node("a").last_incident;
  EXPECT_EQ(story.engine.state().incidents.at(*incident).falls, 0U) << "its rollout tells people";
}

TEST_F(RolloutTroubles, WhoMistypesAnAbortReadsWhatRuns) {
  says(RolloutOrder::Start);
  const auto answer =
      story.tell(command::SteerRollout{"chatv2", RolloutOrder::Abort, false, "ann", ""});
  EXPECT_FALSE(answer.ok);
  EXPECT_EQ(answer.text, "no rollout named chatv2. What is running: chat-v2");
}

TEST_F(RolloutTroubles, ItsRunsAreNotTriedAgainAlone) {
  says(RolloutOrder::Start);
  const RunId run = rollout().runs.front();
  is_out("a");
  story.answers(TaskState::Failed, "no space left");
  const auto answer = story.tell(command::Retry{run, "ann", ""});
  EXPECT_FALSE(answer.ok);
  EXPECT_NE(answer.text.find("fettle rollout start"), std::string::npos) << answer.text;
}

TEST_F(RolloutTroubles, ADrillIsEndedFirst) {
  applies([](Spec& spec) { spec.drills = {{.name = "kill-one", .service = "chat"}}; });
  story.shows("m1", {});
  ASSERT_TRUE(story.tell(command::SteerDrill{.drill = "kill-one", .by = "bob"}).ok);
  const auto answer = says(RolloutOrder::Start);
  EXPECT_FALSE(answer.ok);
  EXPECT_NE(answer.text.find("fettle drill stop kill-one"), std::string::npos) << answer.text;
}

TEST_F(RolloutTroubles, APersonMayRestartWhatHasTheNewVersion) {
  says(RolloutOrder::Start);
  is_changed("a");
  story.tell(command::Restart{.names = {"a"}, .by = "bob"});
  is_done(story, kIsolate, "a");
  compares(seen);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(minutes(1));
  EXPECT_EQ(state(), RolloutState::Watching) << rollout().reason;
}

class RolloutOfFour : public RolloutTroubles {
 protected:
  RolloutOfFour() : RolloutTroubles({"a", "b", "c", "d"}) {}
};

TEST_F(RolloutOfFour, LeavesWhatAPersonKeepsOutToThem) {
  story.tell(command::Isolate{.node = "c", .by = "bob", .reason = "a new GPU"});
  is_done(story, kIsolate, "c");
  says(RolloutOrder::Start);
  for (const char* node : {"a", "b", "d"}) is_well(node);
  EXPECT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  EXPECT_NE(rollout().reason.find("but for c"), std::string::npos) << rollout().reason;
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"c", "a", "b", "d"}));
}

TEST_F(RolloutTroubles, WaitWhileTooFewWouldServe) {
  story.tell(command::Isolate{.node = "c", .by = "bob", .reason = "a new GPU"});
  is_done(story, kIsolate, "c");
  says(RolloutOrder::Start);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"c"});
  story.pass(kChangedWithin);
  EXPECT_EQ(story.due_alerts.size(), 1U) << "people hear that it does not get on";
}

TEST_F(RolloutTroubles, NothingIsChangedWhileItIsFrozen) {
  story.tell(command::Freeze{.length = minutes(30), .by = "bob", .reason = "an incident"});
  says(RolloutOrder::Start);
  EXPECT_TRUE(story.acted_on(kIsolate).empty());
  EXPECT_EQ(stand_of(story.engine.state(), rollout()).find("frozen until"), 0U);
  story.pass(minutes(31));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST_F(RolloutTroubles, WhatALostDirectorSaidIsForgotten) {
  says(RolloutOrder::Start);
  is_changed("a");
  compares(Compared::Alike);
  story.loses("m1");
  story.pass(minutes(3));
  EXPECT_EQ(state(), RolloutState::Watching);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
}

TEST_F(RolloutTroubles, TheFirstOfSeveralIsJudgedWhileTheNextIsChanged) {
  applies([](Spec& spec) { spec.rollouts[0].share = "2"; });
  says(RolloutOrder::Start);
  EXPECT_EQ(rollout().runs.size(), 2U);
  is_changed("a");
  EXPECT_EQ(changed(), Names{"a"});
  compares(seen = Compared::Refuses);
  EXPECT_EQ(state(), RolloutState::GoingBack);
  EXPECT_EQ(
      story.engine.state().runs.at(rollout().runs.back()).cancelling || changed() == Names{"a"},
      true)
      << "b is not changed any more";
}

TEST_F(RolloutTroubles, TheServiceMayLeaveTheSpec) {
  says(RolloutOrder::Start);
  is_changed("a");
  applies([](Spec& spec) {
    spec.services.clear();
    spec.rollouts.clear();
  });
  EXPECT_TRUE(story.engine.state().rollouts.empty());
  EXPECT_EQ(story.due_alerts.size(), 1U) << "a has a version that nobody compares any more";
}

}  // namespace rollout_trouble_test
}  // namespace fettle::core
