// How available a service was: the figures of a history with known outages, beside the same by
// hand.
#include "core/health/slo.h"

#include <gtest/gtest.h>

#include "tests/support/engine_story.h"

namespace fettle::core {
namespace slo_test {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kDay = hours(24);
constexpr Duration kMonth = hours(24 * 30);

Spec with_promise() {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].builtin = BuiltIn::Off;  // nobody leaves traffic
  spec.services[0].slo.availability = "99.9%";
  return spec;
}

class Slo : public testing::Test {
 protected:
  Slo() : story(with_promise()) {
    story.everything_is_healthy();
    begun = story.now;
    asked(0, 0);
  }
  /// The director's host has counted so many more.
  void asked(std::uint64_t requests, std::uint64_t lost) {
    count.requests += requests;
    count.lost += lost;
    count.seen = Index{story.index};
    story.tell(command::ReportDirectors{"m1", {}, {{"chat", count}}});
  }
  /// Both nodes fail, which is seen after 30 ms, and answer again after `lasts`.
  void nobody_answers(Duration lasts) {
    for (const char* node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::Refused);
    story.pass(lasts);
    for (const char* node : {"a", "b"}) story.all_say(node, Verdict::Healthy);
    story.pass(seconds(0));
  }
  void until(Duration since_begin) { story.pass(begun + since_begin - story.now); }
  Fared fares(Duration window = kMonth) const {
    return fared(story.engine.state(), "chat", window);
  }
  bool is_told(const std::string& thing) const {
    return story.engine.state().troubles.contains(
        {.trouble = Trouble::Budget, .service = "chat", .thing = thing});
  }

