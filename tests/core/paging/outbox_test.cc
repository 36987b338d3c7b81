// The way of a message: at least once, and not forty-five times.
#include "core/paging/outbox.h"

#include <gtest/gtest.h>

#include "tests/support/told_story.h"

namespace fettle::core {
namespace outbox_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

Spec with_a_second_receiver() {
  Spec spec = story_spec({"a"});
  spec.receivers.push_back({.name = "boss", .kind = "webhook"});
  return spec;
}

std::vector<std::string> senders(const ToldStory& story) {
  std::vector<std::string> names;
  for (const auto& message : story.tried) names.push_back(message.by);
  return names;
}

/// The only node dies: a page that leaves at once, while tries end as `result`.
ToldStory outage_while(DeliveryResult result, Spec spec = story_spec({"a"})) {
  ToldStory story(std::move(spec));
  story.receiver = [result](const Alert&, const std::string&) { return result; };
  story.dies("a");
  return story;
}

TEST(Outbox, WhatSurelyDidNotArriveIsTriedByEveryVoterAtOnceThenByTheReceiversRetry) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  EXPECT_EQ(senders(story), (std::vector<std::string>{"m1", "m2", "m3"})) << "the leader first";
  story.live(seconds(1));
  EXPECT_EQ(story.tried.size(), 6U);
  story.live(seconds(1));
  EXPECT_EQ(story.tried.size(), 6U) << "the second pause is longer";
  story.live(seconds(1));
  EXPECT_EQ(story.tried.size(), 9U);
}

TEST(Outbox, OneVoterThatReachesTheReceiverIsEnough) {
  ToldStory story(story_spec({"a"}));
  story.receiver = [](const Alert&, const std::string& by) {
    return by == "m3" ? DeliveryResult::Delivered : DeliveryResult::NotSent;
  };
  story.dies("a");
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].by, "m3");
  EXPECT_EQ(story.heard[0].after, Duration{0});
  EXPECT_TRUE(story.engine.state().deaf.empty());
}

TEST(Outbox, AReceiverThatIsAwayForADayIsToldInTheEnd) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  story.live(hours(24));
  EXPECT_EQ(story.engine.state().deaf.at("oncall").reason, "connection refused");
  EXPECT_LT(story.tried.size(), 3000U);
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  story.live(kReceiverPause);
  EXPECT_EQ(story.heard.size(), 1U);
  EXPECT_TRUE(story.engine.state().deaf.empty());
  EXPECT_TRUE(story.engine.state().outbox.empty());
}

/// A playbook notifies `boss`, who fails every try while `blocks` is set.
ToldStory notice_while(const bool& blocks) {
  Spec spec = three_nodes();
  spec.receivers.push_back({.name = "boss", .kind = "webhook"});
  StepSpec tell{.id = "tell", .action = kNotify};
  tell.input = {{"receiver", std::string("boss")}, {"text", std::string("a fell")}};
  spec.playbooks = {
      {.name = "heal", .mode = Mode::Enforce, .steps = {{.id = "out", .action = kIsolate}, tell}}};
  ToldStory story(std::move(spec));
  story.receiver = [&blocks](const Alert& alert, const std::string&) {
    return blocks && alert.receiver == "boss" ? DeliveryResult::NotSent : DeliveryResult::Delivered;
  };
  story.dies("a");
  return story;
}

TEST(Outbox, APlaybooksNoticeOutlastsABlockOfFifteenMinutes) {
  bool blocks = true;
  ToldStory story = notice_while(blocks);
  story.live(minutes(15));
  story.heard.clear();
  blocks = false;
  story.live(kReceiverPause);
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.receiver, "boss");
}

TEST(Outbox, APlaybooksNoticeIsDroppedFourRoundsAfterItsRetry) {
  const bool blocks = true;
  ToldStory story = notice_while(blocks);
  story.live(hours(2));
  EXPECT_TRUE(story.engine.state().outbox.empty());
  EXPECT_EQ(story.tried.back().after - story.tried.front().after,
            seconds(255) + 4 * kReceiverPause);
}

TEST(Outbox, WhatMayHaveArrivedIsRepeatedByTheSameMemberAfterOneFiveAndFifteenMinutes) {
  ToldStory story = outage_while(DeliveryResult::Unanswered);
  story.live(minutes(35));
  ASSERT_EQ(story.tried.size(), 4U);
  const std::array<Duration, 4> when{seconds(0), minutes(1), minutes(6), minutes(21)};
  for (std::size_t i = 0; i < when.size(); ++i) {
    EXPECT_EQ(story.tried[i].after, when.at(i));
    EXPECT_EQ(story.tried[i].by, "m1");
    EXPECT_EQ(story.tried[i].alert.key, story.tried[0].alert.key);
    EXPECT_EQ(story.tried[i].alert.unanswered, i) << "from the second on it is marked as a repeat";
  }
}

