// An agent whose voters answer and reach no leader.
#include "group/agent.h"

#include <gtest/gtest.h>

#include "group/agent_rights.h"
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
  EXPECT_TRUE(rights.may_ask("lb1", wire::Forward{.command = core::command::Freeze{}}));
  EXPECT_FALSE(rights.may_ask("lb1", wire::Forward{.command = core::command::CreateToken{}}));
}

TEST(Wire, AFrameHasOnlyTheFieldsThatItsReceiverKnows) {
  const wire::Watches told{.nodes = {{.node = "a", .hints = {.stopped = true}}}};
  const auto stopped_at = [&](std::uint32_t level) {
    const wire::Frame frame = wire::frame_in(wire::to_bytes(told, level)).value();
    return std::get<wire::Watches>(frame).nodes.at(0).hints.stopped;
  };
  EXPECT_FALSE(stopped_at(1));
  EXPECT_TRUE(stopped_at(2));
  EXPECT_TRUE(stopped_at(core::kEngineLevel + 1)) << "a newer peer gets what this version writes";
  EXPECT_FALSE(wire::to_bytes(told, 1).starts_with(kLevelTag));
  EXPECT_FALSE(wire::to_bytes(wire::Hello{}).starts_with(kLevelTag)) << "every release reads it";
}

}  // namespace agent_test
}  // namespace fettle::group
