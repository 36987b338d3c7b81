#include "tests/sim/fleets/wire.h"

#include <algorithm>
#include <charconv>

namespace fettle::sim::fleets::wire {
namespace {

constexpr std::size_t kBytesPerToken = 4;
/// The judge measures a stream's work in bytes, so an event is as long as those that it stands for.
constexpr std::size_t kEventBytes = 110;

std::string word_for(const Tokens& tokens) {
  return std::string(" ~") + static_cast<char>(tokens.part) + std::to_string(tokens.from) + "x" +
         std::to_string(tokens.to);
}

std::string model_member(const Request& request) {
  return std::string(R"("model":")") + kModels.at(static_cast<std::size_t>(request.model)) + '"';
}

std::string chat_event(const Request& request, const std::string& choice,
                       const std::string& more = "") {
  return R"(data: {"id":"c",)" + model_member(request) + R"(,"choices":[{"index":0,)" + choice +
         "}]" + more + "}\n\n";
}

std::string responses_event(const std::string& type, const std::string& more) {
  return "event: " + type + "\ndata: {\"type\":\"" + type + "\"," + more + "}\n\n";
}

std::string user_message(const Request& request, const std::string& prompt) {
  const std::string picture(request.picture_bytes, 'A');
  if (picture.empty()) return R"({"role":"user","content":")" + prompt + R"("})";
  if (request.api == Api::OllamaChat) {
    return R"({"role":"user","content":")" + prompt + R"(","images":[")" + picture + R"("]})";
  }
  const std::string type = request.preparation > seconds(1) ? "video_url" : "image_url";
  return R"({"role":"user","content":[{"type":"text","text":")" + prompt + R"("},{"type":")" +
         type + R"(",")" + type + R"(":{"url":"data:;base64,)" + picture + R"("}}]})";
}

std::string text_of(std::uint32_t author, std::size_t tokens) {
  return std::to_string(author) + std::string(tokens * kBytesPerToken, 'p');
}

std::string message_of(const std::string& role, const std::string& text,
                       const std::string& more = "") {
  return R"({"role":")" + role + R"(","content":")" + text + '"' + more + "}";
}

/// A fatal request always has a message of its own, since its like would be fatal too.
std::string first_messages(const Scenario& scenario, const Request& first) {
  constexpr std::uint32_t kAnybody = UINT32_MAX, kFirstMessageTokens = 200;
  const std::string task = "," + message_of("user", text_of(first.id, first.prompt - first.shared));
  if (!first.has_tools) return message_of("system", "Help.") + task;
  if (scenario.sharing == Sharing::Nothing) {
    const std::string half = text_of(first.id, first.prompt / 2);
    return message_of("system", half) + "," + message_of("user", half);
  }
  if (scenario.sharing == Sharing::Instructions) {
    return message_of("system", text_of(kAnybody, first.shared)) + task;
  }
  return message_of("system", text_of(kAnybody, first.shared - kFirstMessageTokens)) + "," +
         message_of("user", text_of(kAnybody, kFirstMessageTokens)) +
         (first.prompt > first.shared || first.fatal ? task : "");
}

/// The response to `last`, and the tool's result or the user's reply.
std::string added_messages(const Request& last, const Request& turn) {
  const std::string said = last.text > 0 ? text_of(last.id, last.text) : "";
  const std::string reply = text_of(turn.id, turn.prompt - last.prompt - last.text - last.call);
  if (last.call == 0) return "," + message_of("assistant", said) + "," + message_of("user", reply);
  const std::string id = R"("call_)" + std::to_string(last.id) + '"';
  const std::string command = text_of(last.id, last.call);
  const std::string arguments = turn.api == Api::OllamaChat
                                    ? R"({"run":")" + command + R"("})"
                                    : R"("{\"run\":\")" + command + R"(\"}")";
  const std::string call = R"(,"tool_calls":[{"id":)" + id +
                           R"(,"type":"function","function":{"name":"shell","arguments":)" +
                           arguments + "}}]";
  return "," + message_of("assistant", said, call) + "," +
         message_of("tool", reply, R"(,"tool_call_id":)" + id);
}

std::string messages_until(const Scenario& scenario, const Request& request) {
  const Request* turn = &scenario.requests.at(request.origin());
  std::string messages = first_messages(scenario, *turn);
  while (turn->next && turn->id != request.id) {
    const Request& next = scenario.requests.at(*turn->next);
    messages += added_messages(*turn, next);
    turn = &next;
  }
  return messages;
}

}  // namespace

std::string body_of(const Scenario& scenario, const Request& request) {
  const std::string prompt = text_of(request.id, request.picture_bytes > 0 ? 25 : request.prompt);
  std::string body = "{" + model_member(request);
  if (request.api == Api::Embeddings) {
    if (request.picture_bytes == 0) return body + R"(,"input":")" + prompt + R"("})";
    return body + R"(,"messages":[)" + user_message(request, prompt) + "]}";
  }
  body += request.stream ? R"(,"stream":true)" : R"(,"stream":false)";
  if (request.api == Api::Responses) {
    return body + R"(,"tools":[{"type":"web_search_preview"}],"input":[)" +
           user_message(request, prompt) + "]}";
  }
  if (request.has_tools) body += R"(,"tools":[{"type":"function","function":{"name":"shell"}}])";
  body += R"(,"messages":[)";
  if (request.conversation) return body + messages_until(scenario, request) + "]}";
  return body + message_of("system", "Help.") + "," + user_message(request, prompt) + "]}";
}

