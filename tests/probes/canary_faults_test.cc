// Faults behind status 200, a missing model, and responses that only look like faults.
#include "probes/canary/vectors.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes {
namespace canary_faults_test {

using core::Outcome;
using CanaryFaults = CanaryTest;

FakeEngine::Response embedding(const std::string& numbers) {
  return {200, R"({"data":[{"embedding":)" + numbers + "}]}"};
}

FakeEngine::Response only_model(const std::string& id) {
  return {200, R"({"data":[{"id":")" + id + R"(","owned_by":"vllm"}]})"};
}

TEST_F(CanaryFaults, AnErrorOrNothingUnderStatus200IsABadBody) {
  for (const char* body : {"", "data: [DONE]\n\n", R"({"error":{"message":"dead","code":500}})",
                           "data: {\"error\":\"dead\"}\n\ndata: [DONE]\n\n",
                           "error: {\"code\":500,\"message\":\"dead\"}\n\n"}) {
    Node& vllm = node("vllm", "ready");
    vllm.on(kChatRoute, {200, body});
    EXPECT_TRUE(ends(vllm, Outcome::BadBody)) << body;
  }
}

TEST_F(CanaryFaults, ABrokenStreamAtAnOwnPathIsToldFromARefusal) {
  options_["request.path"] = std::string("/generate");
  const auto is_broken = [&](const std::string& body) {
    Node& own = node("vllm", "ready");
    own.on("POST /generate", {200, body});
    const Look seen = probe(own);
    EXPECT_NE(seen.outcome, Outcome::Pass) << body;
    return seen.broken_stream;
  };
  for (const char* body :
       {"data: {\"error\":{\"message\":\"CUDA error\",\"code\":500}}\n\ndata: [DONE]\n\n",
        "{\"response\":\"7\",\"done\":false}\n", "data: seven\n\ndata: [DONE]\n\n"}) {
    EXPECT_TRUE(is_broken(body)) << body;
  }
  for (const char* body :
       {"data: {\"error\":{\"message\":\"no such field\",\"code\":400}}\n\n",
        "data:{\"error\":\"Input validation error: no inputs\",\"error_type\":\"validation\"}\n\n",
        R"({"error":"Unexpected endpoint"})", "data: {\"piece\":\"7\"}\n\n", "seven\nfour\n"}) {
    EXPECT_FALSE(is_broken(body)) << body;
  }
}

TEST_F(CanaryFaults, AnErrorUnderStatus200BlamesNoQuestionThatHasPassed) {
  Node& vllm = node("vllm", "ready");
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
  vllm.on(kChatRoute, {200, R"(data: {"error":{"message":"engine dead","code":400}})"});
  EXPECT_TRUE(ends(vllm, Outcome::BadBody, "engine dead"));
}

TEST_F(CanaryFaults, AServerThatDiesOfTheQuestionIsToldFromOneThatWasDead) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, [&](const FakeEngine::Request&) {
    vllm.stop_listening();
    return FakeEngine::Response{FakeEngine::kHangUp};
  });
  EXPECT_TRUE(ends(vllm, Outcome::Reset));
  EXPECT_TRUE(ends(vllm, Outcome::Refused));
}

TEST_F(CanaryFaults, NoTextIsAFaultOnlyOfAModelThatUsuallyWritesSome) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, chat_response(""));
  EXPECT_TRUE(ends(vllm, Outcome::Pass)) << "the server may hide its reasoning";
  vllm.on(kChatRoute, chat_response("7 4 1"));
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(ends(vllm, Outcome::Pass));
  vllm.on(kChatRoute, chat_response(""));
  EXPECT_TRUE(ends(vllm, Outcome::BadBody, "no text"));
}

TEST_F(CanaryFaults, ALoopThatBeginsAtTheEndOfTheResponseIsFound) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, [](const FakeEngine::Request& request) {
    const bool first = request.body.find("7 4 1") != std::string::npos;
    return chat_response("Sure, here is the list of of" + std::string(first ? "" : " of of of of"));
  });
  EXPECT_TRUE(ends(vllm, Outcome::Nonsense));
}

