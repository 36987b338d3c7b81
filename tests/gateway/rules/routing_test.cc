// Which service and server a request goes to.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::routing_test {

using namespace rig;
using std::chrono::minutes;
using std::chrono::seconds;

std::string served_by(Rig& gateway, const std::string& body,
                      const std::string& path = "/v1/chat/completions") {
  gateway.ask(body, path);
  gateway.calls.back().respond(200, "{}");
  return gateway.calls.back().server;
}

/// All agents have the same instructions and first message, and differ from the first reply on.
std::string turn_of(int agent, int turn, const std::string& path = "/v1/chat/completions") {
  const std::string instructions(8 * kKiB, 'i');
  Json body{{"model", "m"}, {"stream", true}};
  Json list{{{"role", "user"}, {"content", std::string(8 * kKiB, 'f')}}};
  for (int i = 0; i < turn; ++i) {
    const std::string result = std::to_string(agent) + std::string(4 * kKiB, 'r');
    if (path == "/v1/responses") {
      list.push_back({{"type", "function_call"}, {"arguments", "{}"}});
      list.push_back({{"type", "function_call_output"}, {"output", result}});
    } else if (path == "/v1/messages") {
      Json part{{"type", "tool_result"}, {"content", result}};
      if (i + 1 == turn) part["cache_control"] = {{"type", "ephemeral"}};
      list.push_back({{"role", "assistant"}, {"content", "Next"}});
      list.push_back({{"role", "user"}, {"content", {part}}});
    } else {
      list.push_back({{"role", "assistant"}, {"content", nullptr}});
      list.push_back({{"role", "tool"}, {"content", result}});
    }
  }
  if (path.contains("chat")) {
    list.insert(list.begin(), Json{{"role", "system"}, {"content", instructions}});
  } else if (path == "/v1/messages") {
    body["system"] = {{{"text", "x-anthropic-billing-header: cch=" + std::to_string(turn)}},
                      {{"text", instructions}}};
  } else {
    body["instructions"] = instructions;
  }
  body[path == "/v1/responses" ? "input" : "messages"] = list;
  return body.dump();
}

TEST(GatewayRouting, AgentsWithOneOpeningSpreadAndEachStaysAtEveryApi) {
  for (const char* path : {"/v1/chat/completions", "/v1/messages", "/v1/responses", "/api/chat"}) {
    Rig gateway;
    std::map<int, std::string> homes;
    std::map<std::string, int> agents;
    for (int agent = 0; agent < 24; ++agent) served_by(gateway, turn_of(agent, 0, path), path);
    for (int agent = 0; agent < 24; ++agent) {
      ++agents[homes[agent] = served_by(gateway, turn_of(agent, 1, path), path)];
    }
    for (const char* server : {"a", "b", "c"}) EXPECT_NEAR(agents[server], 8, 2) << path;
    for (int agent = 24; agent-- > 0;) {
      for (const int turn : {2, 3}) {
        EXPECT_EQ(served_by(gateway, turn_of(agent, turn, path), path), homes[agent]) << path;
      }
    }
  }
}

TEST(GatewayRouting, AConversationThatHasMovedStaysWhenItsFirstServerReturns) {
  Rig gateway;
  const std::string first = served_by(gateway, turn_of(0, 1));
  gateway.set(first, Admin::Drain);
  const std::string second = served_by(gateway, turn_of(0, 2));
  EXPECT_NE(second, first);
  gateway.set(first, Admin::Ready);
  for (int turn = 3; turn < 6; ++turn) EXPECT_EQ(served_by(gateway, turn_of(0, turn)), second);
}

TEST(GatewayRouting, AConversationWaitsUnlessReadingItAnewTakesLess) {
  for (const std::size_t ahead : {40 * kKiB, 800 * kKiB}) {
    Rig gateway({"a", "b"});
    gateway.order(Suspicions{.service = "s", .batching = {"a", "b"}});
    const std::string home = served_by(gateway, turn_of(0, 40));
    gateway.ask_at(home, chat(std::string(ahead, 'x')));
    EXPECT_EQ(served_by(gateway, turn_of(0, 41)) == home, ahead == 40 * kKiB);
  }
}

