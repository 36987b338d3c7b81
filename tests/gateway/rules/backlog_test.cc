// How the requests that the gateway has held return to a server.
#include <algorithm>

#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::backlog_test {

using namespace rig;
using std::chrono::seconds;

/// An only server that takes so many requests at once, and responds with 503 to further ones.
class Backlog : public testing::Test {
 protected:
  static constexpr std::size_t kTakes = 4;

  void hold(int count) {
    gateway.set("a", Admin::Maint);
    for (int i = 0; i < count; ++i) ask();
    gateway.pass(seconds(1));
    gateway.set("a", Admin::Ready);
    turn_down();
  }
  Client& ask() { return gateway.ask(chat(std::to_string(gateway.clients.size()), false)); }
  void turn_down() {
    for (auto open = gateway.open_at("a"); open.size() > kTakes; open = gateway.open_at("a")) {
      open.at(kTakes)->respond(503, "busy");
      gateway.settle();
    }
  }
  /// Returns the body of the oldest request there, which is served after that time.
  std::string serve_one(Duration takes) {
    for (Duration passed{0}; passed < takes; passed += kTick) {
      gateway.pass(kTick);
      turn_down();
    }
    const Call& call = *gateway.open_at("a").at(0);
    call.respond(200, "{}");
    gateway.settle();
    return call.body;
  }

  Rig gateway{{"a"}};
};

TEST_F(Backlog, ReturnsOldestFirstAsTheServerMakesRoomAndHoweverLongThatTakes) {
  constexpr int kHeld = 100;
  hold(kHeld);
  for (int i = 0; i < kHeld; ++i) {
    ASSERT_EQ(serve_one(seconds(3)), chat(std::to_string(i), false));
    if (i + int{kTakes} < kHeld) {
      ASSERT_EQ(gateway.open_at("a").size(), kTakes);
    }
  }
  EXPECT_GT(kHeld * seconds(3), gateway.config.wait);
  EXPECT_EQ(std::ranges::count(gateway.clients, 200, &Client::status), kHeld);
  EXPECT_EQ(gateway.survey().saved, (decltype(ServiceStatus::saved){{"waited", kHeld}}));
}

TEST_F(Backlog, AServerThatRefusesNothingGetsMoreOnlyAsItRespondsOrStaysSilent) {
  gateway.set("a", Admin::Maint);
  for (std::size_t i = 0; i < 3 * kHeldAtOnce; ++i) ask();
  gateway.set("a", Admin::Ready);
  EXPECT_EQ(gateway.calls.size(), kHeldAtOnce);
  ask();
  gateway.calls.front().respond(200, "{}");
  gateway.settle();
  EXPECT_EQ(gateway.calls.size(), kHeldAtOnce + 1);
  EXPECT_EQ(gateway.calls.back().body, chat(std::to_string(kHeldAtOnce), false));
  gateway.pass(kHeldDoubleEvery);
  EXPECT_EQ(gateway.open_at("a").size(), 2 * kHeldAtOnce);
}

TEST_F(Backlog, NewRequestsWaitBehindItButGetTheServersOwnResponseInALaterOverload) {
  hold(8);
  const std::size_t sent = gateway.calls.size();
  const Client& behind = ask();
  EXPECT_EQ(gateway.calls.size(), sent);
  for (int i = 0; i < 9; ++i) serve_one(kTick);
  EXPECT_EQ(behind.status, 200);

  gateway.pass(kBacklogLastsFor);
  const Client& later = ask();
  gateway.calls.back().respond(429, "busy");
  gateway.pass(kErrorHeldFor + kTick);
  EXPECT_EQ(later.status, 429);
}

TEST_F(Backlog, ANewRequestThatItCrowdsOutWaitsOn) {
  gateway.set("a", Admin::Maint);
  for (std::size_t i = 0; i < 2 * kTakes; ++i) ask();
  gateway.set("a", Admin::Ready);
  const Client& crowded_out = ask();
  turn_down();
  for (std::size_t i = 0; i <= 2 * kTakes; ++i) serve_one(kErrorHeldFor);
  EXPECT_EQ(crowded_out.status, 200);
}

