#include "core/detect/cpu_fallback.h"

#include <gtest/gtest.h>

#include "core/health/canary_hints.h"
#include "tests/support/engine_story.h"

namespace fettle::core::cpu_fallback_test {

using namespace std::chrono_literals;

class CpuFallbackTest : public ::testing::Test {
 protected:
  void peers_have(double first, double second) {
    for (int i = 0; i < 2; ++i) {
      first_.observe({{"m", first}}, {}, now_);
      second_.observe({{"m", second}}, {}, now_);
    }
  }
  std::string has(double share, Duration later = 30s, const char* model = "m") {
    now_ = now_ + later;
    node_.observe({{model, share}}, {&first_, &second_}, now_);
    return node_.finding();
  }

  CpuFallback node_;
  CpuFallback first_;
  CpuFallback second_;
  Time now_;
};

TEST_F(CpuFallbackTest, AFleetWithoutGpusIsNormal) {
  peers_have(0, 0);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(has(0), "");
}

TEST_F(CpuFallbackTest, OnlyWhatFittedBeforeHasLeftTheGpu) {
  const auto left = [&](const CpuFallback::Shares& loaded, std::int64_t context) {
    node_.observe(loaded, {}, now_, context);
    return node_.has_left_gpu();
  };
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(left({{"m", 1}}, 8192));
  EXPECT_FALSE(left({{"m", 0.5}}, 65536));
  EXPECT_FALSE(left({{"m", 0.5}, {"other", 1}}, 8192));
  EXPECT_TRUE(left({{"m", 0}}, 4096));
  EXPECT_FALSE(left({}, 0));
}

TEST_F(CpuFallbackTest, OnePeerOfTwoIsNoMajority) {
  peers_have(1, 0);
  EXPECT_EQ(has(0), "");
}

TEST_F(CpuFallbackTest, UnlikeItsPeersUntilItIsOnTheGpuAndNotUntilTheyFallToo) {
  peers_have(1, 1);
  EXPECT_EQ(has(0), "its model runs on the CPU, unlike at its peers");
  peers_have(0, 0);
  EXPECT_NE(has(0, 2h), "");
  node_.observe({}, {}, now_);
  EXPECT_NE(node_.finding(), "") << "an unloaded model is no good news";
  EXPECT_EQ(has(1), "");
}

TEST_F(CpuFallbackTest, UnlikeItsPastForADay) {
  has(1);
  has(1);
  EXPECT_EQ(has(0.9), "its model runs partly on the CPU, unlike before");
  EXPECT_NE(has(0.9, 23h), "");
  EXPECT_EQ(has(0.9, 1h), "");
  EXPECT_EQ(has(0.9), "");
  EXPECT_EQ(has(0, 30s, "another"), "");
}

TEST_F(CpuFallbackTest, TheEstimateOfALoadIsNoPast) {
  has(1);
  EXPECT_EQ(has(0), "");
  EXPECT_EQ(has(0), "");
}

TEST_F(CpuFallbackTest, ASmallerGpuIsNewsForAnHourAndItsLossIsNewsAgain) {
  peers_have(1, 1);
  EXPECT_EQ(has(0.6), "its model runs partly on the CPU, unlike at its peers");
  EXPECT_EQ(has(0.6, 1h), "");
  EXPECT_EQ(has(0.55), "");
  EXPECT_NE(has(0), "");
  EXPECT_EQ(has(0.6), "");
}

TEST(CpuFallbackVerdict, ItDegradesWithItsCauseAndExcusesNoFailureOfAPeer) {
  Spec spec = story_spec({"a", "b"});
  spec.services.front().probes.push_back(
      {.name = "canary", .from = kCanary.from, .fault_class = kCanary.fault_class});
  EngineStory story(spec);
  const auto canaries = [&](const std::string& node, Verdict grade, Outcome outcome,
                            const char* text = "") {
    for (const std::string& observer : std::vector(story.node(node).observers)) {
      story.says(observer, node,
                 {.question = kCanary, .grade = grade, .outcome = outcome, .host = {text}});
    }
  };
  for (const char* node : {"a", "b"}) {
    story.all_say(node, Verdict::Healthy);
    canaries(node, Verdict::Healthy, Outcome::Pass);
  }
  canaries("a", Verdict::Degraded, Outcome::Warned, "its model runs on the CPU");
  EXPECT_EQ(story.node("a").verdict, Verdict::Degraded);
  EXPECT_TRUE(story.node("a").reason.starts_with("its model runs on the CPU"));
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_FALSE(hints_for(story.engine.state(), "a").in_doubt);
  canaries("b", Verdict::Down, Outcome::BadStatus);
  EXPECT_EQ(story.node("b").verdict, Verdict::Down);
}

}  // namespace fettle::core::cpu_fallback_test
