// Turns with reasoning, text and two calls, cut in each phase. The captures are of llama.cpp b9222
// and Ollama 0.24.0 with a scripted model.
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>
#include <sstream>

#include "gateway/formats/method.h"
#include "tests/gateway/formats/streams.h"

namespace fettle::gateway::agent_turn_test {

using namespace streams;

constexpr Holds kAll{.opening = true, .calls = true, .runs = true};

Framing framing_at(Api api) {
  return api == Api::OllamaChat ? Framing::JsonLines : Framing::ServerSentEvents;
}

/// Parsed once, since each cut has mostly the same events.
Json& data_of(const std::string& event) {
  static std::map<std::string, Json> known;
  Json& data = known[event];
  if (data.is_null() && event.contains('{')) data = Json::parse(event.substr(event.find('{')));
  return data;
}

std::string string_in(const Json& value) {
  return value.is_string() ? value.get<std::string>() : "";
}

/// What a client of any API puts together.
struct View {
  View(Api api, std::string_view bytes) {
    for (const std::string& event : events_in(framing_at(api), bytes)) {
      Json& data = data_of(event);
      if (api == Api::Responses) {
        const std::string type = data["type"];
        (type.contains("output_text") ? text
         : type.contains("reasoning") ? reasoning
                                      : calls) += string_in(data["delta"]);
        continue;
      }
      Json& delta = api == Api::Chat ? data["choices"][0]["delta"]
                                     : data[api == Api::Messages ? "delta" : "message"];
      text += string_in(delta["content"]) + string_in(delta["text"]);
      for (const char* key : {"reasoning", "reasoning_content", "thinking"})
        reasoning += string_in(delta[key]);
      calls += string_in(delta["partial_json"]);
      for (Json& call : delta["tool_calls"]) calls += call["function"].dump();
    }
  }
  std::string reasoning, text, calls;
};

void expect_sound_message(const std::string& bytes) {
  std::vector<bool> open;
  int starts = 0;
  for (const std::string& event : events_in(Framing::ServerSentEvents, bytes)) {
    Json& data = data_of(event);
    ASSERT_TRUE(event.starts_with("event: " + string_in(data["type"]) + "\n"));
    starts += data["type"] == "message_start" ? 1 : 0;
    if (data["type"] == "content_block_start") {
      ASSERT_EQ(data["index"], open.size());
      open.push_back(true);
    }
    if (data.contains("index")) {
      ASSERT_TRUE(open.at(data["index"])) << event;
    }
    if (data["type"] == "content_block_stop") open.at(data["index"]) = false;
  }
  EXPECT_EQ(starts, 1);
  EXPECT_EQ(std::ranges::count(open, true), 0);
}

void expect_sound_response(const std::string& bytes) {
  const Events events = events_in(Framing::ServerSentEvents, bytes);
  const auto id_of = [](const Json& item) { return item.value("id", item.value("call_id", "")); };
  std::vector<std::string> ids;
  std::map<std::string, std::string> open;
  int sequence = 0;
  for (const std::string& event : events) {
    Json& data = data_of(event);
    if (data.contains("sequence_number")) {
      ASSERT_EQ(data["sequence_number"], sequence++);
    }
    const std::string id = data.contains("item") ? id_of(data["item"]) : data.value("item_id", "");
    if (id.empty()) continue;
    if (data["type"] == "response.output_item.added") open[ids.emplace_back(id)];
    ASSERT_TRUE(open.contains(id)) << event;
    if (data.contains("output_index")) {
      ASSERT_EQ(ids.at(data["output_index"]), id);
    }
    open[id] += string_in(data["delta"]);
    if (data["type"] != "response.output_item.done") continue;
    EXPECT_TRUE(data["item"].dump().contains(Json(open[id]).dump())) << event;
    EXPECT_TRUE(data_of(events.back()).dump().contains(Json(open[id]).dump()));
    open.erase(id);
  }
  EXPECT_TRUE(open.empty());
  Json last = data_of(events.back())["response"];
  EXPECT_EQ(last["id"], data_of(events.front())["response"]["id"]);
  ASSERT_EQ(last["output"].size(), ids.size());
  for (std::size_t i = 0; i < ids.size(); ++i) EXPECT_EQ(id_of(last["output"][i]), ids[i]);
}

std::string capture(const std::string& name) {
  std::ostringstream file;
  file << std::ifstream(FETTLE_SOURCE_DIR "/tests/gateway/formats/data/" + name).rdbuf();
  return file.str();
}

/// A capture, and what each of its events says.
struct Script {
  Script(Api its_api, const std::string& name) : api(its_api), bytes(capture(name)) {
    for (const std::string& event : events) views.emplace_back(api, event);
  }
  [[nodiscard]] std::size_t first_with(std::string View::* part) const {
    return static_cast<std::size_t>(
        std::ranges::find_if(views, [&](auto& one) { return !(one.*part).empty(); }) -
        views.begin());
  }
  /// So a cut here is like the one before it.
  [[nodiscard]] bool is_amid_tokens(std::size_t cut) const {
    const auto has = [&](std::string View::* part) {
      return !(views[cut - 2].*part).empty() && !(views[cut - 1].*part).empty() &&
             !(views[cut].*part).empty();
    };
    return cut >= 2 && (has(&View::reasoning) || has(&View::text) || has(&View::calls));
  }
  Api api;
  std::string bytes;
  Events events = events_in(framing_at(api), bytes);
  Events of_peer =
      events_in(framing_at(api), std::regex_replace(bytes, std::regex(R"(id":")"), "$&peer"));
  std::vector<View> views;
  View uncut{api, bytes};
};

struct CutTurn {
  CutTurn(const Script& its_script, std::size_t cut, method::Words words = {"reasoning", "tools"},
          Holds holds = kAll)
      : script(its_script), answer(script.api, framing_at(script.api), holds) {
    proven.proven["tiny"][method::key_of(script.api)] = std::move(words);
    for (std::size_t i = 0; i < cut; ++i) answer.take(script.events.at(i), got);
  }

