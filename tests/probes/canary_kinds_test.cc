// The canary asks what users ask, and finds that out by itself where nobody tells it.
#include "probes/canary/canary_request.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes {
namespace canary_kinds_test {

using core::Outcome;
using core::RequestKind;
using CanaryKinds = CanaryTest;

const FakeEngine::Response kServerError{500, R"({"error":{"message":"the parser failed"}})"};

TEST_F(CanaryKinds, ItChatsWithTheBaseModelByDefault) {
  Node& vllm = node("vllm", "ready");
  vllm.on("GET /v1/models", {200, R"({"data":[{"id":"sql","parent":"base"},{"id":"base"}]})"});
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
  EXPECT_EQ(vllm.last_body()["model"], "base");
  EXPECT_EQ(vllm.take_questions(), (Lines{kChatStreamRoute, kChatRoute}));
}

TEST_F(CanaryKinds, AStreamAsksForItsCountOfTokensOnceItHasPassedWithoutOne) {
  const auto asks = [this](Node& one) {
    one.requests.clear();
    EXPECT_TRUE(ends(one, Outcome::Pass));
    return std::ranges::count_if(one.requests, [](const FakeEngine::Request& request) {
      return request.body.contains("stream_options");
    });
  };
  for (const char* engine : {"vllm", "sglang", "tgi", "llamacpp"}) {
    Node& one = node(engine, "ready");
    one.name = engine;
    EXPECT_EQ(asks(one), 0) << engine;
    for (int i = 0; i < 2; ++i) EXPECT_EQ(asks(one), one.name == "llamacpp" ? 0 : 1) << engine;
    nodes_.clear();
  }
  for (const int status : {400, 422, 500}) {
    Node& strict = node("vllm", "ready");
    strict.on(kChatRoute, [status](const FakeEngine::Request& request) {
      return request.body.contains("stream_options") ? FakeEngine::Response{status, "unknown key"}
                                                     : chat_response("7 4 1", 0);
    });
    for (const int expected : {0, 1, 0, 0}) EXPECT_EQ(asks(strict), expected) << status;
  }
}

TEST_F(CanaryKinds, TheUsersKindComesBeforeTheDefaultAndTheSpecBeforeBoth) {
  hints_.kind = RequestKind::Completions;
  Node& by_users = node("vllm", "ready");
  EXPECT_TRUE(ends(by_users, Outcome::Pass));
  EXPECT_EQ(by_users.take_questions().back(), "POST /v1/completions");
  options_["request.kind"] = std::string("chat");
  Node& by_spec = node("vllm", "ready");
  EXPECT_TRUE(ends(by_spec, Outcome::Pass));
  EXPECT_EQ(by_spec.take_questions().back(), kChatRoute);
}

TEST_F(CanaryKinds, AStoredPathKeepsItsMeaning) {
  hints_.kind = RequestKind::Chat;
  options_["request.path"] = std::string("/v1/completions");
  Node& vllm = node("vllm", "ready");
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
  EXPECT_EQ(vllm.take_questions(), (Lines{"POST /v1/completions stream", "POST /v1/completions"}));
}

TEST_F(CanaryKinds, AModelWithoutAChatTemplateIsAskedForCompletionsFromThenOn) {
  for (const int status : {400, 200}) {
    Node& base = node("vllm", "ready");
    base.on("GET /v1/models", {200, R"({"data":[{"id":")" + base.name + R"("}]})"});
    base.on(kChatRoute, {status, R"({"object":"error","message":"no template","code":400})"});
    EXPECT_TRUE(ends(base, Outcome::Pass));
    EXPECT_EQ(base.take_questions().front(), kChatStreamRoute);
    EXPECT_TRUE(ends(base, Outcome::Pass));
    EXPECT_EQ(base.take_questions().front(), "POST /v1/completions stream");
  }
}

TEST_F(CanaryKinds, LlamaCppThatEmbedsGetsNoRequestForText) {
  Node& embedder = node("llamacpp", "embeddings");
  EXPECT_EQ(probe(embedder).readings.at("dimensions"), core::Value(256.0));
  EXPECT_EQ(embedder.take_questions(), (Lines{"POST /v1/rerank", "POST /v1/embeddings"}));
  EXPECT_TRUE(ends(embedder, Outcome::Pass));
  EXPECT_EQ(embedder.take_questions(), Lines{"POST /v1/embeddings"});
}

TEST_F(CanaryKinds, LlamaCppThatReranksIsAskedNothingElse) {
  Node& reranker = node("llamacpp", "rerank");
  EXPECT_TRUE(ends(reranker, Outcome::Pass));
  EXPECT_EQ(reranker.take_questions(), Lines{"POST /v1/rerank"});
}

TEST_F(CanaryKinds, OllamaTellsThatAModelEmbeds) {
  hints_.kind = RequestKind::Chat;  // for its other models
  options_["ollama.num_ctx"] = std::int64_t{4096};
  Node& ollama = node("ollama", "embeddings");
  EXPECT_TRUE(ends(ollama, Outcome::Pass));
  EXPECT_EQ(ollama.take_questions(), Lines{"POST /api/embed"});
}

TEST_F(CanaryKinds, AKindThatCrashedOneNodeIsTriedLastAtAll) {
  Node& first = node("vllm", "ready");
  Node& second = node("vllm", "ready");
  first.on(kChatRoute, {FakeEngine::kHangUp});
  second.on("POST /v1/embeddings", {200, R"({"data":[{"embedding":[0.1,0.2]}]})"});
  EXPECT_TRUE(ends(first, Outcome::Reset));
  EXPECT_TRUE(ends(second, Outcome::Pass));
  EXPECT_EQ(second.take_questions(), Lines{"POST /v1/embeddings"});
}

TEST_F(CanaryKinds, AnErrorAtAKindThatPassedThereIsNotHiddenByAnother) {
  Node& vllm = node("vllm", "ready");
  EXPECT_TRUE(ends(vllm, Outcome::Pass));
  vllm.on(kChatRoute, kServerError);
  EXPECT_TRUE(ends(vllm, Outcome::BadStatus, "the parser failed"));
}

TEST_F(CanaryKinds, AnErrorAtTheUsersKindIsAFailureFromTheStart) {
  hints_.kind = RequestKind::Chat;
  Node& vllm = node("vllm", "ready");
  vllm.on(kChatRoute, kServerError);
  EXPECT_TRUE(ends(vllm, Outcome::BadStatus));
}

TEST_F(CanaryKinds, AnErrorAtAKindThatAPeerPassesIsAFailure) {
  Node& sick = node("vllm", "ready");
  sick.on(kChatRoute, kServerError);
  EXPECT_TRUE(ends(sick, Outcome::Pass)) << "by completions: nobody has passed a chat yet";
  EXPECT_TRUE(ends(node("vllm", "ready"), Outcome::Pass));
  EXPECT_TRUE(ends(sick, Outcome::BadStatus));
}

TEST_F(CanaryKinds, ARefusalNamesItsCauseAndTheNextStep) {
  EXPECT_TRUE(ends(node("llamacpp", "api_key"), Outcome::CannotProbe, "set `auth`"));
  EXPECT_TRUE(ends(node("generic", "ready"), Outcome::CannotProbe, "set `request.path`"));
  options_["request.path"] = std::string("/v1/completions");
  EXPECT_TRUE(ends(node("llamacpp", "embeddings"), Outcome::CannotProbe,
                   "it writes no text: set `request.kind`"));
  options_ = {{"request.kind", std::string("rerank")}};
  EXPECT_TRUE(ends(node("llamacpp", "ready"), Outcome::CannotProbe, "not take rerank requests"));
}

TEST_F(CanaryKinds, AStoppedCanarySendsNothing) {
  hints_.stopped = true;
  Node& vllm = node("vllm", "ready");
  EXPECT_TRUE(ends(vllm, Outcome::CannotProbe, "stays off until the spec changes"));
  EXPECT_TRUE(vllm.requests.empty());
}

TEST(CanaryRequest, TgiTakesInputsAndTritonATextInput) {
  Question question{.kind = RequestKind::Completions, .path = "/generate", .prompt = "hi"};
  question.max_tokens = 8;
  EXPECT_EQ(request_body(question), R"({"inputs":"hi","parameters":{"max_new_tokens":8}})");
  question.path = "/v2/models/m/generate";
  EXPECT_EQ(request_body(question), R"({"max_tokens":8,"temperature":0.0,"text_input":"hi"})");
}

TEST(CanaryRequest, ANameThatIsNoUtf8StillMakesJson) {
  const Question question{
      .kind = RequestKind::Embeddings, .path = "/v1/embeddings", .model = "\xff"};
  EXPECT_EQ(parse_json(request_body(question))["model"], "\xef\xbf\xbd");
}

}  // namespace canary_kinds_test
}  // namespace fettle::probes
