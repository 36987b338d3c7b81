// The probe `engine` against recorded responses of llama-server's /slots.
#include <gtest/gtest.h>

#include <algorithm>

#include "probes/slots/parse_slots.h"
#include "probes/slots/runners.h"
#include "probes/slots/slot_reader.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes::slots_test {

class Slots : public CanaryTest {
 protected:
  Slots() { options_["slots"] = std::string("node"); }
  static auto slot_requests(const Node& one) {
    return std::ranges::count(one.requests, "GET /slots", &FakeEngine::Request::line);
  }
};

TEST_F(Slots, ShowWhetherAStepReadsAPrompt) {
  const Look writing = probe(node("llamacpp_newest", "writing", "engine"));
  EXPECT_EQ(writing.readings, (core::Values{{"heartbeat", 0.0}, {"running", 1.0}}));
  EXPECT_EQ(writing.step.prompt_tokens, 0);
  const Look reading = probe(node("llamacpp_newest", "reading", "engine"));
  EXPECT_EQ(reading.step.prompt_tokens, 2048);
  EXPECT_FALSE(reading.step.may_prepare);
}

TEST_F(Slots, AnUnchangedResponseIsProgressOnlyAtAReleaseThatRespondsBetweenSteps) {
  for (const auto& [engine, moves] : {std::pair("llamacpp", 1.0), {"llamacpp_newest", 0.0}}) {
    Node& one = node(engine, "reading", "engine");
    probe(one);
    EXPECT_EQ(probe(one).readings.at("heartbeat"), core::Value(moves)) << engine;
  }
}

TEST_F(Slots, AreReadOnlyWhileWorkIsKnown) {
  Node& one = node("llamacpp_newest", "ready", "engine");
  one.on("GET /metrics", {501});
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(ends(one, core::Outcome::Pass));
  EXPECT_EQ(slot_requests(one), 1);
  users_[one.name].running = 1;
  probe(one);
  EXPECT_EQ(slot_requests(one), 2);
}

TEST_F(Slots, AreAlwaysReadWhereUsersAreNotSeenAndTheServerNeverSleeps) {
  Node& one = node("llamacpp_newest", "ready", "engine");
  one.on("GET /metrics", {501});
  const auto record = context_.memory->join("chat", one.name);
  record->program = 1;
  for (int i = 0; i < 3; ++i) probe(one);
  EXPECT_EQ(slot_requests(one), 3);
  users_[one.name].outcome = core::Outcome::Nothing;
  probe(one);
  EXPECT_EQ(slot_requests(one), 3) << "a load balancer shows that no user is there";
  users_[one.name] = {};
  record->sleeps = true;
  probe(one);
  EXPECT_EQ(slot_requests(one), 3);
}

TEST_F(Slots, OneRequestWaitsAtAServerThatDoesNotRespond) {
  Node& one = node("llamacpp", "writing", "engine");
  const Look before = probe(one);
  one.on("GET /slots", {FakeEngine::kSilence});
  EXPECT_TRUE(probe(one).step.silent);
  EXPECT_EQ(probe(one).readings, before.readings);
  EXPECT_EQ(slot_requests(one), 2);
}

TEST_F(Slots, StandAtAServerWhoseHangBlocksItsPropertiesToo) {
  Node& one = node("llamacpp_newest", "writing", "engine");
  const Look before = probe(one);
  one.requests.clear();
  one.on("GET /props", {FakeEngine::kSilence});
  EXPECT_TRUE(probe(one).step.silent);
  EXPECT_EQ(probe(one).readings, before.readings);
  EXPECT_EQ(std::ranges::count(one.requests, "GET /props", &FakeEngine::Request::line), 1);
}

TEST_F(Slots, CountAlsoIfTheMetricsDoNotRespond) {
  Node& one = node("llamacpp_newest", "writing", "engine");
  one.on("GET /metrics", {FakeEngine::kSilence});
  EXPECT_TRUE(probe(one).readings.contains("heartbeat"));
}

TEST(ParseSlots, TakesNothingElseForSlots) {
  for (const char* body : {"", "{}", "[]", "[1]", R"([{"is_processing":1}])", "<html>"}) {
    EXPECT_TRUE(parse_slots(body).empty()) << body;
  }
}

TEST(ParseRunner, FindsThePortOfLlamaServerOnly) {
  const auto parse = [](std::string command) {
    std::ranges::replace(command, ' ', '\0');
    return parse_runner(command);
  };
  const auto runner = parse("/usr/lib/ollama/llama-server --port 41234 --mmproj p -b 512 -ub 512");
  ASSERT_TRUE(runner);
  EXPECT_EQ(runner->port, 41234);
  EXPECT_EQ(runner->batch_tokens, 512);
  EXPECT_TRUE(runner->multimodal);
  EXPECT_FALSE(parse("ollama serve"));
  EXPECT_EQ(parse("/bin/llama serve --port 41234").value().port, 41234);
  EXPECT_EQ(parse("/bin/llama serve-child --port 41234").value().port, 41234);
  for (const char* command : {"ollama runner --port 41234", "llama-server --port",
                              "llama-server --port 1 --sleep-idle-seconds 5"}) {
    EXPECT_EQ(parse(command).value().port, 0) << command;
  }
}

}  // namespace fettle::probes::slots_test
