// Which alerts a restarted Alertmanager gets again.
#include "core/driver/firing_alerts.h"

#include <gtest/gtest.h>

#include "tests/support/told_story.h"

namespace fettle::core::firing_alerts_test {
namespace {

using std::chrono::minutes;

std::vector<std::string> keys(const ToldStory& story, const std::string& receiver = "oncall") {
  std::vector<std::string> all;
  for (const Alert& alert : firing_alerts(story.engine.state(), receiver)) all.push_back(alert.key);
  return all;
}

TEST(FiringAlerts, AreThoseThatWereSentAndNotResolved) {
  ToldStory story(three_nodes());
  story.dies("a");
  EXPECT_TRUE(keys(story).empty()) << "the warning is not due yet";
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(keys(story), std::vector{story.heard[0].alert.key});
  EXPECT_TRUE(keys(story, "another").empty());
  story.returns("a");
  story.live(minutes(1));
  EXPECT_TRUE(keys(story).empty());
}

TEST(FiringAlerts, LeaveToTheOutboxWhatItHolds) {
  ToldStory story(story_spec({"a"}));
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::NotSent; };
  story.dies("a");
  ASSERT_EQ(story.engine.state().pages.size(), 1U);
  EXPECT_TRUE(keys(story).empty());
}

TEST(FiringAlerts, IncludeAnAcknowledgedOneButNoSilencedOne) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(minutes(3));
  ASSERT_TRUE(story.tell(command::Acknowledge{*story.heard.at(0).alert.page, "anna", ""}).ok);
  EXPECT_EQ(keys(story).size(), 1U);
  ASSERT_TRUE(story.tell(command::Silence{"a", minutes(10), "anna", ""}).ok);
  EXPECT_TRUE(keys(story).empty());
}

TEST(FiringAlerts, OfTheEscalationBeginWithIt) {
  Spec spec = story_spec({"a"});
  spec.receivers.push_back({.name = "boss", .kind = "alertmanager"});
  spec.route.escalate.receiver = "boss";
  ToldStory story(spec);
  story.dies("a");
  EXPECT_TRUE(keys(story, "boss").empty());
  story.live(minutes(16));
  ASSERT_EQ(story.heard.back().alert.receiver, "boss");
  EXPECT_EQ(keys(story, "boss"), std::vector{story.heard.back().alert.key});
}

}  // namespace
}  // namespace fettle::core::firing_alerts_test
