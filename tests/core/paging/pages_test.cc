// Who is told of what, and when: a story for each rule.
#include "core/paging/pages.h"

#include <gtest/gtest.h>

#include "core/health/incidents.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace pages_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

TEST(Pages, ADeadNodeThatTheOthersCarryIsAWarningIfItIsStillOutAfterTwoMinutes) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(minutes(2) - seconds(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Warning);
  const std::string down = "a is down and out of traffic: connection refused";
  const std::string start = "2 of 3 chat nodes still serve. " + down + ". ";
  EXPECT_TRUE(story.heard[0].alert.text.starts_with(start)) << story.heard[0];
  EXPECT_TRUE(says(story.heard[0], " at 10.0.0.11:8000. "));
  EXPECT_TRUE(leaves_to_operator(story, story.heard[0], "a"));
  EXPECT_TRUE(story.heard[0].alert.text.ends_with(". More: fettle incidents 1"));
  story.live(hours(8));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(Pages, ANodeThatComesBackByItselfWakesNobodyAndStandsInTheIncidents) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(minutes(1));
  story.returns("a");
  story.live(hours(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  ASSERT_EQ(story.engine.state().incidents.size(), 1U);
  EXPECT_TRUE(story.last_incident().resolved_at.has_value());
}

TEST(Pages, TheEndSaysWhatWasWrongFromWhenToWhen) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(minutes(12));
  story.returns("a");
  ASSERT_EQ(story.heard.size(), 2U);
  EXPECT_EQ(story.heard[1].alert.status, AlertStatus::Resolved);
  EXPECT_EQ(story.heard[1].alert.text,
            "a is healthy and in service again. The fault lasted 12 minutes (00:00 UTC to 00:12 "
            "UTC). More: fettle incidents 1");
}

TEST(Pages, TheSecondDeadNodeWithOneOfThreeLeftIsOneCriticalPageWithinFiveSeconds) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(seconds(40));
  story.begin();
  story.dies("b");
  story.live(minutes(30));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_LE(story.heard[0].after, seconds(5));
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(says(story.heard[0], "b is down and out of traffic: connection refused"));
  EXPECT_TRUE(says(story.heard[0], "Only 1 of 3 chat nodes still serves."));
  EXPECT_EQ(story.heard[0].alert.incidents.size(), 2U);
}

TEST(Pages, HalfOfTheNodesIsEnoughNotToWakeAnybody) {
  ToldStory story(story_spec({"a", "b"}));
  story.dies("a");
  story.live(minutes(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
}

TEST(Pages, FaultsThatComeTogetherLeaveTogether) {
  ToldStory story(story_spec({"a", "b", "c", "d", "e"}));
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(seconds(1));
  story.all_say("b", Verdict::Degraded, Outcome::Slow);
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "a is degraded too."));
  EXPECT_TRUE(says(story.heard[0], "b is degraded: it responds slowly"));
}

TEST(Pages, WhenNobodyAnswersThatLeavesAtOnceInPlaceOfTheNodesOwnPages) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.live(seconds(1));
  story.dies("b");
  story.dies("c");
  ASSERT_EQ(story.heard.size(), 1U) << "no wait";
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(
      story.heard[0].alert.text.starts_with("chat does not serve: none of 3 nodes responds."));
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(Pages, ServedRequestsEndAnOutageAlthoughTheNodeIsFull) {
  if (EngineStory::level < kGateOneStory) return;
  ToldStory story(story_spec({"a"}));
  story.dies("a");
  story.live(minutes(1));
  story.all_say("a", Verdict::Degraded, Outcome::Full);
  story.live(seconds(30));
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Firing);
  story.shows("m1", {{"a", ServerView{.evidence = Evidence::Answers}}});
  story.live(seconds(30));
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Resolved) << PrintToString(story.heard);
  story.live(minutes(5));
  EXPECT_EQ(story.heard.back().alert.severity, Severity::Warning);
}

TEST(Pages, AnOutageChangesToOneOfThreeAnswersAgainAndEndsWhenNoneIsDown) {
  ToldStory story(three_nodes());
  for (const std::string node : {"a", "b", "c"}) story.dies(node);
  story.live(minutes(1));
  story.returns("b");
  story.live(minutes(1));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[1], "chat: 1 of 3 nodes responds again."));
  EXPECT_EQ(story.heard[1].alert.status, AlertStatus::Firing);
  story.returns("a");
  story.live(minutes(1));
  EXPECT_EQ(story.heard.size(), 2U);
  story.returns("c");
  ASSERT_EQ(story.heard.size(), 3U);
  EXPECT_EQ(story.heard[2].alert.status, AlertStatus::Resolved);
  EXPECT_TRUE(says(story.heard[2], "chat responds again"));
}

