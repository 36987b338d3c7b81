// Which service and server a request goes to.
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::routing_test {

using namespace rig;

std::string served_by(Rig& gateway, const std::string& body,
                      const std::string& path = "/v1/chat/completions") {
  gateway.ask(body, path);
  gateway.calls.back().respond(200, "{}");
  return gateway.calls.back().server;
}

TEST(GatewayRouting, AConversationStaysAndOnlyThoseOfALostServerMove) {
  Rig gateway;
  std::vector<std::string> homes(60);
  for (std::size_t i = 0; i < homes.size(); ++i)
    homes[i] = served_by(gateway, chat(std::to_string(i)));
  EXPECT_GT(std::ranges::count(homes, "c"), 8);
  gateway.set("c", Admin::Drain);
  for (std::size_t i = 0; i < homes.size(); ++i) {
    Json next = Json::parse(chat(std::to_string(i)));
    next["messages"].push_back({{"role", "assistant"}, {"content", "yes"}});
    next["messages"].push_back({{"role", "user"}, {"content", "why?"}});
    EXPECT_EQ(served_by(gateway, next.dump()) == homes[i], homes[i] != "c");
  }
}

TEST(GatewayRouting, OneConversationCannotOverloadItsServer) {
  Rig gateway;
  for (int i = 0; i < 120; ++i) gateway.ask(chat("the same"));
  for (const char* server : {"a", "b", "c"}) EXPECT_LE(gateway.open_at(server).size(), 50U);
}

TEST(GatewayRouting, NoRequestQueuesBehindALongPromptWhileAPeerIsFree) {
  Rig gateway;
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
  EXPECT_EQ(gateway.ask("", "/v1/models", "GET").objects().at(0)["data"].size(), 2U);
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
            "service s: each server needs a name of its own");
  Rig restarted({});
  for (const Order& order : gateway.services->saved()) restarted.order(order);
  const std::vector<ServerStatus> servers = restarted.survey().servers;
  ASSERT_EQ(servers.size(), 3U);
  EXPECT_EQ(servers.at(0).admin, Admin::Maint);
  EXPECT_EQ(servers.at(0).weight, 7U);
}

}  // namespace fettle::gateway::routing_test
