// The rows of a service's ledger, and the requests that each is charged with.
#include "core/health/ledger.h"

#include <gtest/gtest.h>

#include <ranges>

#include "core/health/slo.h"
#include "core/model/spec/gateway_watch.h"
#include "core/repair/drift.h"
#include "tests/support/engine_story.h"

namespace fettle::core::ledger_test {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr Harm kCut{.lost = {.cut = 1}};

Spec behind_gateway() {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].builtin = BuiltIn::Off;  // nobody leaves traffic
  spec.services[0].traffic.kind = kGatewayKind;
  return spec;
}

class Ledger : public testing::Test {
 protected:
  Ledger() : story(behind_gateway()) {
    story.everything_is_healthy();
    story.pass(minutes(1));
  }

  void tell() {
    count.seen = Index{story.index};
    story.tell(command::ReportDirectors{"m1", {}, {{"chat", count}}});
  }
  /// A request has ended whose trouble began so long ago.
  void harmed(const std::string& node, const Harm& harm, Duration ago = Duration{0}) {
    count.spells.push_back({count.spells.size() + 1, node, ago, harm});
    ++count.requests;
    count.lost += harm.lost.all();
    count.saved += harm.saved.all();
    tell();
  }
  void fails(const std::string& node) { story.all_say(node, Verdict::Down, Outcome::Refused); }
  void is_down_for(const std::string& node, Duration length) {
    fails(node);
    story.pass(length);
    story.all_say(node, Verdict::Healthy);
  }
  [[nodiscard]] const State& state() const { return story.engine.state(); }
  [[nodiscard]] const std::vector<LedgerRow>& rows() const {
    return state().histories.at("chat").rows;
  }
  [[nodiscard]] Tally sum() const { return fared(state(), "chat", hours(24)).sum; }

  EngineStory story;
  Asked count{.source = 1, .process = 1};
};

TEST_F(Ledger, EachFaultKeepsItsOwnTimesAndRequests) {
  is_down_for("a", seconds(3));
  story.pass(seconds(20));
  is_down_for("a", seconds(7));
  harmed("a", kCut, seconds(7));
  harmed("a", {.saved = {.continued = 1}, .longest_wait_ms = 3100}, seconds(30));
  tell();
  ASSERT_EQ(rows().size(), 2U);
  EXPECT_EQ(rows()[0].ended.value().ms - rows()[0].began.ms, 3030);
  EXPECT_EQ(rows()[0].harm, (Harm{.saved = {.continued = 1}, .longest_wait_ms = 3100}));
  EXPECT_EQ(rows()[1].ended.value().ms - rows()[1].began.ms, 7030);
  EXPECT_EQ(rows()[1].harm, kCut);
  const Incident& incident = state().incidents.at(rows()[0].incident);
  EXPECT_EQ(std::pair(incident.lost.all(), incident.saved.all()), std::pair(1UL, 1UL));
  EXPECT_EQ(sum().longest_wait_ms, 3100U);
}