TEST(Pages, ThatNobodyServesIsToldWhoeverCausedIt) {
  ToldStory story(three_nodes());
  for (const std::string node : {"a", "b", "c"}) {
    story.tell(command::Isolate{.node = node, .by = "ann", .reason = "", .force = true});
    story.live(seconds(1));
  }
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "chat does not serve: none of 3 nodes gets traffic."));
}

TEST(Pages, UsersThatGetErrorsThoughFettleActedAreAPageThatSaysWhatStoodInTheWay) {
  ToldStory story(three_nodes());
  story.director = TaskState::Failed;
  story.dies("a");
  story.live(minutes(20));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_LE(story.heard[0].after, seconds(5));
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Critical);
  EXPECT_TRUE(says(story.heard[0], "a is down and STILL GETS TRAFFIC"));
  EXPECT_TRUE(says(story.heard[0], "HAProxy has no server a"));
}

TEST(Pages, AFailedRunAloneWakesNobodyWhileTheOthersServe) {
  Spec spec = three_nodes();
  StepSpec heal{.id = "heal", .action = kExec, .on = "nobody"};
  heal.input["command"] = std::vector<std::string>{"/usr/bin/heal"};
  spec.playbooks = {
      {.name = "heal", .mode = Mode::Enforce, .steps = {{.id = "out", .action = kIsolate}, heal}}};
  ToldStory story(std::move(spec));
  story.dies("a");
  ASSERT_EQ(story.last_run().state, RunState::Failed);
  story.live(minutes(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
}

TEST(Pages, APlaybooksOwnWordsTakeThePlaceOfTheText) {
  Spec spec = three_nodes();
  StepSpec tell{.id = "tell", .action = kNotify};
  tell.input = {{"receiver", std::string("oncall")}, {"text", std::string("${node.name} fell")}};
  spec.playbooks = {
      {.name = "heal", .mode = Mode::Enforce, .steps = {{.id = "out", .action = kIsolate}, tell}}};
  ToldStory story(std::move(spec));
  story.dies("a");
  story.live(minutes(5));
  ASSERT_EQ(story.heard.size(), 1U);
  const std::string start = "a fell. 2 of 3 chat nodes still serve.";
  EXPECT_TRUE(story.heard[0].alert.text.starts_with(start)) << story.heard[0];
}

TEST(Pages, NameTheProbeThatFailed) {
  ToldStory story(three_nodes());
  for (const char* observer : {"m1", "m2", "m3"}) {
    story.says(observer, "a",
               {.question = {FaultClass::Reachability},
                .grade = Verdict::Down,
                .outcome = Outcome::Refused,
                .probe = "port"});
  }
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "connection refused (probe `port`).")) << story.heard[0];
}

TEST(Pages, AWorseFaultOnAnOpenIncidentIsToldAgain) {
  ToldStory story(three_nodes());
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  story.director = TaskState::Failed;
  story.dies("a");
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[1].alert.severity, Severity::Critical);
  EXPECT_EQ(story.heard[1].alert.key, "test/1/firing/2");
}

/// Down for `down`, then in service for `served`.
void crashes(ToldStory& story, const std::string& node, Duration down, Duration served) {
  story.dies(node);
  story.live(down);
  story.returns(node);
  story.live(served);
}

TEST(CrashLoop, TheThirdCrashIsOnePageThenNoneUntilTheNodeHasServedTenMinutes) {
  ToldStory story(three_nodes());
  crashes(story, "a", seconds(20), seconds(60));
  crashes(story, "a", seconds(20), seconds(140));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.begin();
  story.dies("a");
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(story.heard[0].alert.text.starts_with(
      with_two_serving(keeps_crashing("a", "3 times in 4 minutes"))))
      << story.heard[0];
  for (int i = 0; i < 20; ++i) {
    story.live(seconds(30));
    story.returns("a");
    story.live(minutes(3));
    story.dies("a");
  }
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  story.returns("a");
  story.live(minutes(9));
  EXPECT_EQ(story.heard.size(), 1U);
  story.live(minutes(12));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[1].alert.status, AlertStatus::Resolved);
  EXPECT_TRUE(says(story.heard[1], "It went down 23 times."));
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
}

