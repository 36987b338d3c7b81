// What becomes of a request whose server fails.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::rescue_test {

using namespace rig;
using std::chrono::minutes;
using std::chrono::seconds;
using Outcome = decltype(RescueReport::result);

TEST(GatewayRescue, AHealthyStreamIsNotChangedAndNotReportedAsRescued) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"));
  const std::string bytes =
      ": hi\r\n\r\n" + token_event("x", {{"content", "a"}}) + "data: [DONE]\n\n";
  const Call& call = gateway.calls.back();
  call.events->head({.status = 200, .headers = {{"content-type", "text/event-stream"}}});
  for (const char c : bytes) call.write({c});
  call.events->end();
  EXPECT_EQ(call.body, chat("q"));
  EXPECT_EQ(client.bytes, bytes);
  EXPECT_TRUE(gateway.rescues.empty());
  EXPECT_EQ(gateway.attempts.at(0).end, AttemptEnd::Whole);
}

TEST(GatewayRescue, ACutStreamContinuesAtAPeer) {
  Rig gateway;
  const Client& client = begun(gateway);
  gateway.calls.back().write("data: {\"half an ev");
  gateway.kill("a");
  EXPECT_EQ(gateway.calls.back().prefix(), " one");
  finish(gateway.calls.back());
  EXPECT_EQ(client.text(), " one two");
  EXPECT_TRUE(client.is_whole());
  for (const Json& event : client.objects()) EXPECT_EQ(event["id"], "a");
  EXPECT_EQ(gateway.rescues.at(0).result, Outcome(Saved::Continued));
}

TEST(GatewayRescue, WithoutAProofOrAPeerOfItsVersionAStreamFailsAtOnce) {
  Rig unproven;
  unproven.config.continuation = {};
  unproven.order(Configure{unproven.config});
  const Client& first = begun(unproven);
  unproven.kill("a");
  EXPECT_EQ(first.error(), "unproven");

  Rig newer;
  const Client& second = begun(newer);
  for (ServerConfig& server : newer.config.servers) server.version = "2";
  newer.order(Configure{newer.config});
  newer.kill("a");
  EXPECT_EQ(second.error(), "not_continuable");
  EXPECT_TRUE(second.ended && !second.is_whole());
}

TEST(GatewayRescue, AnErrorOfALivingServerArrivesAfterTheHold) {
  Rig gateway({"a"});
  const Client& client = gateway.ask(chat("q"));
  gateway.calls.back().respond(500, "its own words");
  gateway.pass(kErrorHeldFor - kTick);
  EXPECT_EQ(client.status, 0);
  gateway.pass(kTick);
  EXPECT_EQ(client.status, 500);
  EXPECT_EQ(client.bytes, "its own words");
  EXPECT_EQ(gateway.calls.size(), 1U);
}

TEST(GatewayRescue, AnErrorMovesIfTheHealthPathFailsLaterOrFettledSuspectsTheServer) {
  for (const bool by_fettled : {false, true}) {
    Rig gateway;
    const Client& client = begun(gateway);
    gateway.calls.back().write("data: {\"error\":{\"code\":400}}\n\ndata: [DONE]\n\n");
    gateway.pass(seconds(1));
    if (by_fettled) gateway.order(Suspicions{.service = "s", .failing = {"a"}});
    if (!by_fettled) gateway.health["a"] = Rig::Health::Failing;
    gateway.pass(kCheckGap + kTick);
    ASSERT_EQ(gateway.calls.size(), 2U);
    finish(gateway.calls.back());
    EXPECT_EQ(client.text(), " one two");
    EXPECT_FALSE(client.bytes.contains("error"));
  }
}

TEST(GatewayRescue, AFullServersRefusalTriesOnePeer) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"));
  for (int i = 0; i < 2; ++i) {
    gateway.calls.back().respond(429, "full");
    gateway.settle();
  }
  EXPECT_EQ(gateway.calls.size(), 2U);
  EXPECT_EQ(client.status, 429);
}

