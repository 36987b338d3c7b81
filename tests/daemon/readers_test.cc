// Reads on a voter, by its own clients and by agents. The agent lb1 may write, gpu9 may only read.
#include "daemon/voter/readers.h"

#include <gtest/gtest.h>

#include <thread>

#include "api/questions.h"
#include "daemon/agent/last_read.h"
#include "tests/api/example_state.h"

namespace fettle::daemon::readers_test {
namespace {

using api::Question;
using std::chrono::milliseconds;

core::State with_secrets() {
  core::State state = api::example_state();
  state.spec.sources[0].text = "# SECRET\n";
  state.spec.receivers[0].options["url"] = std::string("http://SECRET/hook");
  state.revisions = {{.number = 3, .by = "SECRET", .spec = encode_tagged(state.spec, state.level)}};
  state.incidents.at(IncidentId{17}).evidence["log"] = "SECRET";
  state.leases["vip"] = {.holder = "SECRET", .duration = std::chrono::hours(1)};
  state.kv.values["key"] = {"SECRET", 1};
  state.clients["SECRET"] = {};
  return state;
}

class Reads : public testing::Test {
 protected:
  Reads() { load(); }
  void load() { ASSERT_TRUE(engine.load(encode(state))); }

  Readers::Asks asks() {
    return {.do_read = [](bool, const auto& ready) { ready(Status{}); },
            .status = [] { return api::example_snapshot().group; },
            .stale_ms =
                [this] {
                  std::this_thread::sleep_for(cost);
                  return std::int64_t{0};
                },
            .term_at = [](Index) { return Term{99}; },
            .send =
                [this](const std::string&, const wire::Frame& frame) {
                  sent.push_back(std::get<wire::StateRead>(frame));
                  loop.stop();
                },
            .may_write = [](const std::string& agent) { return agent == "lb1"; }};
  }
  void ask(const std::string& agent, const Question& question) {
    readers.agent_reads(agent, {.question = api::to_bytes(question)});
  }
  /// The answer, or the words of the error.
  std::string read(const std::string& agent, const Question& question) {
    sent.clear();
    ask(agent, question);
    while (sent.empty()) loop.run();
    return sent[0].bytes + sent[0].text;
  }