  /// The peer leaves out the tokens that it was given. It dies after the event `cut`.
  void rescue(const Events& events, std::size_t cut = SIZE_MAX) {
    if (const auto closing = answer.closing_events(body)) return void(got += *closing);
    const auto rest = answer.rest(body, proven).value().body;
    const View sent(script.api, rest ? got : "");
    for (const std::string& part : {sent.text, sent.reasoning}) {
      EXPECT_TRUE(part.empty() || rest->contains(Json(part).dump()));
    }
    answer.switch_to(body, proven);
    std::size_t given = sent.reasoning.size() + sent.text.size();
    for (std::size_t i = 0; i < std::min(cut, events.size()); ++i) {
      const std::size_t size = script.views[i].reasoning.size() + script.views[i].text.size();
      if (size == 0 || given == 0) {
        ASSERT_NE(answer.take(events[i], got), EventIs::Unfit);
      }
      given -= std::min(given, size);
    }
  }

  View expect_whole() const {
    const View& uncut = script.uncut;
    View seen(script.api, got);
    EXPECT_EQ(seen.text, uncut.text);
    EXPECT_EQ(seen.calls, uncut.calls);
    EXPECT_TRUE(seen.reasoning.ends_with(uncut.reasoning));
    expect_sound();
    return seen;
  }
  void expect_sound() const {
    if (script.api == Api::Messages) expect_sound_message(got);
    if (script.api == Api::Responses) expect_sound_response(got);
  }
  void ask_with(const std::string& members) { body.insert(1, members + ","); }