TEST(GatewayRescue, OfTwoAttemptsTheFirstWithATokenWins) {
  for (const bool peer_wins : {true, false}) {
    Rig gateway;
    const Client& client = begun(gateway);
    gateway.hang({"a"});
    gateway.pass(seconds(1));
    ASSERT_EQ(gateway.calls.size(), 2U);
    const Call& first = gateway.calls.at(0);
    const Call& second = gateway.calls.at(1);
    second.begin_stream();
    first.write(": keep-alive\n\n");
    ASSERT_TRUE(first.is_open() && second.is_open());
    (peer_wins ? second : first).token(" two");
    EXPECT_FALSE((peer_wins ? first : second).is_open());
    (peer_wins ? second : first).end_stream();
    EXPECT_EQ(client.text(), " one two");
    EXPECT_EQ(gateway.rescues.size(), peer_wins ? 1U : 0U);
  }
}

TEST(GatewayRescue, AWrongSuspicionCostsNoRequestEvenIfThePeerDies) {
  Rig gateway;
  const Client& client = gateway.ask_at("a", chat("q", false));
  gateway.hang({"a"});
  gateway.pass(seconds(1));
  gateway.kill(gateway.calls.back().server);
  gateway.pass(seconds(1));
  gateway.calls.front().respond(200, "{}");
  EXPECT_EQ(client.status, 200);
  EXPECT_EQ(gateway.ask(chat("q", false)).status, 0) << "and it is not refused next time";
}

TEST(GatewayRescue, ALongResponseIsNotFatalForTwoSuspicionsThatHaveEnded) {
  Rig gateway;
  Client& client = gateway.ask_at("a", chat("long", false));
  for (int i = 0; i < 2; ++i) {
    const auto is_long = [](const Call& call) { return call.body.contains("long"); };
    const std::string server =
        std::find_if(gateway.calls.rbegin(), gateway.calls.rend(), is_long)->server;
    gateway.hang({server});
    gateway.pass(seconds(1));
    gateway.hang({});
    gateway.ask_at(server, chat("short", false));
    gateway.calls.back().respond(200, "{}");
    gateway.pass(kTick);
  }
  ASSERT_TRUE(gateway.calls.front().is_open());
  client.intake->client_left();
  EXPECT_EQ(gateway.ask(chat("long", false)).status, 0);
}

TEST(GatewayRescue, NoSecondAttemptStartsWhileMostServersHangOrTheClientDoesNotRead) {
  Rig gateway;
  Client& client = begun(gateway);
  gateway.hang({"a", "b"});
  gateway.pass(seconds(2));
  client.behind = true;
  gateway.calls.back().token(" more");
  EXPECT_TRUE(gateway.calls.back().held);
  gateway.hang({"a"});
  gateway.pass(seconds(2));
  EXPECT_EQ(gateway.calls.size(), 1U);
}

TEST(GatewayRescue, EachOfManyStreamsAtAHungServerGetsASecondAttempt) {
  Rig gateway;
  constexpr std::size_t kStreams = (2 * kStrandedInOneTick) + 10;
  for (std::size_t i = 0; i < kStreams; ++i) begun(gateway, std::to_string(i));
  for (int second = 0; second < 30; ++second) {
    gateway.hang({"a"});
    gateway.pass(seconds(1));
  }
  EXPECT_EQ(gateway.open_at("a").size(), kStreams);
  EXPECT_EQ(gateway.open_at("b").size() + gateway.open_at("c").size(), kStreams);
}

TEST(GatewayRescue, ASilentStreamLeavesAServerThatHasStoppedListeningWithoutFettled) {
  Rig gateway;
  begun(gateway);
  gateway.health["a"] = Rig::Health::Refuses;
  gateway.pass(seconds(2));
  EXPECT_EQ(gateway.calls.size(), 2U);
}