TEST(CrashLoop, KeepsNoOutageOpenThatIsOver) {
  ToldStory story(three_nodes());
  for (int crash = 0; crash < 2; ++crash) {
    story.dies("a");
    story.live(seconds(20));
    story.returns("a");
    story.live(minutes(1));
  }
  for (int outage = 0; outage < 2; ++outage) {
    story.begin();
    for (const char* node : {"b", "c", "a"}) story.dies(node);
    story.live(seconds(5));
    ASSERT_FALSE(story.heard.empty()) << "outage " << outage;
    EXPECT_EQ(story.heard.front().alert.severity, Severity::Critical);
    EXPECT_TRUE(says(story.heard.front(), "none of 3 nodes responds"));
    for (const char* node : {"a", "b", "c"}) story.returns(node);
    story.live(minutes(2));
    EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Resolved) << PrintToString(story.heard);
  }
  story.begin();
  story.live(hours(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
}

TEST(CrashLoop, OfAServicesOnlyNodeIsToldTwiceThenOnceMoreAndThenNotUntilItHasServedTenMinutes) {
  ToldStory story(story_spec({"a"}));
  for (int i = 0; i < 2; ++i) crashes(story, "a", seconds(20), minutes(1));
  EXPECT_EQ(story.heard.size(), 4U) << PrintToString(story.heard);
  story.begin();
  for (int i = 0; i < 20; ++i) crashes(story, "a", seconds(20), minutes(3));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  const char* subject = EngineStory::level < kGateRestartInPlace ? "a" : "and requests fail. It";
  EXPECT_TRUE(says(story.heard[0], keeps_crashing(subject, "3 times in 2 minutes")))
      << story.heard[0];
  story.begin();
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.status, AlertStatus::Resolved);
}

TEST(CrashLoop, ThatEndsWithAnOutageWhichStaysIsToldAgain) {
  ToldStory story(story_spec({"a"}));
  for (int i = 0; i < 5; ++i) crashes(story, "a", seconds(20), minutes(3));
  story.begin();
  story.dies("a");
  story.live(minutes(10) - seconds(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(hours(5));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.status, AlertStatus::Firing);
}

TEST(CrashLoop, ACrashThatIsOverBeforeItsPageLeavesIsToldToo) {
  ToldStory story(three_nodes());
  for (int i = 0; i < 3; ++i) crashes(story, "a", std::chrono::milliseconds(500), minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], keeps_crashing("a", "3 times")));
}

TEST(Relapse, AFaultWithinTenMinutesOfServiceContinuesItsIncidentALaterOneIsAnother) {
  ToldStory story(three_nodes());
  crashes(story, "a", seconds(20), minutes(9));
  crashes(story, "a", seconds(20), minutes(11));
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
  EXPECT_EQ(story.last_incident().falls, 2U);
  story.dies("a");
  EXPECT_EQ(story.engine.state().incidents.size(), 2U);
}

TEST(Relapse, AWrongAddressThatWasCorrectedIsNoCrash) {
  ToldStory story(three_nodes());
  story.dies("a");
  story.returns("a");
  const std::size_t incidents = story.engine.state().incidents.size();
  Spec moved = three_nodes();
  moved.services[0].nodes[0].address.port = 9000;
  story.tell(command::ApplySpec{.spec = std::move(moved), .any_base = true});
  story.all_say("a", Verdict::Healthy);
  story.dies("a");
  EXPECT_EQ(story.engine.state().incidents.size(), incidents + 1);
}

TEST(Relapse, ANodeThatTakesLongToStartMustServeTwiceAsLong) {
  Spec spec = three_nodes();
  spec.services[0].probes[0].start_period = minutes(15);
  ToldStory story(std::move(spec));
  crashes(story, "a", minutes(8), minutes(15));
  story.dies("a");
  EXPECT_EQ(story.engine.state().incidents.size(), 1U);
  story.live(minutes(8));
  story.returns("a");
  story.live(minutes(17));
  story.dies("a");
  EXPECT_EQ(story.engine.state().incidents.size(), 2U);
}

TEST(Relapse, WhatWasDecidedForTheFaultBeforeDoesNotHoldAPlaybookBack) {
  Spec spec = three_nodes();
  const StepSpec tell{.id = "wait", .action = kWait, .timeout = minutes(5)};
  spec.playbooks = {{.name = "heal", .mode = Mode::Enforce, .steps = {tell}}};
  spec.playbooks[0].trigger.verdict = Trigger::Degraded;
  ToldStory story(std::move(spec));
  for (std::size_t fault = 1; fault <= 2; ++fault) {
    story.all_say("a", Verdict::Degraded, Outcome::Slow);
    story.live(seconds(10));
    story.returns("a");
    EXPECT_EQ(story.engine.state().runs.size(), fault);
  }
  EXPECT_EQ(story.last_incident().earlier_runs.size(), 1U);
}

TEST(Freeze, StopsActsButNoPageAndThePageSaysWhoFroze) {
  ToldStory story(three_nodes());
  story.tell(command::Freeze{.length = hours(4), .by = "anna", .reason = "an upgrade"});
  story.dies("a");
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "STILL GETS TRAFFIC"));
  EXPECT_TRUE(says(story.heard[0], "frozen until 04:00 UTC by anna")) << story.heard[0];
}

