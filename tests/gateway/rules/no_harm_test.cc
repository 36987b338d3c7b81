// Silence, stalls and deaths are told apart, and a second attempt harms nobody.
#include "gateway/formats/failure.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::no_harm_test {

using namespace rig;
using std::chrono::seconds;

const Json kTools{{"tools", {{{"type", "function"}}}}};

/// One whole stream at that server.
void serve(Rig& gateway, const std::string& server, const std::string& body = chat("warm")) {
  gateway.ask_at(server, body);
  finish(gateway.calls.back());
  gateway.settle();
}

std::string due_of(Rig& gateway, const std::string& body,
                   const std::string& path = "/v1/chat/completions") {
  Client& client = gateway.ask(body, path);
  const TokensDue due = gateway.survey().running->at(0).due;
  client.intake->client_left();
  return std::string(name_of(due));
}

TEST(GatewaySilence, FettledLearnsWhichRequestsAHealthyEngineMayKeepSilent) {
  Rig gateway({"a"});
  EXPECT_EQ(due_of(gateway, chat("q")), "after_first") << "the model may have to load";
  serve(gateway, "a");
  EXPECT_EQ(due_of(gateway, chat("q")), "from_start");
  EXPECT_EQ(due_of(gateway, R"({"model":"m","messages":[]})", "/api/chat"), "from_start");
  EXPECT_EQ(due_of(gateway, chat("q", false)), "never");
  EXPECT_EQ(due_of(gateway, with(chat("q"), kTools)), "never");
  EXPECT_EQ(due_of(gateway, with(chat("q"), {{"include_reasoning", false}})), "never");
  EXPECT_EQ(due_of(gateway, with(chat("q"), {{"model", "other"}})), "after_first");
  Json video = Json::parse(chat("q"));
  video["messages"].push_back({{"role", "user"}, {"content", {{{"type", "video_url"}}}}});
  EXPECT_EQ(due_of(gateway, video.dump()), "after_first");
}

TEST(GatewaySilence, ALongSilenceGetsNoSecondAttemptAndItsRepeatIsServed) {
  for (const std::string& body : {chat("q"), chat("q", false), with(chat("q"), kTools)}) {
    Rig gateway;
    for (std::size_t tries = 1; tries <= 3; ++tries) {
      Client& client = gateway.ask(body);
      gateway.pass(seconds(20));
      EXPECT_EQ(gateway.calls.size(), tries);
      client.intake->client_left();
    }
    EXPECT_TRUE(gateway.rescues.empty());
  }
}

TEST(GatewaySilence, ABodyThatWasLeftAtTwoSilentServersReachesNoThirdUntilOneWorks) {
  Rig gateway;
  for (const char* server : {"a", "b"}) gateway.ask_at(server, chat("q")).intake->client_left();
  const Client& repeat = gateway.ask_at("c", chat("q"));
  gateway.pass(kTick);
  EXPECT_TRUE(gateway.open_at("c").empty());
  EXPECT_EQ(gateway.calls.size(), 3U);
  repeat.intake->client_left();
  serve(gateway, "a");
  gateway.ask_at("c", chat("q"));
  EXPECT_EQ(gateway.open_at("c").size(), 1U);
}

TEST(GatewaySilence, NewRequestsAvoidASilentServerWhileAPeerHasAFreeSlot) {
  Rig gateway({"a", "b"});
  for (int i = 0; i < 3; ++i) {
    gateway.ask_at("b", chat(std::to_string(i)));
    gateway.calls.back().begin_stream();
    gateway.calls.back().token(" one");
  }
  gateway.calls.back().end_stream();
  gateway.ask_at("a", chat("long", false));
  gateway.pass(kSilentAfter);
  gateway.ask("{}", "/v1/embeddings");
  EXPECT_EQ(gateway.calls.back().server, "b");
}

TEST(GatewaySilence, AStreamThatOnlyQueuesBehindASilenceGoesToAFreePeer) {
  Rig gateway({"a", "b"});
  gateway.ask_at("a", chat("long", false));
  const Client& client = gateway.ask_at("a", chat("short"));
  gateway.pass(kSilentAfter + kTick);
  ASSERT_EQ(gateway.open_at("b").size(), 1U);
  EXPECT_TRUE(gateway.calls.at(0).is_open() && !gateway.calls.at(1).is_open());
  finish(gateway.calls.back());
  EXPECT_TRUE(client.is_whole());
  EXPECT_TRUE(gateway.rescues.empty()) << "nothing had failed";
}

