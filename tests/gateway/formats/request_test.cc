// Paths, and what is read of a request.
#include "gateway/formats/request.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace fettle::gateway {
namespace {

RequestFacts facts_of_json(std::string_view body, Api api = Api::Chat) {
  return read_request(api, "application/json", body);
}

TEST(LoadOptions, AreOnlyTheNumbersAndFlagsThatMakeOllamaReload) {
  const auto of = [](const std::string& options) {
    const std::string body = R"({"options":)" + options + R"(,"model":"m"})";
    const RequestFacts facts = facts_of_json(body, Api::OllamaChat);
    EXPECT_EQ(facts.model, "m");
    return facts.load_options.value_or("none");
  };
  EXPECT_EQ(of(R"({"num_batch": 64,"seed":1,"use_mmap":false,"num_gpu":"a text"})"),
            R"({"num_batch":64,"use_mmap":false})");
  for (const char* other : {R"({"num_ctx":8192})", "{}", "null", "[1]"})
    EXPECT_EQ(of(other), "none") << other;
}

TEST(Routes, OnlyInferenceIsRepeated) {
  EXPECT_EQ(route_of("POST", "/v1/chat/completions").api, Api::Chat);
  for (const char* path : {"/api/chat", "/v1/audio/transcriptions", "/embed", "/completion",
                           "/v2/models/a.b/versions/1/infer"}) {
    EXPECT_EQ(route_of("POST", path).is, Route::Is::Inference) << path;
    EXPECT_EQ(route_of("OPTIONS", path).is, Route::Is::Other) << path;
    EXPECT_EQ(route_of("PUT", path).is, Route::Is::Closed) << path;
  }
  EXPECT_EQ(route_of("GET", "/v1/models").is, Route::Is::ModelList);
  EXPECT_EQ(route_of("GET", "/api/tags").is, Route::Is::ModelList);
  for (const char* path : {"/v1/models/org/a:7b", "/v1/models/org%2Fa", "/version"}) {
    EXPECT_EQ(route_of("GET", path).is, Route::Is::Other) << path;
  }
  const Route cancel = route_of("POST", "/v1/responses/resp_1/cancel");
  EXPECT_EQ(cancel.is, Route::Is::Other);
  EXPECT_EQ(cancel.stored_id, "resp_1");
}

TEST(Routes, NoSpellingReachesTheControlsOfAServer) {
  for (const char* path : {"/sleep",
                           "/api/delete",
                           "/api/pull",
                           "/metrics",
                           "/slots",
                           "/models/load",
                           "/v1/load_lora_adapter",
                           "/v2/repository/models/a/unload",
                           "/v2/models/stats",
                           "/v2/models/a/trace/setting",
                           "/v1/models/../../metrics",
                           "/v1/models/%2e%2e/x",
                           "/v1/models/..%2F..%2fmetrics",
                           "/v1/models/a%252F",
                           "/v1/models/..;/x",
                           "/v1/models/a\\b",
                           "/v1/models//a",
                           "/v1/models/",
                           "/v1/responses/..",
                           "/v2/models/../infer",
                           "//v1/completions",
                           "/v1/completions/",
                           "/V1/completions",
                           ""}) {
    for (const char* method : {"GET", "HEAD", "POST", "DELETE", "OPTIONS"}) {
      EXPECT_EQ(route_of(method, path).is, Route::Is::Closed) << method << " " << path;
    }
  }
}

TEST(RequestFacts, TheModelIsTheOneThatTheEngineReads) {
  EXPECT_EQ(facts_of_json(R"({"x":{"model":"a"},"model":"b","mod\u0065l":"c\/d"})").model, "c/d");
  EXPECT_EQ(facts_of_json(R"({"model":"a","messages":[{"content":"cut o)").model, "a");
  for (const char* body : {"", "[]", R"({"model":7})", R"({"model":"cut o)"}) {
    EXPECT_EQ(facts_of_json(body).model, "") << body;
  }
  EXPECT_EQ(facts_of_json("{\"x\":" + std::string(1'000'000, '[')).model, "");
  const std::string form =
      "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"model\"\r\n\r\n"
      " name=\"model\"\r\n\r\nno\r\n"
      "--b\r\nContent-Disposition: form-data; name=\"model\"\r\n\r\nwhisper\r\n--b--\r\n";
  EXPECT_EQ(read_request(Api::Other, "multipart/form-data; boundary=\"b\"", form).model, "whisper");
}

TEST(RequestFacts, APromptIsKnownInEachFormOfItsMessages) {
  const auto of = [](const std::string& more) {
    return facts_of_json(R"({"messages":[{"role":"system","content":"Be brief"},)" + more + "]}")
        .prompt.prefixes.at(1)
        .hash;
  };
  const std::uint64_t first = of(R"({"role":"user","content":"A"})");
  EXPECT_EQ(of(R"({"content": "A", "role": "user"},{"role":"assistant"},{"role":"user"})"), first);
  EXPECT_EQ(of(R"({"role":"user","content":[{"text":"A","cache_control":{}}]})"), first);
  EXPECT_NE(of(R"({"role":"user","content":"B"})"), first);
  EXPECT_TRUE(facts_of_json(R"({"input":"A"})", Api::Other).prompt.prefixes.empty());
}

TEST(RequestFacts, APromptHasFewPrefixesAndAPictureCountsAsAShortText) {
  std::string body = R"({"messages":[)";
  for (int i = 0; i < 20'000; ++i) body += R"({"role":"user","content":"A"},)";
  body += R"({"content":[{"image_url":")" + std::string(1'000'000, 'x') + R"("}]}]})";
  const Prompt prompt = facts_of_json(body).prompt;
  EXPECT_LT(prompt.prefixes.size(), 500U);
  EXPECT_EQ(prompt.bytes, 60'000U + 4096);
}

TEST(RequestFacts, StateAtAServerIsFound) {
  EXPECT_EQ(facts_of_json(R"({"previous_response_id":"r"})", Api::Responses).stored_id, "r");
  for (const char* body : {R"({"previous_response_id":"r"})", R"({"background":true})",
                           R"({"conversation":"c"})", R"({"input":[{"type":"item_reference"}]})"}) {
    EXPECT_TRUE(facts_of_json(body, Api::Responses).stateful) << body;
  }
  EXPECT_TRUE(facts_of_json(R"({"parameters":{"sequence_id":4}})", Api::Other).stateful);
  EXPECT_FALSE(facts_of_json(R"({"previous_response_id":null,"background":"opaque"})").stateful);
  EXPECT_EQ(stored_id_in(R"({"id":"resp_1","output":[{"id":"msg_)"), "resp_1");
}

TEST(ErrorBodies, HaveTheFormOfTheirApi) {
  const auto of = [](Api api) { return nlohmann::json::parse(error_body(api, 404, "c", "$\"")); };
  EXPECT_EQ(of(Api::Chat)["error"]["code"], "c");
  EXPECT_EQ(of(Api::Chat)["error"]["message"], "$\"");
  EXPECT_EQ(of(Api::Messages)["error"]["type"], "not_found_error");
  EXPECT_EQ(of(Api::OllamaChat)["error"], "$\"");
}

}  // namespace
}  // namespace fettle::gateway
