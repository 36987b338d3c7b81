// What becomes of a page that was sent: a person acknowledges it, or it is sent again, and others
// are told. And the heartbeat, by which somebody else notices that nobody tells anything any more.
#include "core/paging/follow_up.h"

#include <gtest/gtest.h>

#include <set>

#include "core/paging/heartbeat.h"
#include "tests/support/told_story.h"

namespace fettle::core {
namespace follow_up_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::PrintToString;

std::vector<std::string> keys_of(const ToldStory& story) {
  std::vector<std::string> keys;
  for (const ToldStory::Message& message : story.heard) keys.push_back(message.alert.key);
  return keys;
}

/// Three nodes. A page is repeated after four hours; after 15 minutes the second line hears of a
/// critical one.
Spec with_second_line() {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].max_isolated = 3;
  spec.receivers.push_back({.name = "boss", .kind = "webhook"});
  spec.route.repeat_interval = hours(4);
  spec.route.escalate.receiver = "boss";
  return spec;
}

ClientAnswer acknowledges(ToldStory& story, std::uint64_t incident) {
  return story.tell(command::Acknowledge{IncidentId{incident}, "anna", "I restart it"});
}

TEST(Repeats, APageThatStandsIsSentAgainAfterTheIntervalAndNotFortyFiveTimes) {
  ToldStory story(with_second_line());
  story.dies("a");
  story.live(hours(13));
  EXPECT_EQ(keys_of(story), (std::vector<std::string>{"test/1/firing/1", "test/1/firing/2",
                                                      "test/1/firing/3", "test/1/firing/4"}));
  ASSERT_GE(story.heard.size(), 2U);
  EXPECT_EQ(story.heard[1].after - story.heard[0].after, hours(4));
  EXPECT_TRUE(story.heard[1].alert.text.starts_with(
      "Nobody has acknowledged this for 4 hours (fettle ack 1). " +
      with_two_serving("a is down and out of traffic")))
      << story.heard[1];
  EXPECT_TRUE(
      story.heard.back().alert.text.starts_with("Nobody has acknowledged this for 12 hours"))
      << story.heard.back();
}

TEST(Repeats, AllPagesOfAServiceAreRepeatedByOneMessage) {
  Spec spec = with_second_line();
  spec.services = story_spec({"a", "b", "c", "d", "e", "f", "g", "h", "i"}).services;
  spec.services[0].max_isolated = 9;
  ToldStory story(std::move(spec));
  for (const char* node : {"a", "b", "c", "d"}) {
    story.dies(node);
    story.live(minutes(10));
  }
  EXPECT_EQ(story.heard.size(), 4U) << PrintToString(story.heard);
  story.begin();
  story.live(hours(7));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "(fettle ack 1), nor 3 more (fettle incidents). "));
  EXPECT_TRUE(says(story.heard[0], ". a is down"));
}

TEST(Repeats, WhatWasDueWhileNobodyLedIsSentOnce) {
  ToldStory story(with_second_line());
  story.dies("a");
  story.live(minutes(5));
  story.begin();
  story.now = story.now + hours(40);
  story.live(minutes(5));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(Repeats, OnceAPersonIsAtItNothingMoreComesButTheEnd) {
  ToldStory story(with_second_line());
  story.dies("a");
  story.live(minutes(5));
  EXPECT_TRUE(acknowledges(story, 1).ok);
  ASSERT_TRUE(story.last_incident().acknowledged.has_value());
  EXPECT_EQ(story.last_incident().acknowledged->by, "anna");
  story.begin();
  story.live(hours(13));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.returns("a");
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.status, AlertStatus::Resolved);
}

TEST(Repeats, AFaultThatGetsWorseIsToldThoughItWasAcknowledged) {
  ToldStory story(with_second_line());
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(minutes(3));
  acknowledges(story, 1);
  story.begin();
  story.director = TaskState::Failed;
  story.dies("a");
  story.live(minutes(20));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_TRUE(says(story.heard[0], "a is down and STILL GETS TRAFFIC"));
  EXPECT_EQ(story.heard[1].alert.receiver, "boss") << "nobody is at this one";
}

