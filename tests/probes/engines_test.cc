// The shipped profiles against the answers of their engines: engines/NAME/STATE.http. Those of
// llama.cpp, Ollama and vLLM are recorded from the real programs (docs/dev/testing.md). The others
// are written down after the engines' public sources, each with the file and version that it
// follows.
// Another engine is a folder and a line of kEngines.
#include <gtest/gtest.h>

#include "probes/registry.h"
#include "spec/parse.h"
#include "tests/probes/canary_fixture.h"
#include "tests/probes/fake_engine.h"
#include "tests/support/heard_once.h"

namespace fettle::probes::engines_test {
namespace {

using core::Outcome;

struct Engine {
  std::string name;
  std::string model;       // as the node names it; empty: it has no canary
  std::string revision{};  // that it tells; empty: it tells none
  core::Values counters;   // that `progress` reads of a ready server; empty: it has none
  std::map<std::string, Outcome> health;  // by state: what `live` sees
  bool turns_away = true;                 // it refuses requests when it is full
  std::string text = " 7 4 1";            // that the canary gets
};

constexpr const char* kTinyModelsText = " The keeper climbs his narrow stairs before dawn";

const std::vector<Engine> kEngines{
    {.name = "generic", .health = {{"loading", Outcome::BadStatus}}},
    {.name = "vllm",
     .model = "tiny",
     .counters = {{"heartbeat", 32.0}, {"running", 0.0}, {"waiting", 0.0}, {"kv", 0.0}},
     .health = {{"dead", Outcome::BadStatus},
                {"hung", Outcome::Pass},
                {"hung_idle", Outcome::Pass},
                {"sleeping", Outcome::Pass},
                {"api_key", Outcome::Pass},
                {"paused", Outcome::Pass}},
     .text = "hi there! how can i help you"},
    {.name = "sglang",
     .model = "Qwen/Qwen3-32B",
     .revision = "step-400",
     .counters = {{"heartbeat", 9500.0}, {"kv", 0.25}},
     .health = {{"loading", Outcome::BadStatus}, {"paused", Outcome::Timeout}}},
    {.name = "tgi",
     .model = "Qwen/Qwen3-32B",
     .revision = "9216db5781bf21249d130ec9da846c4624c16137",
     .counters = {{"heartbeat", 912.0}, {"running", 3.0}, {"waiting", 2.0}},
     .health = {{"dead", Outcome::BadStatus}}},
    {.name = "llamacpp",
     .model = "tiny",
     .counters = {{"heartbeat", 32.0}, {"running", 0.0}, {"waiting", 0.0}},
     .health = {{"loading", Outcome::BadStatus}},
     .turns_away = false,
     .text = kTinyModelsText},
    {.name = "triton", .model = "ensemble", .counters = {{"heartbeat", 1766300812.0}}},
    {.name = "ollama", .model = "tiny", .text = kTinyModelsText},
};

class Engines : public ::testing::Test {
 protected:
  /// One look of the service's probe at a server in this state.
  Look look(const Engine& engine, const std::string& probe, const std::string& state = "ready",
            const std::string& model = "", const std::string& stream = "") {
    FakeEngine server(loop_);
    server.replay(engine.name, "ready");
    if (state != "ready") server.replay(engine.name, state);
    return look_at(server.port(), engine, probe, model, stream);
  }

  Look look_at(std::uint16_t port, const Engine& engine, const std::string& probe,
               const std::string& model = "", const std::string& stream = "") {
    constexpr std::chrono::seconds kTimeout(1);
    const core::ServiceSpec service = service_of(engine, model.empty() ? engine.model : model);
    const auto found = std::ranges::find(service.probes, probe, &core::ProbeSpec::name);
    if (found == service.probes.end()) {
      ADD_FAILURE() << "there is no probe " << probe;
      return {};
    }
    core::ProbeSpec spec = *found;
    if (!stream.empty()) spec.options["request.stream"] = stream;
    spec.options.erase("port");  // of the counters: this server has one for all
    auto one = make(spec, {"chat-a", {"127.0.0.1", port}, service.model, service.access}, context_);
    EXPECT_TRUE(one.has_value());
    return heard_once<Look>(loop_, [&](auto done) { (*one)->look(kTimeout, done); });
  }

  /// As the daemon reads it.
  static core::ServiceSpec service_of(const Engine& engine, const std::string& model) {
    const std::string revision =
        engine.revision.empty() ? "" : ", revision: '" + engine.revision + "'";
    const std::string named = model.empty() ? "" : ", model: {id: '" + model + "'" + revision + "}";
    const spec::Parsed parsed = spec::parse(
        {{"a.yaml", "version: 1\nservices: [{name: chat, engine: " + engine.name + named +
                        ", nodes: [{name: chat-a, address: '127.0.0.1:1'}]}]\n"}},
        spec::Strictness::Apply);
    for (const auto& wrong : parsed.diagnostics) ADD_FAILURE() << to_string(wrong);
    return parsed.spec ? parsed.spec->services.front() : core::ServiceSpec{};
  }

