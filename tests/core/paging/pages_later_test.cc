// Faults that change after they began: people hear of them in time, and not too often.
#include <gtest/gtest.h>

#include "core/paging/pages.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace pages_later_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

TEST(Pages, ANodeThatWasAWarningAndLeavesTooFewIsCriticalAtOnce) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(minutes(5));
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  story.begin();
  story.dies("b");
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_LE(story.heard[0].after, seconds(5));
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
}

TEST(Pages, ARelapseThatLeavesTooFewIsCriticalAtOnce) {
  Spec spec = story_spec({"a", "b", "c", "d", "e"});
  spec.services[0].max_isolated = 5;
  ToldStory story(std::move(spec));
  story.dies("a");
  story.dies("b");
  story.live(minutes(3));
  story.returns("a");
  story.live(minutes(1));
  story.dies("c");
  story.live(minutes(3));
  story.begin();
  story.dies("a");
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_LE(story.heard[0].after, seconds(5));
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
  EXPECT_EQ(story.heard[0].alert.alarm, 2U);
  EXPECT_TRUE(says(story.heard[0], "Only 2 of 5 chat nodes still serve."));
}

TEST(CrashLoop, ThatLeavesTooFewEachTimeIsToldOnce) {
  ToldStory story(three_nodes());
  story.dies("c");
  story.live(minutes(5));
  for (int crash = 1; crash <= 10; ++crash) {
    if (crash == 3) story.begin();
    story.dies("a");
    story.live(seconds(20));
    story.returns("a");
    story.live(minutes(3));
  }
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
}

TEST(Pages, ANodeThatSwingsBetweenDownAndDegradedIsAWarningAfterTwoMinutes) {
  ToldStory story(three_nodes());
  for (int i = 0; i < 10; ++i) {
    story.dies("a");
    story.live(seconds(25));
    story.all_say("a", Verdict::Degraded, Outcome::Slow);
    story.live(seconds(25));
  }
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_LE(story.heard[0].after, minutes(2) + seconds(5));
}

TEST(CrashLoop, OutagesThatLieDaysApartAreEachToldThoughOneNodeStaysDead) {
  ToldStory story(three_nodes());
  story.dies("c");
  for (int day = 0; day < 5; ++day) {
    story.live(hours(24));
    story.begin();
    story.dies("a");
    story.dies("b");
    ASSERT_FALSE(story.heard.empty()) << "day " << day;
    EXPECT_TRUE(says(story.heard[0], "chat does not serve: none of 3 nodes responds."))
        << PrintToString(story.heard);
    story.live(minutes(1));
    story.returns("a");
    story.returns("b");
  }
}

}  // namespace pages_later_test
}  // namespace fettle::core
