// The choice of a service by its nodes' models, and merged lists of models.
#include "gateway/formats/model_lists.h"
#include "gateway/protocol/model_differences.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::models_test {

using namespace rig;
using Names = std::vector<std::string>;

const std::string kListOfM = R"({"object":"list","data":[{"id":"m","max_model_len":8}]})";

/// Beside `a` with the model m, the service `t` with the server `x`.
void share_listener(Rig& gateway) {
  gateway.config.models = {"m"};
  gateway.config.servers.at(0).models = {"both", "m", "sql"};
  gateway.order(Configure{gateway.config});
  const ServerConfig x{
      .name = "x", .host = "x", .port = 80, .models = {"both", "n", "org/o:latest"}};
  gateway.order(
      Configure{{.name = "t", .listen = gateway.config.listen, .models = {"n"}, .servers = {x}}});
}

TEST(GatewayModels, AnyNameThatANodeListsChoosesItsService) {
  Rig gateway({"a"});
  share_listener(gateway);
  const auto goes_to = [&](const auto&... request) {
    const Client& client = gateway.ask(request...);
    return client.ended ? client.error() : gateway.calls.back().server;
  };
  EXPECT_EQ(goes_to(R"({"model":"sql"})"), "a");
  EXPECT_EQ(goes_to(R"({"model":"org/o"})"), "x");
  EXPECT_EQ(goes_to(R"({"model":"p"})"), "model_not_found");
  EXPECT_EQ(goes_to("", "/v1/models/org%2Fo", "GET"), "x");
  EXPECT_EQ(goes_to(R"({"model":"org/o"})", "/api/show"), "x");
  EXPECT_EQ(goes_to(R"({"name":"org/o"})", "/api/show"), "x");
  EXPECT_EQ(goes_to(R"({"model":"both"})"), "a");
  gateway.set("a", Admin::Maint);
  EXPECT_EQ(goes_to(R"({"model":"both"})"), "x");
}

TEST(GatewayModels, OnlyOllamasTagOrAListedRemoteHostMakesAModelRemote) {
  const auto is_remote = [](const char* engine, const char* model) {
    Rig gateway({"a"});
    gateway.config.engine = engine;
    gateway.config.servers.at(0).remote_models = {"far:latest"};
    gateway.order(Configure{gateway.config});
    const Client& client = gateway.ask(with(chat("q"), {{"model", model}}));
    const bool runs_as_inference = gateway.survey().running->at(0).inference;
    finish(gateway.calls.back());
    EXPECT_TRUE(client.is_whole()) << model;
    const AttemptReport& attempt = gateway.attempts.at(0);
    EXPECT_NE(runs_as_inference, attempt.remote) << model;
    EXPECT_NE(attempt.inference, attempt.remote) << model;
    return attempt.remote;
  };
  for (const char* model : {"big:cloud", "big:120b-cloud", "big:120b:Cloud ", "Far", "far:latest"})
    EXPECT_TRUE(is_remote("ollama", model)) << model;
  for (const char* model : {"cloud", "word-cloud", "big:xcloud", "host:5000/word-cloud",
                            "big:", "big:8b-cloud:local", "far:8b"})
    EXPECT_FALSE(is_remote("ollama", model)) << model;
  EXPECT_FALSE(is_remote("vllm", "big:cloud"));
}

TEST(GatewayModels, ARemoteModelsErrorIsNotTheServersButADeadServerLosesItsRequests) {
  Rig gateway({"a"});
  gateway.config.engine = "ollama";
  gateway.order(Configure{gateway.config});
  const std::string body = with(chat("q"), {{"model", "big:cloud"}});
  const Client& client = gateway.ask(body);
  gateway.calls.back().respond(502, R"({"error":"no route"})");
  gateway.pass(std::chrono::seconds(10));
  EXPECT_EQ(client.status, 502);
  EXPECT_TRUE(gateway.rescues.at(0).remote);
  gateway.kill("a");
  gateway.ask(body);
  gateway.pass(2 * gateway.config.wait);
  EXPECT_FALSE(gateway.attempts.at(1).remote);
  EXPECT_TRUE(gateway.rescues.at(1).inference && !gateway.rescues.at(1).remote);
  EXPECT_EQ(gateway.survey().servers.at(0).ended_remote,
            (std::map<std::string, std::uint64_t>{{"failed", 1}}));
}