  io::Loop loop_;
  io::Resolver resolver_{loop_};
  ProbeContext context_{loop_, resolver_};
};

TEST_F(Engines, AReadyServerPassesAllThatItsProfileAsks) {
  for (const Engine& engine : kEngines) {
    for (const core::ProbeSpec& probe : service_of(engine, engine.model).probes) {
      SCOPED_TRACE(engine.name + ", " + probe.name);
      const Look seen = look(engine, probe.name);
      // Ollama's runners show only on its host (slots_test.cc).
      const bool unseen = core::text_option(probe.options, "slots") == "runners";
      EXPECT_EQ(seen.outcome, unseen ? Outcome::Nothing : Outcome::Pass) << seen.detail;
      if (probe.kind == "engine") {
        EXPECT_EQ(seen.readings, engine.counters);
      }
      if (probe.kind == "inference") {
        EXPECT_EQ(seen.readings.at("text"), core::Value(engine.text));
      }
    }
  }
}

/// No canary is sent before it passes (tests/probes/scheduler_test.cc).
TEST_F(Engines, AServerThatLoadsFailsAtItsHealthPathAndHasTimeToStart) {
  for (const Engine& engine : kEngines) {
    SCOPED_TRACE(engine.name);
    const auto loading = engine.health.find("loading");
    const Look seen = loading != engine.health.end() ? look(engine, "live", "loading")
                                                     : look_at(/*port=*/1, engine, "live");
    EXPECT_EQ(seen.outcome, loading != engine.health.end() ? loading->second : Outcome::Refused);
    EXPECT_GT(core::start_period_of(service_of(engine, engine.model)), std::chrono::seconds(0));
  }
}

TEST_F(Engines, TheHealthPathTellsADeadEngineAndMayBeGreenWhileItIsPaused) {
  for (const Engine& engine : kEngines) {
    for (const auto& [state, outcome] : engine.health) {
      SCOPED_TRACE(engine.name + ", " + state);
      EXPECT_EQ(look(engine, "live", state).outcome, outcome);
    }
  }
}

TEST_F(Engines, ACanaryOfAPausedEngineWaitsForItsAnswer) {
  for (const Engine& engine : kEngines) {
    if (!engine.health.contains("paused")) continue;
    SCOPED_TRACE(engine.name);
    EXPECT_EQ(look(engine, "canary", "paused").outcome, Outcome::Timeout);
  }
}

TEST_F(Engines, AnotherModelIsFound) {
  for (const Engine& engine : kEngines) {
    if (engine.model.empty()) continue;
    SCOPED_TRACE(engine.name);
    const Look seen = look(engine, "canary", "ready", "another");
    EXPECT_EQ(seen.outcome, Outcome::WrongModel) << seen.detail;
  }
}

TEST_F(Engines, AnotherRevisionIsFound) {
  for (Engine engine : kEngines) {
    if (engine.revision.empty()) continue;
    SCOPED_TRACE(engine.name);
    engine.revision = "another";
    EXPECT_EQ(look(engine, "canary").outcome, Outcome::WrongModel);
  }
}

TEST_F(Engines, AnErrorInTheMiddleOfAnAnswerIsAFailure) {
  for (const Engine& engine : kEngines) {
    if (engine.model.empty()) continue;
    SCOPED_TRACE(engine.name);
    const Look seen = look(engine, "canary", "breaks");
    EXPECT_EQ(seen.outcome, Outcome::BadBody) << seen.detail;
  }
}

TEST_F(Engines, AServerThatTurnsRequestsAwayIsFullHoweverTheyAreAsked) {
  for (const Engine& engine : kEngines) {
    if (engine.model.empty() || !engine.turns_away) continue;
    for (const char* stream : {"", "false"}) {
      SCOPED_TRACE(engine.name + ", stream: " + stream);
      const Look seen = look(engine, "canary", "full", "", stream);
      EXPECT_EQ(seen.outcome, Outcome::Full) << seen.detail;
    }
  }
}

TEST_F(Engines, WithItsCountersSwitchedOffThereIsNothingToSee) {
  for (const Engine& engine : kEngines) {
    if (engine.counters.empty()) continue;
    SCOPED_TRACE(engine.name);
    EXPECT_EQ(look(engine, "progress", "uncounted").outcome, Outcome::Nothing);
  }
}

TEST_F(Engines, LlamaCppCountsTheRequestsThatRunAndThoseThatWait) {
  const auto llamacpp = std::ranges::find(kEngines, "llamacpp", &Engine::name);
  const Look seen = look(*llamacpp, "progress", "busy");
  EXPECT_EQ(seen.readings.at("running"), core::Value(3.0));
  EXPECT_EQ(seen.readings.at("waiting"), core::Value(2.0));
}

TEST_F(Engines, ACanaryAddedByHandHasTheTimingsOfALanguageModel) {
  const auto canary = [](const std::string& keys) {
    const spec::Parsed parsed = spec::parse(
        {{"a.yaml",
          "version: 1\nservices: [{name: chat, engine: generic, probes: [{name: canary, "
          "kind: inference" +
              keys + "}], nodes: [{name: a, address: '127.0.0.1:1'}]}]\n"}},
        spec::Strictness::Apply);
    const core::ProbeSpec probe = parsed.spec.value().services.front().probes.back();
    return std::tuple(probe.interval, probe.timeout, probe.fall, probe.rise);
  };
  using std::chrono::seconds;
  EXPECT_EQ(canary(""), std::tuple(seconds(30), seconds(60), 2U, 1U));
  EXPECT_EQ(canary(", timeout: 3s, fall: 4"), std::tuple(seconds(30), seconds(3), 4U, 1U));
}

class Vllm : public Engines {
 protected:
  Look at(const std::string& state, const std::string& probe, const std::string& model = "") {
    return look(*std::ranges::find(kEngines, "vllm", &Engine::name), probe, state, model);
  }
};

/// The capture also has the memory under its old name, gpu_cache_usage_perc.
TEST_F(Vllm, CountsTheRequestsThatRunAndWaitAndItsMemoryOnce) {
  constexpr double kBlocks = 545;
  const core::Values seen = at("busy", "progress").readings;
  EXPECT_EQ(seen.at("running"), core::Value(3.0));
  EXPECT_EQ(seen.at("waiting"), core::Value(2.0));
  EXPECT_NEAR(std::get<double>(seen.at("kv")), 4 / kBlocks, 1e-9);
}

TEST_F(Vllm, TheCountersOfSeveralEnginesAreAddedUp) {
  const core::Values sums{
      {"heartbeat", 4123.0}, {"running", 3.0}, {"waiting", 2.0}, {"kv", 0.25}, {"asleep", 0.0}};
  EXPECT_EQ(at("newer", "progress").readings, sums);
}

/// It sets its gauges only when a step has ended. In both captures four more requests wait.
TEST_F(Vllm, ItsGaugesMissTheRequestsThatComeDuringAHang) {
  for (const auto& [state, running] : {std::pair{"hung", 1.0}, std::pair{"hung_idle", 0.0}}) {
    SCOPED_TRACE(state);
    const core::Values seen = at(state, "progress").readings;
    EXPECT_EQ(seen.at("running"), core::Value(running));
    EXPECT_EQ(seen.at("waiting"), core::Value(0.0));
    EXPECT_EQ(at(state, "canary").outcome, Outcome::Timeout);
  }
}

TEST_F(Vllm, ItsSleepShowsInItsMetricsOrAtItsOwnPath) {
  EXPECT_EQ(at("paused", "progress").readings.at("asleep"), core::Value(1.0));
  EXPECT_EQ(at("sleeping", "progress").readings.at("asleep"), core::Value(1.0));
}

class VllmProgress : public CanaryTest {
 protected:
  Node& vllm() {
    options_["heartbeat"] = Lines{"vllm:iteration_tokens_total_count"};
    options_["kv"] = Lines{"vllm:kv_cache_usage_perc"};
    options_["asleep"] = Lines{R"(vllm:engine_sleep_state{sleep_state="discard_all"})"};
    return node("vllm", "ready", "engine");
  }
};

TEST_F(VllmProgress, AnOldReleaseHasItsMemoryUnderAnotherName) {
  Node& one = vllm();
  one.on("GET /metrics", {200, "vllm:gpu_cache_usage_perc 0.5\n"});
  EXPECT_EQ(probe(one).readings, (core::Values{{"kv", 0.5}}));
}

TEST_F(VllmProgress, SleepAtLevelZeroShowsOnlyAsNotAwake) {
  Node& one = vllm();
  one.on("GET /metrics", {200,
                          "vllm:engine_sleep_state{sleep_state=\"awake\"} 0\n"
                          "vllm:engine_sleep_state{sleep_state=\"discard_all\"} 0\n"});
  EXPECT_EQ(probe(one).readings, (core::Values{{"asleep", 1.0}}));
}

TEST_F(VllmProgress, APauseIsSleepUntilTheServerSaysOtherwise) {
  Node& one = vllm();
  one.on("GET /is_paused", {200, R"({"is_paused":true})"});
  EXPECT_TRUE(probe(one).readings.contains("asleep"));
  one.on("GET /is_paused", {FakeEngine::kSilence});
  const Look unanswered = probe(one);
  EXPECT_TRUE(unanswered.readings.contains("asleep") && unanswered.readings.contains("heartbeat"));
  one.on("GET /is_paused", {200, R"({"is_paused":false})"});
  EXPECT_FALSE(probe(one).readings.contains("asleep"));
}

TEST_F(VllmProgress, AServerWithoutThosePathsIsAskedAgainOnlyAfterARestart) {
  Node& one = vllm();
  probe(one);
  probe(one);
  EXPECT_EQ(one.requests.size(), 4U);
  context_.memory->interrupt("chat", one.name);
  probe(one);
  EXPECT_EQ(one.requests.size(), 7U);
}

TEST_F(VllmProgress, TheSizesOfItsPromptsOutlastARestart) {
  Node& one = vllm();
  const auto record = context_.memory->join("chat", one.name);
  probe(one);
  EXPECT_EQ(record->prompt_tokens, 20) << "the longest were between 20 and 50";
  one.on("GET /metrics", {200, "vllm:request_prompt_tokens_bucket{le=\"+Inf\"} 0\n"});
  probe(one);
  EXPECT_EQ(record->prompt_tokens, 20);
}

TEST_F(Vllm, ADeadEngineFailsTheCanary) {
  EXPECT_EQ(at("dead", "canary").outcome, Outcome::BadStatus);
}

TEST_F(Vllm, WithoutItsKeyOnlyTheCanaryIsInconclusive) {
  const Look canary = at("api_key", "canary");
  EXPECT_EQ(canary.outcome, Outcome::CannotProbe);
  EXPECT_TRUE(canary.detail.contains("set `auth`")) << canary.detail;
  EXPECT_EQ(at("api_key", "progress").outcome, Outcome::Pass);
}

TEST_F(Vllm, EachOfItsNamesIsItsModel) {
  for (const char* name : {"tiny", "assistant"}) {
    const Look seen = at("aliases", "canary", name);
    EXPECT_EQ(seen.outcome, Outcome::Pass) << name << ": " << seen.detail;
  }
}

using VllmCanary = CanaryTest;

TEST_F(VllmCanary, TheFirstChunkHasOnlyTheRoleAndIsNoToken) {
  options_["request.stream"] = std::string("true");
  const Look seen = probe(node("vllm", "ready"));
  EXPECT_EQ(seen.readings.at("tokens"), core::Value(8.0));
  EXPECT_EQ(seen.readings.at("text"), core::Value(std::string("hi there! how can i help you")));
}

TEST_F(VllmCanary, AnEmbeddingServerRefusesTextWithStatus200AndGetsEmbeddingsFromThenOn) {
  Node& embedder = node("vllm", "embeddings");
  EXPECT_EQ(probe(embedder).readings.at("dimensions"), core::Value(576.0));
  EXPECT_EQ(embedder.take_questions().front(), kChatStreamRoute);
  EXPECT_TRUE(ends(embedder, Outcome::Pass));
  EXPECT_EQ(embedder.take_questions(), Lines{"POST /v1/embeddings"});
}

TEST_F(VllmCanary, AnEngineThatDiesInAStreamIsAFailureAlthoughItBlamesTheRequest) {
  Node& vllm = node("vllm", "ready");
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
  vllm.replay("vllm", "breaks");
  EXPECT_TRUE(ends(vllm, Outcome::BadBody, "EngineCore encountered an issue"));
}

TEST_F(VllmCanary, TokensWithoutTextRevealNanInTheWeights) {
  Node& vllm = node("vllm", "ready");
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(ends(vllm, Outcome::Pass));
  vllm.replay("vllm", "nan");
  EXPECT_TRUE(ends(vllm, Outcome::BadBody, "no text"));
}

TEST_F(VllmCanary, ItsLogProbabilitiesAreReadOfCompletionsAndOfChat) {
  options_["depth.tokens_per_hour"] = std::int64_t{0};
  context_.agreement = [](const std::string&) { return core::AgreementHints{.enabled = true}; };
  for (const char* kind : {"completions", "chat"}) {
    SCOPED_TRACE(kind);
    options_["request.kind"] = std::string(kind);
    Node& vllm = node("vllm", "ready");
    vllm.replay("vllm", "logprobs");
    const core::ModelOutput first = probe(vllm).agreement.result.value().outputs.at(0);
    ASSERT_EQ(first.tokens.size(), 3U);
    for (const core::TokenChoice& token : first.tokens) EXPECT_EQ(token.candidates.size(), 5U);
  }
}

}  // namespace
}  // namespace fettle::probes::engines_test