TEST(GatewayRouting, AServerThatWritesSlowlyIsSparedUntilThatIsForgotten) {
  Rig gateway({"a", "b"});
  for (int i = 0; i < 6; ++i) {
    gateway.ask_at(i % 2 == 0 ? "a" : "b", chat(std::to_string(i)));
    gateway.calls.back().begin_stream();
    for (int token = 0; token < 20; ++token) {
      gateway.pass(i % 2 == 0 ? kTick : 3 * kTick);
      gateway.calls.back().token(" word");
    }
    gateway.calls.back().end_stream();
  }
  const auto at_b = [&] {
    int count = 0;
    for (int i = 0; i < 8; ++i) count += served_by(gateway, R"({"model":"m"})") == "b" ? 1 : 0;
    return count;
  };
  EXPECT_EQ(at_b(), 0);
  gateway.pass(kSpeedKnownFor);
  EXPECT_GE(at_b(), 4);
}

TEST(GatewayRouting, AServerWhoseEmbeddingIsLateIsSpared) {
  for (const char* path : {"/v1/embeddings", "/api/embed", "/v1/rerank"}) {
    Rig gateway({"a", "b"});
    gateway.order(Suspicions{.service = "s", .batching = {"a", "b"}});
    const std::string body = R"({"model":"m","input":"text"})";
    gateway.ask(body, path);
    const std::string slow = gateway.calls.back().server;
    gateway.pass(seconds(2));
    for (int i = 0; i < 4; ++i) gateway.ask(body, path);
    EXPECT_EQ(gateway.open_at(slow).size(), 1U) << path;
  }
}

TEST(GatewayRouting, ConversationsAvoidAServerWhoseCacheHasLostOne) {
  for (const bool was_evicted : {false, true}) {
    Rig gateway({"a", "b"});
    const std::string home = served_by(gateway, turn_of(0, 40));
    gateway.ask(turn_of(0, 41));
    gateway.pass(was_evicted ? seconds(9) : 2 * kTick);
    finish(gateway.calls.back());
    std::set<std::string> used;
    for (int agent = 1; agent < 10; ++agent) {
      const std::string server = served_by(gateway, turn_of(agent, 20));
      if (agent > 3) used.insert(server);  // their opening is known to be common by then
    }
    EXPECT_EQ(used.contains(home), !was_evicted);
  }
}

TEST(GatewayRouting, TheTableOfConversationsForgetsTheOldestAndWhatADeathHasTaken) {
  Rig gateway;
  Server server({.name = "a"}, gateway, [] {});
  Conversations table;
  const auto prompt = [](std::uint64_t hash) {
    return Prompt{{{hash, 100, Prefix::Of::Dialogue}}, 120};
  };
  for (std::uint64_t hash = 0; hash <= kPrefixesMax; ++hash) table.note(prompt(hash), server, {});
  EXPECT_EQ(table.recognise(prompt(0), {}).at(server), 120U);
  EXPECT_EQ(table.recognise(prompt(1), {}).at(server), 20U);
  EXPECT_EQ(table.recognise(prompt(1), Time() + kPrefixKeptFor).at(server), 120U);
  server.died_in_attempt(false);
  EXPECT_EQ(table.recognise(prompt(1), {}).at(server), 120U);
}

TEST(GatewayRouting, ALargeUnstreamedRequestKeepsOthersAwayOnlyForSeconds) {
  Rig gateway({"a", "b"});
  gateway.order(Suspicions{.service = "s", .batching = {"a", "b"}});
  gateway.ask_at("a", chat(std::string(kMiB, 'x'), false));
  gateway.pass(seconds(5));
  for (int i = 0; i < 9; ++i) gateway.ask(chat(std::to_string(i)));
  EXPECT_EQ(gateway.open_at("a").size(), 5U);
}

TEST(GatewayModels, ARequestGoesToAServerThatListsItsModelAndAnUnlistedOneToAny) {
  Rig gateway;
  for (ServerConfig& server : gateway.config.servers) server.models = {"m"};
  gateway.config.servers.at(1).models = {"m", "sql:latest"};
  gateway.order(Configure{gateway.config});
  std::set<std::string> any;
  for (int i = 0; i < 3; ++i) any.insert(served_by(gateway, R"({"model":"gpt"})"));
  EXPECT_EQ(any.size(), 3U);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(served_by(gateway, R"({"model":"sql"})"), "b");
}