TEST(GatewayRescue, AFatalRequestEndsTwoServersAndIsThenRefusedForAWhile) {
  Rig gateway;
  const Client& client = gateway.ask(chat("fatal", false));
  gateway.kill(gateway.calls.back().server);
  gateway.kill(gateway.calls.back().server);
  EXPECT_EQ(client.status, 422);
  EXPECT_EQ(gateway.ask(chat("fatal", false)).error(), "refused");
  EXPECT_EQ(gateway.calls.size(), 2U);
  EXPECT_EQ(gateway.ask(chat("other", false)).status, 0);
  gateway.pass(kRefusedFor);
  EXPECT_EQ(gateway.ask(chat("fatal", false)).status, 0);
}

TEST(GatewayRescue, TwoServersThatCrashTogetherMakeNoRequestFatal) {
  for (const bool together : {true, false}) {
    Rig gateway;
    const Client& client = gateway.ask_at("a", chat("harmless"));
    gateway.order(Suspicions{.service = "s", .stalled = {"a"}});
    gateway.pass(seconds(5));
    ASSERT_EQ(gateway.calls.size(), 2U);
    const std::string peer = gateway.calls.back().server;
    gateway.kill("a");
    gateway.pass(seconds(together ? 0 : 2));
    gateway.kill(peer);
    gateway.pass(kCheckGap);
    EXPECT_EQ(client.status, together ? 0 : 422);
  }
}

TEST(GatewayRescue, ARequestThatMovedBesideAFatalOneIsNotRefusedAfterwards) {
  Rig gateway;
  const Client& harmless = gateway.ask_at("a", chat("harmless", false));
  gateway.pass(std::chrono::seconds(4));
  const Client& fatal = gateway.ask_at("a", chat("fatal", false));
  gateway.kill("a");
  gateway.pass(kCheckGap);
  gateway.kill(gateway.calls.back().server);
  gateway.pass(kCheckGap);
  EXPECT_EQ(fatal.status, 422);
  EXPECT_EQ(harmless.status, 502);
  EXPECT_EQ(gateway.calls.size(), 4U);
  EXPECT_EQ(gateway.ask(chat("harmless", false)).status, 0);
}

TEST(GatewayRescue, ASuspectThatQueuesAtASlowServerGetsNoCopyAtAThird) {
  Rig gateway;
  gateway.ask_at("a", chat("fatal"));
  gateway.kill("a");
  gateway.order(Suspicions{.service = "s", .slow = {gateway.calls.at(1).server}});
  gateway.pass(seconds(2));
  EXPECT_EQ(gateway.calls.size(), 2U);
}

TEST(GatewayRescue, TheDeathsOfARequestThatIsNotKeptAddUpOverItsClientsRepeats) {
  Rig gateway;
  gateway.config.body_max = 1;
  gateway.order(Configure{gateway.config});
  const std::string body = chat(std::string(2 * kAlwaysKeptBytes, 'x'));
  for (const char* code : {"not_repeatable", "fatal"}) {
    const Client& client = gateway.ask(body);
    EXPECT_EQ(gateway.calls.back().body, body);
    gateway.kill(gateway.calls.back().server);
    EXPECT_EQ(client.error(), code);
  }
  EXPECT_EQ(gateway.ask(body).error(), "refused");
}

TEST(GatewayRescue, StreamsSpreadShortestFirstAndPacedWhileSuspectsGoToOnePeer) {
  Rig gateway;
  for (std::size_t size = 40; size > 0; --size) begun(gateway, std::string(size, 'x'));
  gateway.kill("a");
  EXPECT_EQ(gateway.open_at("b").size(), kRescuesAtOnce);
  EXPECT_EQ(gateway.open_at("c").size(), kRescuesAtOnce);
  EXPECT_TRUE(gateway.calls.at(40).body.contains("\"x\""));
  gateway.pass(3 * kRescuesDoubleEvery);
  EXPECT_EQ(gateway.calls.size(), 80U);

  Rig other;
  for (const char* question : {"1", "2", "3", "4"}) other.ask_at("a", chat(question));
  other.kill("a");
  EXPECT_EQ(other.open_at(other.calls.back().server).size(), 4U);
}

