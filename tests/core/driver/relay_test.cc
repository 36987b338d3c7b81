// What a voter tells the leader of its agents, and when agents are to say all again.
#include "core/driver/relay.h"

#include <gtest/gtest.h>

#include "core/driver/reach.h"

namespace fettle::core {
namespace relay_test {

MemberFacts agent(const std::string& name) { return {.name = name, .role = MemberRole::Agent}; }

TEST(Relay, AWholeFleetIsToldInPartsThatHaveRoomInAFrame) {
  Relay relay;
  relay.follows("m1", Term{7});
  for (std::size_t i = 0; i < 2 * Relay::kAgentsPerPart + 1; ++i) {
    relay.up(agent("g" + std::to_string(i)));
  }
  const auto parts = relay.whole();
  ASSERT_EQ(parts.size(), 3U);
  EXPECT_TRUE(parts[0].whole) << "it takes the place of what was told before";
  EXPECT_FALSE(parts[1].whole || parts[2].whole) << "and the others add to it";
  EXPECT_EQ(parts[0].up.size() + parts[1].up.size() + parts[2].up.size(), relay.agents().size());
  for (const AgentLinks& part : parts) EXPECT_EQ(part.term, Term{7});
}

TEST(Relay, WithoutAgentsTheLeaderHearsThatThereAreNone) {
  ASSERT_EQ(Relay().whole().size(), 1U);
  EXPECT_TRUE(Relay().whole()[0].whole);
}

TEST(Relay, WhoseWordsHadNoRoomSaysThemAgain) {
  Relay relay;
  relay.up(agent("g1"));
  relay.up(agent("g2"));
  const std::uint64_t before = relay.way("g1");
  relay.missed("g1");
  relay.missed("g1");
  EXPECT_EQ(relay.take_missed(), std::vector<std::string>{"g1"});
  EXPECT_NE(relay.way("g1"), before);
  EXPECT_EQ(relay.way("g2"), before) << "and nobody else does";
  EXPECT_TRUE(relay.take_missed().empty());
}

}  // namespace relay_test
}  // namespace fettle::core