TEST(Outbox, APageThatStandsIsNotGivenUpThoughItsReceiverStallsForADay) {
  ToldStory story = outage_while(DeliveryResult::Unanswered);
  story.live(hours(24));
  EXPECT_LT(story.tried.size(), 110U) << "four an hour";
  EXPECT_TRUE(story.engine.state().deaf.contains("oncall")) << "status shows it";
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  story.live(minutes(15));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.key, story.tried[0].alert.key) << "who heard it can tell";
}

TEST(Outbox, EveryVoterTriesAReceiverThatStallsForItMayBeOneMembersWayThere) {
  ToldStory story(story_spec({"a"}));
  story.receiver = [](const Alert&, const std::string& by) {
    return by == "m1" ? DeliveryResult::Unanswered : DeliveryResult::Delivered;
  };
  story.dies("a");
  story.live(minutes(36));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].by, "m2");
}

TEST(Outbox, WhatMayHaveArrivedIsNotRepeatedOnceAPersonIsAtIt) {
  ToldStory story = outage_while(DeliveryResult::Unanswered);
  story.live(hours(1));
  const std::size_t tried = story.tried.size();
  for (const auto& [id, incident] : State(story.engine.state()).incidents) {
    story.tell(command::Acknowledge{id, "anna", ""});
  }
  story.live(hours(5));
  EXPECT_EQ(story.tried.size(), tried);
}

TEST(Outbox, AnotherMemberRepeatsItWhenTheSenderDied) {
  ToldStory story(story_spec({"a"}));
  story.leader = "m3";
  story.senders_are_mute = true;
  story.dies("a");
  ASSERT_EQ(senders(story), std::vector<std::string>{"m3"});
  story.senders_are_mute = false;
  story.leader = "m2";
  story.loses("m3");
  story.live(kSenderAnswers + minutes(1) - seconds(1));
  EXPECT_EQ(story.tried.size(), 1U) << "it may have arrived";
  story.live(seconds(1));
  ASSERT_EQ(story.tried.size(), 2U);
  EXPECT_EQ(story.tried[1].by, "m2");
  EXPECT_EQ(story.tried[1].alert.unanswered, 1U);
}

TEST(Outbox, AMessageThatNobodyBeganToSendIsTheNextLeadersAtOnce) {
  ToldStory story(story_spec({"a"}));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  ASSERT_EQ(story.due_alerts.size(), 1U);
  story.due_alerts.clear();  // and the leader died
  story.leader = "m2";
  story.live(kAskAgain);
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].by, "m2");
}

TEST(Outbox, AReceiverThatRefusesMakesWayForTheNextAndIsShown) {
  ToldStory story(with_a_second_receiver());
  story.receiver = [](const Alert& alert, const std::string&) {
    return alert.receiver == "oncall" ? DeliveryResult::Refused : DeliveryResult::Delivered;
  };
  story.dies("a");
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.receiver, "boss");
  EXPECT_EQ(story.tried.size(), 4U) << "every voter was refused";
  EXPECT_TRUE(story.engine.state().deaf.contains("oncall"));
}

TEST(Outbox, OneVoterWithAnOldSecretIsNoReasonToAskAnotherReceiver) {
  ToldStory story(with_a_second_receiver());
  story.receiver = [](const Alert&, const std::string& by) {
    return by == "m3" ? DeliveryResult::Delivered : DeliveryResult::Refused;
  };
  story.dies("a");
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.receiver, "oncall");
  EXPECT_EQ(senders(story), (std::vector<std::string>{"m1", "m2", "m3"}));
}

TEST(Outbox, AVoterThatCannotReachAReceiverDoesNotMakeTheOthersRefusalsAMistakeInTheSpec) {
  ToldStory story(with_a_second_receiver());
  bool reached = false;
  story.receiver = [&](const Alert& alert, const std::string& by) {
    if (alert.receiver == "boss" || (by == "m2" && reached)) return DeliveryResult::Delivered;
    return by == "m2" ? DeliveryResult::NotSent : DeliveryResult::Refused;
  };
  story.dies("a");
  EXPECT_TRUE(story.heard.empty()) << "the network may come back";
  reached = true;
  story.live(seconds(5));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.receiver, "oncall");
}