TEST(GatewayRescue, SuspectsGoToTheLastServerOneAtFirstOrNotAtAll) {
  for (const bool last_node : {true, false}) {
    Rig gateway({"a", "b"});
    gateway.config.last_node = last_node;
    gateway.order(Configure{gateway.config});
    for (const char* question : {"1", "2"}) gateway.ask_at("a", chat(question));
    gateway.kill("a");
    gateway.pass(kTick);
    ASSERT_EQ(gateway.open_at("b").size(), last_node ? 1U : 0U);
    if (!last_node) continue;
    finish(gateway.calls.back());
    gateway.settle();
    EXPECT_EQ(gateway.calls.size(), 4U);
  }
}

TEST(GatewayRescue, AnIdleConnectionThatTheServerClosesIsNoDeathButARefusalAfterItIs) {
  Rig gateway({"a"});
  gateway.reuses = true;
  const Client& client = gateway.ask(chat("q"));
  gateway.calls.back().events->broken({});
  gateway.settle();
  finish(gateway.calls.back());
  EXPECT_TRUE(client.is_whole());
  EXPECT_TRUE(gateway.rescues.empty());

  Rig three;
  three.reuses = true;
  const Client& fatal = three.ask(chat("fatal"));
  three.kill(three.calls.back().server);
  three.kill(three.calls.back().server);
  EXPECT_EQ(fatal.status, 422);
}

TEST(GatewayRescue, ADeathOnAnIdleConnectionCountsAlsoIfAnotherRequestHasShownIt) {
  Rig three;
  three.pass(kSilentFor);
  three.reuses = true;
  const Client& fatal = three.ask_at("a", chat("fatal"));
  three.reuses = false;
  three.health["a"] = Rig::Health::Refuses;
  three.ask_at("a", chat("other"));
  three.time = three.time + (kTick / 2);
  three.kill("a");
  const auto second = std::ranges::find_if(
      three.calls, [](const Call& one) { return one.is_open() && one.body.contains("fatal"); });
  ASSERT_NE(second, three.calls.end());
  three.kill(std::string(second->server));
  EXPECT_EQ(fatal.status, 422);
}

TEST(GatewayRescue, RequestsOutliveTheRestartOfTheOnlyServer) {
  Rig gateway({"a"});
  const Client& stream = begun(gateway);
  gateway.kill("a");
  const Client& later = gateway.ask(chat("later"));
  gateway.pass(minutes(1));
  EXPECT_EQ(gateway.survey().waiting, 2U);
  EXPECT_TRUE(stream.bytes.contains("\n: waiting"));
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(seconds(1));
  for (const Call* call : gateway.open_at("a")) finish(*call);
  EXPECT_EQ(stream.text(), " one two");
  EXPECT_TRUE(later.is_whole());
  EXPECT_EQ(gateway.survey().saved,
            (decltype(ServiceStatus::saved){{"continued", 1}, {"waited", 1}}));
}

