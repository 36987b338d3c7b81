// Outages whose requests are split between two gateways.
#include "tests/core/detect/requests/outage_site.h"

namespace fettle::core::outage_judge_test {

// NOLINTNEXTLINE(misc-multiple-inheritance): GoogleTest needs the first, and other tests use a Site
class TwoGateways : public testing::Test, public Site {
 public:
  /// The other host's clock is a day ahead.
  void hear_other() {
    watch.losses_elsewhere["gpu2"] = other.joint_streak.share(other.ledger(), others_now());
  }
  [[nodiscard]] Time others_now() const { return now + std::chrono::hours(24); }
  void other_ends(Ending ending, std::uint16_t status) {
    other.ended({.ending = ending, .speaks = true, .status = status}, others_now());
  }
  /// This gateway fails at 10 s and 100 s, and the other one at 50 s.
  void split_failures() {
    if (second == 10 || second == 100) fails("a");
    if (second == 50) other_ends(Ending::Failed, 500);
    hear_other();
  }

  ServiceRecord other;
};

TEST_F(TwoGateways, ThreeFailuresInARowAreAnOutageUntilEitherServes) {
  EXPECT_EQ(until_change(minutes(4), [&] { split_failures(); }), 100);
  EXPECT_EQ(judge.outage().clause, "3 requests in a row failed or got nothing");
  EXPECT_EQ(until_change(minutes(2), [&] { hear_other(); }), 0);
  other_ends(Ending::Whole, 200);
  EXPECT_EQ(until_change(minutes(2), [&] { hear_other(); }), 1);
}

TEST_F(TwoGateways, FailuresAreNotInARowIfTheOtherServedBetweenThem) {
  const auto served_between = [&] {
    if (second == 30) other_ends(Ending::Whole, 200);
    split_failures();
  };
  EXPECT_EQ(until_change(minutes(4), served_between), 0);
}

TEST_F(TwoGateways, SteadyTrafficCostsOneReportAMinute) {
  std::set<Time> reports;
  until_change(minutes(10), [&] {
    every(3) ? other_ends(Ending::Failed, 500) : other_ends(Ending::Whole, 200);
    hear_other();
    reports.insert(watch.losses_elsewhere.at("gpu2").at);
  });
  EXPECT_EQ(reports.size(), 10U);
}

TEST_F(TwoGateways, RequestsThatWaitAtAHungNodeAddUp) {
  begin("a", 2);
  EXPECT_EQ(until_change(minutes(3)), 0);
  node("a").elsewhere.hear({{"gpu2", {.state = SharedWork::State::Waits, .waiting = 1}}});
  EXPECT_EQ(until_change(minutes(3)), 1);
}

TEST_F(TwoGateways, ACanaryMayWaitBehindTheOtherOnesUsers) {
  heartbeat.reset();
  const auto times_out = [&] {
    if (every(15)) canary("a", Outcome::Timeout);
  };
  node("a").elsewhere.hear({{"gpu2", {.state = SharedWork::State::Served}}});
  EXPECT_EQ(until_change(minutes(5), times_out), 0);
  node("a").elsewhere.hear({{"gpu2", {.state = SharedWork::State::Unused}}});
  EXPECT_GT(until_change(minutes(5), times_out), 0);
}

TEST_F(TwoGateways, ACompilationCountsOnWhicheverHostTheNodeRuns) {
  heartbeat.reset();
  begin("a", 3);
  EXPECT_EQ(until_change(minutes(3)), 0);
  watch.preparing = {"a"};
  EXPECT_EQ(until_change(minutes(3)), 1);
}

}  // namespace fettle::core::outage_judge_test
