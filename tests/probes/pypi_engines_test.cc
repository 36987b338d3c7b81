// The shipped profiles against what tests/engines/pypi/record.js has recorded from Triton, SGLang
// and the newest vLLM.
#include <gtest/gtest.h>

#include "probes/registry.h"
#include "spec/parse.h"
#include "tests/probes/fake_engine.h"
#include "tests/support/heard_once.h"

namespace fettle::probes::pypi_engines_test {
namespace {

using core::Outcome;

struct Recorded {
  const char* profile;
  const char* folder;
  const char* ready = "ready";
};
constexpr Recorded kTriton{.profile = "triton", .folder = "triton_python"};
constexpr Recorded kSglang{.profile = "sglang", .folder = "sglang", .ready = "ready_cpu"};
constexpr Recorded kVllm{.profile = "vllm", .folder = "vllm_newest"};

class PypiEngines : public ::testing::Test {
 protected:
  /// One run of the profile's probe. What `state` does not record is as in `ready`.
  Look at(const Recorded& engine, const std::string& state, const std::string& probe) {
    FakeEngine server(loop_);
    server.replay(engine.folder, engine.ready);
    if (state != "ready") server.replay(engine.folder, state);
    const std::string text = std::string("version: 1\nservices: [{name: chat, engine: ") +
                             engine.profile + ", model: " + model_ +
                             ", nodes: [{name: a, address: '127.0.0.1:1'}]}]\n";
    const core::ServiceSpec service =
        spec::parse({{"a.yaml", text}}, spec::Strictness::Apply).spec.value().services.front();
    const auto found = std::ranges::find(service.probes, probe, &core::ProbeSpec::name);
    core::ProbeSpec spec = service.probes.at(std::size_t(found - service.probes.begin()));
    spec.options.erase("port");  // of the counters: this server has one for all
    const Target target{
        .node = "a", .address = {"127.0.0.1", server.port()}, .model = service.model};
    const auto one = make(spec, target, context_).value();
    return heard_once<Look>(loop_, [&](auto done) { one->look(std::chrono::seconds(1), done); });
  }

  void declare(std::string model) { model_ = std::move(model); }

 private:
  std::string model_ = "{id: tiny}";
  io::Loop loop_;
  io::Resolver resolver_{loop_};
  ProbeContext context_{loop_, resolver_};
};

TEST_F(PypiEngines, AReadyServerIsLiveAndItsCanaryReadsTheText) {
  for (const auto& [engine, text] :
       {std::pair{kTriton, "I'm excited"}, std::pair{kSglang, "hi there!"},
        std::pair{kVllm, "hi there!"}}) {
    SCOPED_TRACE(engine.folder);
    EXPECT_EQ(at(engine, "ready", "live").outcome, Outcome::Pass);
    const Look canary = at(engine, "ready", "canary");
    ASSERT_EQ(canary.outcome, Outcome::Pass) << canary.detail;
    EXPECT_TRUE(std::get<std::string>(canary.readings.at("text")).contains(text));
  }
}

TEST_F(PypiEngines, AnotherModelIsFound) {
  declare("{id: another}");
  for (const Recorded& engine : {kTriton, kSglang, kVllm}) {
    EXPECT_EQ(at(engine, "ready", "canary").outcome, Outcome::WrongModel) << engine.folder;
  }
}

TEST_F(PypiEngines, AServerWithAFullQueueIsLiveAndFull) {
  for (const Recorded& engine : {kTriton, kSglang, kVllm}) {
    SCOPED_TRACE(engine.folder);
    EXPECT_EQ(at(engine, "full", "live").outcome, Outcome::Pass);
    EXPECT_EQ(at(engine, "full", "canary").outcome, Outcome::Full);
  }
}

TEST_F(PypiEngines, TritonsPythonBackendCountsNoSteps) {
  EXPECT_EQ(at(kTriton, "ready", "progress").outcome, Outcome::Nothing);
}

TEST_F(PypiEngines, OnlyTheCanaryReportsThatTheProcessOfATritonModelHasDied) {
  EXPECT_EQ(at(kTriton, "dead", "live").outcome, Outcome::Pass);
  const Look canary = at(kTriton, "dead", "canary");
  EXPECT_NE(canary.outcome, Outcome::Pass);
  EXPECT_TRUE(canary.detail.contains("is not healthy")) << canary.detail;
}

TEST_F(PypiEngines, SglangFailsAtItsHealthPathWhileItWarmsUpOrIsPaused) {
  EXPECT_EQ(at(kSglang, "loading", "live").outcome, Outcome::BadStatus);
  EXPECT_EQ(at(kSglang, "paused", "live").outcome, Outcome::Timeout);
  EXPECT_EQ(at(kSglang, "paused", "canary").outcome, Outcome::Timeout);
}

TEST_F(PypiEngines, SglangsHeartbeatAndMemoryMoveWithinAResponse) {
  const core::Values before = at(kSglang, "ready", "progress").readings;
  const core::Values during = at(kSglang, "busy", "progress").readings;
  for (const char* name : {"heartbeat", "kv"}) {
    EXPECT_GT(std::get<double>(during.at(name)), std::get<double>(before.at(name))) << name;
  }
}

TEST_F(PypiEngines, SglangTellsItsRevision) {
  declare("{id: tiny, revision: step-400}");
  EXPECT_EQ(at(kSglang, "ready", "canary").outcome, Outcome::Pass);
  declare("{id: tiny, revision: step-500}");
  EXPECT_EQ(at(kSglang, "ready", "canary").outcome, Outcome::WrongModel);
}

TEST_F(PypiEngines, VllmHasEverySeriesOfItsProfile) {
  const core::Values idle{
      {"heartbeat", 32.0}, {"running", 0.0}, {"waiting", 0.0}, {"kv", 0.0}, {"asleep", 0.0}};
  EXPECT_EQ(at(kVllm, "ready", "progress").readings, idle);
  const core::Values full = at(kVllm, "full", "progress").readings;
  EXPECT_EQ(full.at("running"), core::Value(2.0));
  EXPECT_EQ(full.at("waiting"), core::Value(3.0));
  EXPECT_GT(std::get<double>(full.at("kv")), 0.0);
}

TEST_F(PypiEngines, VllmIsLiveInItsSleepAndSaysThatItSleeps) {
  EXPECT_EQ(at(kVllm, "sleeping", "live").outcome, Outcome::Pass);
  EXPECT_EQ(at(kVllm, "sleeping", "progress").readings.at("asleep"), core::Value(1.0));
}

TEST_F(PypiEngines, OnlyTheCanaryShowsAHangThatBeganWhileVllmWasIdle) {
  EXPECT_EQ(at(kVllm, "hung_idle", "live").outcome, Outcome::Pass);
  const core::Values seen = at(kVllm, "hung_idle", "progress").readings;
  EXPECT_EQ(seen.at("running"), core::Value(0.0));
  EXPECT_EQ(seen.at("waiting"), core::Value(0.0));
  EXPECT_EQ(at(kVllm, "hung_idle", "canary").outcome, Outcome::Timeout);
}

TEST_F(PypiEngines, VllmWithADeadEngineBreaksItsStreamsAndFailsAtItsHealthPath) {
  EXPECT_EQ(at(kVllm, "dead", "canary").outcome, Outcome::BadBody);
  EXPECT_EQ(at(kVllm, "dead", "live").outcome, Outcome::BadStatus);
}

}  // namespace
}  // namespace fettle::probes::pypi_engines_test
