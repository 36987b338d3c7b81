// Streams of vLLM 0.10.2, llama.cpp b9222 and Ollama 0.24.0 with SmolLM2-135M-Instruct, cut at
// every event.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "gateway/formats/method.h"
#include "tests/gateway/formats/streams.h"

namespace fettle::gateway::streams {
namespace {

struct Capture {
  Capture(const std::string& name, Api its_api)
      : api(its_api),
        framing(name.ends_with(".sse") ? Framing::ServerSentEvents : Framing::JsonLines) {
    std::ostringstream file;
    file << std::ifstream(FETTLE_SOURCE_DIR "/tests/gateway/formats/data/" + name).rdbuf();
    bytes = file.str();
    events = events_in(framing, bytes);
  }

  Api api;
  Framing framing;
  std::string bytes;
  Events events;
};

/// The event as a peer would send it that has `spent` tokens of the answer in its prompt.
std::string from_peer(const Capture& capture, const std::string& event, int spent) {
  if (!event.contains('{')) return event;
  Json data = Json::parse(event.substr(event.find('{')));
  const auto move_count = [](Json& object, const char* key, int more) {
    if (object.contains(key)) object[key] = object[key].get<int>() + more;
  };
  move_count(data, "eval_count", -spent);
  move_count(data, "prompt_eval_count", spent);
  if (capture.framing == Framing::JsonLines) return data.dump() + "\n";
  move_count(data["usage"], "completion_tokens", -spent);
  move_count(data["usage"], "prompt_tokens", spent);
  data["id"] = "peer";
  data["created"] = 1;
  return sse(data);
}

std::string request_for(Api api, int budget) {
  Json request = {{"model", "tiny"}, {"stream_options", {{"include_usage", true}}}};
  if (api == Api::Completions) {
    request["prompt"] = "";
  } else {
    request["messages"] = Json::array({{{"role", "user"}, {"content", "Hi"}}});
  }
  (api == Api::OllamaChat ? request["options"]["num_predict"] : request["max_tokens"]) = budget;
  return request.dump();
}

/// What the client gets if the first server ends after `cut` events.
std::string got_with_cut(const Capture& capture, std::size_t cut, int budget) {
  const std::string body = request_for(capture.api, budget);
  Continuation proven;
  proven.proven["tiny"][method::key_of(capture.api)] = {method::kText};
  Answer answer(capture.api, capture.framing);
  std::string got;
  for (std::size_t i = 0; i < cut; ++i) answer.take(capture.events[i], got);
  EXPECT_TRUE(capture.bytes.starts_with(got));
  EXPECT_FALSE(answer.is_whole());
  if (const auto closing = answer.closing_events(body)) return got + *closing;

  Json rest = Json::parse(answer.rest(body, proven).value().body.value_or(body));
  const std::string sent = Seen(capture.framing, got).text;
  if (!sent.empty()) {
    EXPECT_EQ(rest.contains("prompt") ? rest["prompt"] : rest["messages"][1]["content"], sent);
  }
  const int left = rest.contains("options") ? rest["options"]["num_predict"] : rest["max_tokens"];
  // Each event has one token. The peer writes those of an unfinished character again.
  const bool opens = answer.classify(capture.events[0]) == EventIs::Idle;
  std::size_t next = cut;
  while (next > (opens ? 1 : 0) && Seen(capture.framing, capture.events[next - 1]).text.empty()) {
    --next;
  }
  const int spent = static_cast<int>(next) - (opens && next > 0 ? 1 : 0);
  EXPECT_EQ(left, budget - spent);

  answer.switch_to(body, proven);
  if (opens && next > 0) answer.take(from_peer(capture, capture.events[0], 0), got);
  for (; next < capture.events.size(); ++next) {
    answer.take(from_peer(capture, capture.events[next], spent), got);
  }
  EXPECT_TRUE(answer.is_whole());
  return got;
}

void expect_whole_after_every_cut(const std::string& name, Api api) {
  const Capture capture(name, api);
  ASSERT_GT(capture.events.size(), 10U);
  const Seen uncut(capture.framing, capture.bytes);
  for (std::size_t cut = 0; cut < capture.events.size(); ++cut) {
    SCOPED_TRACE(testing::Message() << name << " after " << cut);
    const Seen seen(capture.framing, got_with_cut(capture, cut, uncut.completion_tokens));
    EXPECT_EQ(seen.text, uncut.text);
    // llama.cpp and Ollama change `created` within a stream themselves.
    if (cut > 0) {
      EXPECT_TRUE(std::ranges::includes(uncut.identities, seen.identities));
    }
    EXPECT_EQ(seen.finishes, uncut.finishes);
    EXPECT_EQ(seen.ends, 1);
    EXPECT_EQ(seen.completion_tokens, uncut.completion_tokens);
    if (uncut.roles == 1) {
      EXPECT_EQ(seen.roles, 1);
    }
    // Without any response that has usage, the prompt is estimated.
    if (cut < 10) {
      EXPECT_EQ(seen.prompt_tokens, uncut.prompt_tokens);
    }
  }
}

TEST(Captures, VllmIsWholeAfterEveryCut) {
  expect_whole_after_every_cut("vllm_chat.sse", Api::Chat);
  expect_whole_after_every_cut("vllm_chat_chinese.sse", Api::Chat);
  expect_whole_after_every_cut("vllm_completions.sse", Api::Completions);
}

TEST(Captures, LlamaCppIsWholeAfterEveryCut) {
  expect_whole_after_every_cut("llamacpp_chat.sse", Api::Chat);
}

TEST(Captures, OllamaIsWholeAfterEveryCut) {
  expect_whole_after_every_cut("ollama_chat.ndjson", Api::OllamaChat);
  expect_whole_after_every_cut("ollama_v1_chat.sse", Api::Chat);
}

TEST(Captures, OtherApisPassUnchangedEndWithTheirLastEventAndNeedAProof) {
  for (const Capture& capture : {Capture("llamacpp_responses.sse", Api::Responses),
                                 Capture("llamacpp_messages.sse", Api::Messages),
                                 Capture("llamacpp_completion.sse", Api::LlamaCompletion),
                                 Capture("ollama_generate.ndjson", Api::OllamaGenerate)}) {
    Answer answer(capture.api, capture.framing);
    EXPECT_FALSE(answer.rest("{}", {}).value().body);
    std::string got;
    for (const std::string& event : capture.events) {
      EXPECT_FALSE(answer.is_whole()) << event;
      EXPECT_EQ(answer.take(event, got) == EventIs::Last, &event == &capture.events.back());
      EXPECT_EQ(answer.rest("{}", {}).has_value(), answer.classify(event) == EventIs::Idle)
          << event;
    }
    EXPECT_TRUE(answer.is_whole());
    EXPECT_EQ(got, capture.bytes);
  }
}

TEST(Captures, TheDeathOfVllmsEngineIsAnErrorThatChangesNothing) {
  const Capture capture("vllm_engine_death.sse", Api::Chat);
  Answer answer(capture.api, capture.framing);
  std::string got;
  EXPECT_EQ(answer.take(capture.events.at(0), got), EventIs::Idle);
  EXPECT_FALSE(answer.has_tokens());
  EXPECT_EQ(answer.take(capture.events.at(1), got), EventIs::Tokens);
  EXPECT_EQ(answer.take(capture.events.at(3), got), EventIs::Error);
  EXPECT_EQ(got, capture.events[0] + capture.events[1]);
}

TEST(Captures, AStoredResponseIsKnownByItsFirstEvent) {
  const Capture capture("llamacpp_responses.sse", Api::Responses);
  EXPECT_TRUE(stored_id_in(capture.events.at(0)).starts_with("resp_"));
}

}  // namespace
}  // namespace fettle::gateway::streams
