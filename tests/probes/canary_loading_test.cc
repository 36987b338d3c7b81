// No probe evicts, wakes or reloads a model, cancels a load, or extends a model's expiry.
#include "probes/canary/model_reader.h"
#include "probes/canary/ollama_status.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes {
namespace canary_loading_test {

using core::Outcome;
using std::chrono::milliseconds;

class CanaryLoading : public CanaryTest {
 protected:
  /// The `engine` probe of the profile llamacpp.
  Node& counters(const std::string& state) {
    options_ = {{"heartbeat", Lines{"llamacpp:n_decode_total"}},
                {"running", Lines{"llamacpp:requests_processing"}},
                {"waiting", Lines{"llamacpp:requests_deferred"}}};
    return node("llamacpp", state, "engine");
  }
};

const std::string kInFiveMinutes = "2100-01-01T00:05:00.1Z";
const std::string kNever = "2319-04-07T16:49:51.264687171Z";

FakeEngine::Response running(const std::string& expires_at, int context = 2048) {
  return {200, R"({"models":[{"name":"tiny:latest","expires_at":")" + expires_at +
                   R"(","context_length":)" + std::to_string(context) + "}]}"};
}

FakeEngine::Response ollama_chat(int load_ms, core::Duration after = {}) {
  return {200,
          R"({"message":{"content":"7 4 1"},"done":true,"load_duration":)" +
              std::to_string(load_ms) + "000000}",
          after};
}

TEST_F(CanaryLoading, ARouterIsAskedForItsLoadedModelWhateverIsDeclared) {
  for (const char* declared : {"", "tiny", "other"}) {
    declared_ = declared;
    Node& router = node("llamacpp", "router");
    EXPECT_TRUE(ends(router, Outcome::Pass));
    EXPECT_EQ(router.last_body()["model"], "tiny");
    EXPECT_EQ(router.take_questions().back(), "POST /v1/chat/completions?autoload=false");
  }
}

TEST_F(CanaryLoading, WhileUsersPileUpEachLoadedModelIsAskedAndOneThatFailsUntilItPasses) {
  Node& router = node("llamacpp", "router");
  const auto loaded = [](const std::string& id) {
    return R"({"id":")" + id + R"(","owned_by":"llamacpp","status":{"value":"loaded"}})";
  };
  router.on("GET /v1/models", {200, R"({"data":[)" + loaded("a") + "," + loaded("b") + "]}"});
  bool broken = true;
  router.on(kChatRoute, [&](const FakeEngine::Request& request) {
    const bool fails = broken && parse_json(request.body)["model"] == "b";
    return fails ? chat_response("!!!!!!!!") : chat_response("7 4 1");
  });
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(ends(router, Outcome::Pass));
  users_[router.name] = {.outcome = Outcome::Crawls};
  EXPECT_TRUE(ends(router, Outcome::Nonsense));
  users_.clear();
  EXPECT_TRUE(ends(router, Outcome::Nonsense));
  broken = false;
  EXPECT_TRUE(ends(router, Outcome::Pass));
}

TEST_F(CanaryLoading, ARouterWithNothingLoadedLoadsItsLastModelOnlyToProveItself) {
  Node& router = node("llamacpp", "router");
  EXPECT_TRUE(ends(router, Outcome::Pass));
  router.replay("llamacpp", "router_idle");
  EXPECT_TRUE(rests(router));
  hints_.must_prove = true;
  router.on(kChatRoute, chat_response("7 4 1"));
  EXPECT_TRUE(ends(router, Outcome::Pass));
  EXPECT_EQ(router.last_body()["model"], "tiny");
  EXPECT_EQ(router.take_questions().front(), kChatStreamRoute);
}

