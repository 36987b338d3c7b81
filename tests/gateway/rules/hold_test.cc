// What a client does not get yet, and the end of a stream that cannot be saved.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::hold_test {

using namespace rig;
using std::chrono::seconds;

void call_part(const Call& call, const std::string& arguments) {
  const Json part{{"index", 0}, {"function", {{"arguments", arguments}}}};
  call.write(token_event(call.server, {{"tool_calls", {part}}}));
}

void repeat(const Call& call, const std::string& token, int times) {
  for (int i = 0; i < times; ++i) call.token(token);
}

void kill(Rig& gateway, const std::string& server) {
  gateway.kill(server);
  gateway.pass(kCheckGap + kTick);
}

void stall(Rig& gateway, const std::vector<std::string>& servers, Duration length) {
  for (Duration passed{0}; passed < length; passed += seconds(1)) {
    gateway.hang(servers);
    gateway.pass(seconds(1));
  }
}

std::ptrdiff_t accusations(const Rig& gateway) {
  return std::ranges::count(gateway.attempts, AttemptEnd::Cut, &AttemptReport::end);
}

TEST(GatewayHold, ACallArrivesOnceAfterAKillOrAHang) {
  for (const bool dies : {true, false}) {
    Rig gateway;
    const Client& client = begun(gateway);
    call_part(gateway.calls.back(), "half");
    gateway.pass(seconds(1));
    dies ? kill(gateway, "a") : stall(gateway, {"a"}, seconds(1));
    const Call& peer = gateway.calls.at(1);
    EXPECT_EQ(peer.prefix(), " one");
    peer.begin_stream();
    call_part(peer, "whole");
    peer.end_stream();
    EXPECT_TRUE(client.is_whole() && client.bytes.contains("whole"));
    EXPECT_FALSE(client.bytes.contains("half"));
  }
}

TEST(GatewayHold, APeerThatForgetsTheCallGivesAnError) {
  Rig gateway;
  const Client& client = begun(gateway);
  call_part(gateway.calls.back(), "half");
  kill(gateway, "a");
  finish(gateway.calls.back());
  EXPECT_EQ(client.error(), "not_continuable");
  EXPECT_TRUE(client.aborted);
  EXPECT_FALSE(client.bytes.contains("half"));
}

TEST(GatewayHold, ALongCallGivesSignsOfLifeAndThenPassesUnprotected) {
  Rig gateway;
  const Client& client = begun(gateway);
  for (Duration held{0}; held < kHeldAtMost; held += kSignOfLifeEvery) {
    const std::size_t before = client.bytes.size();
    ASSERT_FALSE(client.bytes.contains("part"));
    call_part(gateway.calls.back(), "part");
    gateway.pass(kSignOfLifeEvery);
    ASSERT_TRUE(client.bytes.substr(before).starts_with(R"(data: {")"));
  }
  gateway.pass(seconds(5));
  EXPECT_FALSE(client.bytes.contains("part")) << "its server may hang";
  call_part(gateway.calls.back(), "more");
  gateway.pass(kTick);
  EXPECT_TRUE(client.bytes.contains("part") && client.bytes.contains("more"));
  kill(gateway, "a");
  EXPECT_EQ(client.error(), "not_continuable");
}

TEST(GatewayHold, ACallIsNotHeldWithoutAProofOrAgainstTheKey) {
  for (const bool by_key : {true, false}) {
    Rig gateway;
    gateway.config.hold_back = !by_key;
    if (!by_key) gateway.config.continuation = {};
    gateway.order(Configure{gateway.config});
    const Client& client = begun(gateway);
    call_part(gateway.calls.back(), "half");
    if (!by_key) gateway.pass(kTick);
    EXPECT_TRUE(client.bytes.contains("half"));
  }
}

TEST(GatewayHold, APingBeforeTheFirstTokenBringsTheOpeningAndTheRequestCanStillMove) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"), "/v1/messages");
  const std::string opening = "data: {\"type\":\"message_start\"}\n\n";
  const std::string ping = "data: {\"type\":\"ping\"}\n\n";
  const auto open = [&] {
    gateway.calls.back().events->head(
        {.status = 200, .headers = {{"content-type", "text/event-stream"}}});
    gateway.calls.back().write(opening);
  };
  open();
  gateway.pass(seconds(3));
  EXPECT_EQ(client.bytes, "");
  gateway.calls.back().write(ping);
  gateway.pass(kTick);
  EXPECT_EQ(client.bytes, opening + ping);
  kill(gateway, gateway.calls.back().server);
  open();
  const std::string stop = "event: message_stop\ndata: {\"type\":\"message_stop\"}\n\n";
  gateway.calls.back().write(stop);
  EXPECT_EQ(client.bytes, opening + ping + stop);
}

