// A host ends a hung node's requests only on an order that names its own, recent offer.
#include "core/detect/ends/end_offers.h"

#include <gtest/gtest.h>

namespace fettle::core::end_offers_test {

/// Two requests wait at node `a`, and the group has accepted the host's offer.
struct OrderedHost {
  OrderedHost() {
    look.servers["srv-a"].running = 2;
    EXPECT_FALSE(ends());
    watch.hung["a"] = offers.reports().at("a").ticket;
  }
  bool ends() { return offers.polled(watch, look, now).has_value(); }

  DirectorWatch watch{.servers = {{"a", "srv-a"}}, .hung = {{"a", 0}}};
  DirectorLook look{.process = "7"};
  EndOffers offers{100};
  Time now{1};
};

TEST(EndOffers, AnOrderServesOnceAndItsResultIsReported) {
  OrderedHost host;
  host.look.servers["srv-a"].running = 3;
  ASSERT_TRUE(host.ends());
  host.offers.finished("a", "", host.now);
  EXPECT_FALSE(host.ends());
  EXPECT_EQ(host.offers.reports().at("a"),
            (HungRequests{.ticket = host.watch.hung.at("a"), .count = 3, .finished = true}));
  host.now = host.now + EndOffers::kReportedFor;
  EXPECT_FALSE(host.ends());
  EXPECT_FALSE(host.ends());
}

TEST(EndOffers, ALateOrderGetsANewOffer) {
  OrderedHost host;
  host.now = host.now + EndOffers::kValidFor;
  EXPECT_FALSE(host.ends());
  EXPECT_FALSE(host.ends());
  host.watch.hung["a"] = host.offers.reports().at("a").ticket;
  EXPECT_TRUE(host.ends());
}

TEST(EndOffers, AnOrderDoesNotOutlastTheDaemon) {
  OrderedHost host;
  host.offers = EndOffers(200);
  EXPECT_FALSE(host.ends());
  EXPECT_FALSE(host.ends());
}

TEST(EndOffers, AnOrderDoesNotOutlastAChangeAtTheLoadBalancer) {
  OrderedHost restarted;
  restarted.look.process = "8";
  EXPECT_FALSE(restarted.ends());
  OrderedHost moved;
  moved.look.servers["srv-a"].view.sends = false;
  EXPECT_FALSE(moved.ends());
  OrderedHost idle;
  idle.look.servers["srv-a"].running = 0;
  EXPECT_FALSE(idle.ends());
  EXPECT_TRUE(idle.offers.reports().empty());
}

}  // namespace fettle::core::end_offers_test