TEST_F(Ledger, AHangBeginsWithTheWaitOfAnObserverWhoseProbeIsOnlyLate) {
  const std::vector<std::string> observers = state().nodes.at("a").observers;
  const std::string& first = observers.front();
  Opinion opinion{.node = "a",
                  .watch_revision = watch_revision_of(state(), "a", first),
                  .sequence = ++story.sequence,
                  .classes = state().nodes.at("a").opinions.at(first).classes,
                  .waited = seconds(40)};
  opinion.classes.front().late = true;
  story.tell(command::ReportOpinions{first, "i-" + first, {opinion}});
  for (const std::string& other : observers | std::views::drop(1))
    story.says(other, "a", Verdict::Down, Outcome::Timeout);
  ASSERT_EQ(rows().size(), 1U);
  EXPECT_EQ(state().wall.ms - rows()[0].began.ms, 40'000);
}

TEST_F(Ledger, HarmWaitsForItsFaultButNotForALaterOne) {
  harmed("a", kCut);
  story.pass(minutes(1));
  harmed("a", kCut);
  harmed("b", kCut);
  story.pass(seconds(1));
  fails("a");
  ASSERT_EQ(rows().size(), 1U);
  EXPECT_EQ(rows()[0].harm, kCut);
  EXPECT_EQ(sum().lost, 3U);
}

TEST_F(Ledger, TheGatewaysFirstRequestsCountAndSoDoThoseAfterAChange) {
  count.requests = 10;
  tell();
  count.source = 2;
  count.requests = 12;
  tell();
  EXPECT_EQ(sum().requests, 12U);
}

TEST_F(Ledger, ACrashOfTheGatewayCutsWhatWasOpenAndAnUpgradeDoesNot) {
  count.open = 4;
  tell();
  count = {.source = 1, .process = 2, .open = 3};
  tell();
  EXPECT_EQ(sum().lost, 0U);
  count = {.source = 1, .process = 3, .after_crash = true};
  tell();
  tell();
  EXPECT_EQ(std::tuple(sum().requests, sum().lost, sum().estimated), std::tuple(3U, 3U, 3U));
  ASSERT_EQ(rows().size(), 1U);
  EXPECT_EQ(rows()[0].kind, RowKind::Gateway);
  EXPECT_EQ(rows()[0].harm.lost.cut, 3U);
}

TEST(GatewayRows, ACrashIsOneWithItsGapInEitherOrderAndApartFromTheNext) {
  State state;
  state.level = kGateTrueReports;
  state.wall = {1};
  const History& history = history_of(state, "chat");
  state.wall = {14'000};
  record_gateway_gap(state, "chat", "m1", {{1'000}, {3'500}});
  record_gateway_crash(state, "chat", "m1", 3);
  state.wall = {18'000};
  record_gateway_crash(state, "chat", "m1", 4);
  record_gateway_gap(state, "chat", "m1", {{14'500}, {17'500}});
  ASSERT_EQ(history.rows.size(), 2U);
  for (const auto& [row, began, cut] :
       {std::tuple(history.rows[0], 1'000, 3U), std::tuple(history.rows[1], 14'500, 4U)})
    EXPECT_EQ(std::tuple(row.began.ms, row.harm.lost.cut), std::tuple(began, cut));
}

TEST_F(Ledger, CountsThatTheLogHasAreNoNews) {
  harmed("a", kCut);
  const auto is_news = [&] {
    const DirectorView view{.process = "7", .seen = Index{story.index}, .asked = count};
    return !news_of(state(), {"m1", {{"chat", view}}}).asked.empty();
  };
  count.spells[0].age += seconds(5);
  EXPECT_FALSE(is_news());
  for (std::uint64_t* field : {&count.open, &count.source, &count.spells[0].harm.lost.late}) {
    ++*field;
    EXPECT_TRUE(is_news());
    tell();
    EXPECT_FALSE(is_news());
  }
}

TEST(FullLedger, DropsTheOldestRowThatHasEndedAndSaysSinceWhenItIsWhole) {
  State state;
  state.level = kGateTrueReports;
  state.wall = {1};
  History& history = history_of(state, "chat");
  history.rows.push_back({.subject = "open"});
  for (std::int64_t i = 1; std::cmp_less(i, kLedgerRowsMax); ++i)
    history.rows.push_back({.subject = "a", .began = {10 * i}, .ended = WallTime{(10 * i) + 5}});
  state.wall = {1'000'000};
  record_gateway_crash(state, "chat", "m1", 1);
  EXPECT_EQ(history.rows.size(), kLedgerRowsMax);
  EXPECT_EQ(history.rows[0].subject, "open");
  EXPECT_EQ(history.rows[1].began.ms, 20);
  EXPECT_EQ(history.detailed_since.ms, 15);
}

}  // namespace fettle::core::ledger_test
