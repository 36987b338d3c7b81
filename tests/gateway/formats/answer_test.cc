// Answer: framing, the request for the rest, and the seam.
#include "gateway/formats/answer.h"

#include <gtest/gtest.h>

#include "gateway/formats/method.h"
#include "tests/gateway/formats/streams.h"

namespace fettle::gateway::streams {
namespace {

constexpr Framing kSse = Framing::ServerSentEvents;

std::string thinks(const char* text) { return chunk({{"reasoning_content", text}}); }

/// A chat whose first server has sent the role and `events`.
struct CutChat {
  CutChat(const Events& events, method::Words words, const Json& more = Json::object()) {
    Json request = Json::parse(R"({"model":"m","messages":[{"role":"user","content":"Hi"}]})");
    request.update(more);
    body = request.dump();
    proven.proven["m"]["chat"] = std::move(words);
    answer.take(chunk({{"role", "assistant"}, {"content", ""}}), got);
    for (const std::string& event : events) answer.take(event, got);
  }

  [[nodiscard]] Json rest() const {
    return Json::parse(answer.rest(body, proven).value().body.value());
  }
  [[nodiscard]] Json last_message() const { return rest()["messages"].back(); }
  [[nodiscard]] std::optional<NoRest> refusal() const {
    const auto asked = answer.rest(body, proven);
    return asked ? std::nullopt : std::optional(asked.error());
  }
  Seen peer_says(const std::vector<std::string>& texts) {
    answer.switch_to(body, proven);
    answer.take(chunk({{"role", "assistant"}, {"content", ""}}, nullptr, "b"), got);
    for (const std::string& text : texts) answer.take(says(text, "b"), got);
    return {kSse, got};
  }

  std::string body;
  Continuation proven;
  Answer answer{Api::Chat, kSse};
  std::string got;
};

TEST(EventFraming, FindsTheEndHoweverTheBytesArrive) {
  for (const std::string event :
       {"data: 1\n\n", "data: 1\r\n\r\n", "event: a\ndata: 1\r\n\n", "data: 1\r\r", "\n"}) {
    const std::string bytes = event + "data: 2\n\n";
    for (std::size_t had = 0; had < event.size(); ++had) {
      EXPECT_EQ(event_length(kSse, bytes.substr(0, had)), 0U);
      EXPECT_EQ(event_length(kSse, bytes, had), event.size());
    }
  }
  EXPECT_EQ(event_length(Framing::JsonLines, "{}\n{}\n"), 3U);
  EXPECT_EQ(framing_of("Text/Event-Stream; charset=utf-8"), kSse);
  EXPECT_EQ(framing_of("application/x-ndjson"), Framing::JsonLines);
  EXPECT_FALSE(framing_of("application/json"));
}

TEST(AnswerEvents, AreClassified) {
  const Answer chat(Api::Chat, kSse);
  for (const char* event :
       {": ping\n\n", "event: ping\ndata: {}\n\n", "data: {\"choices\":[]}\n\n"}) {
    EXPECT_EQ(chat.classify(event), EventIs::Idle) << event;
  }
  for (const std::string& event :
       Events{chunk(Json::object(), "abort"), chunk(Json::object(), "error"), "event: error\n\n",
              "error: {}\n\n", sse({{"object", "error"}}), sse({{"error", "no"}})}) {
    EXPECT_EQ(chat.classify(event), EventIs::Error) << event;
  }
  EXPECT_EQ(chat.classify(says(R"({"error":"[DONE]"})")), EventIs::Tokens);
  EXPECT_EQ(chat.classify(": waiting for a server\n" + says("a")), EventIs::Tokens);
  EXPECT_EQ(chat.classify("data:[DONE]\r\n\r\n"), EventIs::Last);
  EXPECT_EQ(Answer(Api::Responses, kSse).classify(sse({{"type", "response.failed"}})),
            EventIs::Error);
  EXPECT_TRUE(Answer(Api::Other, kSse).is_whole());
}

TEST(AnswerEvents, MayHaveSeveralLinesOfData) {
  const std::string event =
      ": c\r\ndata: {\"choices\":\r\ndata: [{\"delta\":{\"content\":\"Hi\"}}]}\r\n\r\n";
  const CutChat chat({event}, {"text"});
  EXPECT_TRUE(chat.got.ends_with(event));
  EXPECT_EQ(chat.last_message()["content"], "Hi");
}

TEST(AnswerEvents, ATornOneIsDroppedAndAnUnterminatedOneIsTerminated) {
  const std::string two = says(" two");
  CutChat torn({says("One"), two.substr(0, two.size() - 9)}, {"text"});
  EXPECT_EQ(torn.peer_says({" two"}).text, "One two");
  CutChat unterminated({says("One"), two.substr(0, two.size() - 2)}, {"text"});
  EXPECT_EQ(unterminated.peer_says({" three"}).text, "One two three");
}

TEST(AnswerEvents, OwnErrorsAreErrorsOfTheirApi) {
  for (const Api api : {Api::Chat, Api::Responses, Api::Messages, Api::OllamaChat, Api::Other}) {
    const Answer answer(api, api == Api::OllamaChat ? Framing::JsonLines : kSse);
    const std::string event = answer.error_event("no_server", "a \"b\"\n");
    EXPECT_EQ(answer.classify(event), EventIs::Error);
    const Json error = Json::parse(event.substr(event.find('{'))).at("error");
    EXPECT_EQ(api == Api::OllamaChat ? error : error.at("message"), "a \"b\"\n");
  }
}

TEST(AnswerRest, ChangesOnlyWhatItMust) {
  CutChat chat({says("A\""), says(" b")}, {"text", "flags"});
  chat.body =
      R"({ "seed": 12345678901234567890123, "max_tokens" : 9, "min_tokens": 1, "model":"m",)"
      R"( "messages": [ {"role":"user","content":"\u00e9"} ], "max_completion_tokens":7 })";
  EXPECT_EQ(chat.answer.rest(chat.body, chat.proven).value().body,
            R"({ "seed": 12345678901234567890123, "max_tokens" : 7, "min_tokens": 0, "model":"m",)"
            R"( "messages": [ {"role":"user","content":"\u00e9"},)"
            R"({"role":"assistant","content":"A\" b"} ], "max_completion_tokens":5 ,)"
            R"("continue_final_message":true,"add_generation_prompt":false})");
}

