// What a leader commits of the members it reaches and does not, link by link.
#include "core/driver/contact.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace contact_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LeaderStory : public testing::Test {
 protected:
  LeaderStory() {
    for (const char* name : {"m1", "m2", "m3"}) state.members[name].name = name;
    for (const char* name : {"m2", "m3"}) contact.up(name, now);
    contact.begin_to_lead(now);
  }
  /// What m1 proposes after this time, as words.
  std::vector<std::string> after(Duration duration) {
    now = now + duration;
    std::vector<std::string> words;
    const command::UpdateMembers update = contact.due(state, "m1", now);
    for (const command::MemberLost& lost : update.lost) words.push_back("lost " + lost.name);
    for (const std::string& back : update.back) words.push_back("back " + back);
    return words;
  }

  State state;
  Contact contact;
  Time now{seconds(1'000'000).count() * 1'000'000'000};
};

using Words = std::vector<std::string>;

TEST_F(LeaderStory, ALinkThatStaysDownIsALostMember) {
  contact.down("m3", now);
  EXPECT_EQ(after(Contact::kLostAfter - milliseconds(1)), Words{});
  EXPECT_EQ(after(milliseconds(1)), Words{"lost m3"});
}

TEST_F(LeaderStory, AShortInterruptionIsNone) {
  contact.down("m3", now);
  EXPECT_EQ(after(seconds(2)), Words{});
  contact.up("m3", now);
  EXPECT_EQ(after(seconds(60)), Words{});
}

TEST_F(LeaderStory, WhatWasProposedIsNotRepeatedAtOnceButIfItGotLost) {
  contact.down("m3", now);
  EXPECT_EQ(after(Contact::kLostAfter), Words{"lost m3"});
  EXPECT_EQ(after(milliseconds(250)), Words{});
  EXPECT_EQ(after(Contact::kAgainAfter), Words{"lost m3"});
  state.lost["m3"] = {};
  EXPECT_EQ(after(seconds(60)), Words{});
}

TEST_F(LeaderStory, AMemberIsBackOnceItsLinkHasStoodForAWhile) {
  state.lost["m3"] = {};
  contact.down("m3", now);
  for (int flaps = 0; flaps < 5; ++flaps) {
    contact.up("m3", now);
    EXPECT_EQ(after(Contact::kBackAfter - milliseconds(1)), Words{});
    contact.down("m3", now);
    EXPECT_EQ(after(milliseconds(100)), Words{});
  }
  contact.up("m3", now);
  EXPECT_EQ(after(Contact::kBackAfter), Words{"back m3"});
}

TEST_F(LeaderStory, AMemberWhoseLinkHadStoodForLongIsBackSoon) {
  after(Contact::kSteady);
  contact.down("m3", now);
  EXPECT_EQ(after(Contact::kLostAfter), Words{"lost m3"});
  state.lost["m3"] = {};
  EXPECT_EQ(after(seconds(9)), Words{});
  contact.up("m3", now);
  EXPECT_EQ(after(Contact::kBackSoon - milliseconds(1)), Words{});
  EXPECT_EQ(after(milliseconds(1)), Words{"back m3"});
}

TEST_F(LeaderStory, ANewLeaderGivesEverybodyTheWholeTime) {
  contact.down("m2", now);
  now = now + seconds(60);
  contact.begin_to_lead(now);
  EXPECT_EQ(after(Contact::kLostAfter - milliseconds(1)), Words{});
  EXPECT_EQ(after(milliseconds(1)), Words{"lost m2"});
}

TEST_F(LeaderStory, AMemberThatIsAddedHasItsTimeToConnectAndIsLostIfItNeverDoes) {
  after(seconds(60));
  state.members["m4"].name = "m4";
  EXPECT_EQ(after(milliseconds(50)), Words{});
  EXPECT_EQ(after(Contact::kLostAfter - milliseconds(1)), Words{});
  EXPECT_EQ(after(milliseconds(1)), Words{"lost m4"});
}

TEST_F(LeaderStory, ALeaderThatWasTakenForLostIsBackAtOnce) {
  state.lost["m1"] = {};
  EXPECT_EQ(after(milliseconds(0)), Words{"back m1"});
}

}  // namespace contact_test
}  // namespace fettle::core