TEST_F(CanaryFaults, ALoopInTwoResponsesIsNonsense) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, chat_response(" Sure!!!!!!!"));
  EXPECT_TRUE(ends(vllm, Outcome::Nonsense, "it repeats itself"));
  EXPECT_EQ(vllm.last_body()["max_tokens"], 32);
  Node& llamacpp = node("llamacpp", "ready");
  llamacpp.replay("llamacpp", "nan");
  EXPECT_TRUE(ends(llamacpp, Outcome::Nonsense));
}

TEST_F(CanaryFaults, ALoopThatTheServerAbortsIsStillNonsense) {
  const auto ends_after = [&](const std::string& token, Outcome outcome) {
    Node& vllm = node("vllm", "ready");
    vllm.on(kChatRoute, [&](const FakeEngine::Request& request) {
      if (request.body.contains("7 4 1")) return chat_response("!!!!!!!!");
      std::string events;
      for (int i = 0; i < 31; ++i) {
        events += R"(data: {"choices":[{"delta":{"content":")";
        events += token.empty() ? " " + std::to_string(i) : token;
        events += "\"}}]}\n\n";
      }
      return FakeEngine::Response{200, events};
    });
    return ends(vllm, outcome);
  };
  EXPECT_TRUE(ends_after("!", Outcome::Nonsense));
  EXPECT_TRUE(ends_after("", Outcome::BadBody));
}

TEST_F(CanaryFaults, ALoopThatTheSecondQuestionDoesNotConfirmPasses) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, [](const FakeEngine::Request& request) {
    const bool first = request.body.find("7 4 1") != std::string::npos;
    return chat_response(first ? "1 1 1 1 1 1 1 1" : "White houses stand above the harbour.");
  });
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
}

TEST_F(CanaryFaults, ALoopWhoseSecondResponseIsTooSlowDoesNotPass) {
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, [](const FakeEngine::Request& request) {
    if (request.body.find("7 4 1") != std::string::npos) return chat_response("!!!!!!!!");
    std::string events;
    for (int i = 0; i < 8; ++i)
      events += "data: {\"choices\":[{\"delta\":{\"content\":\"!\"}}]}\n\n";
    return FakeEngine::Response{200, events, std::chrono::milliseconds(1100), 1};
  });
  EXPECT_TRUE(ends(vllm, Outcome::Full, "it may repeat itself"));
}

TEST_F(CanaryFaults, AClassifiersLabelsMayBeAlike) {
  options_["request.path"] = std::string("/infer");
  Node& server = node("generic", "ready");
  server.on("POST /infer", {200, R"({"outputs":[{"data":["O","O","O","O","O","O","O"]}]})"});
  EXPECT_TRUE(ends(server, Outcome::Pass));
}

TEST_F(CanaryFaults, AModelThatThinksWritesText) {
  Node& llamacpp = node("llamacpp", "ready");
  llamacpp.replay("llamacpp", "reasoning");
  EXPECT_NE(probe(llamacpp).readings.at("text"), core::Value(std::string()));
  Node& ollama = node("ollama", "reasoning");
  EXPECT_NE(probe(ollama).readings.at("text"), core::Value(std::string()));
  options_["request.path"] = std::string("/v1/completions");
  Node& behind_a_proxy = node("ollama", "reasoning");
  behind_a_proxy.on("GET /api/ps", {404});
  EXPECT_TRUE(ends(behind_a_proxy, Outcome::Pass));
}

TEST_F(CanaryFaults, AnEmbeddingOfBrokenWeightsIsNonsense) {
  EXPECT_TRUE(ends(node("llamacpp", "embeddings_nan"), Outcome::Nonsense));
}

TEST(Vectors, AnEmbeddingNeedsNumbersThatAreNotAllZero) {
  for (const char* numbers :
       {"[]", "null", "[0.1,null]", "[0,0.0,-0.0]", "[NaN,1]", "[-Infinity]", "[\"NaN\"]"}) {
    EXPECT_EQ(judge_embedding(embedding(numbers).body).outcome, Outcome::Nonsense) << numbers;
  }
  for (const char* body : {R"({"embeddings":[[0,1]]})", R"({"embedding":[0,1]})", "[[0,1]]",
                           R"([{"index":0,"embedding":[[0,1]]}])"}) {
    EXPECT_EQ(judge_embedding(body).values.size(), 2U) << body;
  }
  for (const char* body : {"", "{}", "<html>", R"({"data":7})"}) {
    EXPECT_EQ(judge_embedding(body).outcome, Outcome::BadBody) << body;
  }
}