TEST(GatewayModels, ListsAreMergedWithAllTheirFields) {
  EXPECT_EQ(
      merged_model_lists({R"({"data":null,"x":1})", kListOfM,
                          R"({"models":[{"name":"n"}],"data":[{"id":"m"},{"id":"n","y":1e0}]})"}),
      R"({"data":[{"id":"m","max_model_len":8},{"id":"n","y":1e0}],"x":1,)"
      R"("models":[{"name":"n"}]})");
  const std::string loaded = R"({"data":[{"id":"m","status":{"value":"loaded"}}]})";
  EXPECT_EQ(merged_model_lists({R"({"data":[{"id":"m","status":{"value":"unloaded"}}]})", loaded}),
            loaded);
  for (const char* other : {"", "[]", "<html>", R"({"data":1})", R"({"data":[{"id":"m"})"}) {
    EXPECT_FALSE(is_model_list(other)) << other;
  }
}

TEST(GatewayModels, AHungAFailingOrAnEndlessServerDoesNotHoldUpTheList) {
  Rig gateway({"a", "b", "c", "d"});
  const Client& client = gateway.ask("", "/v1/models", "GET");
  gateway.open_at("a").at(0)->respond(500, "{}");
  gateway.open_at("b").at(0)->respond(
      200, plain_model_list({std::string(ModelListing::kListBytesMax, 'x')}, "b"));
  gateway.open_at("c").at(0)->respond(200, kListOfM);
  EXPECT_FALSE(client.ended);
  gateway.pass(ModelListing::kOthersWithin);
  EXPECT_EQ(client.bytes, kListOfM);
  EXPECT_TRUE(gateway.open_at("d").empty());
}

TEST(GatewayModels, AServiceThatIsDownStaysListedAndOneThatRefusesTheKeyDoesNot) {
  Rig gateway({"a"});
  share_listener(gateway);
  const auto listed = [&](std::uint16_t at_a, std::uint16_t at_x) {
    const Client& client = gateway.ask("", "/v1/models", "GET");
    gateway.open_at("a").at(0)->respond(at_a, at_a == 200 ? kListOfM : "{}");
    gateway.open_at("x").at(0)->respond(at_x, "{}");
    return std::to_string(client.status) + " " +
           std::to_string(client.objects().at(0)["data"].size());
  };
  EXPECT_EQ(listed(200, 503), "200 2");
  EXPECT_EQ(listed(404, 503), "200 2");
  EXPECT_EQ(listed(200, 401), "200 1");
  EXPECT_EQ(listed(401, 503), "401 0");
}

TEST(GatewayModels, WithoutAnyServerTheListWaitsAsOtherRequestsDo) {
  Rig gateway({"a", "b"});
  gateway.health = {{"a", Rig::Health::Refuses}, {"b", Rig::Health::Refuses}};
  const Client& client = gateway.ask("", "/v1/models", "GET");
  gateway.health.erase("b");
  gateway.pass(std::chrono::seconds(1));
  gateway.open_at("b").at(0)->respond(200, kListOfM);
  EXPECT_EQ(client.bytes, kListOfM);
}

TEST(GatewayModels, InALargeFleetSomeServersOfEachListAreAskedUntilTheClientLeaves) {
  Names names;
  for (int i = 0; i < 100; ++i) names.push_back(std::to_string(i));
  Rig gateway(names);
  for (ServerConfig& server : gateway.config.servers) server.models = {"m"};
  gateway.config.servers.back().models = {"m", "sql"};
  gateway.order(Configure{gateway.config});
  const auto open = [&] { return std::ranges::count_if(gateway.calls, &Call::is_open); };
  const Client& client = gateway.ask("", "/v1/models", "GET");
  EXPECT_EQ(open(), ModelListing::kAskedAlikeMax + 1);
  EXPECT_EQ(gateway.open_at("99").size(), 1U);
  client.intake->client_left();
  gateway.pass(ModelListing::kFirstWithin);
  EXPECT_EQ(open(), 0);
  gateway.ask("", "/api/ps", "GET");
  EXPECT_EQ(open(), ModelListing::kAskedMax);
}

TEST(GatewayModels, ServersThatLackTheSameModelsShareASentence) {
  const Names sentences = model_differences({.servers = {{.name = "a", .models = {"m"}},
                                                         {.name = "b", .models = {"m", "sql"}},
                                                         {.name = "c", .models = {"m"}},
                                                         {.name = "unknown"}}});
  ASSERT_EQ(sentences.size(), 1U);
  EXPECT_TRUE(sentences[0].starts_with("a, c lack models that a peer lists: sql.")) << sentences[0];
}

}  // namespace fettle::gateway::models_test
