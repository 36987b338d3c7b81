// The second health path, and how the gateway leaves its address for the maintenance of its host.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::departure_test {

using namespace rig;
using std::chrono::seconds;
using Phase = Departure::Phase;

struct Maintained {
  /// The rig's wall clock stands at 0.
  Maintained() {
    gateway.config.maintained_until_ms = 1;
    gateway.config.leaves_within = seconds(60);
    gateway.order(Configure{gateway.config});
  }
  /// Returns whether requests were ended.
  bool pass(Duration length, bool has_clients) {
    bool has_ended = false;
    for (const Time until = gateway.time + length; gateway.time < until; gateway.pass(kTick))
      has_ended = gateway.services->follow_maintenance(has_clients) || has_ended;
    return has_ended;
  }
  int status_of(std::string_view path) { return gateway.ask("", std::string(path), "GET").status; }

  Rig gateway{{"a"}};
};

TEST(Departure, OnlyTheSecondPathFailsAndOnlyFromAnIdleMomentToTheEndOfTheMaintenance) {
  Maintained site;
  EXPECT_FALSE(site.pass(seconds(50), true));
  EXPECT_EQ(site.status_of(kReadyPath), 200);
  EXPECT_EQ(site.gateway.survey().left_until_ms, 0U);
  EXPECT_FALSE(site.pass(kTick, false));
  EXPECT_FALSE(site.pass(seconds(100), true));
  EXPECT_EQ(site.status_of(kReadyPath), 503);
  EXPECT_EQ(site.status_of("/health"), 200);
  EXPECT_EQ(site.gateway.survey().left_until_ms, 1U);
  EXPECT_FALSE(begun(site.gateway).ended);

  site.gateway.config.maintained_until_ms = 0;
  site.gateway.order(Configure{site.gateway.config});
  site.pass(kTick, true);
  EXPECT_EQ(site.status_of(kReadyPath), 200);
  site.gateway.set("a", Admin::Maint);
  EXPECT_EQ(site.status_of("/health"), 503);
  EXPECT_EQ(site.status_of(kReadyPath), 200);
}

TEST(Departure, WithoutAnIdleMomentRunningRequestsGetAnErrorThatClientsRetry) {
  Maintained site;
  const Client& streaming = begun(site.gateway);
  const Client& waiting = site.gateway.ask(chat("no token yet"));
  EXPECT_FALSE(site.pass(seconds(60), true));
  EXPECT_TRUE(site.pass(kTick, true));
  EXPECT_EQ(waiting.status, 503);
  EXPECT_EQ(waiting.error(), "maintenance");
  EXPECT_TRUE(streaming.aborted);
  EXPECT_TRUE(streaming.bytes.contains("in maintenance. Please retry."));
  EXPECT_EQ(site.status_of(kReadyPath), 503);
}

TEST(Departure, IsNotReportedBeforeKeepalivedHasHadTimeToMoveTheAddress) {
  Maintained site;
  site.gateway.services->departure.note_follower();
  site.pass(kAddressMovesWithin, false);
  EXPECT_EQ(site.gateway.services->departure.phase(), Phase::HandsOver);
  EXPECT_EQ(site.status_of(kReadyPath), 503);
  EXPECT_EQ(site.gateway.survey().left_until_ms, 0U);
  site.pass(kTick, false);
  EXPECT_EQ(site.gateway.survey().left_until_ms, 1U);
}

}  // namespace fettle::gateway::departure_test