const Client& unsavable(Rig& gateway, const Json& keys = {{"n", 2}}) {
  const Client& client = gateway.ask_at("a", with(chat("q"), keys));
  gateway.calls.back().begin_stream();
  gateway.calls.back().token(" one");
  return client;
}

TEST(GatewayHardEnd, ComesAfterALongStallOrAtAProvenHang) {
  Rig gateway;
  const Client& client = unsavable(gateway);
  stall(gateway, {"a"}, kStalledAtMost - seconds(1));
  EXPECT_FALSE(client.ended);
  stall(gateway, {"a"}, seconds(2));
  EXPECT_EQ(client.error(), "not_continuable");
  EXPECT_TRUE(client.aborted);

  Rig proven;
  const Client& other = unsavable(proven);
  proven.order(Suspicions{.service = "s", .dead = {"a"}});
  proven.pass(seconds(1));
  EXPECT_TRUE(other.aborted);
}

TEST(GatewayHardEnd, ComesBesideAPeerThatIsKnownToDifferButNotBesideOneThatIsUnread) {
  for (const std::string version : {"v\tm 2", "v\tm 12", "v\tdiffers:m 1", "v\tm", "v"}) {
    Rig gateway({"a", "b"});
    gateway.config.servers[0].version = "v\tm 1";
    gateway.config.servers[1].version = version;
    gateway.order(Configure{gateway.config});
    const Client& client = begun(gateway);
    stall(gateway, {"a"}, kStalledAtMost + seconds(1));
    EXPECT_EQ(client.aborted, version.contains(' ')) << version;
    EXPECT_EQ(gateway.open_at("b").empty(), client.aborted);
  }
}

TEST(GatewayHardEnd, DoesNotComeAtAServerThatCompiles) {
  Rig gateway;
  const Client& client = unsavable(gateway);
  for (Duration passed{0}; passed < 2 * kStalledAtMost; passed += seconds(1)) {
    gateway.order(Suspicions{.service = "s", .stalled = {"a"}, .preparing = {"a"}});
    gateway.pass(seconds(1));
  }
  EXPECT_FALSE(client.ended);
  stall(gateway, {"a"}, seconds(2));
  EXPECT_TRUE(client.aborted);
}

TEST(GatewayHardEnd, DoesNotComeWithoutAPeerOrDuringAServersTool) {
  Rig alone({"a"});
  const Client& first = unsavable(alone);
  stall(alone, {"a"}, 2 * kStalledAtMost);
  EXPECT_FALSE(first.ended);

  Rig gateway;
  const Client& second = unsavable(gateway, Json::parse(R"({"tools":[{"type":"mcp"}]})"));
  stall(gateway, {"a"}, 2 * kStalledAtMost);
  EXPECT_FALSE(second.ended);
}

TEST(GatewayNonsense, ASymbolWaitsForTheNextTokenButNotLong) {
  Rig gateway;
  const Client& client = begun(gateway);
  gateway.calls.back().token(",");
  EXPECT_EQ(client.text(), " one");
  gateway.calls.back().token("北");
  gateway.calls.back().token("\n");
  EXPECT_EQ(client.text(), " one,北");
  gateway.pass(kSymbolHeldFor);
  EXPECT_EQ(client.text(), " one,北\n");
}

TEST(GatewayNonsense, SymbolsInMostStreamsOfANodeOutlastALongStep) {
  for (const std::size_t symbols : {2U, 3U}) {
    Rig gateway;
    for (std::size_t i = 0; i < 4; ++i) begun(gateway, std::to_string(i));
    for (std::size_t i = 0; i < symbols; ++i) gateway.calls.at(i).token("!");
    gateway.pass(seconds(1));
    EXPECT_EQ(gateway.clients.front().text(), symbols == 3 ? " one" : " one!");
    gateway.pass(kRunGapMax);
    EXPECT_EQ(gateway.clients.front().text(), " one!");
  }
}

