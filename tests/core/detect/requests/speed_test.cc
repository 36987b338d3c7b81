// Slowness against a node's own past: of its streams, and of its canaries.
#include <gtest/gtest.h>

#include <array>

#include "core/detect/canary_speed.h"
#include "core/detect/requests/slowness.h"

namespace fettle::core::speed_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Spells : public testing::Test {
 protected:
  /// The first node is `times` as slow for so long, at this load. Returns the highest level.
  TestFinding::Level run(Duration length, double times, double load = 10) {
    TestFinding::Level highest = TestFinding::None;
    const Peers<SlownessTest> peer{&nodes[1]}, first{nodes.data()};
    for (const Time end = now + length; now < end; now = now + seconds(1)) {
      nodes[1].loaded(load, true, first, now);
      nodes[0].loaded(load, true, peer, now);
      nodes[0].timed(
          {.of = {Work::Streams}, .began = now, .took = seconds(1), .amount = 1000 / times}, peer,
          3);
      nodes[1].timed({.of = {Work::Streams}, .began = now, .took = seconds(1), .amount = 1000},
                     first, 3);
      highest = std::max(highest, nodes[0].find(peer, 10'000, 3, now).level);
    }
    return highest;
  }

  std::array<SlownessTest, 2> nodes;
  Time now{1};
};

TEST_F(Spells, OfLongPromptsAreLearned) {
  run(seconds(60), 1);
  for (int i = 0; i < 2; ++i) {
    run(seconds(8), 20);
    run(seconds(60), 1);
  }
  EXPECT_EQ(run(seconds(8), 20), TestFinding::None);
  EXPECT_EQ(run(seconds(120), 20), TestFinding::Proof);
}

TEST_F(Spells, AreProvenOnlyOnceTheyOutlastTheLongestPrompt) {
  run(seconds(60), 1);
  nodes[0].reads_prompts(100, now);
  EXPECT_EQ(run(seconds(80), 20), TestFinding::Suspect);
  EXPECT_EQ(run(seconds(20), 20), TestFinding::Proof);
}

TEST_F(Spells, DoNotComeOfMoreLoad) {
  run(seconds(60), 1);
  EXPECT_EQ(run(seconds(300), 10, 100), TestFinding::None);
}

TEST_F(Spells, AreCommonAlsoIfThePeersHaveTheLoadToExplainTheirs) {
  run(seconds(60), 1);
  const Peers<SlownessTest> peer{&nodes[1]}, first{nodes.data()};
  for (int i = 0; i < 100; ++i, now = now + seconds(1)) {
    nodes[1].loaded(200, true, {}, now);
    for (const std::size_t node : {1U, 0U}) {
      nodes.at(node).timed({.of = {Work::Streams}, .began = now, .took = seconds(1), .amount = 60},
                           node == 0 ? peer : first, 3);
    }
  }
  EXPECT_FALSE(nodes[0].find(peer, 10'000, 3, now).shows(TestFinding::Suspect));
}

TEST_F(Spells, DoNotBeginBesideAPeerThatWasFirstTimedWhenAllWereSlow) {
  run(seconds(60), 1);
  nodes[1] = {};
  const Peers<SlownessTest> peer{&nodes[1]}, first{nodes.data()};
  for (int i = 0; i < 100; ++i, now = now + seconds(1)) {
    for (const std::size_t node : {1U, 0U}) {
      nodes.at(node).timed({.of = {Work::Streams}, .began = now, .took = seconds(1), .amount = 60},
                           node == 0 ? peer : first, 3);
    }
  }
  EXPECT_EQ(nodes[0].find(peer, 10'000, 3, now).level, TestFinding::None);
}

TEST_F(Spells, OfADivertedNodeAreProvenByCanariesThatHaveOnlyAShortPast) {
  const Peers<SlownessTest> peer{&nodes[1]}, first{nodes.data()};
  const auto canary = [&](std::size_t node, Duration took) {
    nodes.at(node).timed({.of = {Work::Canary}, .began = now, .took = took},
                         node == 0 ? peer : first, 3);
    now = now + took;
  };
  for (const int took : {500, 60, 70}) {
    for (const std::size_t node : {0U, 1U}) canary(node, milliseconds(took));
  }
  for (int i = 0; i < 30; ++i) canary(0, milliseconds(1200));
  const SlownessFinding found = nodes[0].find(peer, 200, 3, now);
  EXPECT_TRUE(found.shows(TestFinding::Proof));
  EXPECT_GT(found.times, 10);
}

class Canaries : public testing::Test {
 protected:
  Canaries() { speed.keep({{"a", 1}, {"b", 1}, {"c", 1}}); }

  /// `queued`: of its time, so much passes before the first token.
  bool ask(const std::string& node, Duration took, double load = 0, Duration queued = {}) {
    now = now + seconds(5);
    speed.loaded(node, load, 3);
    conditions[node].take(kProgress, {.node = node, .at = now, .readings = {{"running", load}}});
    const Sample canary{.node = node,
                        .probe = "canary",
                        .outcome = Outcome::Pass,
                        .at = now,
                        .latency = took + queued,
                        .readings = {{"tpot", took / 8}}};
    speed.observe(kCanary, canary, conditions[node]);
    return speed.crawls(canary, conditions[node]);
  }
  /// True: one of them crawled.
  bool rounds(int count, Duration at_a, Duration at_peers, double load = 0, Duration queued = {}) {
    bool crawled = false;
    for (int i = 0; i < count; ++i) {
      for (const char* peer : {"b", "c"}) crawled = ask(peer, at_peers, load, queued) || crawled;
      crawled = ask("a", at_a, load, queued) || crawled;
    }
    return crawled;
  }
  std::vector<std::string> warned() const {
    std::vector<std::string> nodes;
    for (const auto& [node, text] : speed.warnings("chat")) nodes.push_back(node);
    return nodes;
  }

  static constexpr Duration kUsual = milliseconds(200);
  CanarySpeed speed;
  std::map<std::string, NodeConditions> conditions;
  Time now{1};
};

TEST_F(Canaries, ASlowerGpuIsHealthyAndGetsAWarningOnlyAtTenTimes) {
  EXPECT_FALSE(rounds(20, 4 * kUsual, kUsual));
  EXPECT_TRUE(warned().empty());
  speed.keep({{"a", 2}, {"b", 1}, {"c", 1}});
  EXPECT_FALSE(rounds(20, 15 * kUsual, kUsual));
  EXPECT_EQ(warned(), std::vector<std::string>{"a"});
}

TEST_F(Canaries, ANodeCrawlsAtTenTimesItsPastUntilItIsFaster) {
  rounds(5, kUsual, kUsual);
  EXPECT_FALSE(rounds(1, 8 * kUsual, kUsual));
  EXPECT_TRUE(rounds(100, 15 * kUsual, kUsual));
  EXPECT_TRUE(rounds(1, 5 * kUsual, kUsual));
  EXPECT_FALSE(rounds(1, 2 * kUsual, kUsual));
}

TEST_F(Canaries, UsersExcuseASlowNodeAndItsObserversCanariesDoNot) {
  rounds(5, kUsual, kUsual);
  EXPECT_FALSE(rounds(5, 15 * kUsual, kUsual, 4));
  EXPECT_TRUE(rounds(1, 15 * kUsual, kUsual, 3));
}

TEST_F(Canaries, ASlowFirstOneIsNoPartOfThePast) {
  rounds(1, 15 * kUsual, 15 * kUsual);
  rounds(1, kUsual, kUsual, 1);
  EXPECT_TRUE(rounds(1, 15 * kUsual, kUsual));
}

TEST_F(Canaries, TheFirstOneIsThePastIfTheSecondIsSlow) {
  rounds(1, kUsual, kUsual);
  EXPECT_TRUE(rounds(1, 15 * kUsual, kUsual));
}

TEST_F(Canaries, AllThatBecomeSlowGetOneWarningUntilTheyRecover) {
  rounds(5, kUsual, kUsual);
  rounds(1, 15 * kUsual, 15 * kUsual);
  EXPECT_FALSE(rounds(50, 15 * kUsual, 15 * kUsual));
  EXPECT_EQ(warned(), std::vector<std::string>{""});
  rounds(3, kUsual, kUsual);
  EXPECT_TRUE(warned().empty());
}

TEST_F(Canaries, LoadAndQueuesGetNoWarning) {
  rounds(5, kUsual, kUsual);
  rounds(20, 5 * kUsual, 5 * kUsual, 50);
  rounds(20, kUsual, kUsual, 1, seconds(8));
  EXPECT_TRUE(warned().empty());
}

}  // namespace fettle::core::speed_test