  core::State state = with_secrets();
  core::Engine engine;
  milliseconds cost{0};  // of one read
  std::vector<wire::StateRead> sent;
  io::Loop loop;
  Readers readers{loop, loop, engine, "gpu1", asks()};
};

TEST_F(Reads, AnAgentWithoutRightsGetsNoSecretWhateverItAsks) {
  std::vector<Question> questions{{.wants = Question::Wants::Spec},
                                  {.wants = Question::Wants::Needs}};
  for (const char* path :
       {"/v1/spec", "/v1/spec/3", "/v1/spec/history", "/v1/leases", "/v1/incidents/17"}) {
    questions.push_back({.path = path, .whole = true});
  }
  for (const Question& question : questions) {
    EXPECT_TRUE(read("lb1", question).contains("SECRET")) << question.path;
    EXPECT_FALSE(read("gpu9", question).contains("SECRET")) << question.path;
  }
  EXPECT_EQ(read("gpu9", {.path = "/v1/kv/key"}), "no such path");
  EXPECT_EQ(read("gpu9", {.path = "/v1/snapshot"}), "no such path");
}

TEST_F(Reads, AnAgentWithoutRightsGetsNoPartOfTheSpec) {
  EXPECT_EQ(read("gpu9", {.wants = Question::Wants::Spec}),
            "this agent may only read: ask a voter");
}

TEST_F(Reads, TheCopyForStatusHoldsNoStoreNoFileAndNoOtherSecret) {
  EXPECT_FALSE(encode(api::copy_of(state, api::StateParts::Nodes)).contains("SECRET"));
}

TEST_F(Reads, ACopyGivesTheSameViewAsTheWholeState) {
  api::Reading whole{.snapshot = api::example_snapshot(), .secrets = true};
  whole.snapshot.state = std::make_shared<core::State>(state);
  for (const std::string kind : {"status", "members", "services", "nodes", "incidents", "runs",
                                 "spec", "spec/3", "leases", "rollouts", "doctor", "discovery"}) {
    const Question question{.path = "/v1/" + kind};
    api::Reading part = whole;
    part.snapshot.state =
        std::make_shared<core::State>(api::copy_of(state, api::parts_for(question).value()));
    EXPECT_EQ(api::render(question, part).value().bytes,
              api::render(question, whole).value().bytes);
  }
}

struct FieldCounter {
  std::uint32_t level = 0;
  std::size_t count = 0;
  void operator()(const auto&... field) { count += sizeof...(field); }
};

TEST_F(Reads, NoFieldOfTheStateIsOverlooked) {
  FieldCounter counter;
  state.level = core::kEngineLevel;
  fields(counter, state);
  EXPECT_EQ(counter.count, 63U) << "If a view reads the new field, add it to api/state_parts.cc.";
}

TEST_F(Reads, OneNodeIsRenderedAtOnceAndAllNodesOffTheLoop) {
  ask("gpu9", {.path = "/v1/nodes/chat-a"});
  ask("gpu9", {.path = "/v1/nodes"});
  ASSERT_EQ(sent.size(), 1U);
  while (sent.size() < 2) loop.run();
  EXPECT_TRUE(sent[1].bytes.starts_with(R"({"nodes":[)"));
}

TEST_F(Reads, ReadersShareACopyUntilTheNextEntry) {
  read("gpu9", {.path = "/v1/status"});
  state.nodes.at("chat-a").reason = "a new reason";
  load();
  EXPECT_FALSE(read("lb1", {.path = "/v1/nodes"}).contains("a new reason"));
  ++state.applied.value;
  load();
  EXPECT_TRUE(read("lb1", {.path = "/v1/nodes"}).contains("a new reason"));
}

TEST_F(Reads, FencesShowTheirTerms) {
  for (const char* path : {"/v1/runs", "/v1/runs/5", "/v1/nodes/chat-a/why"}) {
    EXPECT_TRUE(read("gpu9", {.path = path}).contains(R"("term":99)")) << path;
  }
}

TEST_F(Reads, AnAgentSeesItsOwnNameRoundTripsAndLooks) {
  EXPECT_TRUE(read("gpu9", {.path = "/v1/nodes/chat-a"}).contains(R"("seen_from":"gpu9")"));
  const std::string members = read("gpu9", {.path = "/v1/members", .rtt_ms = {{"gpu1", 7.5}}});
  EXPECT_TRUE(members.contains(R"("rtt_ms":7.5)"));
  EXPECT_FALSE(api::as_read_last({.path = "/v1/members"}, members, "gpu9").contains("7.5"));
  Question doctor{.path = "/v1/doctor"};
  doctor.misses["chat-a"] = {{.probe = "queue", .detail = "not there: waiting"}};
  EXPECT_TRUE(read("gpu9", doctor).contains("not there: waiting"));
}

TEST_F(Reads, AfterACostlyReadOthersWaitAndTooManyAreRefused) {
  cost = milliseconds(100);
  read("lb1", {.path = "/v1/silences"});
  cost = {};
  for (std::size_t i = 0; i < Readers::kAgentOpenMax; ++i) ask("gpu9", {.path = "/v1/silences"});
  EXPECT_EQ(sent.size(), 1U);
  EXPECT_EQ(read("gpu9", {.path = "/v1/silences"}), "too many reads wait");
  while (sent.size() <= Readers::kAgentOpenMax) loop.run();
  EXPECT_TRUE(sent.back().ok);
}

TEST(LastRead, AnAnswerAgesAndTheOldestMakesRoom) {
  LastRead last;
  const core::Time start;
  const api::Rendered half{std::string(LastRead::kBytesMax / 2, 'x'), 5};
  last.keep("old", half, start);
  last.keep("new", half, start + milliseconds(1));
  EXPECT_FALSE(last.find("old", start));
  EXPECT_EQ(last.find("new", start + milliseconds(11)).value().stale_ms, 15);
}

}  // namespace
}  // namespace fettle::daemon::readers_test