TEST(GatewayRescue, WaitingIsBoundedInTime) {
  Rig gateway({"a"});
  gateway.set("a", Admin::Maint);
  for (int i = 0; i < 1'500; ++i) gateway.ask("{}");
  EXPECT_EQ(gateway.clients.back().status, 0);
  EXPECT_EQ(gateway.clients.front().status, 0);
  gateway.time = gateway.time + gateway.config.wait;
  gateway.pass(kTick);
  EXPECT_EQ(gateway.clients.front().status, 503);
  EXPECT_EQ(gateway.ask("{}").status, 503) << "nothing is on its way";
  gateway.order(Suspicions{.service = "s", .recovering = true});
  EXPECT_EQ(gateway.ask("{}").status, 0);
}

TEST(GatewayRescue, APeerThatIsFullForAWhileCostsARescuedRequestNoAttempt) {
  Rig gateway({"a", "b"});
  const Client& client = begun(gateway);
  gateway.kill("a");
  for (int i = 0; i < 5; ++i) {
    gateway.calls.back().respond(429, "full");
    gateway.pass(kTick);
    EXPECT_TRUE(gateway.open_at("b").empty());
    gateway.pass(kFullFor);
  }
  finish(gateway.calls.back());
  EXPECT_EQ(client.text(), " one two");
}

TEST(GatewayRescue, ASlowHealthPathTakesNoServerOutThatWorksOrIsTheLast) {
  Rig gateway({"a", "b"});
  begun(gateway);
  begun(gateway, "another");
  gateway.health["a"] = Rig::Health::Silent;
  for (int i = 0; i < 20; ++i) {
    gateway.calls.at(1).token(" more");
    gateway.pass(kSilentFor);
  }
  EXPECT_EQ(gateway.calls.size(), 2U);
  gateway.pass(3 * kCheckWithin);
  EXPECT_EQ(gateway.open_at("b").size(), 2U) << "now it is frozen";
  gateway.ask_at("a", chat("third"));
  EXPECT_EQ(gateway.calls.back().server, "a");
}

TEST(GatewayRescue, ConnectionsThatLivingServersCloseMakeNoRequestFatal) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"));
  for (std::uint32_t i = 0; i < kAttemptsMax; ++i) {
    gateway.calls.back().events->broken({});
    gateway.pass(seconds(1));
  }
  EXPECT_EQ(client.error(), "attempts");
  EXPECT_EQ(gateway.ask(chat("q")).status, 0);
}

TEST(GatewayRescue, AFatalFormIsKnownUnderAnotherBoundary) {
  Rig gateway;
  const auto upload = [&](const std::string& boundary) -> const Client& {
    return gateway.ask("--" + boundary + "\r\n\r\nsound\r\n--" + boundary + "--\r\n",
                       "/v1/audio/transcriptions", "POST",
                       {{"Content-Type", "multipart/form-data; boundary=" + boundary}});
  };
  upload("one");
  for (int i = 0; i < 2; ++i) gateway.kill(gateway.calls.back().server);
  EXPECT_EQ(upload("two").error(), "refused");
}

TEST(GatewayRescue, AMessageThatHasOnlyOpenedMovesWithOneOpening) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"), "/v1/messages");
  const auto open = [&] {
    const Call& call = gateway.calls.back();
    call.events->head({.status = 200, .headers = {{"content-type", "text/event-stream"}}});
    const std::string event = "event: message_start\ndata: {\"type\":\"message_start\",\"at\":\"" +
                              call.server + "\"}\n\n";
    call.write(event);
    return event;
  };
  open();
  gateway.kill(gateway.calls.back().server);
  const std::string opening = open();
  const std::string token =
      "event: content_block_delta\ndata: {\"type\":\"content_block_delta\"}\n\n";
  gateway.calls.back().write(token);
  EXPECT_EQ(client.bytes, opening + token);
}

TEST(GatewayRescue, WhatIsNoInferenceIsRepeatedOnlyIfItWasNeverSent) {
  Rig gateway({"a", "b"});
  gateway.order(SetServer{.service = "s", .server = "b", .weight = 0});
  gateway.health["a"] = Rig::Health::Refuses;
  const Client& client = gateway.ask("", "/version", "GET");
  EXPECT_EQ(gateway.calls.back().server, "b");
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(seconds(1));
  gateway.kill("b");
  gateway.pass(kCheckGap);
  EXPECT_EQ(client.error(), "not_repeatable");
}

}  // namespace fettle::gateway::rescue_test
