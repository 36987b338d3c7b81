// The restart of an only node: who is blamed for its crashes, and how streams outlast its start.
#include "tests/gateway/rules/wires.h"

namespace fettle::gateway::only_node_test {

using namespace rig;
using std::chrono::seconds;

/// Lets time pass while fettled says that the node starts.
void pass_start(Rig& gateway, int length) {
  for (int second = 0; second < length; ++second) {
    gateway.order(Suspicions{.service = "s", .starting = {"a"}, .recovering = true});
    gateway.pass(seconds(1));
  }
}

void come_back(Rig& gateway) {
  gateway.pass(seconds(3));
  gateway.health["a"] = Rig::Health::Good;
  pass_start(gateway, 1);
  gateway.order(Suspicions{.service = "s", .recovering = true});
}

/// Returns how long that took.
Duration until_sent(Rig& gateway, const std::string& word) {
  const Time began = gateway.time;
  const auto has_word = [&](const Call* call) { return call->body.contains(word); };
  while (std::ranges::none_of(gateway.open_at("a"), has_word) && gateway.time - began < seconds(60))
    gateway.pass(kTick);
  return gateway.time - began;
}

TEST(OnlyNode, AfterAnOperatorsStopNoRequestWaits) {
  Rig gateway({"a"});
  gateway.kill("a");
  const Client& waiting = gateway.ask(chat("before"));
  pass_start(gateway, 1);
  ASSERT_FALSE(waiting.ended);
  gateway.order(Suspicions{.service = "s", .stopped = true, .starts_in = seconds(90)});
  const Client& later = gateway.ask(chat("after"));
  gateway.pass(kTick);
  for (const Client* client : {&waiting, &later}) {
    EXPECT_EQ(client->status, 503);
    EXPECT_EQ(client->error(), "stopped");
    EXPECT_TRUE(client->bytes.contains("in about 2 minutes"));
  }
}

TEST(OnlyNode, ARescuedRequestWaitsUntilItHasServedSoFailedStartsCostNothing) {
  for (const bool by_user : {false, true}) {
    Rig gateway({"a"});
    const Client& client = begun(gateway);
    for (int start = 0; start < 3; ++start) {
      gateway.kill("a");
      pass_start(gateway, 1);
      gateway.health["a"] = Rig::Health::Good;
      pass_start(gateway, 180);
    }
    ASSERT_EQ(gateway.calls.size(), 1U);
    if (by_user) {
      gateway.ask(chat("new"));
      finish(gateway.calls.back());
    }
    by_user ? pass_start(gateway, 1) : come_back(gateway);
    finish(*gateway.open_at("a").at(0));
    EXPECT_EQ(client.text(), " one two");
  }
}

TEST(OnlyNode, OnlyTheRequestThatCrashesItIsBannedWhereverThatStandsInTheLine) {
  for (const int lead : {0, 3, 40}) {
    SCOPED_TRACE(lead);
    Rig gateway({"a"});
    const Client& stream = begun(gateway);
    const Client* fatal = nullptr;
    for (int left = 100; left >= 0; --left) {
      gateway.pass(seconds(1));
      if (left == 100 || left == 2 || left == 1) gateway.ask(chat(std::to_string(left), false));
      if (left == lead) fatal = &gateway.ask(chat("fatal", false));
    }
    gateway.kill("a");
    come_back(gateway);
    until_sent(gateway, "fatal");
    gateway.pass(seconds(lead));
    gateway.kill("a");
    come_back(gateway);
    gateway.pass(Replay::kLineWithin);
    EXPECT_EQ(fatal->error(), "fatal");
    EXPECT_EQ(gateway.ask(chat("fatal", false)).error(), "refused");
    EXPECT_EQ(gateway.open_at("a").size(), 4U);
    EXPECT_FALSE(stream.ended);
  }
}

TEST(OnlyNode, ABystanderStaysOneIfItsErrorComesAMomentLater) {
  Rig gateway({"a"});
  const Client& other = gateway.ask(chat("other", false));
  gateway.pass(seconds(40));
  const Client& fatal = gateway.ask(chat("fatal", false));
  gateway.kill("a");
  come_back(gateway);
  until_sent(gateway, "fatal");
  for (int left = 2; left > 0; --left) {
    ASSERT_EQ(std::ssize(gateway.open_at("a")), left);
    gateway.open_at("a").back()->respond(500, R"({"error":"EngineCore encountered an issue"})");
    gateway.pass(kTick);
  }
  EXPECT_EQ(fatal.error(), "fatal");
  EXPECT_FALSE(other.ended);
}

TEST(OnlyNode, OneCrashCountsOnceAlthoughTheDyingEnginePassesItsChecks) {
  Rig gateway({"a"});
  const Client& client = gateway.ask(chat("harmless", false));
  for (int tries = 0; tries < 20; ++tries) {
    for (Call* call : gateway.open_at("a"))
      call->respond(500, R"({"error":"EngineCore encountered an issue"})");
    gateway.pass(kCheckGap);
  }
  gateway.kill("a");
  come_back(gateway);
  until_sent(gateway, "harmless");
  ASSERT_EQ(gateway.calls.size(), 2U);
  gateway.calls.back().respond(200, "{}");
  EXPECT_EQ(client.status, 200);
}

TEST(OnlyNode, AnUnstreamedRequestIsNotBannedForAStreamThatCrashesItAfterSomeTokens) {
  for (const int second_lead : {20, 2}) {
    Rig gateway({"a"});
    begun(gateway);
    const Client& harmless = gateway.ask(chat("harmless", false));
    gateway.pass(seconds(20));
    gateway.kill("a");
    come_back(gateway);
    until_sent(gateway, "harmless");
    for (Call* call : gateway.open_at("a")) {
      if (call->body.contains("harmless")) continue;
      kChatWire.begin(*call);
      kChatWire.write(*call, spans::filled(kChatWire.token, " more"));
    }
    gateway.pass(seconds(second_lead));
    gateway.kill("a");
    come_back(gateway);
    EXPECT_EQ(harmless.status, 502);
    EXPECT_EQ(gateway.ask(chat("harmless", false)).status, 0);
  }
}

TEST(OnlyNode, TheRequestAtTheOnsetOfAHangGoesLast) {
  Rig gateway({"a"});
  const Client& fatal = gateway.ask(chat("fatal"));
  gateway.pass(seconds(8));
  const Client& later = gateway.ask(chat("later"));
  gateway.pass(seconds(30));
  gateway.order(Suspicions{.service = "s", .dead = {"a"}});
  gateway.kill("a");
  come_back(gateway);
  ASSERT_EQ(gateway.open_at("a").size(), 1U);
  finish(gateway.calls.back());
  EXPECT_TRUE(later.is_whole());
  gateway.pass(seconds(30));
  gateway.order(EndAttempts{"s", "a"});
  EXPECT_EQ(fatal.error(), "fatal");
}

TEST(OnlyNode, DifferentRequestsThatAreEquallyLikelyGetAnErrorThatClientsRetry) {
  for (const bool differ : {true, false}) {
    Rig gateway({"a"});
    for (const char* question : {"1", differ ? "2" : "1"}) gateway.ask(chat(question, false));
    for (int crash = 0; crash < 2; ++crash) {
      gateway.pass(seconds(20));
      gateway.kill("a");
      come_back(gateway);
    }
    for (const Client& client : gateway.clients) EXPECT_EQ(client.status, differ ? 502 : 422);
    EXPECT_EQ(gateway.ask(chat("1", false)).status, differ ? 0 : 422);
  }
}

TEST(OnlyNode, TheirRepeatsRunOneAtATimeUntilOneIsBanned) {
  Rig gateway({"a"});
  const auto crash = [&] {
    gateway.pass(seconds(200));
    gateway.kill("a");
    come_back(gateway);
  };
  const auto ask_all = [&] {
    for (const char* question : {"1", "2", "3", "4"}) gateway.ask(chat(question, false));
  };
  ask_all();
  crash();
  crash();
  ask_all();
  gateway.pass(seconds(60));
  ASSERT_EQ(gateway.open_at("a").size(), 1U);
  gateway.calls.back().respond(200, "{}");
  crash();
  gateway.pass(seconds(1));
  EXPECT_EQ(gateway.clients.at(5).error(), "fatal");
  EXPECT_EQ(gateway.open_at("a").size(), 2U);
}

TEST(OnlyNode, AfterAPlainKillFewRequestsWaitInLineAndNoneIsLost) {
  Rig gateway({"a"});
  for (int i = 0; i < 50; ++i) gateway.ask(chat(std::to_string(i), false));
  gateway.pass(seconds(4));
  gateway.kill("a");
  come_back(gateway);
  gateway.pass(seconds(3));
  EXPECT_EQ(gateway.open_at("a").size(), 50 - Replay::kInLineMax);
  gateway.pass(Replay::kLineWithin);
  EXPECT_EQ(gateway.open_at("a").size(), 50U);
}

void keep_alive(Rig& gateway) {
  gateway.config.keep_alive = true;
  gateway.order(Configure{gateway.config});
}

std::ptrdiff_t comments_of(const Client& client) { return std::ranges::count(client.bytes, ':'); }

TEST(KeptAlive, AWaitingStreamGetsCommentsAndThenTheNodesOwnEvents) {
  for (const Wire& wire : kWires) {
    SCOPED_TRACE(wire.key);
    Rig gateway({"a"});
    keep_alive(gateway);
    gateway.kill("a");
    const Client& client = gateway.ask(wire.request("q"), wire.path);
    pass_start(gateway, 49);
    EXPECT_EQ(client.status, 0);
    pass_start(gateway, 191);
    EXPECT_EQ(comments_of(client), wire.has_lines() ? 0 : 20);
    EXPECT_FALSE(client.bytes.contains("\n\n")) << "some SDKs take that for an event";
    come_back(gateway);
    const Call& call = *gateway.open_at("a").at(0);
    wire.begin(call);
    wire.write(call, spans::filled(wire.token, "one"));
    wire.end(call, wire.ending);
    EXPECT_EQ(wire.text_of(client), "one");
    EXPECT_TRUE(Wire::is_whole(client));
  }
}

TEST(KeptAlive, ALaterFailureIsAnErrorEventAndCommentsCountAsNothing) {
  Rig gateway({"a"});
  keep_alive(gateway);
  const Client& refused = gateway.ask(chat("1"));
  const Client& stopped = gateway.ask(chat("2"), "/v1/messages");
  Client& gone = gateway.ask(chat("3"));
  pass_start(gateway, 51);
  gateway.calls.front().respond(401, R"({"error":{"code":401,"message":"a \"bad\" key"}})");
  EXPECT_EQ(std::pair(refused.status, refused.aborted), std::pair(status::kOk, true));
  EXPECT_EQ(refused.error(), "status_401");
  EXPECT_EQ(refused.objects().at(0)["error"]["message"], "a \"bad\" key");
  gone.intake->client_left();
  EXPECT_EQ(gateway.survey().lost["unserved"], 1U);
  gateway.services->fail_all(Lost::Shutdown);
  EXPECT_TRUE(stopped.bytes.contains("server\nevent: error\ndata: ")) << stopped.bytes;
}