TEST(GatewayModels, A404ReachesTheClientOnlyIfEachServerGivesIt) {
  for (const int last : {200, 404}) {
    Rig gateway;
    const Client& client = gateway.ask(chat("q", false));
    std::set<std::string> asked;
    for (const int code : {404, 404, last}) {
      asked.insert(gateway.calls.back().server);
      gateway.calls.back().respond(static_cast<std::uint16_t>(code), "{}");
      gateway.settle();
    }
    EXPECT_EQ(asked.size(), 3U);
    EXPECT_EQ(client.status, last);
    EXPECT_TRUE(gateway.rescues.empty());
  }
}

TEST(GatewayModels, ALoadCountsAsWaitingTime) {
  Rig gateway({"a", "b"});
  gateway.order(Suspicions{.service = "s", .loaded = {{"a", {"other"}}, {"b", {"m:latest"}}}});
  for (int i = 0; i < 2; ++i) gateway.ask(chat(std::to_string(i)));
  EXPECT_TRUE(gateway.open_at("a").empty());
  for (int i = 2; i < 12; ++i) gateway.ask(chat(std::to_string(i)));
  EXPECT_FALSE(gateway.open_at("a").empty()) << "the queue takes longer than a load";
}

TEST(GatewayModels, AnEmptyPeerLoadsTheModelOnceShortQueuesAddUp) {
  Rig gateway({"a", "b"});
  int pairs = 0;
  for (; gateway.open_at("b").empty() && pairs < 20; ++pairs) {
    for (const Call* call : gateway.open_at("a")) {
      gateway.pass(seconds(3));
      call->respond(200, "{}");
    }
    gateway.order(Suspicions{.service = "s", .loaded = {{"a", {"m"}}, {"b", {}}}});
    for (int i = 0; i < 2; ++i) gateway.ask(R"({"model":"m"})");
  }
  EXPECT_GT(pairs, 2);
  EXPECT_LT(pairs, 10);
}

TEST(GatewayWaiting, UnstreamedRequestsAllReachTheLastServerWithinTwoSeconds) {
  Rig gateway({"a", "b"});
  for (int i = 0; i < 80; ++i) gateway.ask_at("a", chat(std::to_string(i), false));
  gateway.kill("a");
  gateway.pass(seconds(2));
  EXPECT_EQ(gateway.open_at("b").size(), 80U);
}

TEST(GatewayWaiting, LastsAsLongAsTheRepairUnlessTheOperatorHasSetIt) {
  const auto minutes_waited = [](std::optional<Duration> repair, bool is_fixed = false) {
    Rig gateway({"a"});
    gateway.config.wait_is_fixed = is_fixed;
    gateway.order(Configure{gateway.config});
    gateway.set("a", Admin::Maint);
    const Client& client = gateway.ask(chat("q"));
    int waited = 0;
    for (; client.status == 0 && waited < 20; ++waited) {
      gateway.time = gateway.time + minutes(1);
      gateway.order(Suspicions{.service = "s", .recovering = true, .repair_takes = repair});
    }
    return waited;
  };
  EXPECT_EQ(minutes_waited(seconds(10)), 2);
  EXPECT_EQ(minutes_waited(minutes(6)), 9);
  EXPECT_EQ(minutes_waited(minutes(60)), 15);
  EXPECT_EQ(minutes_waited(std::nullopt), 15);
  EXPECT_EQ(minutes_waited(minutes(6), true), 2);
}