TEST_F(CanaryLoading, ALoadThatNeverEndedIsNotBegunAgainAfterTheRestart) {
  Node& router = node("llamacpp", "router");
  EXPECT_TRUE(ends(router, Outcome::Pass));
  hints_.must_prove = true;
  router.on(kChatRoute, chat_response("7 4 1"));
  const auto asked_while = [&](const std::string& other) {
    const std::string status = R"(","owned_by":"llamacpp","status":{"value":")";
    router.on("GET /v1/models", {200, R"({"data":[{"id":"tiny)" + status + R"(unloaded"}},)" +
                                          R"({"id":"other)" + status + other + R"("}}]})"});
    EXPECT_TRUE(ends(router, Outcome::Pass));
    return router.last_body()["model"].get<std::string>();
  };
  EXPECT_EQ(asked_while("loading"), "other");
  EXPECT_EQ(asked_while("unloaded"), "tiny");
}

TEST_F(CanaryLoading, AModelThatWasEvictedJustNowIsNoFailure) {
  Node& router = node("llamacpp", "router");
  router.on(kChatRoute, {400, R"({"error":{"code":400,"message":"model is not loaded"}})"});
  EXPECT_TRUE(ends(router, Outcome::Nothing, "resting"));
}

TEST_F(CanaryLoading, WithoutAKnownModelANodeCannotProveItself) {
  hints_.must_prove = true;
  EXPECT_TRUE(ends(node("llamacpp", "router_idle"), Outcome::CannotProbe, "`model: {id}`"));
  EXPECT_TRUE(ends(node("ollama", "idle"), Outcome::CannotProbe, "`model: {id}`"));
}

TEST_F(CanaryLoading, AModelThatOllamaServesRemotelyIsNeverAsked) {
  hints_.must_prove = true;
  for (const char* declared : {"big:cloud", "tiny"}) {
    declared_ = declared;
    Node& ollama = node("ollama", "idle");
    ollama.on("POST /api/show", {200, R"({"remote_host":"https://ollama.com:443"})"});
    EXPECT_TRUE(ends(ollama, Outcome::CannotProbe, "remotely")) << declared;
    EXPECT_EQ(ollama.requests.back().line, declared_ == "tiny" ? "POST /api/show" : "GET /api/ps");
  }
  declared_ = "big:cloud";
  Node& ollama = node("ollama", "ready");
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.last_body()["model"], "tiny:latest");
}

TEST_F(CanaryLoading, OllamasRemoteModelsAreReadWhenItsListChanges) {
  Node& ollama = node("ollama", "idle");
  const Target target{.address = {"127.0.0.1", ollama.port()}};
  std::optional<NodeModels> models;
  const auto remote_with_list_of = [&](const std::string& created) {
    const std::string first = R"({"id":"Far:latest","owned_by":"library","created":)" + created;
    ollama.on("GET /v1/models", {200, R"({"data":[)" + first + R"(},{"id":"near:latest"}]})"});
    std::optional<ModelReader> reader;
    models = heard_once<Result<NodeModels>>(loop_, [&](const auto& done) {
               reader.emplace(target, context_, models, false, done);
             }).value();
    return models->remote;
  };
  ollama.on("GET /api/tags", {200, R"({"models":[{"name":"near:latest"},)"
                                   R"({"name":"Far:latest","remote_host":"https://a.example"}]})"});
  const std::set<std::string> far{"far:latest"};
  EXPECT_EQ(remote_with_list_of("1"), far);
  ollama.on("GET /api/tags", {200, R"({"models":[{"name":"Far:latest"}]})"});
  EXPECT_EQ(remote_with_list_of("1"), far);
  EXPECT_TRUE(remote_with_list_of("2").empty());
}

TEST_F(CanaryLoading, AnAliasIsTheDeclaredModel) {
  Node& first = node("llamacpp", "aliases");
  const auto listed = parse_json(first.response_to({"GET /v1/models", ""}).body)["data"][0];
  ASSERT_GT(listed["aliases"].size(), 1U);
  for (const auto& alias : listed["aliases"]) {
    declared_ = alias.get<std::string>();
    EXPECT_TRUE(ends(node("llamacpp", "aliases"), Outcome::Pass)) << declared_;
  }
}

TEST_F(CanaryLoading, ASleepingServerIsWokenOnlyToProveItself) {
  Node& server = node("llamacpp", "ready");
  server.replay("llamacpp", "sleeping");
  EXPECT_TRUE(rests(server));
  hints_.must_prove = true;
  EXPECT_TRUE(ends(server, Outcome::Pass));
}

TEST_F(CanaryLoading, AServerThatHasSleptIsAskedOnlyWhileItHasUsers) {
  Node& server = node("llamacpp", "sleeping");
  EXPECT_TRUE(rests(server));
  server.replay("llamacpp", "ready");
  users_[server.name] = {Outcome::Pass};
  EXPECT_TRUE(ends(server, Outcome::Pass));
  users_[server.name] = {Outcome::Nothing};
  EXPECT_TRUE(rests(server));
}

TEST_F(CanaryLoading, WithoutARequestLogAServerThatSleepsGetsPauses) {
  options_["sleeps"] = true;
  Node& server = node("llamacpp", "ready");
  EXPECT_TRUE(ends(server, Outcome::Pass));
  EXPECT_TRUE(rests(server));
}

TEST_F(CanaryLoading, TheMetricsOfASleepingServerOrAnIdleRouterAreNotRead) {
  EXPECT_TRUE(rests(counters("sleeping")));
  EXPECT_TRUE(rests(counters("router_idle")));
}

TEST_F(CanaryLoading, ARouterTellsTheMetricsOfItsLoadedModel) {
  Node& router = counters("router");
  EXPECT_TRUE(probe(router).readings.contains("heartbeat"));
  EXPECT_EQ(router.take_questions(), Lines{"GET /metrics?model=tiny&autoload=false"});
}

TEST_F(CanaryLoading, AnIdleServerGetsAChanceToSleepUntilUsersCome) {
  Node& server = counters("ready");
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(ends(server, Outcome::Pass));
  EXPECT_TRUE(rests(server));
  users_[server.name] = {Outcome::Pass};
  EXPECT_TRUE(ends(server, Outcome::Pass));
}

TEST_F(CanaryLoading, MetricsThatAreOffNameTheFlag) {
  EXPECT_TRUE(ends(counters("uncounted"), Outcome::Nothing, "start it with --metrics"));
}

TEST_F(CanaryLoading, OllamaIsAskedWithTheContextThatItLoaded) {
  options_["request.path"] = std::string("/v1/completions");  // which takes no options
  Node& ollama = node("ollama", "ready");
  ollama.replay("ollama", "num_ctx");
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.last_body()["model"], "tiny:latest");
  EXPECT_EQ(ollama.last_body()["options"]["num_ctx"], 2048);
  EXPECT_FALSE(ollama.last_body().contains("keep_alive"));
  EXPECT_EQ(ollama.take_questions().back(), "POST /api/generate");
}

TEST_F(CanaryLoading, OllamaIsNotAskedIfItsContextMayBeAnyLargerOne) {
  Node& ollama = node("ollama", "embeddings");
  ollama.on("GET /api/version", {200, R"({"version":"0.24.0"})"});
  EXPECT_TRUE(rests(ollama));
  ollama.on("GET /api/version", {200, R"({"version":"0.30.1"})"});
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
}

TEST_F(CanaryLoading, TheSpecTellsTheOptionsThatOllamaDoesNot) {
  options_ = {{"ollama.num_ctx", std::int64_t{8192}}, {"ollama.num_batch", std::int64_t{64}}};
  Node& ollama = node("ollama", "embeddings");
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.last_body()["options"].dump(), R"({"num_batch":64,"num_ctx":8192})");
}

TEST_F(CanaryLoading, OllamaIsAskedWithItsUsersLoadOptionsUnlessTheSpecHasOthers) {
  options_ = {{"ollama.num_ctx", std::int64_t{8192}}, {"ollama.num_thread", std::int64_t{2}}};
  Node& ollama = node("ollama", "embeddings");
  const auto loaded = nlohmann::json::parse(ollama.response_to({"GET /api/ps"}).body);
  users_[ollama.name].activity.load_options = {
      {stable_hash(loaded.at("models").at(0).at("name").get<std::string>()),
       R"({"num_batch":64,"num_thread":8})"},
      {stable_hash("another"), R"({"num_gpu":0})"}};
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.last_body()["options"].dump(),
            R"({"num_batch":64,"num_ctx":8192,"num_thread":2})");
}

TEST_F(CanaryLoading, OllamasModelIsAskedOnlyWhileItIsInUse) {
  EXPECT_TRUE(rests(node("ollama", "idle")));
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", running(kInFiveMinutes));
  EXPECT_TRUE(rests(ollama));
  int polls = 0;
  ollama.on("GET /api/ps", [&](const auto&) {
    return running(++polls < 3 ? kInFiveMinutes : "2100-01-01T00:05:00.2Z");
  });
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
}

TEST_F(CanaryLoading, OllamaLoadsAModelThatHasServedThereOnceAllItsUsersFail) {
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", {200, R"({"models":[]})"});
  const auto records = std::make_shared<core::WorkRecords>();
  context_.records = records;
  core::ServedWork& work = records->services.join("chat")->nodes.join(ollama.name)->balancer.served;
  const std::uint64_t model = stable_hash("tiny");
  work.ended({.ending = core::Ending::Whole, .speaks = true, .model = model}, io::Loop::now());
  for (std::uint64_t request = 1; request <= 5; ++request) {
    EXPECT_TRUE(rests(ollama));
    work.rescued({.model = model, .identity = request, .status = 500}, io::Loop::now());
  }
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.last_body()["model"], "tiny:latest");
}