TEST(Repeats, AWorseFaultIsAnotherAlarmAndARepeatIsNot) {
  ToldStory story(with_second_line());
  story.all_say("a", Verdict::Degraded, Outcome::Slow);
  story.live(hours(5));
  story.dies("a");
  story.live(minutes(5));
  story.returns("a");
  std::vector<std::uint32_t> alarms;
  for (const ToldStory::Message& one : story.heard) alarms.push_back(one.alert.alarm);
  EXPECT_EQ(alarms, (std::vector<std::uint32_t>{1, 1, 2, 2})) << PrintToString(story.heard);
  EXPECT_EQ(story.heard.back().alert.status, AlertStatus::Resolved) << "it names the newest";
}

TEST(Repeats, ANodeThatFailsAgainLaterIsNewsThoughTheFaultBeforeWasAcknowledged) {
  ToldStory story(with_second_line());
  story.dies("a");
  story.live(minutes(5));
  acknowledges(story, 1);
  story.returns("a");
  story.live(minutes(5));
  story.begin();
  story.dies("a");
  story.live(minutes(5));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(Repeats, OnlyAnOpenIncidentCanBeAcknowledged) {
  ToldStory story(with_second_line());
  EXPECT_EQ(acknowledges(story, 7).text,
            "there is no incident 7. Those that there are: fettle incidents");
  story.dies("a");
  story.returns("a");
  EXPECT_EQ(acknowledges(story, 1).text, "incident 1 is over already");
}

TEST(Escalation, ACriticalPageThatNobodyAcknowledgesIsAlsoSentToTheSecondLineOnce) {
  ToldStory story(with_second_line());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(hours(3));
  ASSERT_EQ(story.heard.size(), 2U) << PrintToString(story.heard);
  EXPECT_EQ(story.heard[0].alert.receiver, "oncall");
  EXPECT_EQ(story.heard[1].alert.receiver, "boss");
  EXPECT_EQ(story.heard[1].after - story.heard[0].after, minutes(15));
  EXPECT_TRUE(story.heard[1].alert.text.starts_with(
      "Nobody has acknowledged this for 15 minutes (fettle ack "))
      << story.heard[1];
  EXPECT_TRUE(says(story.heard[1], "chat does not serve: none of 3 nodes responds."));
}

TEST(Escalation, WhoWasToldHearsOfTheEndToo) {
  ToldStory story(with_second_line());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(minutes(20));
  story.begin();
  for (const char* node : {"a", "b", "c"}) story.returns(node);
  story.live(hours(1));
  std::set<std::string> told;
  for (const ToldStory::Message& one : story.heard) {
    if (one.alert.status == AlertStatus::Resolved) told.insert(one.alert.receiver);
  }
  EXPECT_EQ(told, (std::set<std::string>{"oncall", "boss"})) << PrintToString(story.heard);
}

std::vector<std::string> receivers_of(const ToldStory& story) {
  std::vector<std::string> names;
  for (const ToldStory::Message& one : story.heard) names.push_back(one.alert.receiver);
  return names;
}

TEST(Escalation, AShortCalmOfAServerThatKeepsCrashingDoesNotEndIt) {
  Spec spec = with_second_line();
  spec.services[0].nodes.resize(1);
  ToldStory story(std::move(spec));
  const auto crash = [&] {
    story.dies("a");
    story.live(minutes(1));
    story.returns("a");
    story.live(minutes(3));
  };
  crash();
  crash();
  story.begin();
  for (int i = 0; i < 10; ++i) crash();
  EXPECT_EQ(receivers_of(story), (std::vector<std::string>{"oncall", "boss"}))
      << PrintToString(story.heard);
  EXPECT_EQ(story.heard.back().after, minutes(16)) << "the first crash after 15 minutes";
}

TEST(Escalation, DoesNotFollowAnOutageOnceMostServersAnswerAgain) {
  ToldStory story(with_second_line());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(minutes(1));
  for (const char* node : {"b", "c"}) story.returns(node);
  story.live(hours(1));
  EXPECT_EQ(receivers_of(story), (std::vector<std::string>{"oncall", "oncall"}))
      << PrintToString(story.heard);
}

TEST(Escalation, BeginsAnewAfterASilenceAndSoDoesThePage) {
  ToldStory story(with_second_line());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  story.live(minutes(5));
  story.begin();
  story.tell(command::Silence{"chat", hours(2), "anna", ""});
  story.live(hours(2) - seconds(1));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  story.live(minutes(16));
  EXPECT_EQ(receivers_of(story), (std::vector<std::string>{"oncall", "boss"}))
      << PrintToString(story.heard);
}

TEST(Escalation, AnAcknowledgedPageAndAWarningAreNotEscalated) {
  ToldStory story(with_second_line());
  story.dies("a");  // the others carry the load
  story.live(hours(3));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  story.begin();
  story.dies("b");
  story.live(minutes(10));
  ASSERT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
  ASSERT_EQ(story.heard[0].alert.severity, Severity::Critical);
  acknowledges(story, story.heard[0].alert.incidents.back().value);
  acknowledges(story, 1);
  story.live(hours(3));
  EXPECT_EQ(story.heard.size(), 1U) << PrintToString(story.heard);
}

TEST(Resolve, APersonClosesWhatTellsOfSomethingThatHappened) {
  ToldStory story(with_second_line());
  story.loses("m3");
  const std::uint64_t id = story.last_incident().id.value;
  EXPECT_TRUE(story.tell(command::Resolve{IncidentId{id}, "anna", "it was sold"}).ok);
  EXPECT_EQ(story.last_incident().ended, "closed by anna: it was sold");
  story.live(hours(13));
  EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
  EXPECT_EQ(story.last_incident().id.value, id) << "it stays closed";
}

TEST(Resolve, AFaultThatStandsIsNotClosedByAWord) {
  ToldStory story(with_second_line());
  for (const char* node : {"a", "b", "c"}) story.dies(node);
  for (const auto& [id, incident] : story.engine.state().incidents) {
    const ClientAnswer answer = story.tell(command::Resolve{id, "anna", ""});
    EXPECT_FALSE(answer.ok);
    EXPECT_EQ(answer.code, Code::Conflict);
    EXPECT_NE(answer.text.find("closes by itself"), std::string::npos) << answer.text;
  }
}

Spec with_monitor() {
  Spec spec = story_spec({"a", "b"});
  spec.receivers.push_back({.name = "monitor", .kind = "webhook"});
  spec.deadman.receiver = "monitor";
  spec.receivers.push_back({.name = "chat", .kind = "webhook"});
  return spec;
}

TEST(Heartbeat, IsSentOnceAnIntervalToItsReceiverAlone) {
  ToldStory story(with_monitor());
  story.live(minutes(10));
  EXPECT_EQ(story.heard.size(), 10U) << PrintToString(story.heard);
  for (const ToldStory::Message& beat : story.heard) EXPECT_EQ(beat.alert.receiver, "monitor");
}

TEST(Heartbeat, ThatCannotBeDeliveredNeitherFillsTheOutboxNorWakesAnybodyElse) {
  ToldStory story(with_monitor());
  for (const DeliveryResult result :
       {DeliveryResult::NotSent, DeliveryResult::Unanswered, DeliveryResult::Refused}) {
    story.receiver = [&](const Alert& alert, const std::string&) {
      return alert.receiver == "monitor" ? result : DeliveryResult::Delivered;
    };
    story.begin();
    story.live(hours(2));
    EXPECT_TRUE(story.heard.empty()) << PrintToString(story.heard);
    EXPECT_LE(story.outbox().size(), 1U);
    EXPECT_TRUE(story.engine.state().deaf.contains("monitor")) << "status says so";
    EXPECT_LE(story.tried.size(), 3U * 121U) << "each voter once a minute, and no more";
    story.tried.clear();
  }
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  story.live(minutes(2));
  EXPECT_FALSE(story.heard.empty()) << "it goes on by itself";
  EXPECT_TRUE(story.engine.state().deaf.empty());
}

TEST(Heartbeat, ItsReceiverGetsNoPageThatOthersRefuse) {
  ToldStory story(with_monitor());
  story.receiver = [](const Alert& alert, const std::string&) {
    return alert.receiver == "oncall" ? DeliveryResult::Refused : DeliveryResult::Delivered;
  };
  story.everything_is_healthy();
  for (const char* node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  story.live(minutes(1));
  for (const ToldStory::Message& one : story.heard) {
    if (one.alert.purpose == Purpose::Heartbeat) continue;
    EXPECT_EQ(one.alert.receiver, "chat");
  }
}

TEST(Heartbeat, ASenderThatDiesDoesNotStopIt) {
  ToldStory story(with_monitor());
  story.senders_are_mute = true;
  story.live(minutes(3));
  story.senders_are_mute = false;
  story.begin();
  story.live(minutes(5));
  EXPECT_GE(story.heard.size(), 4U) << PrintToString(story.heard);
}

}  // namespace follow_up_test
}  // namespace fettle::core
