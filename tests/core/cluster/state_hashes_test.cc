// Stories of a member whose state is not the others': a flipped bit, or a build that decides
// otherwise. The odd one stops, whoever leads; without a majority against it nobody does.
#include "core/cluster/state_hashes.h"

#include <gtest/gtest.h>

#include "tests/support/engine_story.h"

namespace fettle::core {
namespace state_hashes_test {

const std::uint64_t kEvery = Bounds{}.hash_every;

/// The group's log, as three voters apply it; the states of some differ.
class StateHashes : public testing::Test {
 protected:
  StateHashes() : story(story_spec({"a", "b"})) {
    story.index = kEvery - 1;
    story.tell(command::KvPut{"x", "1", {}});
  }

  command::StateHash hash_of(const std::string& voter, bool odd = false) const {
    const auto own = story.engine.newest_hash();
    return {voter, own->index, own->hash + (odd ? 1 : 0)};
  }
  /// A voter whose state is another one after the same entries.
  static EngineStory odd_one() {
    EngineStory other(story_spec({"a", "b"}));
    other.index = kEvery - 1;
    other.tell(command::KvPut{"x", "2", {}});
    return other;
  }
  std::vector<std::string> troubles() const {
    std::vector<std::string> hosts;
    for (const auto& [about, incident] : story.engine.state().troubles) {
      if (about.trouble == Trouble::State) hosts.push_back(about.host);
    }
    return hosts;
  }

  EngineStory story;
};

TEST_F(StateHashes, AreDueOnceAtEveryThousandthEntry) {
  const auto due = story.effects_of<effect::HashDue>();
  ASSERT_EQ(due.size(), 1U);
  EXPECT_EQ(due[0].index, Index{kEvery});
  EXPECT_EQ(due[0].hash, story.engine.newest_hash()->hash);
  story.tell(hash_of("m1"));
  EXPECT_TRUE(story.effects_of<effect::HashDue>().empty());
}

TEST_F(StateHashes, AChangeOfTheVotersSwallowsNone) {
  story.engine.configure(Index{2 * kEvery}, {"m1", "m2", "m3"}, {});
  EXPECT_EQ(story.engine.newest_hash()->index, Index{2 * kEvery});
}

TEST_F(StateHashes, TheOddOneStopsOnceMostAreAgainstIt) {
  EngineStory odd = odd_one();
  const LogEntry first{.command = hash_of("m1")};
  const LogEntry second{.command = hash_of("m2")};
  EXPECT_FALSE(odd.engine.apply(Index{kEvery + 1}, first).halt) << "the leader may be the odd one";
  const std::uint64_t before = odd.engine.digest();
  const Applied applied = odd.engine.apply(Index{kEvery + 2}, second);
  ASSERT_TRUE(applied.halt.has_value());
  EXPECT_TRUE(applied.halt->starts_with("this member's state at index 1000 is not that of most"));
  EXPECT_EQ(odd.engine.digest(), before);
  EXPECT_FALSE(story.engine.apply(Index{kEvery + 1}, first).halt);
  EXPECT_FALSE(story.engine.apply(Index{kEvery + 2}, second).halt);
}

TEST_F(StateHashes, PeopleAreToldWhoHasStoppedUntilItHasLeftTheGroup) {
  story.tell(hash_of("m3", true));
  EXPECT_TRUE(troubles().empty());
  story.tell(hash_of("m1"));
  story.tell(hash_of("m2"));
  EXPECT_EQ(troubles(), std::vector<std::string>{"m3"});
  story.engine.configure(Index{++story.index}, {"m1", "m2"});
  EXPECT_TRUE(troubles().empty());
}

TEST_F(StateHashes, WhoIsWellAgainAfterARestartSaysSo) {
  for (const auto& said : {hash_of("m1"), hash_of("m2"), hash_of("m3", true)}) story.tell(said);
  ASSERT_EQ(troubles(), std::vector<std::string>{"m3"});
  story.tell(hash_of("m3"));
  EXPECT_TRUE(troubles().empty());
}

TEST_F(StateHashes, WithoutAMajorityNobodyStopsAndPeopleAreTold) {
  story.loses("m3");
  EngineStory odd = odd_one();
  odd.loses("m3");
  for (const command::StateHash& said : {hash_of("m1"), hash_of("m2", true)}) {
    EXPECT_FALSE(odd.engine.apply(Index{++odd.index}, LogEntry{.command = said}).halt);
    story.tell(said);
  }
  EXPECT_EQ(troubles(), std::vector<std::string>{""});
}

TEST_F(StateHashes, PeopleAreToldOnceTheVoterThatCouldDecideIsLost) {
  story.tell(hash_of("m1"));
  story.tell(hash_of("m2", true));
  EXPECT_TRUE(troubles().empty());
  story.loses("m3");
  EXPECT_EQ(troubles(), std::vector<std::string>{""});
}

TEST_F(StateHashes, AMemberThatWasJustAddedIsNoReasonToTellPeople) {
  EngineStory alone(story_spec({"a"}), {"m1"});
  alone.engine.configure(Index{++alone.index}, {"m1", "m2"});
  alone.loses("m2");
  alone.index = kEvery - 1;
  alone.tell(command::KvPut{"x", "1", {}});
  alone.tell(command::StateHash{"m1", Index{kEvery}, alone.engine.newest_hash()->hash});
  EXPECT_FALSE(alone.engine.state().troubles.contains({.trouble = Trouble::State}));
}

TEST_F(StateHashes, LearnersMakeNoMajorityButAnOddOneStops) {
  EngineStory odd = odd_one();
  for (EngineStory* one : {&story, &odd}) {
    one->engine.configure(Index{++one->index}, {"m1", "m2", "m3"}, {"m2", "m3"});
  }
  for (const char* learner : {"m2", "m3"}) {
    EXPECT_FALSE(
        story.engine.apply(Index{++story.index}, {.command = hash_of(learner, true)}).halt);
  }
  EXPECT_TRUE(odd.engine.apply(Index{++odd.index}, {.command = hash_of("m1")}).halt);
}

TEST_F(StateHashes, OfTwoMembersNeitherIsTheMajority) {
  EngineStory pair(story_spec({"a"}), {"m1", "m2"});
  pair.index = kEvery - 1;
  pair.tell(command::KvPut{"x", "1", {}});
  const auto own = pair.engine.newest_hash();
  EXPECT_FALSE(pair.engine
                   .apply(Index{++pair.index},
                          LogEntry{.command = command::StateHash{"m2", own->index, own->hash + 1}})
                   .halt);
}

TEST_F(StateHashes, AVoterThatTookOverALaterSnapshotHasNothingToCompare) {
  Engine late;
  ASSERT_TRUE(late.load(story.engine.save()));
  EXPECT_FALSE(late.apply(Index{kEvery + 1}, LogEntry{.command = hash_of("m1", true)}).halt);
  EXPECT_FALSE(late.apply(Index{kEvery + 2}, LogEntry{.command = hash_of("m2", true)}).halt);
}

TEST_F(StateHashes, WhatIsSaidOfEntriesToComeOrByNoVoterDoesNotCount) {
  const Index later{kEvery * 9};
  story.tell(command::StateHash{"m1", later, 1});
  story.tell(command::StateHash{"somebody", Index{kEvery}, 1});
  EXPECT_EQ(story.engine.state().hashes.size(), 1U);
  EXPECT_TRUE(story.engine.state().hashes.at(Index{kEvery}).empty());
}

}  // namespace state_hashes_test
}  // namespace fettle::core