TEST(AnswerRest, CountsTheWordsOfAnEventThatHasSeveralTokens) {
  EXPECT_EQ(
      CutChat({says("a b c"), says(" d e")}, {"text"}, {{"max_tokens", 9}}).rest()["max_tokens"],
      4);
}

TEST(AnswerRest, LengthensAMessageThatTheClientLeftUnfinished) {
  Json more = Json::parse(R"({"messages":[{"role":"user"},{"role":"assistant","content":"So "}]})");
  EXPECT_EQ(CutChat({says("far")}, {"text"}, more).last_message()["content"], "So far");
  EXPECT_EQ(CutChat({says(" far")}, {"text", "trims"}, more).last_message()["content"], "So far");
  EXPECT_EQ(CutChat({says("So far")}, {"text", "echoes"}, more).last_message()["content"],
            "So far");
  EXPECT_EQ(CutChat({says("far")}, {"text", "flags"}, more).rest()["messages"].size(), 3U);
  more["continue_final_message"] = true;
  EXPECT_EQ(CutChat({says("far")}, {"text", "flags"}, more).last_message()["content"], "So far");
}

TEST(AnswerRest, KeepsTheDefaultBudgetOfCompletions) {
  Answer answer(Api::Completions, kSse);
  std::string got;
  answer.take("data: {\"choices\":[{\"text\":\" b\"}]}\n\n", got);
  const auto rest_by = [&](method::Words words) {
    Continuation proven;
    proven.proven["m"]["completions"] = std::move(words);
    const auto rest = answer.rest(R"({"prompt":["a"]})", proven);
    return rest ? rest->body.value() : "unproven";
  };
  EXPECT_EQ(rest_by({"text", "budget=16"}), R"({"prompt":["a b"],"max_tokens":15})");
  EXPECT_EQ(rest_by({"text", "budget=0"}), R"({"prompt":["a b"]})");
  EXPECT_EQ(rest_by({"text"}), "unproven");
}