TEST(GatewayDrain, AtItsDeadlineAStreamMovesEvenToABusyPeerAndOneThatCannotGoesOn) {
  Rig gateway({"a", "b"});
  const Client& moved = begun(gateway);
  gateway.ask_at("a", with(chat("stateful"), {{"conversation", "c"}}));
  gateway.ask_at("b", chat("busy"));
  gateway.set("a", Admin::Drain);
  gateway.pass(seconds(1));
  ASSERT_EQ(gateway.calls.size(), 3U);
  gateway.order(SetServer{.service = "s", .server = "a", .vacate = true});
  gateway.pass(kPausedAtMost + seconds(1));
  ASSERT_EQ(gateway.calls.size(), 4U);
  finish(gateway.calls.back());
  EXPECT_EQ(moved.text(), " one two");
  EXPECT_EQ(gateway.open_at("a"), std::vector{&gateway.calls.at(1)});
}

TEST(GatewayRouting, OneConversationCannotOverloadItsServer) {
  Rig gateway;
  for (int i = 0; i < 120; ++i) gateway.ask(chat("the same"));
  for (const char* server : {"a", "b", "c"}) EXPECT_LE(gateway.open_at(server).size(), 50U);
}

TEST(GatewayRouting, NoRequestQueuesBehindALongPromptWhileAPeerIsFree) {
  Rig gateway;
  gateway.order(Suspicions{.service = "s", .batching = {"a", "b", "c"}});
  for (int i = 0; i < 4; ++i) {
    gateway.ask_at("a", chat(std::to_string(i)));
    gateway.calls.back().begin_stream();
    gateway.calls.back().token(" one");
  }
  gateway.ask_at("b", chat(std::string(100 * kKiB, 'x')));
  const Call& long_one = gateway.calls.back();
  gateway.kill("a");
  for (int i = 0; i < 4; ++i) gateway.ask(chat("new " + std::to_string(i)));
  EXPECT_EQ(gateway.open_at("c").size(), 8U);
  long_one.begin_stream();
  long_one.token(" read");
  EXPECT_EQ(served_by(gateway, "{}"), "b");
}

TEST(GatewayRouting, ADiversionLapsesWithoutFettledAndHoldsAgainWithIt) {
  Rig gateway({"a", "b"});
  gateway.order(SetServer{.service = "s", .server = "b", .weight = 0});
  const auto served_by_b = [&] {
    int count = 0;
    for (int i = 0; i < 10; ++i) {
      gateway.ask("{}", "/v1/embeddings");
      count += gateway.calls.back().server == "b" ? 1 : 0;
      gateway.calls.back().respond(200, "{}");
    }
    return count;
  };
  EXPECT_EQ(served_by_b(), 0);
  gateway.pass(Suspicions::kValidFor + kTick);
  EXPECT_GT(served_by_b(), 0);
  EXPECT_EQ(gateway.survey().servers.at(1).weight, 0U) << "fettled must find its diversion";
  gateway.hang({});
  EXPECT_EQ(served_by_b(), 0);
}

TEST(GatewayRouting, ALastResortServesOnlyWithoutFettledAndWithoutAnotherServer) {
  Rig gateway;
  gateway.config.servers.at(1).last_resort = true;
  gateway.order(Configure{gateway.config});
  gateway.set("b", Admin::Maint);
  gateway.set("c", Admin::Maint);
  gateway.kill("a");
  gateway.ask(chat("q"));
  gateway.pass(Suspicions::kValidFor / 2);
  EXPECT_TRUE(gateway.open_at("b").empty());
  gateway.pass(Suspicions::kValidFor);
  EXPECT_EQ(gateway.open_at("b").size(), 1U);

  gateway.kill("b");
  gateway.ask(chat("r"));
  gateway.pass(Suspicions::kValidFor);
  EXPECT_TRUE(gateway.open_at("c").empty()) << "an operator may have taken it out";

  gateway.health["a"] = gateway.health["b"] = Rig::Health::Good;
  gateway.pass(Suspicions::kValidFor);
  const std::size_t at_b = gateway.open_at("b").size();
  for (const char* question : {"s", "t", "u"}) gateway.ask(chat(question));
  EXPECT_EQ(gateway.open_at("b").size(), at_b);
}

TEST(GatewayRouting, WeightsShareRequestsAndAFullServerIsPassedOver) {
  Rig gateway({"a", "b"});
  gateway.order(SetServer{.service = "s", .server = "b", .weight = 25});
  int at_b = 0;
  for (int i = 0; i < 500; ++i) at_b += served_by(gateway, "{}", "/v1/embeddings") == "b" ? 1 : 0;
  EXPECT_NEAR(at_b, 100, 30);
  gateway.order(Suspicions{.service = "s", .full = {"a"}});
  for (int i = 0; i < 5; ++i) EXPECT_EQ(served_by(gateway, chat(std::to_string(i))), "b");
}

