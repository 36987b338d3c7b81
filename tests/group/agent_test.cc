// An agent whose voters answer and reach no leader.
#include "group/agent.h"

#include <gtest/gtest.h>

#include "group/agent_rights.h"
#include "group/fallback.h"
#include "group/told_watches.h"
#include "tests/support/engine_story.h"

namespace fettle::group {
namespace agent_test {

/// How many of its two links it gives up in a quarter of a minute.
int given_up(std::size_t voters, const std::string& leader) {
  int count = 0;
  const core::MemberFacts facts{.name = "a1"};
  Agent agent(facts, "test", 1,
              {.set_voters = [](const auto&) {},
               .give_up = [&](const std::string&) { ++count; },
               .way_is_new = [] {}});
  const wire::Led led{{leader, 1, Term{1}}, std::vector<wire::Voter>(voters)};
  for (const char* voter : {"m1", "m2"}) agent.on_frame({}, voter, led);
  for (int second = 0; second < 15; ++second)
    agent.tick(core::Time{} + std::chrono::seconds(second));
  return count;
}

TEST(StrandedAgent, TriesAnotherVoterIfItsOwnMayBeAMinority) {
  EXPECT_EQ(given_up(5, ""), 1);
  EXPECT_EQ(given_up(5, "m3"), 0);
  EXPECT_EQ(given_up(3, ""), 0) << "the third one alone has no leader either";
}

TEST(AgentAtADirector, IsToldWhichNodesHaveANewVersionAndAllOfItAgainNowAndThen) {
  core::State state = core::EngineStory(core::story_spec({"a", "b"})).engine.state();
  const ToldWatches::Agents agents{{"m1", {}}};
  ToldWatches told;
  told.take_due(state, agents);
  state.rollouts["chat"].fresh.push_back({.name = "a"});
  EXPECT_EQ(told.take_due(state, agents).size(), 1U);
  std::size_t again = 0;
  for (std::uint64_t i = 0; i < ToldWatches::kRoundsUntilToldAgain; ++i) {
    again += told.take_due(state, agents).size();
  }
  EXPECT_EQ(again, 1U);
}

TEST(AgentThatMayWrite, MakesNoToken) {
  const AgentRights rights({"lb1"});
  const core::State state;
  EXPECT_TRUE(rights.may_ask(state, "lb1", wire::Forward{.command = core::command::Freeze{}}));
  EXPECT_FALSE(
      rights.may_ask(state, "lb1", wire::Forward{.command = core::command::CreateToken{}}));
}

/// The voter m1 and the agent gpu2 each have a gateway. The node a runs on m1, and b on gpu2.
core::State two_boxes() {
  core::State state = core::EngineStory(core::story_spec({"a", "b", "c"}), {"m1"}).engine.state();
  core::ServiceSpec& service = state.spec.services.at(0);
  service.traffic.kind = core::kGatewayKind;
  service.traffic.hosts = {"m1", "gpu2"};
  service.nodes.at(0).host = "m1";
  service.nodes.at(1).host = "gpu2";
  return state;
}

TEST(AgentThatMayNotWrite, TakesOnlyItsOwnNodesOutAndBackAndNeverByForce) {
  const core::State state = two_boxes();
  const auto refusal = [&](core::Command command) {
    const Status may = AgentRights().may_ask(state, "gpu2", wire::Forward{.command = command});
    return may ? "" : may.error().what;
  };
  namespace command = core::command;
  EXPECT_EQ(refusal(command::Isolate{.node = "b"}), "");
  EXPECT_EQ(refusal(command::Maintain{.node = "b"}), "");
  EXPECT_EQ(refusal(command::Restore{.node = "b"}), "");
  EXPECT_TRUE(refusal(command::Isolate{.node = "a"}).starts_with("a runs on m1"));
  EXPECT_TRUE(refusal(command::Maintain{.node = "a"}).starts_with("a runs on m1"));
  EXPECT_TRUE(refusal(command::Restore{.node = "c"}).starts_with("the spec gives c no `host`"));
  EXPECT_EQ(refusal(command::Restore{.node = "d"}), "no node named d");
  EXPECT_TRUE(refusal(command::Isolate{.node = "b", .force = true}).starts_with("--force"));
  EXPECT_TRUE(refusal(command::Restore{.node = "b", .force = true}).starts_with("--force"));
  EXPECT_TRUE(refusal(command::Restart{.names = {"b"}}).contains("may only read"));
  EXPECT_EQ(refusal(command::MaintainHost{.host = "gpu2"}), "");
  EXPECT_EQ(refusal(command::RestoreHost{.host = "gpu2"}), "");
  EXPECT_NE(refusal(command::MaintainHost{.host = "m1"}), "");
  EXPECT_NE(refusal(command::RestoreHost{.host = "m1"}), "");
  EXPECT_NE(refusal(command::MaintainHost{.host = "gpu2", .force = true}), "");
}

TEST(AgentWithAGateway, GetsTheReceiversOnlyIfNoVoterWouldBeLeftToAlert) {
  core::State state = two_boxes();
  state.spec.receivers.insert(state.spec.receivers.begin(), {{.name = "mail"}, {.name = "beat"}});
  state.spec.deadman.receiver = "beat";
  const auto receivers = fallback_of(state, "gpu2").receivers;
  ASSERT_EQ(receivers.size(), 2U);
  EXPECT_EQ(receivers[0].name + " " + receivers[1].name, "oncall mail");
  EXPECT_TRUE(fallback_of(state, "gpu3").receivers.empty());
  state.members["m2"] = {.name = "m2"};
  EXPECT_TRUE(fallback_of(state, "gpu2").receivers.empty());
}

TEST(AgentWithAGateway, MayUseWhatFettleIsolatedUnlessItsAnswersWereWrong) {
  core::State state = two_boxes();
  const ToldWatches::Agents agents{{"gpu2", {}}};
  ToldWatches told;
  for (const char* name : {"a", "b", "c"}) state.nodes.at(name).admin = core::Admin::Isolated;
  state.nodes.at("c").verdict = core::Verdict::Down;
  state.nodes.at("c").cause = core::Outcome::Nonsense;
  told.take_due(state, agents);
  state.nodes.at("b").owner = core::Owner::Person;
  EXPECT_EQ(fallback_of(state, "gpu2").spare, std::set<std::string>{"a"});
  EXPECT_EQ(told.take_due(state, agents).size(), 1U);
}

TEST(RestartedAgent, GoesByItsSavedWatchesOnlyUntilAVoterTellsAny) {
  const core::MemberFacts facts{.name = "a1"};
  Agent agent(facts, "test", 1, {.watch = [](const auto&) {}});
  const wire::Watches saved{.index = Index{9}, .directors = {{.service = "old"}}};
  agent.recall(saved);
  EXPECT_TRUE(agent.recalls());
  EXPECT_EQ(agent.directors().at(0).service, "old");
  agent.on_frame({}, "m1", wire::Watches{.index = Index{3}, .directors = {{.service = "new"}}});
  agent.recall(saved);
  EXPECT_FALSE(agent.recalls());
  EXPECT_EQ(agent.directors().at(0).service, "new");
}

TEST(Wire, AFrameHasOnlyTheFieldsOfItsLevel) {
  const wire::Watches told{.fallback = {.spare = {"a"}}, .extract = "state"};
  const auto read_at = [&](std::uint32_t level) {
    return std::get<wire::Watches>(wire::frame_in(wire::to_bytes(told, level)).value());
  };
  EXPECT_EQ(read_at(4).fallback.spare, told.fallback.spare) << "the oldest that an agent stored";
  EXPECT_EQ(read_at(4).extract, "");
  EXPECT_EQ(read_at(core::kOldestMemberLevel).extract, "state");
  EXPECT_EQ(read_at(core::kEngineLevel + 1).extract, "state") << "a newer peer gets this level";
  EXPECT_FALSE(wire::to_bytes(wire::Refused{}, 1).starts_with(kLevelTag));
  EXPECT_FALSE(wire::to_bytes(wire::Hello{}).starts_with(kLevelTag)) << "every release reads it";
}

}  // namespace agent_test
}  // namespace fettle::group
