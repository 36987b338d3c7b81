// The proof against engines with each known habit and fault.
#include "gateway/formats/proof.h"

#include <gtest/gtest.h>

#include "gateway/formats/method.h"
#include "tests/gateway/formats/streams.h"

namespace fettle::gateway::streams {
namespace {

/// Its model always writes `tokens`. It has only the API of chat.
struct HabitEngine {
  std::vector<std::string> tokens = {"One", " is", " ", "1",  ".",  "\n",   "Two",
                                     " is", " ",   "2", ".",  "\n", "Six",  " is",
                                     " ",   "6",   ".", "\n", "So", " long"};
  bool needs_flags = false;
  bool begins_anew = false;
  bool trims = false;
  bool echoes = false;
  bool drops_first_blank = false;
  bool adds_a_newline = false;
  bool refuses_tools = false;
  bool reasons = false;
  bool always_reasons = false;
  int thought_tokens = 50;
  bool refuses_while_reasoning = false;
  bool reads_rest_as_reasoning = false;
  bool drops_reasoning = false;
  bool is_weak = false;  // it cannot repeat a word
  bool calls = false;
  bool loses_calls = false;
  bool has_grammar = false;
  bool loses_grammar = false;

  [[nodiscard]] std::string recall(const Json& message) const {
    const std::string seen = drops_reasoning ? "" : message.dump();
    const Json usage{{"prompt_tokens", 9 + std::ranges::count(seen, ' ')}};
    return says(seen.contains("pelican") && !is_weak ? " pelican" : " secret") +
           (is_weak ? sse({{"choices", Json::array()}, {"usage", usage}}) : "") +
           "data: [DONE]\n\n";
  }

  [[nodiscard]] std::vector<std::string> tokens_for(const Json& request, bool continues) const {
    if (!has_grammar || !request.contains("response_format")) return tokens;
    return {"{\"", continues && loses_grammar ? "qz_days" : "qz_vouched_days", "\":", " \"x",
            "\"}"};
  }

  [[nodiscard]] std::optional<std::string> respond(Json request) const {
    Json& last = request["messages"].back();
    const bool continues = last["role"] == "assistant" && !begins_anew &&
                           (!needs_flags || request["continue_final_message"] == true);
    const bool is_reasoning =
        always_reasons || (reasons && request["chat_template_kwargs"]["enable_thinking"] != false);
    if (refuses_tools && request.contains("tools")) return std::nullopt;
    if (continues && is_reasoning && refuses_while_reasoning) return std::nullopt;
    const std::string question = request["messages"][0]["content"];
    if (question.contains("code word")) return recall(last);
    std::string said = continues ? last["content"] : "";
    if (trims) said.erase(said.find_last_not_of(" \n") + 1);

    std::string stream = chunk({{"role", "assistant"}});
    int left = request["max_tokens"];
    for (int i = 0; i < thought_tokens && is_reasoning && !continues && left > 0; ++i, --left) {
      stream += chunk({{"reasoning_content", " hm"}});
    }
    if (echoes) stream += says(said);
    if (continues && adds_a_newline) stream += says("\n");
    const bool is_misread = continues && is_reasoning && reads_rest_as_reasoning;
    constexpr std::string_view kPlanted = "1. Monday is day 1";
    std::size_t skipped = said.size() - (said.starts_with(kPlanted) ? kPlanted.size() : 0);
    bool is_first = continues;
    for (const std::string& token : tokens_for(request, continues)) {
      std::string text = token.substr(std::min(skipped, token.size()));
      skipped -= token.size() - text.size();
      if (text.empty() || left-- <= 0) continue;
      if (std::exchange(is_first, false) && drops_first_blank && text[0] == ' ') text.erase(0, 1);
      stream += chunk({{is_misread ? "reasoning_content" : "content", text}});
    }
    if (calls && question.contains("get_weather") && !(continues && loses_calls)) {
      stream += chunk({{"tool_calls", Json::array({1})}});
    }
    return stream + chunk(Json::object(), "length") + "data: [DONE]\n\n";
  }
};

struct Proved {
  explicit Proved(const HabitEngine& engine, const char* profile = "vllm") {
    Proof proof(profile, "m");
    while (const auto request = proof.next()) {
      if (++requests > 42 + 25) throw std::runtime_error("more requests than the bound");
      const Json body = Json::parse(request->body);
      const int most = request->body.contains("Paris") ? 256 : 40;
      EXPECT_LE(body.at(body.contains("input") ? "max_output_tokens" : "max_tokens"),
                engine.reasons || engine.always_reasons ? 768 : most);
      const auto stream = request->path.contains("chat") ? engine.respond(body) : std::nullopt;
      proof.responded(stream ? 200 : 400, "text/event-stream", stream.value_or("{}"));
      if (proof.result().proven.empty()) until_first = requests + 1;
    }
    Continuation result = proof.result();
    table = proven_as_table(result);
    in_words = proven_in_words(result);
    for (const std::string& word : result.proven["m"]["chat"]) words += word + " ";
    limits = proof.limits();
  }