TEST(AnswerRest, NeedsAProofForEachFeature) {
  const std::pair<const char*, Json> features[] = {
      {"tools", Json::array({1})}, {"stop", "x"}, {"logprobs", true}};
  for (const auto& [word, value] : features) {
    EXPECT_EQ(CutChat({says("A")}, {"text"}, {{word, value}}).refusal(), NoRest::Unproven) << word;
    EXPECT_FALSE(CutChat({says("A")}, {"text", word}, {{word, value}}).refusal()) << word;
  }
  const std::pair<const char*, Events> texts[] = {{"text", {says("A")}},
                                                  {"reasoning", {thinks("Hm"), says("A")}},
                                                  {"in_think", {says("<think>Hm")}},
                                                  {"after_think", {says("<think></think>A")}}};
  for (const auto& [needed, events] : texts) {
    for (const auto& [word, unused] : texts) {
      EXPECT_EQ(CutChat(events, {word}).refusal().has_value(), word != needed) << needed << word;
    }
  }
  const Json unset = Json::parse(R"({"tools":[ ],"stop":null,"logprobs":false,"n":1})");
  EXPECT_FALSE(CutChat({says("A")}, {"text"}, unset).refusal());
}

TEST(AnswerRest, IsOnlyForTheProvenModel) {
  const auto refusal = [](const char* asked, const char* answered) {
    Answer answer(Api::Chat, kSse);
    std::string got;
    answer.take(
        sse({{"model", answered}, {"choices", Json::parse(R"([{"delta":{"content":"A"}}])")}}),
        got);
    Continuation proven;
    proven.proven["m"]["chat"] = {"text", "alias=m.gguf"};
    const Json body = {{"model", asked}, {"messages", Json::array({Json::object()})}};
    return !answer.rest(body.dump(), proven);
  };
  EXPECT_FALSE(refusal("m:latest", "m:latest"));
  EXPECT_FALSE(refusal("gpt-4", "m.gguf"));
  EXPECT_FALSE(refusal("", ""));
  EXPECT_TRUE(refusal("m-lora", "m-lora"));
  EXPECT_TRUE(refusal("m:7b", "m:7b"));
}

TEST(AnswerRest, NeverFollowsWhatCannotBeContinued) {
  const method::Words all = {"text", "tools", "flags"};
  for (const char* more :
       {R"({"n":2})", R"({"echo":true})", R"({"response_format":{"type":"structural_tag"}})",
        R"({"guided_regex":"a"})", R"({"tool_choice":"required"})", R"({"messages":7})"}) {
    EXPECT_EQ(CutChat({says("A")}, all, Json::parse(more)).refusal(), NoRest::NotContinuable)
        << more;
    EXPECT_FALSE(CutChat({}, {}, Json::parse(more)).refusal()) << "nothing was sent: " << more;
  }
  for (const std::string& event :
       Events{chunk({{"tool_calls", Json::array({1})}}), "data: what\n\n", says("end"),
              says(std::string(Answer::kTextBytesMax + 1, 'a'))}) {
    const CutChat chat({event}, all);
    EXPECT_EQ(chat.refusal(), NoRest::NotContinuable);
    EXPECT_TRUE(chat.answer.has_tokens());
    EXPECT_LT(chat.answer.kept_bytes(), 1000U);
  }
}

TEST(AnswerRest, SeveralChoicesAreClosedOnlyWhenAllHaveFinished) {
  CutChat chat({says("A"), chunk(Json::object(), "stop")}, {}, {{"n", 2}});
  EXPECT_FALSE(chat.answer.closing_events(chat.body));
  chat.answer.take(chunk(Json::object(), "stop"), chat.got);
  EXPECT_EQ(chat.answer.closing_events(chat.body), "data: [DONE]\n\n");
}

