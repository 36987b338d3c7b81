// An alert stays short whatever happens, and is about open faults only. Its incident has the rest.
#include "core/paging/alert_text.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "core/paging/page_text.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::alert_text_test {

using std::chrono::minutes;
using std::chrono::seconds;
using enum AlertPart::Rank;

/// Down for 20 s, then in service for two minutes.
void fails_briefly(ToldStory& story, const std::string& node, Outcome outcome = Outcome::Refused) {
  story.dies(node, outcome);
  story.live(seconds(20));
  story.returns(node);
  story.live(minutes(2));
}

TEST(FitAlert, LeavesOutWhatMattersLeastAndKeepsTheOrder) {
  const std::string extra(200, 'e');
  const std::string useful(200, 'u');
  const AlertText fitted = fit_alert(
      {{Needed, "first"}, {Extra, extra}, {Useful, ""}, {Useful, useful}, {Needed, "last"}});
  EXPECT_EQ(fitted.text, "first " + useful + " last");
  EXPECT_EQ(fitted.left_out, extra);
}

TEST(FitAlert, TakesWholeCharactersFromTheMiddleOfTheLongestSentence) {
  std::string cause = "a fails: ";
  for (int i = 0; i < 500; ++i) cause += "é";
  cause += " Run this.";
  const AlertText fitted = fit_alert({{Needed, cause}, {Needed, "More"}});
  EXPECT_LE(("(repeat) " + fitted.text).size(), kAlertBytesMax);
  EXPECT_TRUE(fitted.text.starts_with("a fails: é"));
  EXPECT_TRUE(fitted.text.contains("é…é"));
  EXPECT_TRUE(fitted.text.ends_with("é Run this. More"));
  EXPECT_EQ(fitted.left_out, cause);
}

TEST(FitAlert, TakesWholeWordsFromTheMiddle) {
  std::string words;
  for (int i = 0; i < 100; ++i) words += " timeout";
  for (std::size_t shift = 1; shift <= 8; ++shift) {
    std::string cause(shift, 'a');
    cause.append(words).append(" ").append(shift, 'z');
    EXPECT_TRUE(fit_alert({{Needed, cause}}).text.contains(" timeout…timeout ")) << shift;
  }
}

TEST(Shortened, EndsAfterAWordUnlessThatIsTooLong) {
  EXPECT_EQ(shortened("it does not respond", 19), "it does not respond");
  EXPECT_EQ(shortened("it does not respond", 18), "it does not…");
  EXPECT_EQ(shortened("it does not respond", 14), "it does not…");
  EXPECT_EQ(shortened("it does not respond", 13), "it does…");
  EXPECT_EQ(shortened("a " + std::string(99, 'x'), 55), "a " + std::string(50, 'x') + "…");
}

TEST(FitAlert, KeepsAPlaybooksTextWholeAndOnOneLine) {
  const std::string text(600, 'p');
  const AlertText fitted = fit_alert({{Verbatim, text + "\n"}, {Useful, "u"}, {Needed, "More"}});
  EXPECT_EQ(fitted.text, text + "\\x0a More");
}

TEST(AlertText, OfManyNodesWithLongNamesIsShortAndItsIncidentHasTheRest) {
  Names names;
  for (int i = 10; i < 50; ++i) names.push_back(std::string(60, 'n') + std::to_string(i));
  Spec spec = unit_spec(names);
  spec.services[0].builtin = BuiltIn::Isolate;
  for (NodeSpec& node : spec.services[0].nodes) node.unit = std::string(180, 'u') + node.unit;
  ToldStory story(std::move(spec));
  for (const std::string& name : names) {
    story.dies(name);
    story.live(seconds(10));
  }
  const auto& timeline = story.engine.state().incidents.at(*story.node(names[0]).incident).timeline;
  EXPECT_TRUE(std::ranges::any_of(timeline, [](const TimelineEntry& entry) {
    return entry.what == "alert.queued" && entry.reason.contains(std::string(180, 'u'));
  }));
  for (const std::string& name : names) story.returns(name);
  story.live(minutes(20));
  ASSERT_FALSE(story.heard.empty());
  for (const ToldStory::Message& message : story.heard) {
    EXPECT_LE(message.alert.text.size(), kAlertBytesMax) << message;
    EXPECT_TRUE(says(message, " More: fettle incidents ")) << message;
  }
}

TEST(AlertText, CarriesNoCrashLoopAlongThatIsOver) {
  ToldStory story(three_nodes());
  for (int i = 0; i < 3; ++i) fails_briefly(story, "a");
  story.dies("b");
  const IncidentId loop = *story.node("a").last_incident;
  const IncidentId open = *story.node("b").incident;
  const std::string text = firing_text(story.engine.state(), {loop, open}).text;
  EXPECT_TRUE(text.starts_with(with_two_serving("b is down"))) << text;
  EXPECT_FALSE(text.contains("keeps")) << text;
  EXPECT_TRUE(text.ends_with("fettle incidents " + std::to_string(open.value))) << text;

  const Time fired = story.now;
  story.live(minutes(3));
  story.returns("b");
  EXPECT_EQ(resolved_text(story.engine.state(), {loop, open}, fired).text,
            "b is healthy and in service again. The fault lasted 3 minutes (00:07 UTC to 00:10 "
            "UTC). More: fettle incidents " +
                std::to_string(open.value));
}