gateway::RequestHead head_of(const Request& request, std::size_t body_bytes) {
  constexpr std::array kPaths{"/v1/chat/completions", "/api/chat", "/v1/responses",
                              "/v1/embeddings"};
  return {.method = "POST",
          .target = kPaths.at(static_cast<std::size_t>(request.api)),
          .headers = {{"Content-Type", "application/json"}, {"X-Id", std::to_string(request.id)}},
          .length = body_bytes,
          .client = "10.1.0." + std::to_string(1 + request.origin() % 10) + ":40000"};
}

std::optional<std::uint32_t> id_in(const gateway::RequestHead& head) {
  const std::string_view text = gateway::value_of(head.headers, "x-id");
  std::uint32_t id = 0;
  if (std::from_chars(text.begin(), text.end(), id).ec != std::errc()) return std::nullopt;
  return id;
}

std::uint32_t text_in(std::string_view body) {
  std::uint32_t text = 0;
  while (const auto tokens = next_tokens(body)) {
    if (tokens->part == Part::Text) text = tokens->to;
  }
  return text;
}

gateway::ResponseHead stream_head(const Request& request) {
  const char* type = request.api == Api::OllamaChat ? "application/x-ndjson" : "text/event-stream";
  return {.status = gateway::status::kOk, .headers = {{"Content-Type", type}}};
}

gateway::ResponseHead json_head(std::uint16_t status, std::size_t body_bytes) {
  return {
      .status = status, .headers = {{"Content-Type", "application/json"}}, .length = body_bytes};
}

std::string opening_event(const Request& request) {
  if (request.api == Api::OllamaChat) return "";
  if (request.api == Api::Responses) {
    return responses_event("response.created", R"("response":{"id":"resp_1"})");
  }
  return chat_event(request, R"("delta":{"role":"assistant","content":""})");
}

std::string token_event(const Request& request, const Tokens& tokens) {
  const std::string word = '"' + word_for(tokens) + '"';
  const std::string padding =
      R"(,"pad":")" + std::string((tokens.to - tokens.from - 1) * kEventBytes, 'p') + '"';
  if (request.api == Api::Responses) {
    const bool is_text = tokens.part == Part::Text;
    return responses_event(is_text ? "response.output_text.delta" : "response.reasoning_text.delta",
                           R"("delta":)" + word + padding);
  }
  const bool native = request.api == Api::OllamaChat;
  std::string delta = R"("content":)" + word;
  if (tokens.part == Part::Reasoning)
    delta = (native ? R"("thinking":)" : R"("reasoning":)") + word;
  if (tokens.part == Part::Call) {
    delta = R"("tool_calls":[{"index":0,"function":{"arguments":)" + word + "}}]";
  }
  if (!native) return chat_event(request, R"("delta":{)" + delta + "}", padding);
  return "{" + model_member(request) + R"(,"message":{"role":"assistant",)" + delta +
         R"(},"done":false)" + padding + "}\n";
}

std::string closing_events(const Request& request) {
  if (request.api == Api::Responses) {
    return responses_event("response.completed", R"("response":{"id":"resp_1"})");
  }
  if (request.api == Api::OllamaChat) {
    return "{" + model_member(request) +
           R"(,"message":{"role":"assistant","content":""},"done":true,"done_reason":"stop"})"
           "\n";
  }
  const std::string reason = request.call > 0 ? "tool_calls" : "stop";
  return chat_event(request, R"("delta":{},"finish_reason":")" + reason + '"') + "data: [DONE]\n\n";
}

std::string whole_body(const Request& request) {
  constexpr std::size_t kVectorBytes = 2000;
  const std::size_t bytes =
      request.api == Api::Embeddings ? kVectorBytes : request.output() * kBytesPerToken;
  return "{" + model_member(request) + R"(,"output":")" + word_for({Part::Text, 0, request.text}) +
         word_for({Part::Call, 0, request.call}) + std::string(bytes, 'p') + R"("})";
}

std::string error_body(const Request& request, std::uint16_t status, std::string_view message) {
  const std::string text = '"' + std::string(message) + R"(",)" + std::string(kOfNode);
  if (request.api == Api::OllamaChat) return R"({"error":)" + text + "}";
  return R"({"error":{"message":)" + text + R"(,"code":)" + std::to_string(status) + "}}";
}

/// vLLM gives the code 400 to any error within a stream.
std::string error_event(const Request& request, std::string_view message) {
  const std::string error = error_body(request, gateway::status::kBadRequest, message);
  return request.api == Api::OllamaChat ? error + "\n" : "data: " + error + "\n\ndata: [DONE]\n\n";
}

std::optional<Tokens> next_tokens(std::string_view& bytes) {
  const std::size_t mark = bytes.find('~');
  if (mark == std::string_view::npos) return std::nullopt;
  Tokens tokens{.part = static_cast<Part>(bytes.at(mark + 1))};
  const char* next = std::from_chars(bytes.begin() + mark + 2, bytes.end(), tokens.from).ptr;
  bytes = {std::from_chars(next + 1, bytes.end(), tokens.to).ptr, bytes.end()};
  return tokens;
}

bool has_final_event(const Request& request, std::string_view bytes) {
  constexpr std::size_t kTailBytes = 200;
  bytes.remove_prefix(bytes.size() - std::min(bytes.size(), kTailBytes));
  if (request.api == Api::Chat) return bytes.ends_with("[DONE]\n\n");
  return bytes.contains(request.api == Api::Responses ? "response.completed" : R"("done":true)");
}

}  // namespace fettle::sim::fleets::wire
