// The page that needs no log, when its receivers fail too.
#include "group/distress.h"

#include <gtest/gtest.h>

namespace fettle::group {
namespace distress_test {

using core::DeliveryResult;

class InDistress : public testing::Test {
 protected:
  InDistress() {
    for (const char* name : {"pager", "monitor", "mail"}) spec.receivers.push_back({.name = name});
    spec.route.receiver = "pager";
    spec.deadman.receiver = "monitor";
  }
  /// The receiver of the next try, which ends with `result`.
  std::string tries(DeliveryResult result, bool in_trouble = true) {
    now = now + std::chrono::minutes(5);
    if (!distress.look(now, in_trouble, Index{7})) return "nobody";
    const Sending sent = distress.take(spec, "trouble", "over");
    distress.finished(now, {sent.alert.key, "m1", sent.attempt, result});
    return sent.receiver.name;
  }
  core::State state;
  core::Spec spec;
  core::Time now;
  Distress distress{state, "test/", now};
};

TEST_F(InDistress, ThePageSkipsTheHeartbeatsMonitorAndEndsWhereItArrived) {
  EXPECT_EQ(tries(DeliveryResult::NotSent), "pager");
  EXPECT_EQ(tries(DeliveryResult::Delivered), "mail");
  EXPECT_EQ(tries(DeliveryResult::Delivered), "nobody");
  EXPECT_EQ(tries(DeliveryResult::Delivered, false), "mail");
}

TEST_F(InDistress, AReceiverThatNeverAnswersMakesWayForTheNext) {
  for (int i = 0; i < 4; ++i) EXPECT_EQ(tries(DeliveryResult::Unanswered), "pager");
  EXPECT_EQ(tries(DeliveryResult::Delivered), "mail");
}

}  // namespace distress_test
}  // namespace fettle::group
