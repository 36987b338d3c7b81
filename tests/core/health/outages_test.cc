// What operators hear of planned gaps, partial losses, users' errors and long outages.
#include "core/health/outages.h"

#include <gtest/gtest.h>

#include "core/health/outage_reports.h"
#include "core/model/error_text.h"
#include "core/model/host_probes.h"
#include "core/paging/situation/cause_text.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::outages_test {

using std::chrono::minutes;
using std::chrono::seconds;

void reports(ToldStory& story, MemberReport report) {
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.report = std::move(report);
  story.meets(std::move(facts));
  story.live(seconds(5));
}

TEST(Outages, APlannedGapIsToldAMinuteAfterTheUsualStart) {
  Spec spec = unit_spec({"a"});
  spec.services[0].traffic = {};
  spec.services[0].probes[0].start_period = minutes(3);
  EngineStory story = units_healthy(spec);
  ASSERT_TRUE(story.tell(command::Restart{{"a"}, true, "ann", ""}).ok);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(seconds(235));
  EXPECT_TRUE(story.due_alerts.empty());
  story.pass(seconds(6));
  EXPECT_EQ(story.last_run().state, RunState::Running);
  EXPECT_EQ(story.due_alerts.size(), 1U);
}

TEST(Outages, LossesAreAWarningAtOnceButNoneBesideAnOutage) {
  MemberReport losses;
  losses.losses[{"chat", "the model `b`"}].text = "chat does not serve the model `b`.";
  ToldStory story(story_spec({"a"}));
  reports(story, losses);
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Warning);
  reports(story, {});
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Resolved);
  story.dies("a");
  story.begin();
  reports(story, losses);
  EXPECT_TRUE(story.heard.empty());
}

/// The observer's opinion stays, with this diagnosis.
void diagnoses(ToldStory& story, const std::string& observer, const Diagnosis& found) {
  const State& state = story.engine.state();
  const Opinion opinion{.node = "a",
                        .watch_revision = watch_revision_of(state, "a", observer),
                        .sequence = ++story.sequence,
                        .classes = state.nodes.at("a").opinions.at(observer).classes,
                        .diagnosis = found};
  story.tell(command::ReportOpinions{observer, "i-" + observer, {opinion}});
}

TEST(Outages, TheAlertWaitsForTheCauseAndTheIncidentHasUsersErrorUpToAQuotation) {
  ToldStory story(story_spec({"a"}));
  diagnoses(story, "m2", {.is_pending = true});
  reports(story, {.outages = {{"chat", {.clause = "3 requests in a row failed"}}}});
  EXPECT_TRUE(story.heard.empty());
  EXPECT_NE(story.engine.watches("m2").at(0).outage_at, WallTime{});
  diagnoses(story, "m2",
            diagnose_users_error("cudaMalloc failed: out of memory at 'dear Bob'", true, {}));
  story.live(Duration{0});
  const std::string& text = story.heard.at(0).alert.text;
  EXPECT_TRUE(text.contains("The GPU ran out of memory")) << text;
  EXPECT_FALSE(text.contains("cudaMalloc")) << text;
  EXPECT_EQ(story.last_incident().evidence.at("error"), "cudaMalloc failed: out of memory at\n");
}

TEST(Outages, ASearchThatNeverEndsDelaysTheAlertByTenSeconds) {
  ToldStory story(story_spec({"a"}));
  diagnoses(story, "m2", {.is_pending = true});
  reports(story, {.outages = {{"chat", {.clause = "3 requests in a row failed"}}}});
  story.live(minutes(1));
  EXPECT_EQ(story.heard.at(0).after, seconds(10));
}

TEST(Outages, TheFindingsOfSeveralHostsAreOneDiagnosis) {
  ToldStory story(story_spec({"a"}));
  diagnoses(story, "m1", diagnose_error(Diagnosis::Source::Response, "status 500: no luck", {}));
  Diagnosis in_log = diagnose_error(Diagnosis::Source::ServingLog, "ShardError: dear Bob", {});
  in_log.changes = "the image has changed";
  diagnoses(story, "m2", in_log);
  reports(story, {.outages = {{"chat", {.clause = "3 requests in a row failed"}}}});
  EXPECT_EQ(
      cause_text(story.last_incident().diagnosis),
      "The engine failed with `ShardError`. Since its last good start, the image has changed. "
      "The incident has the error. Error: \"status 500: no luck\"");
}

TEST(Outages, AnUpdateFollowsWhenTheAnnouncedRepairIsOverdue) {
  Spec spec = unit_spec({"a"});
  spec.services[0].probes[0].start_period = minutes(15);
  ToldStory story(spec);
  MemberFacts facts = story.engine.state().members.at("m2");
  facts.allow["units"] = {"a.service"};
  story.meets(facts);
  story.says("m2", "a",
             {.question = kProcess,
              .grade = Verdict::Healthy,
              .host = {.life = 1, .start = {.served = true, .took = minutes(2)}}});
  ASSERT_EQ(usual_start(story.engine.state(), "a"), minutes(2));
  story.dies("a");
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 1U);
  story.live(usual_start(story.engine.state(), "a") + seconds(30));
  ASSERT_EQ(story.heard.size(), 2U);
  EXPECT_TRUE(story.heard[1].alert.text.starts_with("Still down after")) << story.heard[1];
}

}  // namespace fettle::core::outages_test
