// Which paths pass, and that none gets round an engine's API key.
#include "gateway/rules/forwarding.h"
#include "tests/gateway/rules/rig.h"

namespace fettle::gateway::paths_test {

using rig::Call, rig::Client, rig::Rig;
using std::chrono::seconds;

const Headers kKey{{"Authorization", "Bearer right"}};

void use_engine(Rig& gateway, const char* engine) {
  gateway.config.engine = engine;
  gateway.order(Configure{gateway.config});
}

std::size_t calls_of(const Rig& gateway, const std::string& target) {
  return std::size_t(std::ranges::count(gateway.calls, target, &Call::target));
}

void respond_to_checks(Rig& gateway, std::uint16_t status) {
  std::vector<const Call*> checks;  // a response may add calls
  for (const Call& call : gateway.calls) {
    if (call.target == "/v1/models" || call.target == "/props") checks.push_back(&call);
  }
  for (const Call* check : checks) {
    if (check->is_open()) check->respond(status, "said");
  }
  gateway.settle();
}

TEST(Transparent, OnlyAProxyOnLoopbackNamesTheClientButAnyNamesTheUrl) {
  const auto passed = [](const char* peer) {
    RequestHead head{.headers = {{"X-Forwarded-Proto", "https"},
                                 {"X-Forwarded-Host", "h"},
                                 {"X-Forwarded-For", "a"},
                                 {"X_Real_IP", "a"},
                                 {"Forwarded", "for=a"},
                                 {"X-Forwarded-User", "u"}},
                     .peer = peer};
    prepare_for_node(head, {.transparent = true}, true);
    std::string values;
    for (const Header& one : head.headers) values += one.value + " ";
    return values;
  };
  for (const char* peer : {"127.0.0.1", "::1", "::ffff:127.0.0.1"})
    EXPECT_EQ(passed(peer), "https h a a for=a u ") << peer;
  for (const char* peer : {"172.17.0.1", "::ffff:172.17.0.1"})
    EXPECT_EQ(passed(peer), "https h 172.17.0.1 ") << peer;
}

TEST(Transparent, HostIsReplacedOnlyWhereTheEngineDidNotCheckItBefore) {
  const auto keeps = [](HostCheck check, const char* listen, const char* reached) {
    RequestHead head{.headers = {{"Origin", "http://gpu1"}},
                     .host = "gpu1",
                     .peer = reached,
                     .reached = reached};
    prepare_for_node(head, {.listen = listen, .transparent = true, .host_check = check}, true);
    const bool kept = head.keeps_host == KeepsHost::Always;
    EXPECT_EQ(value_of(head.headers, "origin").empty(), !kept);
    return kept;
  };
  EXPECT_TRUE(keeps(HostCheck::None, "0.0.0.0:80", "10.0.0.1"));
  EXPECT_TRUE(keeps(HostCheck::Listener, "127.0.0.1:80", "127.0.0.1"));
  EXPECT_FALSE(keeps(HostCheck::Listener, "0.0.0.0:80", "127.0.0.1"));
  EXPECT_TRUE(keeps(HostCheck::Connection, "[::]:80", "::ffff:127.0.0.1"));
  EXPECT_FALSE(keeps(HostCheck::Connection, "[::]:80", "::ffff:10.0.0.1"));
}

TEST(Paths, AProfileAddsItsOwn) {
  Rig gateway;
  use_engine(gateway, "vllm");
  EXPECT_EQ(gateway.ask("", "/props", "GET").error(), "path_not_allowed");
  const Client& batch = gateway.ask("{}", "/v1/chat/completions/batch");
  gateway.kill(gateway.calls.back().server);
  gateway.pass(seconds(1));
  gateway.calls.back().respond(200, "whole");
  EXPECT_EQ(batch.bytes, "whole");

  use_engine(gateway, "llamacpp");
  EXPECT_EQ(gateway.ask("{}", "/v1/chat/completions/batch").error(), "path_not_allowed");
  EXPECT_EQ(gateway.ask("{}", "/props").error(), "path_not_allowed") << "a POST changes them";
  gateway.ask("", "/props", "GET");
  EXPECT_EQ(calls_of(gateway, "/props"), 1U);
}

TEST(Paths, ThoseOfLmStudioPassAlsoWithTheGenericProfile) {
  for (const std::string engine : {"lmstudio", "generic", "vllm"}) {
    Rig gateway;
    use_engine(gateway, engine.c_str());
    gateway.ask("{}", "/api/v1/chat");
    EXPECT_EQ(calls_of(gateway, "/api/v1/chat"), engine == "vllm" ? 0U : 1U) << engine;
  }
}

TEST(Paths, WherePostsAreWorkOnlyThoseOfTheCommonApisAreRepeated) {
  for (const std::string path : {"/predict", "/jobs", "/v1/audio/speech", "/embeddings"}) {
    Rig gateway;
    gateway.config.posts_are_work = true;
    gateway.config.paths = {"/jobs"};
    use_engine(gateway, "generic");
    gateway.ask("{}", path);
    EXPECT_TRUE(gateway.survey().running.value_or(std::vector<RunningAttempt>{}).at(0).inference);
    gateway.kill(gateway.calls.back().server);
    gateway.pass(seconds(1));
    EXPECT_EQ(calls_of(gateway, path), path == "/predict" || path == "/jobs" ? 1U : 2U) << path;
  }
}

TEST(Paths, NeitherAPollNorAnOpenEventStreamIsWaitingWork) {
  Rig gateway;
  gateway.config.posts_are_work = gateway.config.transparent = true;
  use_engine(gateway, "generic");
  gateway.ask("", "/status", "GET");
  gateway.ask("{}", "/events");
  gateway.calls.back().begin_stream();
  gateway.ask("{}", "/jobs");
  const auto running = gateway.survey().running.value_or(std::vector<RunningAttempt>{});
  const auto waits = [](const RunningAttempt& one) { return one.inference && !one.client_paced; };
  EXPECT_EQ(running.size(), 3U);
  EXPECT_EQ(std::ranges::count_if(running, waits), 1);
}

TEST(KeyCheck, AClientWithoutTheKeyGetsTheEnginesRefusal) {
  for (const char* engine : {"vllm", "generic", ""}) {
    for (const char* path : {"/invocations", "/score", "/pooling?x=1", "/tokenize"}) {
      Rig gateway;
      use_engine(gateway, engine);
      const Client& client = gateway.ask("{}", path);
      respond_to_checks(gateway, 401);
      EXPECT_EQ(client.status, 401);
      EXPECT_EQ(client.bytes, "said");
      EXPECT_EQ(calls_of(gateway, path), 0U);
      EXPECT_EQ(gateway.survey().refused.at("key_refused"), 1U);
    }
  }
}

TEST(KeyCheck, AKeyIsCheckedOnceInAWhileAndOpensNothingForOthers) {
  Rig gateway({"a"});
  gateway.ask("{}", "/invocations", "POST", kKey);
  respond_to_checks(gateway, 200);
  gateway.ask("{}", "/rerank", "POST", kKey);
  EXPECT_EQ(calls_of(gateway, "/invocations") + calls_of(gateway, "/rerank"), 2U);
  EXPECT_EQ(calls_of(gateway, "/v1/models"), 1U);

  const Client& other = gateway.ask("{}", "/rerank", "POST", {{"Authorization", "Bearer wrong"}});
  respond_to_checks(gateway, 401);
  EXPECT_EQ(other.status, 401);

  gateway.pass(KeyCheck::kAcceptedFor);
  const Client& revoked = gateway.ask("{}", "/rerank", "POST", kKey);
  respond_to_checks(gateway, 401);
  EXPECT_EQ(revoked.status, 401);
  EXPECT_EQ(calls_of(gateway, "/rerank"), 1U);
}

TEST(KeyCheck, AServerThatHasNoListOfModelsIsNotInTheWay) {
  Rig gateway;
  gateway.ask("{}", "/rerank");
  respond_to_checks(gateway, 404);
  EXPECT_EQ(calls_of(gateway, "/rerank"), 1U);
}

TEST(KeyCheck, OneServerThatKnowsTheKeyIsEnough) {
  Rig gateway({"a", "b"});
  gateway.ask("{}", "/score", "POST", kKey);
  gateway.open_at("a").front()->respond(401, "");
  respond_to_checks(gateway, 200);
  EXPECT_EQ(calls_of(gateway, "/score"), 1U);
}

TEST(KeyCheck, AKeyThatWasAcceptedLongAgoOpensNothingWhileNoServerResponds) {
  Rig gateway({"a"});
  gateway.ask("{}", "/score", "POST", kKey);
  respond_to_checks(gateway, 200);
  gateway.pass(KeyCheck::kAcceptedFor);
  gateway.ask("{}", "/invocations", "POST", kKey).intake->client_left();
  const Client& client = gateway.ask("{}", "/invocations", "POST", kKey);
  gateway.pass(seconds(2));
  respond_to_checks(gateway, 503);
  gateway.pass(gateway.config.wait);
  EXPECT_EQ(client.error(), "no_server");
  EXPECT_EQ(calls_of(gateway, "/invocations"), 0U);
  EXPECT_EQ(gateway.survey().lost,
            (std::map<std::string, std::uint64_t>{{"client_left", 1}, {"no_server", 1}}));
}

TEST(KeyCheck, AnErrorAtTheGuardedPathOpensNothingWhereKeysAreChecked) {
  Rig gateway({"a"});
  use_engine(gateway, "vllm");
  const Client& client = gateway.ask("{}", "/score");
  respond_to_checks(gateway, 431);
  EXPECT_EQ(client.status, 431);
  gateway.ask("{}", "/score");
  respond_to_checks(gateway, 500);
  EXPECT_EQ(calls_of(gateway, "/score"), 0U);
}

TEST(KeyCheck, AtAnUnknownEngineItClearsOneRequestUntilAKeyIsRefused) {
  Rig gateway({"a"});
  for (const int status : {500, 401, 500}) {
    gateway.ask("{}", "/score");
    respond_to_checks(gateway, std::uint16_t(status));
    EXPECT_EQ(calls_of(gateway, "/score"), 1U);
  }
}

TEST(KeyCheck, ItOutlastsARestartOfTheOnlyServer) {
  Rig gateway({"a"});
  gateway.kill("a");
  gateway.ask("{}", "/score", "POST", kKey);
  gateway.pass(seconds(20));
  gateway.health["a"] = Rig::Health::Good;
  gateway.pass(seconds(2));
  respond_to_checks(gateway, 200);
  EXPECT_EQ(calls_of(gateway, "/score"), 1U);
}

TEST(KeyCheck, ABodyThatIsTooLargeToKeepArrivesWhole) {
  Rig gateway({"a"});
  gateway.config.body_max = 1000;
  gateway.order(Configure{gateway.config});
  const std::string body = rig::chat(std::string(4 * kBacklogBytes, 'x'));
  const Client& client = gateway.ask(body, "/score", "POST", kKey);
  EXPECT_TRUE(client.upload_held);
  respond_to_checks(gateway, 200);
  EXPECT_EQ(gateway.calls.back().body, body);
  EXPECT_FALSE(client.upload_held);
}

TEST(KeyCheck, AClientThatLeavesEndsIt) {
  Rig gateway({"a"});
  gateway.ask("{}", "/score").intake->client_left();
  gateway.pass(seconds(3));
  EXPECT_TRUE(gateway.open_at("a").empty());
}

TEST(KeyCheck, AReloadOfLlamaCppsRouterNeedsTheKey) {
  Rig gateway;
  use_engine(gateway, "llamacpp");
  const Client& client = gateway.ask("", "/models?reload=1", "GET");
  respond_to_checks(gateway, 401);
  EXPECT_EQ(client.status, 401);
  gateway.ask("", "/models?reload=1", "GET", kKey);
  respond_to_checks(gateway, 200);
  EXPECT_EQ(calls_of(gateway, "/models?reload=1"), 3U);
  gateway.ask("{}", "/tokenize");
  EXPECT_EQ(calls_of(gateway, "/tokenize"), 1U) << "it guards that path itself";
}

}  // namespace fettle::gateway::paths_test