TEST(GatewayNonsense, APeersAnswerReplacesARunAlsoIfThatHasEnded) {
  for (const bool has_ended : {false, true}) {
    Rig gateway;
    const Client& client = begun(gateway);
    repeat(gateway.calls.back(), "!", has_ended ? 5 : 40);
    if (has_ended) gateway.calls.back().end_stream();
    gateway.pass(kTick);
    const Call& peer = gateway.calls.at(1);
    EXPECT_EQ(peer.prefix(), " one");
    peer.begin_stream();
    repeat(peer, "x", 20);
    EXPECT_EQ(client.text(), " one" + std::string(20, 'x'));
    peer.end_stream();
    EXPECT_TRUE(client.is_whole());
    EXPECT_EQ(accusations(gateway), 1);
    EXPECT_EQ(gateway.rescues.at(0).server, "a");
  }
}

TEST(GatewayNonsense, AHealthyRunArrivesWholeAndAccusesNobody) {
  for (const std::string peer : {"agrees", "is silent", "is full", "is drained"}) {
    SCOPED_TRACE(peer);
    Rig gateway({"a", "b"});
    const Client& client = begun(gateway);
    if (peer == "is drained") gateway.set("b", Admin::Drain);
    repeat(gateway.calls.back(), ".", 100);
    gateway.calls.back().end_stream();
    gateway.pass(kTick);
    if (peer == "agrees") gateway.calls.at(1).begin_stream(), repeat(gateway.calls.at(1), "..", 32);
    if (peer == "is full") gateway.calls.at(1).respond(429, "full");
    gateway.pass(peer == "is silent" ? kPausedAtMost : kTick);
    EXPECT_EQ(client.text(), " one" + std::string(100, '.'));
    EXPECT_TRUE(client.is_whole() && gateway.rescues.empty() && gateway.open_at("b").empty());
    EXPECT_EQ(accusations(gateway), 0);
  }
}

TEST(GatewayNonsense, OnlySeveralRunsAtOnceWaitForABusyPeer) {
  for (const std::size_t runs : {kSuspiciousRuns - 1, kSuspiciousRuns}) {
    Rig gateway({"a", "b"});
    gateway.ask_at("b", chat("busy"));
    for (std::size_t i = 0; i < runs; ++i) begun(gateway, std::to_string(i));
    for (const Call* call : gateway.open_at("a")) repeat(*call, "!", 40);
    gateway.pass(kPausedAtMost + seconds(1));
    EXPECT_EQ(gateway.clients.back().text().contains('!'), runs < kSuspiciousRuns);
    gateway.pass(kHeldAtMost);
    EXPECT_EQ(gateway.clients.back().text(), " one" + std::string(40, '!'));
  }
}

TEST(GatewayNonsense, ARunThatEndsByItselfWaitsForNoPeerAndTheNextIsTrusted) {
  Rig gateway;
  const Client& client = begun(gateway);
  repeat(gateway.calls.front(), "-", 40);
  gateway.pass(kTick);
  gateway.calls.front().token("x");
  EXPECT_FALSE(gateway.calls.at(1).is_open());
  repeat(gateway.calls.front(), "-", 40);
  EXPECT_EQ(client.text().size(), 85U);
}

TEST(GatewayNonsense, AResponseThatIsNoStreamGetsASecondOpinionToo) {
  const auto response = [](const std::string& text) {
    return R"({"choices":[{"message":{"content":")" + text + R"("}}]})";
  };
  for (const bool agrees : {false, true}) {
    Rig gateway;
    const Client& client = gateway.ask(chat("q", false));
    const std::string first = response(std::string(50, '!'));
    const std::string second = response(std::string(40, agrees ? '!' : 'x'));
    gateway.calls.back().respond(200, first);
    gateway.pass(kTick);
    gateway.calls.at(1).respond(200, second);
    EXPECT_EQ(client.bytes, agrees ? first : second);
    EXPECT_TRUE(client.ended);
    EXPECT_EQ(accusations(gateway), agrees ? 0 : 1);
  }
}

}  // namespace fettle::gateway::hold_test
