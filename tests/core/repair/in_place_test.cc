// The planned restart of a service's only node (state/in_place.h).
#include "core/state/in_place.h"

#include <gtest/gtest.h>

#include "core/health/outage_reports.h"
#include "core/repair/director_watches.h"
#include "core/repair/next/gateway_watches.h"
#include "tests/support/unit_story.h"

namespace fettle::core::in_place_test {

using std::chrono::minutes;
using std::chrono::seconds;

class InPlace : public ::testing::Test {
 protected:
  InPlace() {
    story.tell(command::Restart{{"a"}, false, "ann", ""});
    story.shows("m1", {{"a", ServerView{.pending = Pending::Running}}});
  }
  void stops() {
    story.no_request_runs();
    is_done(story, kIsolate, "a");
    story.no_request_runs();
    ASSERT_EQ(units_of(story, kRestartUnit), Names{"a.service"});
    story.all_say("a", Verdict::Down, Outcome::Refused);
  }
  [[nodiscard]] const State& state() const { return story.engine.state(); }
  [[nodiscard]] GatewayWatch gateway() const {
    return gateway_watch(state(), state().spec.services[0]);
  }

  EngineStory story = units_healthy(unit_spec({"a"}));
};

TEST_F(InPlace, ServesUntilAnIdleMomentAndIsNoIncident) {
  const auto incidents = state().incidents.size();
  story.pass(minutes(4));
  EXPECT_TRUE(story.performed.empty());
  EXPECT_TRUE(director_watches(state(), "m1").at(0).unfit.contains("a"));
  stops();
  story.pass(seconds(50));
  EXPECT_TRUE(gateway().recovering);
  EXPECT_TRUE(gateway().planned_start);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  is_done(story, kRestore, "a");
  story.pass(minutes(10));
  EXPECT_EQ(story.last_run().state, RunState::Succeeded) << story.last_run().reason;
  EXPECT_FALSE(gateway().planned_start);
  EXPECT_EQ(state().incidents.size(), incidents);
  EXPECT_TRUE(story.due_alerts.empty());
}

TEST_F(InPlace, DrainsWithoutAnIdleMomentAndCutsNoResponse) {
  story.pass(minutes(5));
  is_done(story, kIsolate, "a");
  story.shows("m1", {});
  EXPECT_FALSE(gateway().planned_start) << "a long drain is an outage";
  story.pass(minutes(5));
  EXPECT_EQ(state().runs.begin()->second.state, RunState::Failed);
  EXPECT_EQ(units_of(story, kRestartUnit), Names{});
  EXPECT_EQ(story.acted_on(kRestore), Names{"a"});
  EXPECT_TRUE(state().outages.empty());
}

TEST_F(InPlace, AFailedStartIsAnOutage) {
  stops();
  story.answers(TaskState::Failed, "it ended while it started");
  story.pass(seconds(30));
  EXPECT_TRUE(state().outages.contains("chat"));
  EXPECT_FALSE(story.due_alerts.empty());
}

TEST_F(InPlace, LostRequestsAreAnOutage) {
  stops();
  MemberFacts facts = state().members.at("m1");
  facts.report.outages["chat"].clause = "9 of 9 requests failed";
  story.meets(facts);
  story.pass(seconds(30));
  EXPECT_TRUE(state().outages.contains("chat"));
  EXPECT_FALSE(story.due_alerts.empty());
}

TEST_F(InPlace, ANodeThatComesBackDegradedGetsItsTraffic) {
  stops();
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.pass(seconds(15));
  EXPECT_EQ(state().runs.begin()->second.state, RunState::Failed);
  is_done(story, kRestore, "a");
  EXPECT_EQ(story.node("a").admin, Admin::InService);
  EXPECT_TRUE(story.node("a").incident);
}

TEST(InPlaceLimits, TheLastOfSeveralKeepsItsProtection) {
  EngineStory story = units_healthy(unit_spec({"a", "b"}));
  dies(story, "b");
  story.tell(command::Restart{{"a"}, false, "ann", ""});
  story.no_request_runs();
  story.pass(minutes(6));
  EXPECT_EQ(story.acted_on(kIsolate), Names{"b"});
}

TEST(InPlaceLimits, WithoutTrafficItNeedsForceAndIsNoIncident) {
  Spec spec = unit_spec({"a"});
  spec.services[0].traffic = {};
  EngineStory story = units_healthy(spec);
  const auto incidents = story.engine.state().incidents.size();
  EXPECT_FALSE(story.tell(command::Restart{{"a"}, false, "ann", ""}).ok);
  EXPECT_TRUE(story.tell(command::Restart{{"a"}, true, "ann", ""}).ok);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.answers(TaskState::Done, "started");
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(story.last_run().state, RunState::Succeeded);
  EXPECT_EQ(story.engine.state().incidents.size(), incidents);
}

}  // namespace fettle::core::in_place_test
