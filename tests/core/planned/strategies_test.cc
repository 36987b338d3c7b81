// A new version for the standbys, which then take the place of the others, and one that gets a
// growing share of the requests. Stories of docs/guide/rollouts.md; they run against planted
// defects too (tests/sim/mutants).
#include "core/planned/strategies.h"

#include "core/state/planned_facts.h"
#include "tests/support/rollout_story.h"

namespace fettle::core {
namespace strategies_test {

using std::chrono::minutes;
using std::chrono::seconds;

/// `a` and `b` serve, `c` and `d` stand by.
Spec with_standbys(std::size_t standbys = 2) {
  Spec spec = release_spec({"a", "b", "c", "d"});
  spec.rollouts[0].strategy = Strategy::BlueGreen;
  for (std::size_t i = 0; i < standbys; ++i) {
    spec.services[0].nodes[3 - i].role = NodeRole::Standby;
  }
  return spec;
}

class BlueGreen : public Rollouts {
 protected:
  explicit BlueGreen(const Spec& spec = with_standbys()) : Rollouts(spec) {
    for (const char* node : {"c", "d"}) is_done(story, kIsolate, node);
  }
  /// `c` and `d` have the new version, and take the places of `a` and `b`.
  void switches() {
    ASSERT_TRUE(says(RolloutOrder::Start).ok);
    for (const char* node : {"c", "d"}) gets_version(node);
    for (const char* node : {"c", "d"}) is_done(story, kRestore, node);
    for (const char* node : {"a", "b"}) is_done(story, kIsolate, node);
    story.pass(seconds(1));
  }
  Names serving() const {
    Names names;
    for (const auto& [name, node] : story.engine.state().nodes) {
      if (node.admin == Admin::InService) names.push_back(name);
    }
    return names;
  }
};

TEST_F(BlueGreen, ChangesTheStandbysWhileTheOthersServe) {
  ASSERT_TRUE(says(RolloutOrder::Start).ok);
  gets_version("c");
  EXPECT_EQ(units_of(story, kRestartUnit), Names{"c.service"});
  EXPECT_EQ(serving(), (Names{"a", "b"}));
  gets_version("d");
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"c", "d"})) << "nobody leaves before others serve";
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d"}));
}

TEST_F(BlueGreen, SwitchesAtOnceAndKeepsTheOldVersionWarm) {
  switches();
  EXPECT_EQ(serving(), (Names{"c", "d"}));
  compares(seen = Compared::Alike);
  EXPECT_EQ(state(), RolloutState::Watching);
  story.pass(minutes(3));
  EXPECT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  story.pass(minutes(60));
  EXPECT_EQ(serving(), (Names{"c", "d"}));
  EXPECT_TRUE(story.due_alerts.empty());
  EXPECT_EQ(units_of(story, kRestartUnit), (Names{"c.service", "d.service"}));
}

TEST_F(BlueGreen, SwitchesBackIfUsersFareWorse) {
  switches();
  compares(seen = Compared::Slower);
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "a", "b"}));
  for (const char* node : {"a", "b"}) is_done(story, kRestore, node);
  for (const char* node : {"c", "d"}) is_done(story, kIsolate, node);
  EXPECT_EQ(serving(), (Names{"a", "b"}));
  EXPECT_EQ(state(), RolloutState::GoingBack);
  compares(Compared::Quiet);
  for (const char* node : {"d", "c"}) {
    for (auto task = story.performed.rbegin(); task != story.performed.rend(); ++task) {
      if (task->action != kExec) continue;
      EXPECT_EQ(list_option(task->input, "command").back(), "v1") << node;
      break;
    }
  }
}

TEST_F(BlueGreen, SwitchesBackIfNoNewNodeServes) {
  switches();
  story.pass(seconds(60));
  for (const char* node : {"c", "d"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  story.pass(kBlamedAfter);
  EXPECT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "a", "b"}));
}