TEST(GatewaySilence, ALongPromptThatMayHaveASlotStaysForItsReadingTime) {
  Rig gateway({"a", "b"});
  gateway.ask_at("a", chat("long", false));
  gateway.ask_at("a", chat(std::string(400'000, 'x')));
  gateway.pass(seconds(20));
  EXPECT_TRUE(gateway.open_at("b").empty());
  gateway.pass(seconds(15));
  EXPECT_EQ(gateway.open_at("b").size(), 1U);
}

TEST(GatewaySilence, ALongPromptAtASlowServerGetsNoCopyWithinItsReadingTime) {
  Rig gateway({"a", "b"});
  gateway.ask_at("a", chat(std::string(400'000, 'x')));
  int waited = 0;
  for (; gateway.open_at("b").empty() && waited < 60; ++waited) {
    gateway.order(Suspicions{.service = "s", .slow = {"a"}});
    gateway.pass(seconds(1));
  }
  EXPECT_NEAR(waited, 30, 2);
}

TEST(GatewayStall, ARequestThatLeftASilentQueueAndStallsAPeerReachesNoThirdServer) {
  Rig gateway;
  gateway.ask_at("a", with(chat("long", false), {{"conversation", "c"}}));
  gateway.ask_at("a", chat("fatal"));
  gateway.pass(kSilentAfter + kTick);
  const std::string second = gateway.calls.at(2).server;
  gateway.hang({second});
  gateway.pass(seconds(2));
  EXPECT_TRUE(gateway.open_at(second == "b" ? "c" : "b").empty());
}

TEST(GatewayStall, AStreamWithAPictureGetsNoCopyForOneLongStep) {
  Rig gateway({"a", "b"});
  gateway.ask_at("a", R"({"model":"m","stream":true,"messages":[{"role":"user","content":)"
                      R"([{"type":"image_url","image_url":{"url":"data:;base64,AA"}}]}]})");
  gateway.calls.back().begin_stream();
  gateway.calls.back().token(" one");
  int waited = 0;
  for (; gateway.open_at("b").empty() && waited < 20; ++waited) {
    gateway.hang({"a"});
    gateway.pass(seconds(1));
  }
  EXPECT_EQ(seconds(waited), kLongStepMayTake);
}

TEST(GatewayStall, TwoStallsRefuseNoBodyButKeepItFromAThirdServerUntilTheyAreDecided) {
  for (const bool proven : {false, true}) {
    Rig gateway({"a", "b", "c", "d", "e"});
    Client& client = gateway.ask_at("a", chat("q"));
    gateway.hang({"a"});
    gateway.pass(seconds(1));
    const std::string second = gateway.calls.back().server;
    gateway.hang({"a", second});
    gateway.pass(seconds(1));
    client.intake->client_left();
    const Client& repeat = gateway.ask(chat("q"));
    gateway.pass(seconds(1));
    EXPECT_EQ(repeat.status, 0);
    EXPECT_EQ(gateway.calls.size(), 2U);
    Suspicions decided{.service = "s"};
    if (proven) decided.dead = {"a", second};
    gateway.order(decided);
    EXPECT_EQ(repeat.status, proven ? 422 : 0);
    EXPECT_EQ(gateway.open_at("a").size() + gateway.open_at(second).size(), proven ? 0U : 1U);
  }
}

TEST(GatewayStall, OneThatWorkHasRefutedIsNoDeathWhenTheServerDiesLater) {
  Rig gateway;
  Client& client = gateway.ask_at("a", chat("q"));
  gateway.hang({"a"});
  gateway.pass(seconds(1));
  client.intake->client_left();
  gateway.hang({});
  serve(gateway, "a");
  gateway.pass(kTick);
  gateway.kill("a");
  gateway.pass(seconds(2));
  const Client& repeat = gateway.ask(chat("q"));
  gateway.kill(gateway.calls.back().server);
  EXPECT_EQ(repeat.status, 0);
}

TEST(GatewayStall, ARequestThatCameAfterAHangDidNotCauseIt) {
  Rig gateway({"a"});
  gateway.hang({"a"});
  gateway.pass(kTick);
  const Client& client = gateway.ask(chat("q"));
  gateway.order(EndAttempts{"s", "a"});
  gateway.hang({});
  gateway.pass(seconds(20));
  ASSERT_EQ(gateway.calls.size(), 2U);
  gateway.order(EndAttempts{"s", "a"});
  EXPECT_EQ(client.status, 0) << "it ran at one death that it may have caused";
}

TEST(GatewayStall, AHangAndTheKillThatEndsItAreOneDeath) {
  for (const bool is_told : {false, true}) {  // the stop may begin before fettled's next Suspicions
    Rig gateway({"a"});
    const Client& client = gateway.ask(chat("q"));
    if (is_told) gateway.order(Suspicions{.service = "s", .dead = {"a"}});
    gateway.pass(seconds(1));
    gateway.order(EndAttempts{"s", "a"});
    gateway.hang({});
    gateway.pass(seconds(5));
    ASSERT_EQ(gateway.calls.size(), 2U) << "it is back at the hung process";
    gateway.kill("a");
    gateway.pass(seconds(3));
    EXPECT_EQ(client.status, 0);
  }
}

TEST(GatewayStall, TwoHangsAreTwoDeathsAlsoIfNoCheckSawTheRestart) {
  Rig gateway({"a"});
  const Client& client = gateway.ask(chat("q"));
  for (int hangs = 0; hangs < 2; ++hangs) {
    gateway.pass(seconds(20));
    gateway.order(EndAttempts{"s", "a"});
  }
  EXPECT_EQ(client.status, 422);
}

TEST(GatewayStall, ASecondAttemptYieldsTheLastSlotUnlessTheFirstIsDead) {
  for (const bool dead : {false, true}) {
    Rig gateway({"a", "b"});
    begun(gateway);
    Suspicions found{.service = "s"};
    (dead ? found.dead : found.stalled) = {"a"};
    gateway.order(found);
    gateway.pass(seconds(1));
    const Call& copy = gateway.calls.at(1);
    gateway.ask(chat("another user"));
    gateway.pass(seconds(1));
    ASSERT_EQ(copy.is_open(), dead);
    ASSERT_EQ(gateway.calls.size(), 3U);
    finish(gateway.calls.back());
    gateway.pass(kTick);
    EXPECT_EQ(gateway.open_at("b").size(), 1U);
  }
}

TEST(GatewayStall, ASecondAttemptThatHasYieldedMayHaveHungItsServer) {
  Rig gateway;
  const Client& client = gateway.ask_at("a", chat("fatal"));
  gateway.set("c", Admin::Drain);
  gateway.hang({"a"});
  for (int i = 0; i < 200 && gateway.open_at("b").empty(); ++i) {
    gateway.hang({"a"});
    gateway.pass(kTick);
  }
  ASSERT_EQ(gateway.open_at("b").size(), 1U);
  gateway.ask(chat("another user"));
  gateway.calls.back().begin_stream();
  gateway.calls.back().token(" the last one before the hang");
  gateway.set("c", Admin::Ready);
  gateway.pass(seconds(1));
  EXPECT_TRUE(gateway.open_at("c").empty());
  gateway.order(Suspicions{.service = "s", .dead = {"a", "b"}});
  gateway.pass(seconds(1));
  EXPECT_EQ(client.status, 422);
  EXPECT_EQ(gateway.ask(chat("fatal")).status, 422);
}

TEST(GatewayStall, ASecondAttemptEvictsNoModelInUseUntilTheFirstIsDead) {
  Rig gateway({"a", "b"});
  serve(gateway, "b", with(chat("q"), {{"model", "other"}}));
  begun(gateway);
  gateway.hang({"a"});
  gateway.pass(seconds(2));
  EXPECT_TRUE(gateway.open_at("b").empty());
  gateway.order(Suspicions{.service = "s", .dead = {"a"}});
  EXPECT_EQ(gateway.open_at("b").size(), 1U);
}

TEST(GatewayStall, TheRequestThatMayHaveBlockedAWebServerAloneWaits) {
  Rig gateway;
  begun(gateway);
  gateway.ask_at("a", chat("video"));
  gateway.health["a"] = Rig::Health::Silent;
  gateway.pass(seconds(1));
  gateway.ask_at("a", chat("later"));
  const auto sent = [&](const char* word) {
    return std::ranges::count_if(gateway.calls,
                                 [&](const Call& call) { return call.body.contains(word); });
  };
  gateway.pass(kBlockerWaitsFor - seconds(2));
  EXPECT_EQ(sent(" one"), 1);
  EXPECT_EQ(sent("later"), 2);
  EXPECT_EQ(sent("video"), 1);
  gateway.pass(seconds(2));
  EXPECT_EQ(sent("video"), 2);
}

TEST(GatewayStall, TheRequestThatBlockedAWebServerStaysWhenThatGoesOn) {
  Rig gateway;
  gateway.ask_at("a", chat("video"));
  gateway.health["a"] = Rig::Health::Silent;
  gateway.pass(seconds(4));
  gateway.hang({"a"});
  gateway.health.clear();
  gateway.pass(seconds(4));
  EXPECT_EQ(gateway.calls.size(), 1U);
}

TEST(GatewayStall, AVideoAndTheUnstreamedWorkBesideItAreNotCopiedWhileItMayBePrepared) {
  Rig gateway;
  begun(gateway);
  gateway.ask_at("a", chat("batch", false));
  gateway.ask_at("a", R"({"messages":[{"role":"user","content":[{"type":"video_url"}]}]})");
  gateway.health["a"] = Rig::Health::Silent;
  const auto sent = [&](const char* word) {
    return std::ranges::count_if(gateway.calls,
                                 [&](const Call& call) { return call.body.contains(word); });
  };
  gateway.pass(kPreparingMayTake - seconds(1));
  EXPECT_EQ(sent(" one"), 1) << "a stream goes on at a peer";
  EXPECT_EQ(sent("batch") + sent("video"), 2);
  gateway.pass(seconds(5));
  EXPECT_EQ(sent("batch"), 2);
}

TEST(GatewayStall, ReasoningIsNotRepeatedWhileItsServerIsKnownToPrepare) {
  Rig gateway;
  gateway.ask_at("a", chat("think"));
  gateway.calls.back().begin_stream();
  gateway.calls.back().write(token_event("a", {{"reasoning_content", "Hm"}}));
  gateway.health["a"] = Rig::Health::Silent;
  for (Duration passed{0}; passed < 2 * kLongStepMayTake; passed += seconds(1)) {
    gateway.order(Suspicions{.service = "s", .preparing = {"a"}});
    gateway.pass(seconds(1));
  }
  EXPECT_EQ(gateway.calls.size(), 1U);
  gateway.order(Suspicions{.service = "s"});
  gateway.pass(seconds(2));
  EXPECT_EQ(gateway.calls.size(), 2U);
}

TEST(GatewayStall, ReasoningIsNotRepeatedWhileAnotherRequestMayOnlyBlockTheWebServer) {
  for (const bool has_blocker : {true, false}) {
    Rig gateway;
    gateway.ask_at("a", chat("think"));
    gateway.calls.back().begin_stream();
    gateway.calls.back().write(token_event("a", {{"reasoning_content", "Hm"}}));
    gateway.ask_at("a", has_blocker ? with(chat("video"), {{"images", {"x"}}}) : chat("text"));
    gateway.health["a"] = Rig::Health::Silent;
    const auto sent = [&] {
      return std::ranges::count_if(gateway.calls,
                                   [](const Call& call) { return call.body.contains("think"); });
    };
    gateway.pass(kLongStepMayTake - seconds(1));
    EXPECT_EQ(sent(), 1);
    gateway.pass(seconds(2));
    EXPECT_EQ(sent(), has_blocker ? 1 : 2);
    gateway.pass(kPreparingMayTake - kLongStepMayTake - seconds(2));
    EXPECT_EQ(sent(), has_blocker ? 1 : 2);
    gateway.pass(seconds(2));
    EXPECT_EQ(sent(), 2);
  }
}

TEST(GatewayStall, AServerThatRespondsToChecksOnlyBetweenRequestsIsNotStalled) {
  Rig gateway;
  gateway.health["a"] = Rig::Health::Silent;
  gateway.ask_at("a", chat("short", false));
  gateway.pass(seconds(2));
  gateway.calls.back().respond(200, "{}");
  gateway.ask_at("a", chat("long", false));
  gateway.pass(seconds(30));
  EXPECT_EQ(gateway.calls.size(), 2U);
}

TEST(GatewayStall, ARequestWhoseToolsTheServerRunsIsNeverRepeated) {
  Rig gateway;
  const Client& client = gateway.ask(R"({"input":"q","tools":[{"type":"mcp"}]})", "/v1/responses");
  const std::string server = gateway.calls.back().server;
  gateway.hang({server});
  gateway.pass(seconds(2));
  gateway.kill(server);
  EXPECT_EQ(gateway.calls.size(), 1U);
  EXPECT_EQ(client.error(), "not_repeatable");
}

TEST(GatewaySlow, AStreamWaitsForItsSecondAttemptAndGoesOnIfThatFails) {
  for (const bool peer_serves : {true, false}) {
    Rig gateway({"a", "b"});
    const Client& client = begun(gateway);
    gateway.order(Suspicions{.service = "s", .slow = {"a"}});
    gateway.pass(kTick);
    ASSERT_EQ(gateway.calls.size(), 2U);
    const Call& first = gateway.calls.front();
    EXPECT_TRUE(first.held);
    if (peer_serves) {
      finish(gateway.calls.back());
    } else {
      gateway.calls.back().respond(400, "{}");
      EXPECT_FALSE(first.held);
      first.token(" two");
      first.end_stream();
    }
    EXPECT_EQ(client.text(), " one two");
  }
}

TEST(GatewaySlow, AStreamDoesNotWaitForLongForASecondAttempt) {
  Rig gateway({"a", "b"});
  begun(gateway);
  const Call& first = gateway.calls.front();
  for (Duration waited{0}; gateway.calls.size() < 2 || gateway.calls.at(1).is_open();) {
    ASSERT_LE(waited += seconds(1), kPausedAtMost + seconds(2));
    gateway.order(Suspicions{.service = "s", .slow = {"a"}});
    gateway.pass(seconds(1));
  }
  EXPECT_TRUE(first.is_open());
}

TEST(GatewayFailure, IsClassifiedByStatusAndBody) {
  EXPECT_EQ(failure_of(200), Failure::None);
  EXPECT_EQ(failure_of(400, R"({"error":"unknown role: server busy"})"), Failure::Request);
  EXPECT_EQ(failure_of(501), Failure::Request);
  EXPECT_EQ(failure_of(424), Failure::Server);
  EXPECT_EQ(failure_of(529), Failure::Full);
  EXPECT_EQ(failure_of(200, R"(data: {"error":{"code":503}})"), Failure::Full);
  EXPECT_EQ(failure_of(200, R"(data: {"error":"Model is overloaded"})"), Failure::Full);
  EXPECT_EQ(failure_of(200, R"(data: {"error":{"code":400}})"), Failure::Server);
  EXPECT_EQ(failure_of(500, R"({"error":"llama runner process has terminated"})"), Failure::Server);
  EXPECT_EQ(failure_of(500, R"({"error":"model runner has unexpectedly stopped"})"), Failure::Died);
}

TEST(GatewayFailure, ARunnersDeathIsADeathAlthoughTheHealthPathPasses) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q", false));
  for (std::size_t deaths = 1; deaths <= kDeathsMax; ++deaths) {
    ASSERT_EQ(gateway.calls.size(), deaths);
    gateway.calls.back().respond(
        500, R"({"error":"an error was encountered while running the model: unexpected EOF"})");
    gateway.settle();
  }
  EXPECT_EQ(client.error(), "fatal");
}

TEST(GatewayFailure, TheOnlyServerGetsARescueOnlyOnceACheckHasPassedAfterItsDeath) {
  for (const bool exits : {true, false}) {
    Rig gateway({"a"});
    const Client& client = begun(gateway);
    gateway.health["a"] = exits ? Rig::Health::Failing : Rig::Health::Good;
    gateway.calls.back().write("data: {\"error\":\"EngineCore encountered an issue\"}\n\n");
    gateway.pass(kExitsWithin - kTick);
    ASSERT_EQ(gateway.calls.size(), 1U);
    gateway.pass(kCheckGap + kTick);
    ASSERT_EQ(gateway.calls.size(), exits ? 1U : 2U);
    gateway.health["a"] = Rig::Health::Good;
    gateway.pass(seconds(1));
    finish(gateway.calls.back());
    EXPECT_EQ(client.text(), " one two");
  }
}

TEST(GatewayFailure, ADeathThatAnnouncesNoExitAlsoCallsForACheckBeforeTheRescue) {
  Rig gateway({"a"});
  const Client& client = begun(gateway);
  gateway.health["a"] = Rig::Health::Failing;
  gateway.calls.back().write("data: {\"error\":\"model runner has unexpectedly stopped\"}\n\n");
  gateway.pass(kCheckGap + kTick);
  ASSERT_EQ(gateway.calls.size(), 1U);
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(seconds(1));
  ASSERT_EQ(gateway.calls.size(), 2U);
  finish(gateway.calls.back());
  EXPECT_EQ(client.text(), " one two");
}

TEST(GatewayFailure, AnEventThatSaysFullCountsAsTheStatusDoes) {
  Rig gateway({"a", "b"});
  const Client& client = begun(gateway);
  gateway.kill("a");
  for (int i = 0; i < 5; ++i) {
    gateway.calls.back().begin_stream();
    gateway.calls.back().write("data: {\"error\":{\"code\":503}}\n\n");
    EXPECT_EQ(gateway.attempts.back().end, AttemptEnd::Refused);
    EXPECT_EQ(gateway.attempts.back().status, 503);
    gateway.pass(kFullFor + kTick);
  }
  finish(gateway.calls.back());
  EXPECT_EQ(client.text(), " one two");
}

TEST(GatewayFailure, TheGatewaysOwnShortageCountsAgainstNoServer) {
  Rig gateway({"a"});
  gateway.health["a"] = Rig::Health::Shortage;
  const Client& client = gateway.ask(chat("q"));
  gateway.pass(seconds(1));
  EXPECT_EQ(gateway.survey().servers.at(0).check_fails, "");
  for (const AttemptReport& report : gateway.attempts) EXPECT_EQ(report.end, AttemptEnd::Dropped);
  gateway.health.clear();
  gateway.pass(kTick);
  finish(gateway.calls.back());
  EXPECT_TRUE(client.is_whole());
}

TEST(GatewayFailure, ABrokenConnectionTakesNoServerOutWhileItIsChecked) {
  Rig gateway({"a"});
  begun(gateway);
  gateway.ask(chat("breaks"));
  gateway.health["a"] = Rig::Health::Silent;
  gateway.calls.back().events->broken({});
  gateway.settle();
  EXPECT_EQ(gateway.ask("", "/health", "GET").status, 200);
  gateway.ask(chat("next"));
  EXPECT_EQ(gateway.open_at("a").size(), 2U);
}

TEST(GatewayResponse, OnlyTheServerEndsAStreamOfSeveralAnswers) {
  for (const bool breaks : {false, true}) {
    Rig gateway;
    const Client& client = gateway.ask(R"({"prompt":["a","b"],"stream":true})", "/completion");
    const Call& call = gateway.calls.back();
    call.events->head({.status = 200, .headers = {{"content-type", "text/event-stream"}}});
    const std::string token = "data: {\"content\":\"x\",\"stop\":false}\n\n";
    const std::string last = "data: {\"content\":\"\",\"stop\":true}\n\n";
    call.write(token + last);
    gateway.pass(seconds(10));
    ASSERT_TRUE(call.is_open());
    call.write(breaks ? token : token + last);
    breaks ? gateway.kill(call.server) : call.events->end();
    gateway.pass(seconds(1));
    EXPECT_TRUE(client.ended);
    EXPECT_EQ(client.error(), breaks ? "not_continuable" : "");
  }
}

TEST(GatewayResponse, EventsWhoseLinesEndWithCarriageReturnsPassUnchanged) {
  Rig gateway;
  const Client& client = gateway.ask(chat("q"));
  const Call& call = gateway.calls.back();
  call.events->head({.status = 200, .headers = {{"content-type", "text/event-stream"}}});
  std::string bytes = token_event("x", {{"content", "a"}}) + "data: [DONE]\n\n";
  std::ranges::replace(bytes, '\n', '\r');
  for (const char c : bytes) call.write({c});
  EXPECT_EQ(client.bytes, bytes);
  call.events->end();
  EXPECT_EQ(client.bytes, bytes);
}

}  // namespace fettle::gateway::no_harm_test