TEST(Vectors, ARankingNeedsScoresThatAreNotAllZero) {
  for (const char* results : {"[]", R"([{"relevance_score":null}])", R"([{"index":0}])",
                              R"([{"score":0},{"score":0}])", R"([{"score":NaN}])"}) {
    const std::string body = std::string(R"({"results":)") + results + "}";
    EXPECT_EQ(judge_ranking(body).outcome, Outcome::Nonsense) << results;
  }
  EXPECT_EQ(judge_ranking(R"([{"score":-7.5},{"score":0}])").outcome, Outcome::Pass);
}

TEST_F(CanaryFaults, AnEmbeddingOfANewLengthIsNonsenseUntilThePeersHaveItToo) {
  Node& one = node("llamacpp", "embeddings");
  Node& other = node("llamacpp", "embeddings");
  EXPECT_TRUE(ends(one, Outcome::Pass));
  EXPECT_TRUE(ends(other, Outcome::Pass));
  one.on("POST /v1/embeddings", embedding("[0.1,0.2]"));
  EXPECT_TRUE(ends(one, Outcome::Nonsense, "has 2 numbers, and had 256"));
  other.on("POST /v1/embeddings", embedding("[0.1,0.2]"));
  EXPECT_TRUE(ends(other, Outcome::Pass));
  EXPECT_TRUE(ends(one, Outcome::Pass));
}

TEST_F(CanaryFaults, CorruptedRequestsAreNonsenseIfTheyRecurAtOneNodeAlone) {
  Node& one = node("vllm", "ready");
  Node& other = node("vllm", "ready");
  const auto counts = [&](Node& at, std::initializer_list<int> values) {
    const core::ProbeSpec spec{.kind = "engine",
                               .options = {{"kv", Lines{"vllm:kv_cache_usage_perc"}}}};
    const Target target{.node = at.name, .address = {"127.0.0.1", at.port()}, .service = "chat"};
    const auto reader = make(spec, target, context_).value();
    for (const int value : values) {
      at.on("GET /metrics", {200, "vllm:kv_cache_usage_perc 0\nvllm:corrupted_requests_total " +
                                      std::to_string(value) + "\n"});
      heard_once<Look>(loop_, [&](auto done) { reader->look(std::chrono::seconds(2), done); });
    }
  };
  counts(other, {7});
  counts(one, {5, 9, 10});
  EXPECT_TRUE(ends(one, Outcome::Pass));
  counts(one, {11});
  EXPECT_TRUE(ends(one, Outcome::Nonsense, "NaN"));
  counts(one, {0});
  EXPECT_TRUE(ends(one, Outcome::Pass)) << "it has restarted";
  counts(one, {1, 2, 3});
  counts(other, {8});
  EXPECT_TRUE(ends(one, Outcome::Pass));
}

TEST_F(CanaryFaults, AnEmptyListIsAMissingModelWhereThereShouldBeOne) {
  Node& empty = node("ollama", "empty");
  EXPECT_TRUE(ends(empty, Outcome::CannotProbe, "it lists no model"));
  EXPECT_EQ(probe(empty).cause.obstacle, core::Obstacle::NoModel);
  Node& peer = node("ollama", "ready");
  EXPECT_TRUE(ends(peer, Outcome::Pass));
  EXPECT_TRUE(ends(empty, Outcome::WrongModel));
  peer.replay("ollama", "empty");
  EXPECT_TRUE(ends(peer, Outcome::WrongModel)) << "it had one";
  declared_ = "tiny";
  EXPECT_TRUE(ends(node("ollama", "empty"), Outcome::WrongModel));
}