TEST_F(BlueGreen, TakesAVersionFromUsersThoughAllItsNodesFailedTogether) {
  switches();
  story.pass(seconds(60));
  for (const char* node : {"c", "d"}) story.all_say(node, Verdict::Down, Outcome::BadStatus);
  story.pass(kBlamedAfter);
  ASSERT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  for (const char* node : {"a", "b"}) is_done(story, kRestore, node);
  for (const char* node : {"c", "d"}) is_done(story, kIsolate, node);
  EXPECT_EQ(serving(), (Names{"a", "b"})) << "it is a panic, and the old version serves";
}

TEST_F(BlueGreen, SwitchesBackIfNoDirectorSendsToIt) {
  switches();
  for (int i = 0; i < 2; ++i) {
    std::map<std::string, ServerView> servers;
    for (const char* node : {"c", "d"}) {
      servers[node] = {.sends = false, .why_not = "its check gets 404"};
    }
    for (const char* node : {"a", "b"})
      servers[node] = {.admin = ServerAdmin::Maint, .sends = false};
    story.sees_servers("m1", "7", servers);
    story.pass(kBlamedAfter);
  }
  EXPECT_EQ(state(), RolloutState::GoingBack) << "its nodes are healthy, and get nothing";
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "a", "b"}));
}

TEST_F(BlueGreen, ASickNodeThatStandsByHidesNoWorseVersion) {
  switches();
  compares(seen = Compared::Unknown);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(seconds(60));
  for (const char* node : {"c", "d"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  story.pass(kBlamedAfter);
  EXPECT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "b"})) << "one is better than none";
}

TEST_F(BlueGreen, OneSickNodeIsNoReasonToStayWithAWorseVersion) {
  switches();
  story.all_say("a", Verdict::Down, Outcome::Refused);
  compares(seen = Compared::Slower);
  EXPECT_EQ(state(), RolloutState::GoingBack) << rollout().reason;
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "b"}));
}

TEST_F(BlueGreen, TwoSickNodesAreOneIfTheNewVersionStillServes) {
  switches();
  for (const char* node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  compares(seen = Compared::Slower);
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d"}));
}

TEST_F(BlueGreen, ARenamedNodeKeepsItsPlace) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  applies([](Spec& spec) {
    for (const int i : {0, 2}) {
      NodeSpec& node = spec.services[0].nodes[std::size_t(i)];
      node.server = node.name;
      node.name += "2";
    }
  });
  story.pass(minutes(1));
  EXPECT_EQ(story.node("a2").role, NodeRole::Standby);
  EXPECT_EQ(serving(), (Names{"c2", "d"}));
  EXPECT_TRUE(have_same_version(story.engine.state(), "c2", "d"));
}

TEST_F(BlueGreen, ARestartedDirectorWhoseFileDisablesTheStandbysKeepsThemInTraffic) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  ASSERT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  std::map<std::string, ServerView> servers;
  for (const char* node : {"c", "d"}) {
    servers[node] = {.admin = ServerAdmin::Maint, .sends = false, .disabled = true};
  }
  story.sees_servers("m1", "8", servers);
  EXPECT_EQ(serving(), (Names{"c", "d"}));
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "c", "d"}));
}

TEST_F(BlueGreen, ANewDirectorWhoseFileDisablesTheStandbysSendsToThem) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  std::map<std::string, ServerView> servers;
  for (const char* node : {"c", "d"}) {
    servers[node] = {.admin = ServerAdmin::Maint, .sends = false, .disabled = true};
  }
  applies([](Spec& spec) { spec.services[0].traffic.hosts = {"m1", "m2"}; });
  story.sees_servers("m2", "1", servers);
  EXPECT_EQ(serving(), (Names{"c", "d"})) << "no person disabled them";
  EXPECT_EQ(story.acted_on(kRestore), (Names{"c", "d", "c", "d"}));
}

TEST_F(BlueGreen, AChangeOfTheFilesLeavesTheNewVersionInTraffic) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  applies([](Spec& spec) { spec.services[0].nodes[1].role = NodeRole::Standby; });
  story.pass(minutes(1));
  EXPECT_EQ(serving(), (Names{"c", "d"})) << "nobody said a word about these";
}

