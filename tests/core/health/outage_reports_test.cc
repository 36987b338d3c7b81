// A member's report that most requests fail is one critical alert, whatever the verdicts are.
#include "core/health/outage_reports.h"

#include <gtest/gtest.h>

#include "core/paging/page_text.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace outage_reports_test {

using std::chrono::hours;
using std::chrono::minutes;

const std::string kClause = "7 of 9 requests failed or stood still within a minute";

EngineStory healthy(Spec spec = story_spec({"a", "b"})) {
  EngineStory story(std::move(spec));
  story.everything_is_healthy();
  return story;
}

void reports(EngineStory& story, const std::string& member, bool outage = true) {
  MemberFacts facts = story.engine.state().members.at(member);
  facts.report = {};
  if (outage) facts.report.outages["chat"].clause = kClause;
  story.meets(std::move(facts));
}

std::vector<Alert> alerts(const EngineStory& story, AlertStatus status = AlertStatus::Firing) {
  std::vector<Alert> found;
  for (const auto& [key, alert] : story.engine.state().outbox) {
    if (alert.status == status) found.push_back(alert);
  }
  return found;
}

TEST(OutageReports, AlertAtOnceThoughEveryNodeIsHealthy) {
  EngineStory story = healthy();
  reports(story, "m1");
  ASSERT_EQ(alerts(story).size(), 1U);
  EXPECT_EQ(alerts(story)[0].severity, Severity::Critical);
  EXPECT_TRUE(
      alerts(story)[0].text.starts_with(std::string("chat does not serve: ") + kClause + "."));
  EXPECT_EQ(shown_verdict(story.engine.state(), "chat"), Verdict::Down);
  EXPECT_TRUE(story.performed.empty()) << "it is no verdict, so nothing is done to a node";

  story.pass(minutes(1));
  EXPECT_FALSE(story.last_incident().resolved_at);
  reports(story, "m1", false);
  EXPECT_TRUE(story.last_incident().resolved_at);
  EXPECT_EQ(shown_verdict(story.engine.state(), "chat"), Verdict::Healthy);
}

TEST(OutageReports, JoinTheAlertOfAServiceWhoseNodesAreDown) {
  EngineStory story = healthy(story_spec({"a"}));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(alerts(story).size(), 1U);
  const IncidentId outage = story.engine.state().outages.at("chat");
  reports(story, "m1");
  EXPECT_EQ(story.engine.state().incidents.at(outage).firing +
                story.engine.state().incidents.at(*story.node("a").incident).firing,
            1U);
  story.all_say("a", Verdict::Healthy);
  EXPECT_FALSE(story.engine.state().incidents.at(outage).resolved_at) << "users still get nothing";
}

TEST(OutageReports, AreNotHeldBackByAFreeze) {
  EngineStory story = healthy();
  ASSERT_TRUE(story.tell(command::Freeze{.service = "chat", .length = hours(1), .by = "ann"}).ok);
  reports(story, "m1");
  EXPECT_EQ(alerts(story).size(), 1U);
}

TEST(OutageReports, WaitForTheEndOfASilence) {
  for (const auto& silenced : std::vector<std::vector<std::string>>{{"chat"}, {"a", "b"}}) {
    EngineStory story = healthy();
    for (const std::string& name : silenced) {
      ASSERT_TRUE(story.tell(command::Silence{.name = name, .length = hours(1), .by = "ann"}).ok);
    }
    reports(story, "m1");
    EXPECT_TRUE(alerts(story).empty());
    EXPECT_EQ(shown_verdict(story.engine.state(), "chat"), Verdict::Down);
    story.pass(hours(1));
    EXPECT_EQ(alerts(story).size(), 1U);
  }
}

TEST(OutageReports, AreNotSilencedWithOneOfTwoNodes) {
  EngineStory story = healthy();
  ASSERT_TRUE(story.tell(command::Silence{.name = "a", .length = hours(1), .by = "ann"}).ok);
  reports(story, "m1");
  EXPECT_EQ(alerts(story).size(), 1U);
}