TEST(AnswerSeam, ReasoningOrWhiteSpaceAloneBeginsAnewWithoutAProof) {
  CutChat chat({thinks("Hm"), says("\n")}, {});
  EXPECT_FALSE(chat.answer.rest(chat.body, chat.proven).value().body);
  const Seen seen = chat.peer_says({"\n\n", "A"});
  EXPECT_EQ(seen.text, "\n\nA");
  EXPECT_EQ(seen.roles, 1);
  EXPECT_EQ(seen.identities.size(), 1U);
}

TEST(AnswerSeam, ThePeerGetsTheReasoningBeforeTheText) {
  const CutChat chat({thinks("Hm"), says("A")}, {"reasoning"}, {{"max_tokens", 9}});
  EXPECT_EQ(chat.last_message()["reasoning_content"], "Hm");
  EXPECT_EQ(chat.rest()["max_tokens"], 7);
}

TEST(AnswerSeam, APeerThatWritesTheRestAsReasoningIsUnfit) {
  CutChat chat({says("A")}, {"text"});
  chat.peer_says({});
  EXPECT_EQ(chat.answer.take(thinks(" b"), chat.got), EventIs::Unfit);
}

TEST(AnswerSeam, APeerThatBeginsAnewIsUnfitUnlessTheTextRepeatsItself) {
  const std::string line = "The keeper climbs his narrow stairs.";
  for (const std::string& sent : {line, line + line}) {
    CutChat chat({says(sent)}, {"text"});
    chat.peer_says({line.substr(0, 10)});
    EXPECT_EQ(chat.answer.take(says(line.substr(10)), chat.got) == EventIs::Unfit, sent == line);
  }
}

TEST(AnswerSeam, TrimmedWhiteSpaceIsNotSentTwice) {
  const auto joined = [](const char* blanks, const std::vector<std::string>& rest) {
    CutChat chat({says("A"), says(blanks)}, {"text", "trims"}, {{"max_tokens", 9}});
    EXPECT_EQ(chat.last_message()["content"], "A");
    return chat.peer_says(rest).text;
  };
  EXPECT_EQ(joined("\n ", {"\n", "  b", " c"}), "A\n  b c");
  EXPECT_EQ(joined(" ", {"b", " c"}), "A b c");
  EXPECT_EQ(joined("\u3000", {"\u3001"}), "A\u3000\u3001");
  EXPECT_EQ(CutChat({says(" A\n")}, {"text", "flags"}).last_message()["content"], " A");
  EXPECT_EQ(CutChat({says("A\n")}, {"text", "flags"}).last_message()["content"], "A\n");
}

TEST(AnswerSeam, AnEchoIsDroppedAlsoInASecondContinuation) {
  CutChat chat({says("北"), says(" b")}, {"text", "echoes"}, {{"max_tokens", 9}});
  EXPECT_EQ(chat.peer_says({"北", " b c"}).text, "北 b c");
  EXPECT_EQ(chat.last_message()["content"], "北 b c");
  EXPECT_EQ(chat.rest()["max_tokens"], 6);
  const Seen seen = chat.peer_says({"北 b c d"});
  EXPECT_EQ(seen.text, "北 b c d");
  EXPECT_EQ(seen.identities.size(), 1U);
}

TEST(AnswerSeam, AStopSequenceAcrossItEndsTheAnswer) {
  CutChat stops({says("A E")}, {"text", "stop"}, {{"stop", "END"}});
  const Seen seen = stops.peer_says({"N", "D", " more"});
  EXPECT_EQ(seen.text, "A E");
  EXPECT_EQ(seen.finishes, std::vector<std::string>{"stop"});
  EXPECT_EQ(seen.ends, 1);
  EXPECT_TRUE(stops.answer.is_whole());

  CutChat goes_on({says("A E")}, {"text", "stop"}, {{"stop", "END"}});
  EXPECT_EQ(goes_on.peer_says({"N", "T", "ND"}).text, "A ENTND");

  CutChat ends({says("A E")}, {"text", "stop"}, {{"stop", "END"}});
  ends.peer_says({"N"});
  ends.answer.take(chunk(Json::object(), "length"), ends.got);
  EXPECT_EQ(Seen(kSse, ends.got).text, "A EN");
}

}  // namespace
}  // namespace fettle::gateway::streams