TEST_F(CanaryLoading, OllamaIsAskedWhileUsersWaitInVain) {
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", running(kInFiveMinutes));
  users_[ollama.name] = {.outcome = Outcome::NoProgress, .unanswered = 2};
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
}

TEST_F(CanaryLoading, OllamaIsAskedWhileAUsersRequestIsOpenOrAnotherObserverDoubts) {
  Node& ollama = node("ollama", "ready");
  ollama.on("POST /api/chat", ollama_chat(1));  // the recorded response includes a load
  ollama.on("GET /api/ps", running(kInFiveMinutes));
  users_[ollama.name] = {.outcome = Outcome::Nothing, .running = 1};
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  users_.clear();
  EXPECT_TRUE(rests(ollama));
  hints_.in_doubt = true;
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
}

TEST_F(CanaryLoading, OllamaIsAskedWhileItsRunnerShowsARequest) {
  Node& ollama = node("ollama", "ready");
  ollama.on("POST /api/chat", ollama_chat(1));
  ollama.on("GET /api/ps", running(kInFiveMinutes));
  const auto record = context_.memory->join("chat", ollama.name);
  record->seen_running = core::kNever;  // later than the canary's start
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  record->seen_running = io::Loop::now();
  EXPECT_TRUE(rests(ollama)) << "that may have been the previous canary";
}