TEST(OutageReports, CountOnlyFromALiveHostOfALoadBalancer) {
  EngineStory story = healthy();
  reports(story, "m2");
  reports(story, "m3");
  EXPECT_TRUE(alerts(story).empty()) << "their own way to the nodes may be cut";
  reports(story, "m1");
  story.loses("m1");
  EXPECT_EQ(reported_outage(story.engine.state(), "chat"), "");
}

TEST(OutageReports, NeedMostObserversWithoutALoadBalancer) {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].traffic = {};
  EngineStory story = healthy(std::move(spec));
  reports(story, "m2");
  EXPECT_TRUE(alerts(story).empty());
  reports(story, "m3");
  EXPECT_EQ(alerts(story).size(), 1U);
}

TEST(OutageReports, ChangeNothingAtAnOlderLevel) {
  EngineStory story(story_spec({"a"}), {"m1"}, kGateOutage - 1);
  story.everything_is_healthy();
  reports(story, "m1");
  EXPECT_TRUE(story.engine.state().incidents.empty());
}

TEST(OutageReports, DateTheOutageFromItsFirstFailure) {
  EngineStory story = healthy();
  story.pass(hours(1));
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.report.outages["chat"] = {.clause = kClause, .age = std::chrono::seconds(45)};
  story.meets(facts);
  story.pass(std::chrono::seconds(15));
  reports(story, "m1", false);
  EXPECT_EQ(story.last_incident().mttr_ms, 60'000);
  const std::string text = resolved_text(story.engine.state(), {story.last_incident().id}, {}).text;
  EXPECT_TRUE(text.contains("(00:59:16 UTC to 01:00:16 UTC)")) << text;
}

TEST(OutageReports, ThatLapseEndAtTheirLastFailure) {
  EngineStory story = healthy();
  reports(story, "m1");
  story.pass(minutes(7));
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.report = {.lapses = {{"chat", minutes(5)}}};
  story.meets(facts);
  EXPECT_EQ(story.last_incident().mttr_ms, 120'000);
  EXPECT_TRUE(story.last_incident().ended.contains("no user has tried since"));
}

TEST(LoadBalancerDown, IsNamedAndItsServiceIsNotHealthy) {
  const std::string down = "nginx is down: container llm/nginx does not run";
  for (const std::string& problem : {down, std::string("llm.conf:3: unknown directive")}) {
    EngineStory story = healthy();
    story.shows("m1", {});
    story.cannot_see("m1", problem, problem == down);
    story.pass(std::chrono::seconds(10));
    story.pass(std::chrono::seconds(3));
    const State& state = story.engine.state();
    EXPECT_EQ(shown_verdict(state, "chat"), problem == down ? Verdict::Down : Verdict::Unknown);
    EXPECT_EQ(shown_outage(state, "chat"), problem == down ? down : "");
    ASSERT_EQ(alerts(story).size(), 1U);
    EXPECT_TRUE(alerts(story)[0].text.contains(problem));
    EXPECT_EQ(alerts(story)[0].text.contains("cannot steer"), problem != down);
    story.shows("m1", {});
    EXPECT_EQ(shown_verdict(story.engine.state(), "chat"), Verdict::Healthy);
  }
}

TEST(LoadBalancerDown, IsKnownByItsCauseWhateverTheWords) {
  EngineStory story = healthy();
  story.shows("m1", {});
  story.cannot_see("m1", "the backend is down: it is not in the file");
  EXPECT_EQ(shown_outage(story.engine.state(), "chat"), "");
  story.cannot_see("m1", "connection refused", true);
  EXPECT_EQ(shown_verdict(story.engine.state(), "chat"), Verdict::Down);
}

}  // namespace outage_reports_test
}  // namespace fettle::core
