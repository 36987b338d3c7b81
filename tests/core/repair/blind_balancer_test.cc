// The engine's stories behind a load balancer that tells nothing but its servers' states. The views
// come from the real host side, as the daemon makes them.
#include <gtest/gtest.h>

#include "core/detect/signals.h"
#include "core/repair/maintenance.h"
#include "tests/core/detect/requests/probed.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::blind_balancer_test {

using std::chrono::minutes;
using std::chrono::seconds;

class UnseenRequests : public ::testing::Test {
 protected:
  UnseenRequests() : story(unit_spec({"a", "b", "c"})) {
    MemberFacts facts = story.engine.state().members.at("m2");
    facts.allow["units"] = {"*.service"};
    story.meets(facts);
    story.acts[kRestartUnit] = TaskState::Open;
    live(seconds(5));
  }

  /// With a poll each second.
  void live(Duration length) {
    for (const Time end = story.now + length; story.now < end;) {
      story.live(seconds(1));
      const DirectorWatch watch = story.engine.director_watches("m1").front();
      requests.watch(watch, story.now);
      DirectorLook look{.process = "7", .counts_running = false};
      for (const auto& [node, server] : watch.servers) {
        look.servers[server].view = {
            .admin = is_out(node) ? ServerAdmin::Maint : ServerAdmin::Ready,
            .sends = !is_out(node)};
      }
      story.shows("m1", requests.take(look, {}, story.now, story.now).servers);
      story.live(Duration{0});
    }
  }
  void gauges(const std::string& node, Values readings) {
    probed(requests,
           {.node = node,
            .probe = "engine",
            .outcome = Outcome::Pass,
            .at = story.now,
            .readings = std::move(readings),
            .from = From::Turn},
           Outcome::Pass);
    live(seconds(1));
  }
  [[nodiscard]] bool is_out(const std::string& node) const {
    return story.node(node).admin != Admin::InService;
  }
  [[nodiscard]] bool is_drained(const std::string& node) const {
    return work_can_begin(story.engine.state(), node);
  }
  [[nodiscard]] Names restarted() const { return units_of(story, kRestartUnit); }

  ToldStory story;
  UserRequests requests;
};

TEST_F(UnseenRequests, MaintenanceWaitsForTheEnginesGauges) {
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  live(seconds(1));
  gauges("a", {{kRunning, 0.0}});
  EXPECT_FALSE(is_drained("a")) << "a request may be on its way to the engine";
  live(minutes(1));
  gauges("a", {{kRunning, 2.0}});
  gauges("a", {{kRunning, 0.0}, {kWaiting, 1.0}});
  gauges("a", {{kWaiting, 0.0}});
  gauges("b", {{kRunning, 0.0}});
  EXPECT_FALSE(is_drained("a"));
  gauges("a", {{kRunning, 0.0}, {kWaiting, 0.0}});
  EXPECT_TRUE(is_drained("a"));
  gauges("a", {{kRunning, 1.0}});
  EXPECT_TRUE(is_drained("a")) << "that is a canary";
}

TEST_F(UnseenRequests, AnEarlierDrainSaysNothingOfTheNext) {
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  live(seconds(5));
  gauges("a", {{kRunning, 0.0}});
  ASSERT_TRUE(is_drained("a"));
  story.tell(command::Restore{.node = "a", .by = "ann"});
  live(seconds(5));
  story.tell(command::Maintain{.node = "a", .by = "ann"});
  live(minutes(1));
  EXPECT_TRUE(is_out("a"));
  EXPECT_FALSE(is_drained("a"));
}

TEST_F(UnseenRequests, WithoutGaugesARestartWaitsOutDrainTimeout) {
  story.tell(command::Restart{.names = {"a"}, .by = "ann"});
  live(minutes(5) - seconds(5));
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  live(seconds(10));
  EXPECT_EQ(restarted(), Names{"a.service"}) << "and nobody has to confirm that";
}

TEST_F(UnseenRequests, GaugesThatShowRequestsOutlastDrainTimeout) {
  story.tell(command::Restart{.names = {"a"}, .by = "ann"});
  for (int i = 0; i < 40; ++i) {
    live(seconds(10));
    gauges("a", {{kRunning, 1.0}});
  }
  EXPECT_EQ(restarted(), Names{});
  EXPECT_EQ(story.last_run().awaits, Awaits::Resume);
}

TEST_F(UnseenRequests, ASickNodeIsDrainedBeforeItsRepair) {
  story.dies("a", Outcome::Nonsense);
  live(minutes(2));
  EXPECT_TRUE(is_out("a"));
  EXPECT_EQ(restarted(), Names{});
  gauges("a", {{kRunning, 0.0}});
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(UnseenRequests, TheEndOfDrainTimeoutIsNoProofThatNothingRuns) {
  story.dies("a", Outcome::Timeout);
  live(minutes(6));
  EXPECT_TRUE(is_drained("a"));
  EXPECT_EQ(story.engine.state().directors.at("m1").at("chat").servers.at("a").pending,
            Pending::Running);
}

TEST_F(UnseenRequests, ADeadNodeIsRestartedWithoutADrain) {
  story.dies("a", Outcome::Refused);
  live(seconds(30));
  EXPECT_EQ(restarted(), Names{"a.service"});
}

TEST_F(UnseenRequests, NodesThatTimeOutLeaveOnlyWithinTheLimits) {
  for (const char* node : {"a", "b", "c"}) {
    story.dies(node, Outcome::Timeout);
    live(minutes(1));
  }
  EXPECT_EQ(story.acted_on(kIsolate), Names{"a"});
  EXPECT_EQ(restarted(), Names{});
}

}  // namespace fettle::core::blind_balancer_test