TEST_F(CanaryLoading, AReloadThatTheCanaryCausedIsNotRepeated) {
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", running(kNever));
  ollama.on("POST /api/chat", ollama_chat(5000));
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.take_questions().size(), 1U);
  EXPECT_TRUE(rests(ollama));
}

TEST_F(CanaryLoading, ReadingTheMetadataOfATrainedModelIsNoReload) {
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", running(kNever));
  ollama.on("POST /api/chat", ollama_chat(400));
  const std::string facts = ollama.response_to({"POST /api/show"}).body;
  ollama.on("POST /api/show", [&](const FakeEngine::Request& request) {
    const bool cached = !request.body.contains("system");
    return FakeEngine::Response{200, facts, milliseconds(cached ? 0 : 100)};
  });
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(ends(ollama, Outcome::Pass));
    EXPECT_EQ(ollama.take_questions().size(), 2U);
  }
}

TEST_F(CanaryLoading, ALoadHasTheStartPeriodAndTheLastOptions) {
  Node& ollama = node("ollama", "ready");
  ollama.on("GET /api/ps", running(kNever, 1000));
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  ollama.on("GET /api/ps", {200, R"({"models":[]})"});
  ollama.on("POST /api/chat", [](const FakeEngine::Request& request) {
    return ollama_chat(1, milliseconds(request.line.ends_with("stream") ? 900 : 0));
  });
  hints_.must_prove = true;
  EXPECT_EQ(probe(ollama, milliseconds(500)).outcome, Outcome::Pass);
  EXPECT_EQ(ollama.last_body()["model"], "tiny:latest");
  EXPECT_EQ(ollama.last_body()["options"]["num_ctx"], 1000);
}

