// Stories of healthy engines that are silent: none is down, restarted or cause for a critical
// alert. And of evidence that ends with the process that it is about.
#include <gtest/gtest.h>

#include "core/health/hangs.h"
#include "core/paging/page_severity.h"
#include "tests/support/waiting_fleet.h"

namespace fettle::core::silence_test {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr Question kHealth{FaultClass::Reachability, From::Each};

class HealthySilence : public hangs_test::Waiting {
 protected:
  void health_path_is_late(const std::string& node) {
    story.says("m2", node,
               {.question = kHealth,
                .grade = Verdict::Healthy,
                .late = true,
                .findings = {.accepted = true}});
  }
  void health_path_blocks(const std::string& node) {
    say(node, kHealth, Verdict::Down, Outcome::Timeout, {.accepted = true});
  }
  void host_sees_load(const std::string& node, bool loads) {
    story.says("m2", node,
               {.question = kProcess, .grade = Verdict::Healthy, .findings = {.preparing = loads}});
    story.live(Duration{0});
  }
  [[nodiscard]] bool stalled(const std::string& node) const { return is_stalled(story.node(node)); }
};

TEST_F(HealthySilence, AHealthPathThatBlocksWhileRequestsRunIsAStall) {
  health_path_is_late("a");
  EXPECT_TRUE(story.engine.director_watches("m1").at(0).unfit.contains("a"))
      << "the verdict needs to know whether requests run";
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  story.live(minutes(9));
  EXPECT_TRUE(stalled("a"));
  EXPECT_TRUE(is_out("a"));
  say("a", kHealth, Verdict::Healthy, Outcome::Pass);
  story.live(minutes(30));
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.heard.size(), 0U);
}

TEST_F(HealthySilence, AStallWhoseEndTwoObserversSeeOneByOneIsNeverDown) {
  story.loses("m3");
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  story.says("m1", "a", Verdict::Healthy, Outcome::Pass);
  EXPECT_TRUE(stalled("a"));
  story.says("m2", "a", Verdict::Healthy, Outcome::Pass);
  story.live(minutes(30));
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
}

TEST_F(HealthySilence, AStallDoesNotEndWithItsRequestsWhileItsHealthPathIsLate) {
  for (const char* observer : {"m1", "m2", "m3"}) {
    story.says(observer, "a",
               {.question = kHealth,
                .grade = Verdict::Healthy,
                .late = true,
                .findings = {.accepted = true}});
  }
  story.shows("m1", {{"a", {.evidence = Evidence::Waits, .pending = Pending::Running}}});
  story.live(Duration{0});
  ASSERT_TRUE(stalled("a"));
  ASSERT_TRUE(is_out("a"));
  requests_at("a", Pending::None);  // the gateway has moved them
  story.live(seconds(5));
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  EXPECT_TRUE(is_out("a"));
  say("a", kHealth, Verdict::Healthy, Outcome::Pass);
  story.live(minutes(30));
  EXPECT_FALSE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
}

TEST_F(HealthySilence, AfterAStallAnotherProbeNeedsItsOwnQuorum) {
  story.loses("m3");
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  say("a", kProgress, Verdict::Down, Outcome::Timeout);
  ASSERT_TRUE(stalled("a"));
  story.says("m1", "a", {.question = kProgress, .grade = Verdict::Healthy});
  say("a", kHealth, Verdict::Healthy, Outcome::Pass);
  EXPECT_EQ(verdict("a"), Verdict::Degraded);
  say("a", kProgress, Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(HealthySilence, AStallIsDownOnlyOnceAQuorumCannotConnect) {
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  story.says("m1", "a", Verdict::Healthy, Outcome::Pass);
  story.says("m2", "a", Verdict::Down, Outcome::Timeout);
  EXPECT_TRUE(stalled("a"));
  story.says("m3", "a", Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(HealthySilence, AHealthPathThatStillBlocksAfterTheLastRequestIsDown) {
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  requests_at("a", Pending::None);
  EXPECT_EQ(verdict("a"), Verdict::Down);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(HealthySilence, AHealthPathThatBlocksForHangAfterIsAHang) {
  requests_at("a", Pending::Running);
  health_path_blocks("a");
  requests_at("a", Pending::Hung);
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(HealthySilence, ANodeThatAcceptsNoConnectionIsDownThoughRequestsWaitThere) {
  requests_at("a", Pending::Running);
  say("a", kHealth, Verdict::Down, Outcome::Timeout);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

TEST_F(HealthySilence, NodesThatAreOutOfTrafficForAStallMakeNoAlertCritical) {
  const ServerView waits{.evidence = Evidence::Waits, .pending = Pending::Running};
  for (const char* node : {"a", "b"}) {
    story.shows("m1", {{"a", waits}, {"b", waits}});
    health_path_blocks(node);
    story.live(minutes(1));
    ASSERT_TRUE(is_out(node));
  }
  EXPECT_EQ(severity_of(story.engine.state(), {*story.node("a").incident}), Severity::Warning);
}

TEST_F(HealthySilence, ACanaryThatCrawlsBesideALongPromptIsAStall) {
  story.says("m1", "a", {.question = kUsers, .grade = Verdict::Healthy, .calls = true});
  say("a", kCanary, Verdict::Degraded, Outcome::Crawls);
  requests_at("a", Pending::Running);
  users("a", Verdict::Unknown, Outcome::Nothing);
  story.live(minutes(9));
  EXPECT_TRUE(stalled("a"));
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.heard.size(), 0U);
  requests_at("a", Pending::None);
  EXPECT_EQ(verdict("a"), Verdict::Down) << "it crawls without that prompt too";
}

TEST_F(HealthySilence, ALoadThatGoesOnAfterItsClientLeftIsAStall) {
  host_sees_load("a", true);
  times_out("a");
  requests_at("a", Pending::None);
  story.live(minutes(5));
  EXPECT_TRUE(stalled("a"));
  host_sees_load("a", false);
  EXPECT_EQ(verdict("a"), Verdict::Down);
}

class NewProcess : public hangs_test::Waiting {};

TEST_F(NewProcess, IsNotHungByTheSilenceBeforeItsRestart) {
  const auto hung = [this] {
    return is_hung(story.engine.state(), story.engine.state().spec.services.front(), "a");
  };
  times_out("a");
  story.live(kHangAfter + seconds(1));
  ASSERT_TRUE(hung());
  ASSERT_EQ(restarted(), Names{"a.service"});
  story.host_answers("m2", TaskState::Done);
  EXPECT_FALSE(hung());
}

TEST_F(NewProcess, IsNotConvictedByALoadBalancerThatCannotBeAskedAnyMore) {
  story.shows("m1", {{"a", {.convicted = Conviction::Errors}}});
  story.cannot_see("m1", "no answer in time");
  ASSERT_EQ(verdict("a"), Verdict::Down);
  say("a", kHealth, Verdict::Down, Outcome::Refused);
  say("a", kHealth, Verdict::Healthy, Outcome::Pass);
  EXPECT_EQ(verdict("a"), Verdict::Healthy);
}

}  // namespace fettle::core::silence_test