TEST(Persons, ANodeThatAPersonTookOutPagesNobodyAndIsToldOnceADay) {
  ToldStory story(three_nodes());
  story.tell(command::Isolate{.node = "a", .by = "ann", .reason = "a new disk"});
  story.live(seconds(1));
  story.dies("a");
  story.live(hours(23));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(hours(49));
  ASSERT_EQ(story.heard.size(), 3U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Info);
  EXPECT_TRUE(says(story.heard[0], "kept a out of traffic since"));
  EXPECT_NE(story.heard[0].alert.key, story.heard[1].alert.key);
}

TEST(Persons, AHealthyNodeThatSomebodyKeepsOutIsNamedWhenNobodyElseServes) {
  ToldStory story(three_nodes());
  story.tell(command::Isolate{"a", "ann", "new disk"});
  story.live(minutes(5));
  story.begin();
  story.dies("b");
  story.dies("c");
  story.live(seconds(5));
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard.back(), "The quickest help: fettle restore a."))
      << PrintToString(story.heard);
}

TEST(Pages, AnotherModelIsNotMendedByAStart) {
  ToldStory story(three_nodes());
  story.dies("a", Outcome::WrongModel);
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "To do: let a serve the model that"))
      << PrintToString(story.heard);
}

TEST(Pages, AServerThatHangsIsToBeRestarted) {
  ToldStory story(three_nodes());
  story.dies("a", Outcome::Timeout);
  story.live(minutes(3));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "no response in time"));
  EXPECT_TRUE(leaves_to_operator(story, story.heard[0], "a"));
}

TEST(Persons, AnotherFaultCountsThePersonsNodeAsOneThatDoesNotServe) {
  ToldStory story(three_nodes());
  story.tell(command::Isolate{.node = "a", .by = "ann", .reason = "a new disk"});
  story.live(seconds(1));
  story.dies("b");
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "b is down"));
  EXPECT_FALSE(says(story.heard[0], "a is down"));
  EXPECT_TRUE(says(story.heard[0], "Only 1 of 3 chat nodes still serves."));
}

TEST(Hosts, ADeadOneIsOnePageThatListsItsNodes) {
  ToldStory story(two_services());
  story.dies("a");
  story.dies("e-a");
  story.live(seconds(1));
  story.loses("m2");
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "member m2 is lost: no link"));
  EXPECT_TRUE(says(story.heard[0], "a is down"));
  EXPECT_TRUE(says(story.heard[0], "e-a is down"));
  EXPECT_EQ(story.heard[0].alert.incidents.size(), 3U);
}

TEST(Hosts, ALossThatIsKnownOnlyAfterItsNodesWereToldIsNoSecondPage) {
  Spec spec = two_services();
  spec.services[0].nodes[1].host = "m2";
  spec.services[0].max_isolated = 3;
  spec.services.pop_back();
  ToldStory story(std::move(spec));
  story.dies("a");
  story.dies("b");
  story.live(seconds(4));
  ASSERT_EQ(story.heard.size(), 1U);
  story.loses("m2");
  story.live(hours(1));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(FirstStart, AServerThatNeverAnsweredIsAPageAtTheEndOfItsStartPeriod) {
  Spec spec = three_nodes();
  spec.services[0].probes[0].start_period = minutes(15);
  spec.services[0].nodes.resize(2);
  ToldStory story(spec);
  spec.services[0].nodes = three_nodes().services[0].nodes;
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  story.dies("c");
  story.live(minutes(14));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(minutes(1) + seconds(5));
  EXPECT_EQ(story.heard.size(), 1U);
}

TEST(Troubles, ALostMemberIsAWarningIfItStaysAway) {
  ToldStory story(three_nodes());
  story.loses("m3");
  story.live(minutes(1));
  story.regains("m3");
  story.live(minutes(10));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.loses("m3");
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.severity, Severity::Warning);
  EXPECT_EQ(story.heard[0].alert.text,
            "member m3 is lost: no link. To do: check the host m3, its network and its fettled. "
            "More: fettle incidents 2");
}

TEST(Route, WithoutOneNobodyIsToldAndANewOneHearsOfWhatIsOpen) {
  Spec spec = three_nodes();
  spec.route.receiver.clear();
  ToldStory story(spec);
  story.dies("a");
  story.live(hours(1));
  EXPECT_TRUE(story.heard.empty());
  spec.route.receiver = "oncall";
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  story.live(seconds(5));
  EXPECT_EQ(story.heard.size(), 1U);
}

TEST(Route, ItsKeysSayHowLongAWarningAndAPageWait) {
  Spec spec = three_nodes();
  spec.route.warn_after = seconds(0);
  spec.route.group_wait = seconds(0);
  ToldStory story(std::move(spec));
  story.dies("a");
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(says(story.heard[0], "a is down and out of traffic")) << "Fettle acts first";
}

}  // namespace pages_test
}  // namespace fettle::core