TEST_F(BlueGreen, ANextRolloutDoesNotForgetWhoServes) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  ASSERT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  EXPECT_FALSE(says(RolloutOrder::Start).ok) << "it has succeeded, and `a` and `b` stay warm";
  ASSERT_TRUE(says(RolloutOrder::Start, true).ok);
  ASSERT_TRUE(says(RolloutOrder::Abort).ok);
  applies([](Spec& spec) { spec.services[0].nodes[1].role = NodeRole::Standby; });
  story.pass(minutes(1));
  EXPECT_EQ(serving(), (Names{"c", "d"})) << "`a` has the old version";
  EXPECT_TRUE(have_same_version(story.engine.state(), "c", "d"));
  EXPECT_FALSE(have_same_version(story.engine.state(), "a", "c")) << "it only helps out";
}

TEST_F(BlueGreen, AStandbyThatIsBeingChangedLeavesThePlaceToAnother) {
  says(RolloutOrder::Start);
  compares(Compared::Quiet);
  ASSERT_EQ(asked_last(kExec), "c");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  is_done(story, kIsolate, "a");
  EXPECT_EQ(story.acted_on(kRestore), Names{"d"});
}

TEST_F(BlueGreen, ShowsNoUserAVersionThatDoesNotStart) {
  says(RolloutOrder::Start);
  compares(Compared::Quiet);
  story.answers(TaskState::Failed, "exit code 1");
  EXPECT_EQ(state(), RolloutState::GoingBack);
  gets_version("c");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_TRUE(story.acted_on(kRestore).empty());
}

TEST_F(BlueGreen, GoesBackByAPersonsWordAlsoAfterItsEnd) {
  switches();
  compares(seen = Compared::Alike);
  story.pass(minutes(3));
  ASSERT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  story.pass(minutes(600));
  ASSERT_TRUE(says(RolloutOrder::Abort).ok);
  for (const char* node : {"a", "b"}) is_done(story, kRestore, node);
  for (const char* node : {"c", "d"}) is_done(story, kIsolate, node);
  EXPECT_EQ(serving(), (Names{"a", "b"}));
  EXPECT_TRUE(story.due_alerts.empty());
}

TEST_F(BlueGreen, WaitsForAStandbyThatAPersonKeepsOut) {
  story.tell(command::Isolate{.node = "d", .by = "ann"});
  is_done(story, kIsolate, "d");
  ASSERT_TRUE(says(RolloutOrder::Start).ok);
  gets_version("c");
  story.pass(minutes(10));
  EXPECT_TRUE(story.acted_on(kRestore).empty()) << "c alone cannot do the work of a and b";
  EXPECT_EQ(state(), RolloutState::Watching);
}

TEST(Strategies, WithoutEnoughStandbysNothingBegins) {
  EngineStory story = units_healthy(with_standbys(1));
  is_done(story, kIsolate, "d");
  const auto answer = story.tell(command::SteerRollout{.rollout = "chat-v2", .by = "ann"});
  EXPECT_FALSE(answer.ok);
  EXPECT_NE(answer.text.find("has 1 for 3"), std::string::npos) << answer.text;
}

Spec with_shares() {
  Spec spec = release_spec({"a", "b", "c"});
  spec.rollouts[0].strategy = Strategy::Weighted;
  return spec;
}

class WeightedShares : public Rollouts {
 protected:
  WeightedShares() : Rollouts(with_shares()) {}
  /// That the director gives the node, once all orders are done.
  std::uint32_t share(const std::string& node) {
    for (int round = 0; round < 5; ++round) {
      compares(seen);
      for (const Effect& effect : story.engine.outstanding()) {
        const auto* order = std::get_if<effect::Perform>(&effect);
        if (order == nullptr || order->task.action != kRestore) continue;
        is_done(story, kRestore, text_option(order->task.input, "server"));
      }
    }
    const auto& shares = story.node(node).shares;
    return shares.contains("m1") ? shares.at("m1").percent : kWholeShare;
  }
  void is_as_good() {
    compares(seen = Compared::Alike);
    story.pass(minutes(3));
  }
};