TEST_F(CanaryFaults, AnOllamaWithoutTheModelThatAllPeersHaveLoadedLacksIt) {
  Node& lacking = node("ollama", "idle");
  lacking.on("GET /v1/models", {200, R"({"data":[{"id":"other:latest","owned_by":"library"}]})"});
  EXPECT_TRUE(ends(node("ollama", "ready"), Outcome::Pass));
  EXPECT_TRUE(rests(lacking)) << "one peer proves nothing";
  EXPECT_TRUE(ends(node("ollama", "ready"), Outcome::Pass));
  EXPECT_TRUE(ends(lacking, Outcome::WrongModel, "it lacks tiny:latest"));
}

TEST_F(CanaryFaults, AnotherModelThanThePeersIsAFaultOnlyIfUsersAreNotServed) {
  Node& updated = node("vllm", "ready");
  updated.on("GET /v1/models", only_model("newer"));
  Node& peer = node("vllm", "ready");
  EXPECT_TRUE(ends(peer, Outcome::Pass));
  EXPECT_TRUE(ends(node("vllm", "ready"), Outcome::Pass));
  users_ = {{peer.name, {Outcome::Pass}}, {updated.name, {Outcome::Pass}}};
  EXPECT_TRUE(ends(updated, Outcome::Pass));
  users_[updated.name] = {Outcome::Nothing};
  EXPECT_TRUE(ends(updated, Outcome::WrongModel));
  hints_.must_prove = true;
  EXPECT_TRUE(ends(updated, Outcome::WrongModel)) << "also once it is out of traffic";
}

TEST_F(CanaryFaults, DuringARenameANodeMayServeEitherNameAndNoThird) {
  declared_ = "newer";
  previous_ = "older";
  Node& one = node("vllm", "ready");
  for (const char* name : {"older", "newer", "older"}) {
    one.on("GET /v1/models", only_model(name));
    EXPECT_TRUE(ends(one, Outcome::Pass)) << name;
  }
  one.on("GET /v1/models", only_model("other"));
  EXPECT_TRUE(ends(one, Outcome::WrongModel));
  previous_ = "tiny";
  EXPECT_TRUE(ends(node("ollama", "ready"), Outcome::Pass));
}

TEST_F(CanaryFaults, AnyResponseAtAnyStepGivesOneOutcome) {
  std::string huge = R"({"data":[{"embedding":[1)";
  while (huge.size() < std::size_t{2} << 20U) huge += ",0.123456789";
  // NOLINTBEGIN(bugprone-suspicious-missing-comma): long texts take two lines
  const Lines bodies{std::string(500'000, '[') + std::string(500'000, ']'),
                     huge,
                     "\xff\xfe",
                     "null",
                     "[7]",
                     R"({"data":[7,{"id":[]},{"id":"tiny","aliases":7,"parent":{},)"
                     R"("status":{"value":"loaded","args":[{}]}}]})",
                     R"({"models":[7,{"name":"tiny","expires_at":"99999-99-99T",)"
                     R"("context_length":1e300}],"version":7})",
                     R"({"capabilities":[[]],"model_info":7,"is_sleeping":"yes",)"
                     R"("load_duration":18446744073709551615,"message":7})"};
  // NOLINTEND(bugprone-suspicious-missing-comma)
  const std::vector<std::tuple<const char*, const char*, const char*>> steps{
      {"llamacpp", "router", "GET /v1/models"},
      {"llamacpp", "ready", "GET /props"},
      {"llamacpp", "embeddings", "POST /v1/embeddings"},
      {"llamacpp", "rerank", "POST /v1/rerank"},
      {"ollama", "ready", "GET /api/ps"},
      {"ollama", "ready", "POST /api/show"},
      {"ollama", "ready", "POST /api/chat"},
      {"ollama", "embeddings", "GET /api/version"}};
  for (const auto& [engine, state, line] : steps) {
    for (const std::string& body : bodies) {
      SCOPED_TRACE(std::string(line) + ": " + body.substr(0, 40));
      nodes_.clear();
      Node& server = node(engine, state);
      server.on(line, {200, body});
      EXPECT_NE(probe(server).outcome, Outcome::Timeout);
    }
  }
}

}  // namespace canary_faults_test
}  // namespace fettle::probes