TEST(Outbox, AFaultThatEndedBeforeItsPageGotOutIsToldOnceWithItsBeginAndEnd) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  story.live(minutes(2));
  story.returns("a");
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  story.live(hours(1));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.status, AlertStatus::Resolved);
  const IncidentId main = *story.node("a").last_incident;
  EXPECT_EQ(story.heard[0].alert.text,
            "chat responds again. The fault lasted 2 minutes (00:00 UTC to 00:02 UTC). More: "
            "fettle incidents " +
                std::to_string(main.value));
}

TEST(Outbox, WhatChangesWhileAMessageIsUnderWayFollowsIt) {
  ToldStory story(story_spec({"a"}));
  story.senders_are_mute = true;
  story.dies("a");
  ASSERT_EQ(story.tried.size(), 1U);
  story.senders_are_mute = false;
  story.returns("a");
  EXPECT_TRUE(story.heard.empty()) << "one at a time";
  const Alert& first = story.tried[0].alert;
  story.tell(command::AlertFinished{first.key, "m1", first.attempt, DeliveryResult::Delivered, ""});
  story.live(seconds(0));
  ASSERT_EQ(story.heard.size(), 1U);
  EXPECT_EQ(story.heard[0].alert.status, AlertStatus::Resolved);
}

TEST(Outbox, ALateWordOfAnEarlierTryDoesNotEndTheOneUnderWay) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  story.senders_are_mute = true;
  story.live(seconds(1));
  const std::string key = story.tried.back().alert.key;
  const std::string sender = story.engine.state().outbox.at(key).sender;
  ASSERT_FALSE(sender.empty());
  story.tell(command::AlertFinished{key, sender, 1, DeliveryResult::NotSent, "late"});
  EXPECT_EQ(story.engine.state().outbox.at(key).sender, sender);
}

TEST(Outbox, ANewSpecIsTriedAtOnce) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  story.live(hours(1));
  story.receiver = [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  Spec spec = story_spec({"a"});
  spec.receivers[0].options["url"] = std::string("http://10.0.0.9/");
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  story.live(seconds(0));
  EXPECT_EQ(story.heard.size(), 1U);
}

TEST(Outbox, ACorrectedReceiverGetsAtOnceWhatMayHaveArrivedAndWhatOthersWereAskedToTake) {
  for (const DeliveryResult result : {DeliveryResult::Unanswered, DeliveryResult::Refused}) {
    Spec spec = with_a_second_receiver();
    ToldStory story = outage_while(result, spec);
    story.live(hours(1));
    story.receiver = [](const Alert& alert, const std::string&) {
      return alert.receiver == "oncall" ? DeliveryResult::Delivered : DeliveryResult::Unanswered;
    };
    spec.receivers[0].options["url"] = std::string("http://10.0.0.9/");
    ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .any_base = true}).ok);
    story.live(seconds(0));
    EXPECT_EQ(story.heard.size(), 1U);
  }
}

TEST(Outbox, WhatMayHaveArrivedIsNotRepeatedForAChangeElsewhereInTheSpec) {
  Spec spec = with_a_second_receiver();
  ToldStory story = outage_while(DeliveryResult::Unanswered, spec);
  const std::size_t tried = story.tried.size();
  spec.services[0].min_healthy = 0;
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .any_base = true}).ok);
  story.live(seconds(0));
  EXPECT_EQ(story.tried.size(), tried);
}

TEST(Outbox, ThatIsFullGivesUpAPageThatStandsLast) {
  ToldStory story = outage_while(DeliveryResult::NotSent);
  State state = story.engine.state();
  ASSERT_EQ(state.outbox.size(), 1U);
  const std::string page = state.outbox.begin()->first;
  std::vector<Effect> effects;
  RingCache ring;
  Applying ap{.state = state, .index = {}, .effects = effects, .ring = ring};
  for (std::size_t i = 0; i < kOutboxMax + 2; ++i) {
    state.wall.ms += 1;
    queue_alert(ap, {.key = "k" + std::to_string(i), .receiver = "boss", .text = "x"});
  }
  EXPECT_EQ(state.outbox.size(), kOutboxMax);
  EXPECT_TRUE(state.outbox.contains(page)) << "notices are newer, and go first";
}

TEST(Outbox, HasAnEndThoughNobodyTakesAnything) {
  State state;
  std::vector<Effect> effects;
  RingCache ring;
  Applying ap{.state = state, .index = {}, .effects = effects, .ring = ring};
  for (std::size_t i = 0; i < kOutboxMax + 2; ++i) {
    queue_alert(ap, {.key = "k" + std::to_string(i), .receiver = "oncall", .text = "x"});
  }
  EXPECT_EQ(state.outbox.size(), kOutboxMax);
}

}  // namespace outbox_test
}  // namespace fettle::core
