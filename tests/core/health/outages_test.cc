// What operators hear of planned gaps, partial losses, users' errors and long outages.
#include "core/health/outages.h"

#include <gtest/gtest.h>

#include "core/driver/outage_facts.h"
#include "core/health/outage_reports.h"
#include "core/model/host_probes.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::outages_test {

using std::chrono::minutes;
using std::chrono::seconds;

void reports(ToldStory& story, Texts lacks) {
  MemberFacts facts = story.engine.state().members.at("m1");
  facts.lacks = std::move(lacks);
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
  const Texts losses{{losses_key("chat") + "the model `b`", "chat does not serve the model `b`."}};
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

TEST(Outages, TheAlertHasTheTablesWordsAndTheIncidentUsersErrorUpToAQuotation) {
  ServiceRecord record;
  OutageJudge judge;
  Time now;
  for (std::uint64_t request = 1; request <= 3; ++request) {
    now = now + minutes(1);
    record.rescued({.identity = request,
                    .status = 500,
                    .error = "cudaMalloc failed: out of memory at 'dear Bob'"},
                   now);
  }
  judge.judge(record, now);
  ToldStory story(story_spec({"a"}));
  reports(story, outage_facts("chat", record, judge, {}, now));
  const std::string& text = story.heard.at(0).alert.text;
  EXPECT_TRUE(text.contains("status 500. The GPU ran out of memory")) << text;
  EXPECT_FALSE(text.contains("cudaMalloc")) << text;
  EXPECT_EQ(story.last_incident().evidence.at("error"), "cudaMalloc failed: out of memory at\n");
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
