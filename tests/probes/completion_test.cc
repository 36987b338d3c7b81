// Answers as engines write them, whole or in any pieces; written after the engines' public sources.
#include "probes/completion.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "core/detect/engine_reading.h"

namespace fettle::probes {
namespace completion_test {

using core::Outcome;
using std::chrono::milliseconds;

struct Read {
  Completion::Result result;
  core::Values readings;
};

Read read(const std::string& body, int status = 200, std::size_t piece = 1,
          const std::string& question = "") {
  Completion completion;
  int ms = 0;
  for (std::size_t at = 0; at < body.size(); at += piece) {
    EXPECT_TRUE(completion.take(std::string_view(body).substr(at, piece), milliseconds(++ms)));
  }
  Read all{completion.judge(status, question), {}};
  all.readings = completion.readings();
  return all;
}

struct Engine {
  const char* name;
  const char* answer;
  const char* text;
  const char* model;
};

const Engine kEngines[] = {
    {"vllm",
     "data: "
     "{\"id\":\"cmpl-1\",\"object\":\"text_completion\",\"created\":1,\"model\":\"Qwen/Qwen3-32B\","
     "\"choices\":[{\"index\":0,\"text\":\" 7\",\"logprobs\":null,\"finish_reason\":null,"
     "\"stop_reason\":null}],\"usage\":null}\n\n"
     "data: "
     "{\"id\":\"cmpl-1\",\"object\":\"text_completion\",\"created\":1,\"model\":\"Qwen/Qwen3-32B\","
     "\"choices\":[{\"index\":0,\"text\":\" 4\",\"logprobs\":null,\"finish_reason\":\"length\","
     "\"stop_reason\":null}],\"usage\":null}\n\ndata: [DONE]\n\n",
     " 7 4", "Qwen/Qwen3-32B"},
    {"vllm_that_thinks",
     "data: "
     "{\"model\":\"m\",\"choices\":[{\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":"
     "\"\"},"
     "\"finish_reason\":null}]}\n\n"
     "data: {\"model\":\"m\",\"choices\":[{\"index\":0,\"delta\":{\"reasoning_content\":\"Okay\"},"
     "\"finish_reason\":null}]}\n\ndata: [DONE]\n\n",
     "Okay", "m"},
    {"sglang",
     "data: "
     "{\"id\":\"a\",\"object\":\"text_completion\",\"created\":1,\"model\":\"default\",\"choices\":"
     "[{\"index\":0,\"text\":\"7 4 1\",\"logprobs\":null,\"finish_reason\":\"length\","
     "\"matched_stop\":null}],\"usage\":null}\n\ndata: [DONE]\n\n",
     "7 4 1", "default"},
    {"tgi",
     "data: "
     "{\"object\":\"chat.completion.chunk\",\"id\":\"\",\"created\":1,\"model\":\"m\",\"choices\":"
     "[{\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":\"7 4\"},\"logprobs\":null,"
     "\"finish_reason\":null}],\"usage\":null}\r\n\r\ndata: [DONE]\r\n\r\n",
     "7 4", "m"},
    {"tgi_generate_stream",
     "data:{\"index\":1,\"token\":{\"id\":7,\"text\":\" 7\",\"logprob\":-0.1,\"special\":false},"
     "\"generated_text\":null,\"details\":null}\n\n"
     "data:{\"index\":2,\"token\":{\"id\":4,\"text\":\" 4\",\"logprob\":-0.1,\"special\":false},"
     "\"generated_text\":\" 7 4\",\"details\":null}\n\n",
     " 7 4", ""},
    {"ollama",
     "{\"model\":\"qwen3:8b\",\"created_at\":\"2026-01-01T00:00:00Z\",\"response\":\"7\",\"done\":"
     "false}\n"
     "{\"model\":\"qwen3:8b\",\"created_at\":\"2026-01-01T00:00:00Z\",\"response\":\" "
     "4\",\"done\":false}\n"
     "{\"model\":\"qwen3:8b\",\"response\":\"\",\"done\":true,\"done_reason\":\"length\"}\n",
     "7 4", "qwen3:8b"},
    {"llamacpp",
     "data: {\"index\":0,\"content\":\"7\",\"tokens\":[22],\"stop\":false,\"id_slot\":-1}\n\n"
     "data: {\"index\":0,\"content\":\" "
     "4\",\"tokens\":[19],\"stop\":true,\"model\":\"m.gguf\"}\n\n",
     "7 4", "m.gguf"},
    {"triton_generate",
     "{\"model_name\":\"ensemble\",\"model_version\":\"1\",\"text_output\":\"7 4 1\"}", "7 4 1",
     "ensemble"},
    {"kserve",
     "{\n  \"model_name\": \"guess\",\n  \"outputs\": [\n    {\"name\": \"label\", \"datatype\": "
     "\"BYTES\",\n"
     "     \"shape\": [2], \"data\": [\"c\", \"cpp\"]}\n  ]\n}\n",
     "c cpp ", "guess"},
};

TEST(Completion, ReadsWhatEachEngineWritesInPiecesOfAnySize) {
  for (const Engine& engine : kEngines) {
    for (const std::size_t piece : {std::size_t{1}, std::size_t{7}, std::size_t{100'000}}) {
      SCOPED_TRACE(std::string(engine.name) + " by " + std::to_string(piece));
      const Read all = read(engine.answer, 200, piece);
      EXPECT_EQ(all.result.outcome, Outcome::Pass) << all.result.detail;
      EXPECT_EQ(all.readings.at("text"), core::Value(std::string(engine.text)));
      EXPECT_TRUE(all.readings.contains("ttft"));
      if (*engine.model != '\0') {
        EXPECT_EQ(all.readings.at("model"), core::Value(std::string(engine.model)));
      }
    }
  }
}

TEST(Completion, AnErrorWithinAnAnswerThatBeganWellIsAFailure) {
  const Read all = read(
      "data: {\"choices\":[{\"text\":\"7\"}]}\n\n"
      "data: {\"error\":{\"message\":\"EngineCore "
      "died\",\"type\":\"InternalServerError\",\"code\":500}}\n\n"
      "data: [DONE]\n\n");
  EXPECT_EQ(all.result.outcome, Outcome::BadBody);
  EXPECT_EQ(all.result.detail, "an error in its response: EngineCore died");
}

const std::string kTriton = "data: {\"text_output\":\"7\"}\n\n";  // its streams have no last event

TEST(Completion, ErrorsCutsAndTextThatIsNotJsonAreNoTokens) {
  const std::pair<std::string, const char*> kEndings[] = {
      {"event: error\ndata: {\"content\":\"CUDA\",\"message\":\"lost\"}\n\n", "response: lost"},
      {"event: error\r\ndata: out of memory\r\n\r\n", "response: out of memory"},
      {"event: error\n\n", "no reason given"},
      {"data: {\"text_output\":\"4", "not JSON"},
      {"data: Internal Server Error\n\ndata: [DONE]\n\n", "not JSON"},
      {"data: [ERROR]\n\n", "not JSON"},
      {"Traceback (most recent call last):\n", "not JSON"}};
  for (const auto& [ending, detail] : kEndings) {
    const Read all = read(kTriton + ending);
    EXPECT_EQ(all.result.outcome, Outcome::BadBody) << ending;
    EXPECT_TRUE(all.result.detail.contains(detail)) << all.result.detail;
    EXPECT_EQ(all.readings.at("tokens"), core::Value(1.0)) << ending;
  }
  for (const char* cut :
       {"{\"response\":\"7\",\"done\":false}\n", "data: {\"content\":\"7\",\"stop\":false}\n\n",
        "data:{\"token\":{\"text\":\"7\"},\"generated_text\":null}\n\n"}) {
    EXPECT_EQ(read(cut).result.detail, "its response broke off") << cut;
  }
}

TEST(Completion, TokensAreTimedByTheServersCountAndStepsByEvents) {
  const auto readings_with = [](const std::string& count) {
    Completion completion;
    for (const int at : {100, 170, 240})
      completion.take(R"({"choices":[{"text":" a b"}]})"
                      "\n",
                      milliseconds(at));
    completion.take(R"({"choices":[{"finish_reason":"stop"}])" + count + "}\n", milliseconds(900));
    return completion.readings();
  };
  for (const char* count : {R"(,"usage":{"completion_tokens":8})", R"(,"eval_count":8)",
                            R"(,"timings":{"predicted_n":8})"}) {
    const core::Values readings = readings_with(count);
    EXPECT_EQ(readings.at("tpot"), core::Value(core::Duration(milliseconds(20)))) << count;
    EXPECT_EQ(core::step_time_in(readings), milliseconds(70)) << count;
  }
  EXPECT_EQ(core::step_time_in(readings_with("")), milliseconds(70));
  EXPECT_FALSE(readings_with("").contains(core::kTokensPerEvent));
  EXPECT_FALSE(read(R"({"response":"a b","done":true,"eval_count":8})").readings.contains("tpot"));
}

TEST(Completion, PingsAndAServersOwnLastWordAreNoFault) {
  for (const char* more : {": keep alive\n\n", "event: ping\ndata: 2027-01-01 00:00:00\n\n",
                           "id: 1\nretry: 100\ndata:\n\n", "data: [END]\n\n"}) {
    const Read all = read(more + kTriton + more);
    EXPECT_EQ(all.result.outcome, Outcome::Pass) << more << all.result.detail;
    EXPECT_EQ(all.readings.at("tokens"), core::Value(1.0)) << more;
  }
}

TEST(Completion, FullIsNotFaultyAndOurMistakesAreOurs) {
  for (const int status : {429, 503, 529})
    EXPECT_EQ(read("{}", status).result.outcome, Outcome::Full);
  for (const int status : {400, 401, 404, 422, 501}) {
    EXPECT_EQ(read("{}", status).result.outcome, Outcome::CannotProbe) << status;
  }
  const Read unknown = read(
      "{\"object\":\"error\",\"message\":\"The model `x` does not exist.\",\"code\":404}", 404);
  EXPECT_EQ(unknown.result.detail, "status 404: The model `x` does not exist.");
  for (const int status : {424, 500, 502}) {
    EXPECT_EQ(read("{\"detail\":\"boom\"}", status).result.outcome, Outcome::BadStatus);
  }
}

TEST(Completion, NonsenseIsWhatAModelWithBrokenNumbersWrites) {
  const auto says = [](const std::string& text) {
    return read("{\"choices\":[{\"text\":\"" + text + "\",\"finish_reason\":\"length\"}]}")
        .result.outcome;
  };
  EXPECT_EQ(read("{\"object\":\"text_completion\",\"choices\":[{\"text\":\"\",\"finish_reason\":"
                 "\"length\"}],"
                 "\"usage\":{\"completion_tokens\":8}}")
                .result.outcome,
            Outcome::Nonsense);
  EXPECT_EQ(says("\\n\\n\\n\\n\\n\\n\\n\\n"), Outcome::Pass) << "blank, as some models begin";
  EXPECT_EQ(says(""), Outcome::Pass) << "it said that it was done";
  EXPECT_EQ(read("{\"outputs\":[{\"data\":[0.5,null]}]}").result.outcome, Outcome::Nonsense);
}

TEST(Completion, WhatIsNoAnswerIsAFailure) {
  for (const char* body : {"", "<html>", "[]", "{}", "data: 1\n\n", "{\"choices\":", "\xff\xfe",
                           "{\"choices\":[{\"text\":\"\xff\"}]}"}) {
    EXPECT_EQ(read(body).result.outcome, Outcome::BadBody) << body;
  }
  for (const char* part : {"{}", "{\"content\":\"7\"}"}) {
    EXPECT_EQ(
        read("data: {\"choices\":[{\"delta\":" + std::string(part) + "}]}\n\n").result.outcome,
        Outcome::BadBody)
        << "it broke off";
  }
  EXPECT_EQ(read("{\"choices\":[{\"text\":\"\",\"finish_reason\":\"abort\"}]}").result.outcome,
            Outcome::BadBody);
}

TEST(Completion, TheQuestionBeforeTheAnswerIsNoPartOfIt) {
  const std::string answer = "{\"text_output\":\"Say 7 4 1!!!!!!!!\"}";
  EXPECT_EQ(read(answer, 200, 1, "Say 7 4 1").readings.at("text"),
            core::Value(std::string("!!!!!!!!")));
}

TEST(Completion, TakesAMebibyteAndNoMore) {
  Completion completion;
  const std::string part(Completion::kBytesMax / 4, 'x');
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(completion.take(part, {}));
  EXPECT_FALSE(completion.take("x", {}));
}

TEST(Completion, AnythingMayCome) {
  Rng rng(3);
  const std::string deep(200'000, '[');
  EXPECT_EQ(read(deep, 200, 4096).result.outcome, Outcome::BadBody);
  for (int round = 0; round < 3000; ++round) {
    const Engine& engine = kEngines[rng.between(0, std::size(kEngines) - 1)];
    std::string body = engine.answer;
    for (std::uint64_t i = rng.between(1, 8); i > 0; --i) {
      const std::size_t at = rng.between(0, body.size() - 1);
      if (rng.chance(50)) {
        body[at] = static_cast<char>(rng.between(0, 255));
      } else {
        body.erase(at, rng.between(1, 20));
      }
      if (body.empty()) break;
    }
    const Read all = read(body, 200, rng.between(1, 200));
    for (const auto& [name, value] : all.readings) {
      const auto* text = std::get_if<std::string>(&value);
      EXPECT_TRUE(text == nullptr || text->size() <= Completion::kTextMax);
    }
  }
}

}  // namespace completion_test
}  // namespace fettle::probes
