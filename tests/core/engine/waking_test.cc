// Stories in which the engine must notice a change that no event about the node itself tells of.
#include <gtest/gtest.h>

#include "core/health/history.h"
#include "core/health/troubles.h"
#include "core/repair/census.h"
#include "core/repair/drift.h"
#include "tests/support/rollout_story.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

/// The run of a degraded node takes `b` out, and runs a program.
Spec with_helper() {
  Spec spec = three_nodes();
  spec.playbooks = {playbook("help", {{.id = "out", .action = kIsolate, .node = "b"}, program()})};
  spec.playbooks[0].trigger.verdict = Trigger::Degraded;
  return spec;
}

TEST(Waking, ACensusCountsAStepForAnotherNode) {
  EngineStory story = units_healthy(with_helper());
  const State& state = story.engine.state();
  Census census(state, state.spec.services[0]);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  ASSERT_EQ(story.acted_on(kIsolate), Names{"b"});
  EXPECT_FALSE(census.update("a")) << "the run's events name a, so b needs a new count";
}

TEST(Waking, ANodeThatAnothersRunKeepsOutReturnsWhenItIsNeeded) {
  Spec spec = with_helper();
  spec.services[0].nodes = story_spec({"a", "b", "c", "d"}).services[0].nodes;
  spec.services[0].min_healthy = 2;
  EngineStory story = units_healthy(spec);
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  is_done(story, kIsolate, "b");
  ASSERT_EQ(story.acted_on(kRestore), Names{});
  for (const char* node : {"c", "d"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kRestore), Names{"b"});
}

TEST(Waking, UnfreezeFreesARetryThatTheFreezeHeld) {
  EngineStory story = healthy({"a", "b", "c"});
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.tell(command::Freeze{.length = hours(1), .by = "ann"});
  story.answers(TaskState::Failed, "busy");
  story.pass(seconds(1));
  ASSERT_EQ(story.acted_on(kIsolate), Names{"a"});
  story.tell(command::Unfreeze{.by = "ann"});
  EXPECT_EQ(story.acted_on(kIsolate), (Names{"a", "a"}));
}

TEST(Waking, TheEndOfARunLetsItsPlaybookBeginInAnotherService) {
  Spec spec = two_services();
  spec.playbooks = {playbook("heal", {program()})};
  spec.playbooks[0].trigger.verdict = Trigger::Degraded;
  spec.playbooks[0].concurrency.max = 1;
  spec.playbooks[0].concurrency.group = "playbook";
  EngineStory story = units_healthy(spec);
  for (const char* node : {"a", "e-a"}) story.all_say(node, Verdict::Degraded, Outcome::Slow);
  ASSERT_EQ(story.performed.size(), 1U);
  story.answers(TaskState::Done);
  EXPECT_EQ(story.performed.size(), 2U);
}

TEST(Waking, APersonWinsAtADirectorThatMissedAnAct) {
  Spec spec = three_nodes();
  spec.services[0].traffic.hosts = {"m1", "m2"};
  ToldStory story(spec);
  story.dies("a");
  story.loses("m2");
  story.returns("a");
  story.regains("m2");
  ASSERT_TRUE(story.node("a").pending_hosts.contains("m2"));
  story.sees("m2", "7", {{"a", ServerAdmin::Drain}});
  EXPECT_EQ(story.node("a").owner, Owner::Person);
  EXPECT_TRUE(story.node("a").pending_hosts.empty());
}

TEST(Waking, AllHostsThatAreLostTogetherJoinThePageOfTheirNodes) {
  Spec spec = three_nodes();
  spec.services[0].nodes[0].host = "m2";
  spec.services[0].nodes[1].host = "m3";
  ToldStory story(spec);
  for (const char* node : {"a", "b"}) story.dies(node);
  story.live(seconds(3));
  ASSERT_EQ(story.heard.size(), 1U);
  story.tell(command::UpdateMembers{.lost = {{"m2", "no link"}, {"m3", "no link"}}});
  const State& state = story.engine.state();
  EXPECT_TRUE(state.incidents.at(state.troubles.at(about_member("m3"))).page);
}

TEST(Waking, TheWallTimeFollowsAClockThatIsCorrected) {
  EngineStory story = healthy({"a"});
  const WallTime ahead{to_ms(hours(24 * 365))};
  story.engine.apply(Index{++story.index}, {.wall = ahead, .command = command::Wake{}});
  story.pass(seconds(1));
  EXPECT_EQ(story.engine.state().wall.ms, story.now.ns / 1'000'000);
}

TEST(Waking, APageThatARepeatedCommandSteppedOverLeavesWithTheNextEntry) {
  ToldStory story(three_nodes());
  const command::KvPut put{"x", "1", {}};
  story.tell(put, "key");
  for (const char* node : {"a", "b"}) story.dies(node);
  story.now = story.now + seconds(3);
  story.tell(put, "key");
  ASSERT_TRUE(story.outbox().empty());
  story.tell(put);
  EXPECT_EQ(story.outbox().size(), 1U);
}

TEST(DirectorsNews, HoldOnlyNodesOfTheServiceAndShortTexts) {
  const EngineStory story = healthy({"a"});
  DirectorView view{.process = "7"};
  view.servers["a"].why_not = std::string(60'000, 'x');
  view.servers["foreign"] = {};
  view.lost["foreign"] = {.failed = 1};
  const auto news = news_of(story.engine.state(), {"m1", {{"chat", view}}}).views.at("chat");
  EXPECT_EQ(news.servers.size(), 1U);
  EXPECT_TRUE(news.lost.empty());
  EXPECT_LE(news.servers.at("a").why_not.size(), 200U);
}

TEST(CrashLoop, ManyThatAreOverKeepNoServiceInRounds) {
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i <= Bounds{}.weighed; ++i) nodes.push_back("n" + std::to_string(i));
  ToldStory story(story_spec(nodes));
  const auto crashes = [&](const std::string& node) {
    story.dies(node);
    story.live(seconds(20));
    story.returns(node);
    story.live(minutes(1));
  };
  for (const std::string& node : nodes) {
    for (int i = 0; i < 3; ++i) crashes(node);
    story.live(minutes(30));
  }
  const auto was_loop = [](const IncidentRow& one) {
    return one.crash_loop && one.resolved && !one.paged;
  };
  const auto loops = std::ranges::count_if(story.engine.state().incidents.rows(), was_loop);
  ASSERT_EQ(std::size_t(loops), nodes.size());
  crashes(nodes.front());
  EXPECT_TRUE(story.engine.state().tales.empty());
}

TEST_F(Rollouts, AWeightedOneOnManyNodesLetsTheGroupRest) {
  Names nodes;
  for (std::size_t i = 0; i <= Bounds{}.weighed; ++i) nodes.push_back("n" + std::to_string(i));
  Spec spec = release_spec(nodes);
  spec.rollouts[0].strategy = Strategy::Weighted;
  story = units_healthy(spec);
  compares(seen);
  ASSERT_TRUE(says(RolloutOrder::Start).ok);
  for (int i = 0; i < 20 && story.engine.next_wake() <= story.now; ++i) story.tell(command::Wake{});
  EXPECT_GT(story.engine.next_wake(), story.now);
}

}  // namespace
}  // namespace fettle::core