  const Script& script;
  std::string body = R"({"model":"tiny","tools":[1],"input":"Hi","messages":[{"role":"user"}]})";
  Continuation proven;
  Answer answer;
  std::string got;
};

const std::vector<Script>& scripts() {
  static const std::vector<Script> all{{Api::Chat, "llamacpp_chat_two_calls.sse"},
                                       {Api::Messages, "llamacpp_messages_two_calls.sse"},
                                       {Api::Responses, "llamacpp_responses_two_calls.sse"},
                                       {Api::OllamaChat, "ollama_apichat_two_calls.ndjson"},
                                       {Api::Chat, "ollama_chat_two_calls.sse"},
                                       {Api::Messages, "ollama_messages_two_calls.sse"}};
  return all;
}

TEST(AgentTurn, PassesByteForByteWithoutAFault) {
  for (const Script& script : scripts())
    EXPECT_EQ(CutTurn(script, script.events.size()).got, script.bytes);
}

TEST(AgentTurn, ASignOfLifeBeforeTheFirstEventIsACommentWithoutAnEmptyLine) {
  std::string sign;
  Answer(Api::Chat, Framing::ServerSentEvents).show_life(sign);
  EXPECT_EQ(sign, ": working\n");
}

TEST(AgentTurn, ASignOfLifeChangesNothing) {
  for (const Script& script : scripts()) {
    const std::size_t cut = script.first_with(&View::calls) + 1;
    CutTurn turn(script, cut);
    std::string sign;
    turn.answer.show_life(sign);
    EXPECT_TRUE(data_of(sign).is_object());
    turn.got += sign;
    for (std::size_t i = cut; i < script.events.size(); ++i)
      turn.answer.take(script.events[i], turn.got);
    turn.expect_whole();
  }
}

TEST(AgentTurn, IsWholeAfterEachKindOfCut) {
  for (const Script& script : scripts()) {
    ASSERT_LT(script.first_with(&View::calls), script.events.size());
    for (std::size_t cut = 0; cut < script.events.size() && !HasFailure(); ++cut) {
      if (script.is_amid_tokens(cut)) continue;
      SCOPED_TRACE(script.events[cut]);
      CutTurn turn(script, cut);
      turn.rescue(script.of_peer);
      turn.expect_whole();
    }
  }
}

TEST(AgentTurn, GoesOnWithinItsReasoningWhereThatIsProvenAndOutlivesASecondCut) {
  for (const Script& script : scripts()) {
    for (std::size_t cut = 5; cut < 70 && !HasFailure(); cut += 20) {
      SCOPED_TRACE(script.events[cut]);
      CutTurn turn(script, cut, {"reasoning", "in_reasoning", "tools"});
      turn.rescue(script.of_peer, std::min(cut + 15, script.events.size() - 3));
      turn.rescue(script.events);
      EXPECT_EQ(turn.expect_whole().reasoning, script.uncut.reasoning);
    }
  }
}

TEST(AgentTurn, LlamaCppsEndsOfBlocksThatItNeverStartedAreDropped) {
  for (const Script& script : {scripts()[1], scripts()[2]}) {
    const Script peer(script.api, std::string("llamacpp_") + method::key_of(script.api) +
                                      "_cont_whole_text_tools.sse");
    CutTurn turn(script, script.first_with(&View::calls) + 2);
    turn.answer.switch_to(turn.body, turn.proven);
    for (const std::string& event : peer.events) turn.answer.take(event, turn.got);
    turn.expect_sound();
    EXPECT_EQ(View(script.api, turn.got).calls, View(script.api, peer.bytes).calls);
  }
}

// Ollama 0.33 does so.
TEST(AgentTurn, AMessageThatThePeerListsAfterItsCallsIsNotRepeated) {
  const Script script(Api::Responses, "llamacpp_responses_two_calls.sse");
  Events peer = script.of_peer;
  Json last = data_of(peer.back());
  Json& output = last["response"]["output"];
  ASSERT_EQ(output.at(1)["type"], "message");
  output.push_back(Json(output[1]));
  output.erase(1);
  peer.back() = "event: response.completed\ndata: " + last.dump() + "\n\n";
  CutTurn turn(script, script.first_with(&View::text) + 2);
  turn.rescue(peer);
  turn.expect_whole();
}

TEST(AgentTurn, ASummaryOfReasoningBeginsAnewAndIsContinuedOnlyIfItIsAllOfIt) {
  Script script(Api::Responses, "ollama_responses_text.sse");
  CutTurn in_summary(script, 8, {"reasoning", "in_reasoning", "tools"});
  in_summary.rescue(script.of_peer);
  in_summary.expect_whole();
  CutTurn whole(script, script.first_with(&View::text) + 2, {"reasoning", "tools", "sealed"});
  EXPECT_TRUE(whole.answer.rest(whole.body, whole.proven).value().body->contains("encrypted_"));
  whole.rescue(script.of_peer);
  whole.expect_whole();
  for (std::string& event : script.events) {
    if (event.contains("encrypted_")) event.erase(event.find("encrypted_"), 2);
  }
  const CutTurn in_text(script, script.first_with(&View::text) + 2);
  EXPECT_EQ(in_text.answer.rest(in_text.body, in_text.proven).error(), NoRest::NotContinuable);
}

TEST(AgentTurn, APeerThatEndsWithoutTheCallIsUnfit) {
  for (const Script& script : scripts()) {
    CutTurn turn(script, script.first_with(&View::calls) + 1);
    turn.answer.switch_to(turn.body, turn.proven);
    EXPECT_EQ(turn.answer.take(script.events.back(), turn.got), EventIs::Unfit);
  }
}

TEST(AgentTurn, ACallThatTheClientHasBegunToGetIsNeverContinued) {
  for (const Script& script : scripts()) {
    const std::size_t cut = script.first_with(&View::calls) + 1;
    CutTurn released(script, cut);
    released.answer.release(released.got);
    const CutTurn unheld(script, cut, {"reasoning", "tools"}, {});
    EXPECT_EQ(released.got, unheld.got);
    EXPECT_FALSE(released.answer.rest(released.body, released.proven));
    EXPECT_FALSE(unheld.answer.rest(unheld.body, unheld.proven));
  }
}

TEST(AgentTurn, WhoseBudgetIsUsedUpIsEndedByTheGateway) {
  for (const Script& script : {scripts()[1], scripts()[2]}) {
    CutTurn turn(script, 40);
    turn.ask_with(script.api == Api::Messages ? R"("max_tokens":9)" : R"("max_output_tokens":9)");
    turn.got += turn.answer.closing_events(turn.body).value();
    turn.expect_sound();
    EXPECT_TRUE(turn.got.contains(R"(reason":"max_)"));
  }
}

TEST(AgentTurn, IsNotContinuedIfThePeerWouldSeeLess) {
  for (const char* members : {R"("include_reasoning":false)", R"("truncation":"auto")",
                              R"("thinking":{"display":"omitted"})"}) {
    CutTurn turn(scripts()[0], 40);
    turn.ask_with(members);
    // The stream has the reasoning, so the engine has ignored the other two.
    EXPECT_EQ(!turn.answer.rest(turn.body, turn.proven), turn.body.contains("truncation"))
        << members;
  }
  Answer bare(Api::Chat, Framing::ServerSentEvents);
  std::string got;
  bare.take(says("Hello"), got);
  EXPECT_EQ(bare.rest(R"({"include_reasoning":false})", {}).error(), NoRest::NotContinuable);
  EXPECT_EQ(bare.rest(R"({"include_reasoning":true})", {}).error(), NoRest::Unproven);
  CutTurn turn(scripts()[4], 40, {"reasoning", "tools", "context=2048"});
  EXPECT_TRUE(turn.answer.rest(turn.body, turn.proven));
  turn.ask_with(R"("system":")" + std::string(2000, '7') + '"');
  EXPECT_FALSE(turn.answer.rest(turn.body, turn.proven));

  const CutTurn native(scripts()[3], 40);
  EXPECT_EQ(Json::parse(*native.answer.rest(native.body, native.proven)->body)["truncate"], false);
}

TEST(AgentTurn, StructuredOutputNeedsItsOwnProof) {
  const char* const formats[] = {R"("response_format":{"type":"json_object"})",
                                 R"("output_config":{"format":{"type":"json_schema"}})",
                                 R"("text":{"format":{"type":"json_schema"}})",
                                 R"("format":"json")"};
  for (std::size_t i = 0; i < std::size(formats); ++i) {
    for (const std::string word : {"json", "json_after_reasoning"}) {
      CutTurn turn(scripts()[i], 40, {"reasoning", "tools", word});
      turn.ask_with(formats[i]);
      EXPECT_EQ(turn.answer.rest(turn.body, turn.proven).has_value(), word != "json") << formats[i];
    }
  }
}

}  // namespace fettle::gateway::agent_turn_test