TEST_F(WeightedShares, GrowStepByStep) {
  ASSERT_TRUE(says(RolloutOrder::Start).ok);
  is_changed("a");
  EXPECT_EQ(share("a"), 10U) << "5 of 100 requests, beside two others";
  is_as_good();
  EXPECT_EQ(share("a"), 66U);
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"}) << "one node can take a quarter";
  is_as_good();
  is_changed("b");
  EXPECT_EQ(share("b"), 50U);
  EXPECT_EQ(share("a"), 50U);
  is_as_good();
  is_changed("c");
  EXPECT_EQ(share("c"), 100U);
  is_as_good();
  EXPECT_EQ(state(), RolloutState::Succeeded) << rollout().reason;
  for (const char* node : {"a", "b", "c"}) EXPECT_EQ(share(node), 100U) << node;
}

TEST_F(WeightedShares, AreUsualAgainOnceAWorseVersionIsGone) {
  says(RolloutOrder::Start);
  is_changed("a");
  EXPECT_EQ(share("a"), 10U);
  compares(seen = Compared::Fails);
  is_changed("a");
  EXPECT_EQ(state(), RolloutState::TakenBack) << rollout().reason;
  EXPECT_EQ(share("a"), 100U);
}

TEST_F(WeightedShares, DoNotGrowBecauseTheRolloutEnds) {
  applies([](Spec& spec) { spec.rollouts[0].change.step.compensate = {}; });
  ASSERT_TRUE(says(RolloutOrder::Start, true).ok);
  is_changed("a");
  ASSERT_EQ(share("a"), 10U);
  says(RolloutOrder::Abort);
  ASSERT_EQ(state(), RolloutState::Failed) << rollout().reason;
  EXPECT_EQ(share("a"), 10U) << "nobody wants more of it";
}

TEST_F(WeightedShares, SpareNobodyWhoIsNeeded) {
  says(RolloutOrder::Start);
  is_changed("a");
  ASSERT_EQ(share("a"), 10U);
  dies(story, "c");
  EXPECT_EQ(share("a"), 100U) << "b would have all the work";
}

TEST_F(WeightedShares, AreSetAgainInADirectorThatWasRestarted) {
  says(RolloutOrder::Start);
  is_changed("a");
  ASSERT_EQ(share("a"), 10U);
  const std::size_t acts = story.performed.size();
  story.sees("m1", "8",
             {{"a", ServerAdmin::Ready}, {"b", ServerAdmin::Ready}, {"c", ServerAdmin::Ready}});
  ASSERT_EQ(story.performed.size(), acts + 1);
  EXPECT_EQ(integer_option(story.performed.back().input, "share", 0), 10);
}

TEST_F(WeightedShares, ThatMayNotHaveBeenSetAreSetAgain) {
  says(RolloutOrder::Start);
  is_changed("a");
  ASSERT_EQ(share("a"), 10U);
  says(RolloutOrder::Abort);
  is_done(story, kIsolate, "a");
  gets_version("a");
  ASSERT_EQ(story.acted_on(kRestore).back(), "a");
  story.answers(TaskState::InDoubt, "no answer");
  story.pass(seconds(5));
  EXPECT_EQ(share("a"), 100U);
  EXPECT_TRUE(story.node("a").shares.empty());
}

TEST_F(WeightedShares, NeedRoomInTheDirectorsWeights) {
  weight = 1;
  compares(Compared::Quiet);
  const auto answer = says(RolloutOrder::Start);
  EXPECT_FALSE(answer.ok);
  EXPECT_NE(answer.text.find("`weight 100`"), std::string::npos) << answer.text;
}

}  // namespace strategies_test
}  // namespace fettle::core