TEST_F(CanaryLoading, ANewModelIsLeftToLoadUnlessItHasRespondedToTheCanary) {
  Node& ollama = node("ollama", "ready");
  ollama.on("POST /api/chat", ollama_chat(1));
  for (const bool loaded_by_canary : {false, true}) {
    ollama.on("GET /api/ps", {200, R"({"models":[]})"});
    hints_.must_prove = loaded_by_canary;
    const Outcome outcome = loaded_by_canary ? Outcome::Pass : Outcome::Nothing;
    EXPECT_TRUE(ends(ollama, outcome));
    ollama.on("GET /api/ps", running(kNever));
    hints_.must_prove = false;
    EXPECT_TRUE(ends(ollama, outcome));
  }
}

TEST_F(CanaryLoading, ATimeoutDoesNotHangUpOnWhatMayBeALoad) {
  Node& ollama = node("ollama", "ready");
  ollama.on("POST /api/chat", {FakeEngine::kSilence});
  EXPECT_EQ(probe(ollama, milliseconds(300)).outcome, Outcome::Timeout);
  EXPECT_EQ(ollama.left_early, 0);
  EXPECT_EQ(probe(ollama, milliseconds(300)).outcome, Outcome::Timeout);
  EXPECT_EQ(ollama.left_early, 1) << "only one request stays open";
  ollama.on("POST /api/chat", ollama_chat(1));
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
}

// Ollama may never free the slot of a stream that is closed while it writes.
TEST_F(CanaryLoading, ALateStreamOfOllamaIsReadToItsEnd) {
  for (const bool another_waits : {false, true}) {
    SCOPED_TRACE(another_waits);
    Node& ollama = node("ollama", "ready");
    if (another_waits) {
      ollama.on("POST /api/chat", {FakeEngine::kSilence});
      EXPECT_EQ(probe(ollama, milliseconds(300)).outcome, Outcome::Timeout);
    }
    ollama.on("POST /api/chat", {.status = 200, .body = "{", .missing = 3});
    EXPECT_EQ(probe(ollama, milliseconds(300)).outcome, Outcome::Timeout);
    ollama.on("POST /api/chat", ollama_chat(1));
    for (int i = 0; i < 3; ++i) {
      EXPECT_TRUE(ends(ollama, Outcome::Pass));
      EXPECT_EQ(ollama.send_missing(), 1);
    }
    EXPECT_TRUE(ends(ollama, Outcome::Pass));
    EXPECT_EQ(ollama.left_early, 0) << "the other one may wait for a load";
  }
}

TEST_F(CanaryLoading, LateStreamsThatNeverEndDoNotPileUp) {
  Node& ollama = node("ollama", "ready");
  ollama.on("POST /api/chat", {.status = 200, .body = "{", .missing = 1});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(probe(ollama, milliseconds(300)).outcome, Outcome::Timeout);
  ollama.on("POST /api/chat", ollama_chat(1));
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.send_missing(), 1);
}

TEST(OllamaTimes, AZoneIsTakenIntoAccount) {
  const auto noon = parse_http_date("Sat, 26 Dec 2026 12:00:00 GMT");
  ASSERT_TRUE(noon.has_value());
  EXPECT_EQ(parse_rfc3339("2026-12-26T12:00:00.5Z"), noon);
  EXPECT_EQ(parse_rfc3339("2026-12-26T20:00:00+08:00"), noon);
  EXPECT_EQ(parse_rfc3339("2026-12-26T06:30:00.123456789-05:30"), noon);
  EXPECT_EQ(parse_rfc3339("2026-12-26T12:00:00"), std::nullopt);
}

}  // namespace canary_loading_test
}  // namespace fettle::probes