  EngineStory story;
  Time begun;
  Asked count{.source = 1, .process = 1};
};

TEST_F(Slo, OfAKnownHistoryIsWhatTheSameIsByHand) {
  asked(400'000, 100);
  until(2 * kDay);
  nobody_answers(minutes(20));
  until(5 * kDay);
  asked(599'000, 800);
  nobody_answers(minutes(5));
  until(10 * kDay);
  asked(1'000, 100);
  const Fared chat = fares();
  // 1,000 of 1,000,000 requests were lost.
  EXPECT_EQ(chat.sum.requests, 1'000'000U);
  EXPECT_DOUBLE_EQ(*chat.of_requests(), 0.999);
  // 10 days are 864,000,000 ms. 20 and 5 minutes are 1,500,000 ms, and twice 30 ms.
  EXPECT_EQ(chat.ms, 864'000'000);
  EXPECT_EQ(chat.sum.down_ms, 1'500'060U);
  EXPECT_NEAR(*chat.of_time(), 0.998263819, 1e-9);
  // MTTR is half of what it was down, and MTBF half of the rest.
  EXPECT_DOUBLE_EQ(*chat.ms_down(), 750'030);
  EXPECT_DOUBLE_EQ(*chat.ms_between(), 431'249'970);
  EXPECT_NEAR(*chat.ms_between() / (*chat.ms_between() + *chat.ms_down()), *chat.of_time(), 1e-12);
  // 99.9% lets it lose 1,000 of 1,000,000 requests.
  EXPECT_DOUBLE_EQ(chat.spent(1000), 1);
  // Each of the two nodes failed twice.
  EXPECT_EQ(chat.sum.faults, 4U);
  EXPECT_EQ(chat.sum.detected_ms, 4U * 30);
  EXPECT_EQ(chat.sum.mended_ms, 2U * 1'500'060);
}

TEST_F(Slo, CountsTheNewestDaysOrHoursOrMinutes) {
  asked(100, 100);
  until(40 * kDay);
  asked(1000, 0);
  until(41 * kDay);
  asked(500, 50);
  EXPECT_EQ(fares().sum.requests, 1500U) << "the first day is over for long";
  EXPECT_EQ(fares(hours(24)).sum.requests, 500U);
  story.pass(hours(2));
  EXPECT_EQ(fares(hours(1)).sum.requests, 0U);
  EXPECT_FALSE(fares(hours(1)).of_requests());
  EXPECT_EQ(fares(hours(1)).of_time(), 1);
}

TEST_F(Slo, CountsAnOutageThatGoesOn) {
  until(kDay);
  for (const char* node : {"a", "b"}) story.all_say(node, Verdict::Down, Outcome::Refused);
  story.pass(hours(12));
  EXPECT_EQ(fares().sum.down_ms, 12U * 3'600'000 + 30);
  EXPECT_EQ(fares().sum.outages, 1U);
}

TEST_F(Slo, CountsEachRequestOnce) {
  asked(1000, 10);
  Asked late = count;
  asked(1000, 0);
  late.requests = 900;
  story.tell(command::ReportDirectors{"m1", {}, {{"chat", late}}});
  EXPECT_EQ(fares().sum.requests, 2000U) << "that was on its way for long";
  count = {.source = 1, .process = 2};  // HAProxy was restarted
  asked(500, 5);
  EXPECT_EQ(fares().sum.requests, 2500U);
  EXPECT_EQ(fares().sum.lost, 15U);
  count.source = 2;  // another backend, which has a past of its own
  asked(70'000, 0);
  EXPECT_EQ(fares().sum.requests, 2500U);
  story.tell(command::ReportDirectors{"m2", {}, {{"chat", count}}});
  asked(0, 0);
  EXPECT_EQ(fares().sum.requests, 2500U) << "m2 has no director of it";
}

TEST_F(Slo, ACrashLoopCountsNoTimeTwice) {
  until(hours(1));
  for (int i = 0; i < 3; ++i) {
    nobody_answers(minutes(1));
    story.pass(seconds(30));
  }
  EXPECT_EQ(fares().sum.down_ms, 3 * 60'030U);
  EXPECT_EQ(fares().sum.outages, 3U);
}

TEST_F(Slo, WhatPeopleHaveTakenOutHasNoFault) {
  until(hours(1));
  story.tell(command::Isolate{.node = "a", .by = "ann"});
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(hours(4));
  story.all_say("a", Verdict::Healthy);
  story.pass(minutes(1));
  EXPECT_EQ(fares().sum.faults, 0U);
}

TEST_F(Slo, AQuickRelapseIsAFaultOfItsOwn) {
  until(hours(1));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(minutes(1));
  story.all_say("a", Verdict::Healthy);
  story.pass(seconds(10));
  story.all_say("a", Verdict::Down, Outcome::Refused);
  story.pass(minutes(1));
  story.all_say("a", Verdict::Healthy);
  EXPECT_EQ(fares().sum.faults, 2U);
  EXPECT_EQ(fares().sum.mended_ms, 120'060U) << "without the 10 s in which it was well";
}

TEST_F(Slo, PeopleHearOfABudgetThatBurns) {
  until(2 * kDay);
  asked(1'000'000, 0);
  until(3 * kDay);
  asked(10'000, 9);
  EXPECT_FALSE(is_told("fast")) << "so few are nobody's night";
  asked(10'000, 400);
  EXPECT_TRUE(is_told("fast")) << "2% of an hour's requests, and 0.1% may be lost";
  EXPECT_FALSE(is_told("spent")) << "a month's budget has 1,020";
  story.pass(minutes(45));
  asked(1'000, 0);
  EXPECT_FALSE(is_told("fast")) << "it is over";
}

TEST_F(Slo, PeopleHearOnceThatTheBudgetIsSpent) {
  until(2 * kDay);
  asked(100'000, 99);
  EXPECT_FALSE(is_told("spent"));
  until(3 * kDay);
  asked(100, 30);
  EXPECT_TRUE(is_told("spent"));
  until(40 * kDay);
  asked(100, 0);
  EXPECT_FALSE(is_told("spent")) << "that was more than a month ago";
}

TEST_F(Slo, WhatAnIncidentExplainsIsNotToldAgain) {
  until(2 * kDay);
  asked(1'000, 0);
  story.all_say("a", Verdict::Down, Outcome::Refused);
  asked(1'000, 500);
  EXPECT_FALSE(is_told("fast"));
  story.all_say("a", Verdict::Healthy);
  asked(100, 0);
  EXPECT_FALSE(is_told("fast")) << "people heard of it a moment ago";
}

TEST_F(Slo, AnIncidentOfWhichNobodyHearsExplainsNothing) {
  until(2 * kDay);
  story.tell(command::Isolate{.node = "a", .by = "ann"});
  story.done("7", "ready", "maint");
  story.all_say("a", Verdict::Down, Outcome::Refused);
  asked(1'000, 500);
  EXPECT_TRUE(is_told("fast"));
}

TEST_F(Slo, ASpentBudgetIsNotToldAgainAtEachRequest) {
  until(2 * kDay);
  asked(100'000, 100);
  EXPECT_TRUE(is_told("spent"));
  asked(5'000, 0);
  EXPECT_TRUE(is_told("spent")) << "95% of it";
  asked(20'000, 0);
  EXPECT_FALSE(is_told("spent"));
}

TEST(Promises, AreSharesThatLeaveSomethingToLose) {
  EXPECT_EQ(allowed_loss("99.99%"), 100U);
  EXPECT_EQ(allowed_loss("99.9999%"), 1U);
  EXPECT_EQ(allowed_loss("50%"), 500'000U);
  for (const char* text :
       {"", "100%", "99.99", "49%", "0.9999", "99.99999999%", "x%", "-1%", "nan%"}) {
    EXPECT_FALSE(allowed_loss(text)) << text;
  }
}

}  // namespace slo_test
}  // namespace fettle::core