TEST_F(Backlog, OneThatIsRefusedAlthoughOthersEndGetsThatResponse) {
  hold(20);
  const Client& limited = gateway.clients.at(kTakes);
  for (std::uint32_t i = 0; i <= kRefusalsMax; ++i) {
    EXPECT_EQ(limited.status, 0);
    gateway.open_at("a").front()->respond(200, "{}");
    gateway.pass(3 * kFullFor);
    for (const Call* call : gateway.open_at("a")) {
      if (call->body == chat(std::to_string(kTakes), false)) call->respond(429, "your key");
    }
  }
  gateway.pass(kErrorHeldFor + kTick);
  EXPECT_EQ(limited.status, 429);
}

TEST_F(Backlog, AJobThatCannotBeSentTwiceWaitsWhileTheServerIsFrozen) {
  const std::string job = with(chat("job", false), {{"conversation", "c"}});
  ask();
  gateway.health["a"] = Rig::Health::Silent;
  gateway.pass(kCheckedAfter + kCheckWithin + seconds(1));
  const Client& client = gateway.ask(job);
  gateway.pass(gateway.config.wait + kTurnWithin + seconds(1));
  EXPECT_EQ(std::ranges::count(gateway.calls, job, &Call::body), 0);
  EXPECT_EQ(client.status, 0);
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(kCheckWithin + seconds(1));
  EXPECT_EQ(gateway.calls.back().body, job);
}

TEST(LargeBodies, AreRescuedOverSeveralTurnsWithoutWaitingForATick) {
  constexpr std::size_t kStreams = 6;
  Rig gateway({"a", "b"});
  for (std::size_t i = 0; i < kStreams; ++i)
    begun(gateway, std::string((kBodyBytesInOneTurn / 2) + i, 'x'));
  gateway.pass(kTick);
  gateway.turns_by_hand = true;
  gateway.kill("a");
  gateway.pass(kCheckGap);
  EXPECT_LT(gateway.open_at("b").size(), kStreams);
  for (std::size_t moved = gateway.open_at("b").size(); moved < kStreams;) {
    ASSERT_EQ(gateway.next_turn.size(), 1U) << moved << " have moved";
    std::exchange(gateway.next_turn, {}).front()();
    gateway.settle();
    const std::size_t before = std::exchange(moved, gateway.open_at("b").size());
    EXPECT_LE(moved - before, 2U);
  }
  for (const Call* call : gateway.open_at("b")) {
    EXPECT_EQ(call->prefix(), " one");
    finish(*call);
  }
  EXPECT_TRUE(std::ranges::all_of(gateway.clients, &Client::is_whole));
}

TEST(ASleeper, GetsNoInferenceWhichWaitsForItOnlyIfNoOtherServerIsLeft) {
  Rig gateway({"a", "b"});
  const auto sleep = [&](const std::vector<std::string>& servers) {
    gateway.order(Suspicions{.service = "s", .asleep = servers});
  };
  gateway.config.paths = {"/wake_up"};
  gateway.order(Configure{gateway.config});
  sleep({"a"});
  for (int i = 0; i < 4; ++i) gateway.ask(chat(std::to_string(i), false));
  EXPECT_EQ(gateway.open_at("b").size(), 4U);
  for (const Call* call : gateway.open_at("b")) call->respond(200, "{}");

  sleep({"a", "b"});
  const Client& waits = gateway.ask(chat("waits", false));
  for (Duration passed{0}; passed < 2 * gateway.config.wait; passed += seconds(1)) {
    sleep({"a", "b"});
    gateway.pass(seconds(1));
  }
  EXPECT_EQ(waits.status, 0);
  EXPECT_EQ(gateway.calls.size(), 4U);
  gateway.ask("", "/wake_up");
  EXPECT_EQ(gateway.calls.back().target, "/wake_up");
  sleep({"a"});
  EXPECT_EQ(gateway.calls.back().body, chat("waits", false));
  EXPECT_EQ(gateway.calls.back().server, "b");
}

TEST(Rest, NeedsAllRequestsEndedAndAllServersWell) {
  Rig gateway({"a", "b"});
  EXPECT_TRUE(gateway.services->is_at_rest());
  begun(gateway);
  EXPECT_FALSE(gateway.services->is_at_rest());
  gateway.kill("a");
  gateway.pass(seconds(1));
  finish(gateway.calls.back());
  gateway.pass(seconds(1));
  EXPECT_TRUE(gateway.services->is_idle());
  EXPECT_FALSE(gateway.services->is_at_rest()) << "only checks show that a server is back";
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(seconds(1));
  EXPECT_TRUE(gateway.services->is_at_rest());
}

}  // namespace fettle::gateway::backlog_test