TEST(GatewayRouting, ADivertedServerServesOnlyWhenNoOtherCan) {
  Rig gateway;
  gateway.set("b", Admin::Maint);
  gateway.order(SetServer{.service = "s", .server = "c", .weight = 0});
  for (const char* server : {"a", "c"}) {
    for (int i = 0; i < 5; ++i) EXPECT_EQ(served_by(gateway, chat(std::to_string(i))), server);
    gateway.set(server, Admin::Maint);
  }
}

TEST(GatewayRouting, AStoredResponseIsFoundAlsoByAGatewayThatDidNotSeeIt) {
  Rig gateway;
  gateway.ask(R"({"input":"hi"})", "/v1/responses");
  const std::string home = gateway.calls.back().server;
  gateway.calls.back().respond(200, R"({"id":"resp_1"})");
  gateway.set(home, Admin::Drain);
  EXPECT_EQ(served_by(gateway, R"({"previous_response_id":"resp_1"})", "/v1/responses"), home);

  gateway.health[home] = Rig::Health::Refuses;
  gateway.ask("", "/v1/responses/resp_1", "GET");
  gateway.health.clear();
  gateway.pass(std::chrono::seconds(1));
  EXPECT_EQ(gateway.calls.back().server, home) << "it waits for its home";

  const Client& client = gateway.ask("", "/v1/responses/resp_2", "GET");
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(client.status, 0);
    gateway.calls.back().respond(404, "{}");
    gateway.settle();
  }
  EXPECT_EQ(client.status, 404);
}

TEST(GatewayRouting, ServicesThatShareAListenerAreChosenByModel) {
  Rig gateway({"a"});
  gateway.config.models = {"m"};
  gateway.order(Configure{gateway.config});
  gateway.order(Configure{{.name = "t",
                           .listen = gateway.config.listen,
                           .models = {"n"},
                           .servers = {{"x", "x", 80}}}});
  EXPECT_EQ(served_by(gateway, R"({"model":"n"})"), "x");
  EXPECT_EQ(served_by(gateway, R"({"model":"m"})"), "a");
  EXPECT_EQ(served_by(gateway, Json{{"input", std::string(9 * kMiB, 'x')}, {"model", "n"}}.dump()),
            "x");
  EXPECT_EQ(gateway.ask(R"({"model":"o"})").error(), "model_not_found");
  EXPECT_EQ(gateway.ask("{}", "/tokenize").error(), "model_not_found");
}

TEST(GatewayRouting, OtherPathsPassOnlyIfTheyAreListed) {
  Rig gateway;
  gateway.config.paths = {"/mine/*"};
  gateway.order(Configure{gateway.config});
  for (const char* path : {"/sleep", "/mine/../sleep", "/mine/%2E%2E/sleep", "/v1//completions"}) {
    EXPECT_EQ(gateway.ask("{}", path).status, 403) << path;
  }
  EXPECT_TRUE(gateway.calls.empty());
  EXPECT_EQ(gateway.ask("{}", "/mine/x?y").status, 0);
}

TEST(GatewayRouting, TheSavedOrdersRestoreStatesAndWeightsAndABadOneChangesNothing) {
  Rig gateway;
  gateway.order(SetServer{"s", "a", Admin::Maint, 7});
  gateway.config.servers.at(1).name = "a";
  EXPECT_EQ(gateway.order(Configure{gateway.config}).error,
            "service s: each node needs a name of its own");
  Rig restarted({});
  for (const Order& order : gateway.services->saved()) restarted.order(order);
  const std::vector<ServerStatus> servers = restarted.survey().servers;
  ASSERT_EQ(servers.size(), 3U);
  EXPECT_EQ(servers.at(0).admin, Admin::Maint);
  EXPECT_EQ(servers.at(0).weight, 7U);
}

}  // namespace fettle::gateway::routing_test