  int requests = 0;
  int until_first = 0;
  std::string words;
  std::string in_words;
  std::vector<std::string> limits;
  std::vector<std::string> table;
};

TEST(ProofOfContinuation, FindsTheMethodInFourRequests) {
  const Proved flags({.needs_flags = true});
  EXPECT_EQ(flags.words, "flags logprobs stop text tools ");
  EXPECT_EQ(flags.until_first, 4);
  EXPECT_EQ(flags.in_words, "chat, also with tools, stop and logprobs");
  EXPECT_EQ(Proved({}, "llamacpp").words, "logprobs stop text tools ");
  EXPECT_EQ(Proved({.needs_flags = true}, "").words, flags.words);
}

TEST(ProofOfContinuation, FindsTrimmingAndEchoes) {
  EXPECT_EQ(Proved({.trims = true}, "").words, "logprobs stop text tools trims ");
  EXPECT_EQ(Proved({.echoes = true}, "").words, "echoes logprobs stop text tools ");
  // An echo is dropped with or without its white space.
  EXPECT_EQ(Proved({.trims = true, .echoes = true}, "").words, "echoes logprobs stop text tools ");
}

TEST(ProofOfContinuation, FailsWithAnEngineThatSpoilsTheSeam) {
  EXPECT_EQ(Proved({.begins_anew = true}).words, "");
  EXPECT_EQ(Proved({.drops_first_blank = true}).words, "");
  EXPECT_EQ(Proved({.adds_a_newline = true}).words, "");
  EXPECT_EQ(Proved({.begins_anew = true}).limits.at(0),
            "Streams of chat are not continued: a response that was cut went on differently.");
}

TEST(ProofOfContinuation, AModelThatRecitesInACircleProvesOnlyAnEngineThatContinues) {
  HabitEngine engine{.tokens = {}};
  for (int i = 0; i < 20; ++i) engine.tokens.insert(engine.tokens.end(), {" tick", " tock"});
  EXPECT_EQ(Proved(engine, "").words, "logprobs stop text tools trims ");
  engine.begins_anew = true;
  EXPECT_EQ(Proved(engine, "").words, "");
  engine.tokens.assign(40, " tick");
  EXPECT_EQ(Proved(engine, "").words, "");
}

TEST(ProofOfContinuation, ReasoningHasItsOwnProof) {
  EXPECT_EQ(Proved({.reasons = true}, "").words, "logprobs reasoning stop text tools ");
  EXPECT_EQ(Proved({.always_reasons = true}, "").words, "logprobs reasoning stop tools ");
  EXPECT_EQ(Proved({.reasons = true, .reads_rest_as_reasoning = true}, "").words,
            "logprobs not_by_default stop text tools ");
  const Proved refused({.reasons = true, .refuses_while_reasoning = true}, "");
  EXPECT_EQ(refused.words, "logprobs not_by_default stop text tools ");
  EXPECT_EQ(refused.limits.at(0),
            "Streams of chat with text after reasoning are not continued: the node refused to "
            "continue with status 400.");
}

TEST(ProofOfContinuation, EndlessReasoningIsReplacedByAPlantedOne) {
  EXPECT_EQ(Proved({.reasons = true, .thought_tokens = 9999}, "").words,
            "logprobs reasoning stop text tools ");
  const HabitEngine endless{.needs_flags = true, .always_reasons = true, .thought_tokens = 9999};
  EXPECT_EQ(Proved(endless, "").words, "flags logprobs reasoning stop tools trims ");
  for (const auto fault :
       {&HabitEngine::begins_anew, &HabitEngine::drops_first_blank, &HabitEngine::adds_a_newline,
        &HabitEngine::reads_rest_as_reasoning, &HabitEngine::drops_reasoning}) {
    HabitEngine engine = endless;
    engine.*fault = true;
    EXPECT_EQ(Proved(engine).words, "");
  }
}

TEST(ProofOfContinuation, SoIsSlowReasoningAndChatCountsOnlyAfterIt) {
  const HabitEngine engine{.reasons = true};
  Proof proof("", "m");
  for (int i = 0; i < 50 && proof.next().value().path.contains("chat"); ++i) {
    const Json body = Json::parse(proof.next()->body);
    const bool is_long = body["max_tokens"] == 768;
    if (is_long) {
      EXPECT_FALSE(continues_chat(proof.result()));
    }
    proof.responded(is_long ? Proof::kTooSlow : 200, "text/event-stream", *engine.respond(body));
  }
  EXPECT_TRUE(continues_chat(proof.result()));
}

TEST(ProofOfContinuation, ThePeerMustSeeTheReasoning) {
  for (const bool is_weak : {false, true}) {
    EXPECT_TRUE(Proved({.reasons = true, .is_weak = is_weak}, "").words.contains("reasoning"));
    EXPECT_EQ(Proved({.reasons = true, .drops_reasoning = true, .is_weak = is_weak}, "").words,
              "logprobs not_by_default stop text tools ");
  }
  EXPECT_EQ(Proved({.always_reasons = true, .drops_reasoning = true}, "").words, "");
}

TEST(ProofOfContinuation, ACallMustStillCome) {
  EXPECT_EQ(Proved({.calls = true}, "").words, "calls logprobs stop text tools ");
  EXPECT_EQ(Proved({.calls = true, .loses_calls = true}, "").words, "logprobs stop text ");
}

TEST(ProofOfContinuation, TheGrammarMustStillApply) {
  EXPECT_TRUE(Proved({.reasons = true, .has_grammar = true}, "").words.contains("json json_after"));
  EXPECT_FALSE(Proved({.has_grammar = true, .loses_grammar = true}, "").words.contains("json"));
}

TEST(ProofOfContinuation, IsShownAsATable) {
  EXPECT_EQ(Proved({.reasons = true, .calls = true}, "").table,
            (std::vector<std::string>{
                "a stream cut in       reasoning  text  text after reasoning  a tool call  JSON",
                "/v1/chat/completions  restarts   yes   yes                   yes          no",
                "/v1/completions       -          no    -                     -            no",
                "/v1/messages          restarts   no    no                    if no text   no",
                "/v1/responses         restarts   no    no                    if no text   no"}));
}

TEST(ProofOfContinuation, InlineReasoningIsCutWithinAndAfter) {
  HabitEngine engine;
  engine.tokens.insert(engine.tokens.begin(), {"<think>", "Let", " me", " see", "</think>"});
  Proof proof("", "m");
  while (const auto request = proof.next()) {
    const auto stream =
        request->path.contains("chat") ? engine.respond(Json::parse(request->body)) : "";
    proof.responded(200, "text/event-stream", stream.value());
  }
  EXPECT_EQ(proof.result().proven.at("m").at("chat"),
            (method::Words{"after_think", "in_think", "logprobs", "stop", "tools"}));
}

TEST(ProofOfContinuation, ARefusedFeatureLeavesTheOthers) {
  const Proved proved({.refuses_tools = true}, "");
  EXPECT_EQ(proved.words, "logprobs stop text ");
  EXPECT_EQ(proved.limits.size(), 3U);  // and structured output, and completions
}

TEST(ProofOfContinuation, AsksOllamaOnlyByTheApiThatTakesItsContextSize) {
  Proof proof("ollama", "m");
  int asked = 0;
  for (; proof.next() && asked < 100; ++asked) {
    EXPECT_EQ(proof.next()->path, "/api/chat");
    proof.responded(400, "application/json", "{}");
  }
  EXPECT_GT(asked, 0);
  EXPECT_TRUE(proof.result().proven.empty());
}

TEST(ProofOfContinuation, AsksOllamasV1LastAndOnlyForThePlantedWord) {
  const HabitEngine engine{.reasons = true};
  Proof proof("ollama", "m", 4096);
  while (!proof.next().value().needs_v1_users) {
    ASSERT_EQ(proof.next()->path, "/api/chat");
    Json request = Json::parse(proof.next()->body);
    request["max_tokens"] = request["options"]["num_predict"];
    request["chat_template_kwargs"]["enable_thinking"] = request["think"];
    std::string lines;
    for (const std::string& event :
         events_in(Framing::ServerSentEvents, *engine.respond(request))) {
      if (!event.contains('{')) continue;
      lines += Json{{"message", Json::parse(event.substr(6))["choices"][0]["delta"]}}.dump() + "\n";
    }
    proof.responded(200, "application/x-ndjson", lines + "{\"done\":true}\n");
  }
  const auto words = [&](const char* api) { return proof.result().proven.at("m").at(api); };
  EXPECT_EQ(words("chat"), (method::Words{"context=4096", "logprobs", "stop", "text", "tools"}));
  proof.responded(200, "text/event-stream", says(" pelican"));
  for (int i = 0; i < 2; ++i) proof.responded(404, "text/plain", "");
  EXPECT_FALSE(proof.next());
  EXPECT_TRUE(words("chat").contains("reasoning"));
  EXPECT_FALSE(words("messages").contains("reasoning"));
}

TEST(ProofOfContinuation, MeasuresTheDefaultBudgetOfCompletions) {
  Proof proof("vllm", "$m");
  while (const auto request = proof.next()) {
    const Json body = Json::parse(request->body);
    EXPECT_EQ(body["model"], "$m");
    // It counts on from the last number that it wrote.
    const std::string prompt = body.value("prompt", "");
    const std::size_t mark = prompt.rfind('#');
    const int first = mark == std::string::npos ? 0 : std::stoi(prompt.substr(mark + 1)) + 1;
    const int budget = body.value("max_tokens", 16);
    std::string stream;
    for (int i = 0; i < budget; ++i) {
      const Json choice = {{"text", " #" + std::to_string(first + i)},
                           {"finish_reason", i + 1 == budget ? "length" : ""}};
      stream +=
          sse({{"choices", Json::array({choice})}, {"usage", {{"completion_tokens", i + 1}}}});
    }
    proof.responded(prompt.empty() ? 404 : 200, "text/event-stream", stream);
  }
  EXPECT_EQ(proof.result().proven.at("$m").at("completions"),
            (method::Words{"budget=16", "logprobs", "stop", "text", "trims"}));
}

}  // namespace
}  // namespace fettle::gateway::streams
