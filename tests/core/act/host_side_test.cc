// Three small rules: which voter an agent speaks to, when a host may begin an order, and how much
// of a voter's time agents get.
#include <gtest/gtest.h>

#include "core/act/orders_in.h"
#include "core/driver/way_up.h"
#include "core/model/time_share.h"

namespace fettle::core {
namespace host_side_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Time kNow{3'600'000'000'000};

Followed follows(const std::string& leader, std::uint64_t term) {
  return {.leader = leader, .generation = 1, .term = Term{term}, .way = 0};
}

TEST(WayUp, TheLeaderItselfIsTheBestWay) {
  EXPECT_EQ(way_up({{"m1", follows("m2", 7)}, {"m2", follows("m2", 7)}}, ""), "m2");
}

TEST(WayUp, TheNewestWordOfALeaderCounts) {
  EXPECT_EQ(way_up({{"m1", follows("m1", 6)}, {"m2", follows("m3", 7)}}, "m1"), "m2");
}

TEST(WayUp, AVoterThatReachesNoLeaderPassesNothingOn) {
  EXPECT_EQ(way_up({{"m1", follows("", 7)}, {"m2", follows("m3", 7)}}, "m1"), "m2");
  EXPECT_EQ(way_up({{"m1", follows("", 7)}, {"m2", follows("", 7)}}, "m1"), "");
}

TEST(WayUp, NobodyMovesForAWayThatIsNoBetter) {
  EXPECT_EQ(way_up({{"m1", follows("m3", 7)}, {"m2", follows("m3", 7)}}, "m2"), "m2");
  EXPECT_EQ(way_up({{"m1", follows("m3", 7)}, {"m2", follows("m3", 7)}}, "m1"), "m1");
}

OrdersIn::Order order(std::uint64_t run, std::uint64_t term = 5) {
  Task task;
  task.key = {.generation = 1, .run = RunId{run}, .step = 0, .attempt = 1, .host = "gpu1"};
  task.fence.term = Term{term};
  return {task, Index{}};
}

TEST(OrdersIn, AnOrderWaitsForAnAnswerToWhatWasAskedAfterItCame) {
  OrdersIn orders;
  orders.came(order(17), kNow);
  EXPECT_TRUE(orders.ready(kNow - milliseconds(1)).empty())
      << "this host may have stood still between that question and the order";
  EXPECT_EQ(orders.ready(kNow).size(), 1U);
  EXPECT_TRUE(orders.ready(kNow + seconds(1)).empty()) << "it begins once";
}

TEST(OrdersIn, AnOrderThatComesAgainDoesNotWaitLonger) {
  OrdersIn orders;
  orders.came(order(17, 5), kNow);
  orders.came(order(17, 6), kNow + seconds(1));
  const auto ready = orders.ready(kNow);
  ASSERT_EQ(ready.size(), 1U);
  EXPECT_EQ(ready[0].task.fence.term, Term{6}) << "a newer leader sent it";
}

TEST(OrdersIn, MoreThanItKeepsComesAgain) {
  OrdersIn orders;
  for (std::uint64_t run = 1; run <= OrdersIn::kMax + 1; ++run) orders.came(order(run), kNow);
  EXPECT_EQ(orders.ready(kNow).size(), OrdersIn::kMax);
}

TEST(TimeShare, WhoTookMoreThanItsShareWaits) {
  TimeShare share(10, milliseconds(200));
  share.spent(kNow, kNow + milliseconds(20));
  EXPECT_EQ(share.wait(kNow + milliseconds(20)), Duration{0}) << "a little comes in advance";
  share.spent(kNow + milliseconds(20), kNow + milliseconds(60));
  EXPECT_EQ(share.wait(kNow + milliseconds(60)), milliseconds(340));
  EXPECT_EQ(share.wait(kNow + seconds(1)), Duration{0});
  share.spent(kNow + seconds(9), kNow + seconds(9) + milliseconds(1));
  EXPECT_EQ(share.wait(kNow + seconds(9) + milliseconds(1)), Duration{0}) << "what is past is past";
}

}  // namespace host_side_test
}  // namespace fettle::core