TEST(KeptAlive, ItNeedsTheKeyARepairAStreamAndNoForeignOrigin) {
  Rig gateway({"a"});
  const Client& stream = gateway.ask(chat("1"));
  const Client& plain = gateway.ask(chat("2", false));
  const Client& foreign = gateway.ask(chat("3"), kChatWire.path, "POST", {{"Origin", "http://b"}});
  pass_start(gateway, 60);
  gateway.hang({});
  keep_alive(gateway);
  gateway.pass(seconds(120));
  EXPECT_EQ(stream.status, 0);
  gateway.hang({"a"});
  EXPECT_EQ(stream.status, 200);
  EXPECT_EQ(plain.status + foreign.status, 0);
}

/// fettled names each running attempt as dropped.
void drop_all(Rig& gateway) {
  Suspicions order{.service = "s"};
  const ServiceStatus status = gateway.survey();
  for (const RunningAttempt& attempt : *status.running) order.dropped.push_back(attempt.id);
  gateway.order(order);
  gateway.pass(seconds(1));
}

TEST(Dropped, ARequestGoesToTheOnlyNodeAgainButOnlyOnce) {
  Rig gateway({"a"});
  const Client& client = gateway.ask(chat("1"));
  gateway.calls.back().begin_stream();
  gateway.pass(seconds(200));
  EXPECT_EQ(gateway.calls.size(), 1U) << "silence alone shows nothing";
  for (int drops = 0; drops < 2; ++drops) {
    drop_all(gateway);
    ASSERT_EQ(gateway.calls.size(), 2U);
    gateway.pass(seconds(130));
  }
  EXPECT_FALSE(gateway.calls.front().is_open());
  finish(gateway.calls.back());
  EXPECT_TRUE(client.is_whole());
  EXPECT_EQ(gateway.survey().saved["moved"], 1U);
}

TEST(Dropped, ARequestStaysOpenIfItIsYoungHasBegunOrMayNotRunTwice) {
  Rig gateway({"a"});
  gateway.ask(R"({"model":"m","input":"q","tools":[{"type":"mcp"}]})", "/v1/responses");
  begun(gateway);
  gateway.pass(seconds(130));
  gateway.ask(chat("young"));
  drop_all(gateway);
  EXPECT_EQ(gateway.calls.size(), 3U);
  EXPECT_EQ(gateway.open_at("a").size(), 3U);
  EXPECT_TRUE(gateway.survey().running->front().stateful);
}

}  // namespace fettle::gateway::only_node_test