TEST(AlertText, DoesNotCallTwoHangsAndACrashThreeCrashes) {
  ToldStory story(three_nodes());
  fails_briefly(story, "a", Outcome::Timeout);
  fails_briefly(story, "a", Outcome::Timeout);
  story.begin();
  fails_briefly(story, "a");
  ASSERT_FALSE(story.heard.empty());
  EXPECT_TRUE(says(story.heard[0], "a keeps failing: 3 times")) << story.heard[0];
}

TEST(OutageAlert, IsNotRepeatedWhenTheLoadBalancerSendsToADownNodeAgain) {
  ToldStory story(three_nodes());
  story.shows("m1", {{"c", ServerView{.sends = false}}});
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.shows("m1", {{"c", ServerView{.sends = false}}});
  story.live(seconds(30));
  const std::size_t told = story.heard.size();
  ASSERT_GT(told, 0U);
  story.shows("m1", {});
  story.live(seconds(30));
  EXPECT_EQ(story.heard.size(), told) << story.heard.back();
}

TEST(EarlierFaults, KeepTheirReasonAndTimesWhenTheIncidentReopens) {
  ToldStory story(three_nodes());
  fails_briefly(story, "a", Outcome::Timeout);
  const Incident before = story.last_incident();
  story.dies("a");
  const Incident& now = story.last_incident();
  ASSERT_EQ(now.id, before.id);
  EXPECT_TRUE(now.reason.contains("refused"));
  ASSERT_EQ(now.earlier_faults.size(), 1U);
  EXPECT_EQ(now.earlier_faults[0].reason, before.reason);
  EXPECT_EQ(now.earlier_faults[0].began, before.fault_at);
  EXPECT_EQ(now.earlier_faults[0].ended, before.resolved_at);
  State state = story.engine.state();
  if (state.level >= kGateTrueReports) {
    const EarlierFault::Times times = now.earlier_faults[0].times.value();
    EXPECT_EQ(times.detected_at, before.detected_at);
    EXPECT_EQ(times.mttr_ms, before.mttr_ms);
  }
  state.incidents.at(now.id).lost.cut = 1;
  EXPECT_EQ(
      resolved_text(state, {now.id}, {}).text.contains("earlier faults, 1 response broke off"),
      state.level >= kGateOutageWatch);
}

TEST(EarlierFaults, GiveTheirStartOnlyToTheSameFaultSoonAfter) {
  ToldStory story(three_nodes());
  const auto start_of = [&](Outcome outcome) {
    story.dies("a", outcome);
    story.live(seconds(20));
    story.returns("a");
    for (int i = 0; i < 300 && !story.last_incident().resolved_at; ++i) story.live(seconds(1));
    return story.last_incident().fault_at;
  };
  const WallTime first = start_of(Outcome::Timeout);
  const IncidentId id = story.last_incident().id;
  EXPECT_EQ(start_of(Outcome::Timeout) == first, story.engine.state().level < kGateTrueReports);
  EXPECT_GT(start_of(Outcome::Refused).ms, first.ms + 40'000);
  EXPECT_EQ(story.last_incident().id, id);
}

TEST(EarlierFaults, KeepAFaultThatAnotherFollowsAtOnce) {
  ToldStory story(three_nodes());
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(seconds(30));
  const std::string slow = story.last_incident().reason;
  story.dies("a");
  const Incident& incident = story.last_incident();
  ASSERT_EQ(incident.earlier_faults.size(), 1U);
  EXPECT_EQ(incident.earlier_faults[0].reason, slow);
  EXPECT_EQ(incident.earlier_faults[0].ended, story.engine.state().wall);
}

TEST(EarlierFaults, AreTheFirstAndTheNewest) {
  ToldStory story(three_nodes());
  fails_briefly(story, "a", Outcome::BadStatus);
  const std::string first = story.last_incident().reason;
  const std::size_t kept = story.engine.state().level >= kGateTrueReports
                               ? kEarlierFaultsMax
                               : kEarlierFaultsMaxBelowLevel8;
  for (std::size_t i = 0; i < kept + kEarlierFaultsMaxBelowLevel8; ++i) {
    fails_briefly(story, "a", i % 2 == 0 ? Outcome::Refused : Outcome::BadStatus);
  }
  ASSERT_EQ(story.last_incident().earlier_faults.size(), kept);
  EXPECT_EQ(story.last_incident().earlier_faults[0].reason, first);
}

TEST(EarlierFaults, KeepWhatAnOutageWasWhenSomeServersAnswerAgain) {
  ToldStory story(three_nodes());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  for (const char* node : {"a", "b"}) story.returns(node);
  story.live(minutes(2));
  const State& state = story.engine.state();
  const Incident& outage = state.incidents.at(state.outages.at("chat"));
  EXPECT_EQ(outage.reason, "2 of 3 nodes respond again");
  ASSERT_EQ(outage.earlier_faults.size(), 1U);
  EXPECT_EQ(outage.earlier_faults[0].reason, "none of 3 nodes responds");
}

}  // namespace fettle::core::alert_text_test
