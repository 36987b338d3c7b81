#include "gateway/formats/request.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/check.h"
#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

/// Of a model or a stored response. A longer one is cut, and so names nothing.
constexpr std::size_t kRequestNameBytesMax = 1024;

std::string name_in(std::string_view value) {
  return spans::text_of(value.substr(0, kRequestNameBytesMax));
}

/// Why a healthy engine may be silent about a request.
struct Pauses {
  bool unstreamed = true;
  bool holds_output = false;  // a tool call, or reasoning that is not shown
  bool prepares = false;      // a picture, a video or a grammar

  [[nodiscard]] core::TokensDue due() const {
    if (unstreamed || (holds_output && !FETTLE_MUTANT(gateway_tools_are_due))) {
      return core::TokensDue::Never;
    }
    return prepares ? core::TokensDue::AfterFirst : core::TokensDue::FromStart;
  }
};

/// Calls `on_text` for the text, or for each part of it. True: a part is no text.
bool read_content(std::string_view content, const auto& on_text) {
  if (!content.starts_with('[')) return on_text(content), false;
  bool has_media = false;
  spans::Scanner parts(content);
  parts.items([&] {
    const std::string_view part = parts.value();
    const std::string_view text = spans::member(part, "text");
    has_media |= text.empty();
    on_text(text.empty() ? part : text);
  });
  return has_media;
}

/// Hashes the messages up to the first that is no instruction: later turns repeat just those.
std::uint64_t read_conversation(spans::Scanner& scan, RequestFacts& facts, Pauses& pauses) {
  std::uint64_t hash = 0;
  bool has_begun = false;
  scan.items([&] {
    std::string_view role;
    std::string_view content;
    scan.members([&](std::string_view key) {
      if (key == "role") role = scan.value();
      if (key == "content") content = scan.value();
      if (key == "images") pauses.prepares |= spans::is_set(scan.value());
      if (key == "type" && scan.value() == R"("item_reference")") facts.stateful = true;
    });
    if (scan.failed() || (has_begun && pauses.prepares)) return;
    // Clients move cache marks from turn to turn, and so switch between a text and its parts.
    pauses.prepares |= read_content(content, [&](std::string_view text) {
      if (!has_begun) hash = (hash * 31) + stable_hash_of_much(text);
    });
    has_begun = has_begun || role == R"("user")";
  });
  return has_begun ? std::max<std::uint64_t>(hash, 1) : 0;
}

bool is_one_of(std::string_view key, std::initializer_list<std::string_view> keys) {
  return std::ranges::find(keys, key) != keys.end();
}

/// Anthropic's types end with a date. `web_search` is missing because Codex always lists it, and a
/// second search changes nothing.
bool server_runs_a_tool(spans::Scanner& scan, Pauses& pauses) {
  constexpr std::array kTypes{R"("mcp)",
                              R"("code_interpreter)",
                              R"("code_execution)",
                              R"("container)",
                              R"("web_search_preview)",
                              R"("file_search)",
                              R"("image_generation)"};
  bool runs = false;
  scan.items([&] {
    pauses.holds_output = true;
    scan.members([&](std::string_view key) {
      if (key != "type") return;
      const std::string_view type = scan.value();
      runs |= std::ranges::any_of(kTypes, [&](const char* one) { return type.starts_with(one); });
    });
  });
  return runs && !FETTLE_MUTANT(gateway_server_tool_repeats);
}

void read_option(std::string_view key, spans::Scanner& scan, RequestFacts& facts, Pauses& pauses) {
  if (key == "stream") {
    const std::string_view value = scan.value();
    if (value != "null") pauses.unstreamed = value != "true";
  } else if (key == "tools" || key == "functions") {
    facts.stateful |= server_runs_a_tool(scan, pauses);
  } else if (key == "include_reasoning") {
    pauses.holds_output |= scan.value() == "false";
  } else if (key == "background") {  // for images it is a word such as "transparent"
    facts.stateful |= scan.value() == "true";
  } else if (is_one_of(key, {"conversation", "session_params", "kv_transfer_params", "mcp_servers",
                             "integrations"})) {
    facts.stateful |= spans::is_set(scan.value());
  } else if (is_one_of(key, {"images", "response_format", "format", "structured_outputs",
                             "guided_json", "grammar", "json_schema"})) {
    pauses.prepares |= spans::is_set(scan.value());
  }
}

RequestFacts read_json_request(Api api, std::string_view body) {
  const bool has_messages = api == Api::Chat || api == Api::Messages || api == Api::OllamaChat;
  RequestFacts facts;
  Pauses pauses{.unstreamed = api != Api::OllamaChat && api != Api::OllamaGenerate};
  spans::Scanner scan(body);
  scan.members([&](std::string_view key) {
    if (key == "model") {
      facts.model = name_in(scan.value());
    } else if (key == "previous_response_id") {
      facts.stored_id = name_in(scan.value());
    } else if (key == "messages") {  // also of embeddings with pictures
      const std::uint64_t conversation = read_conversation(scan, facts, pauses);
      if (has_messages) facts.conversation = conversation;
    } else if (api == Api::Responses && key == "input") {
      const bool is_text = scan.position() != body.data() + body.size() && *scan.position() == '"';
      facts.conversation =
          is_text ? stable_hash_of_much(scan.value()) : read_conversation(scan, facts, pauses);
    } else if (api == Api::Other && key == "parameters") {  // a sequence of Triton
      const std::string_view sequence = spans::member(scan.value(), "sequence_id");
      facts.stateful |= spans::is_set(sequence) && sequence != "0";
    } else {
      read_option(key, scan, facts, pauses);
    }
  });
  facts.stateful |= !facts.stored_id.empty();
  facts.needs_preparing = pauses.prepares;
  // The rest of a body that is cut off may have tools.
  if (api != Api::Other && !scan.failed()) facts.due = pauses.due();
  return facts;
}

std::string model_in_form(std::string_view content_type, std::string_view body) {
  constexpr auto kNone = std::string_view::npos;
  constexpr std::size_t kBoundaryBytesMax = 70;  // RFC 2046
  constexpr std::size_t kPartHeadBytesMax = 1024;
  constexpr int kPartsMax = 256;
  const std::size_t named = content_type.find("boundary=");
  if (named == kNone) return "";
  std::string_view boundary = content_type.substr(named + 9);
  if (boundary.starts_with('"')) boundary.remove_prefix(1);
  boundary = boundary.substr(0, boundary.find_first_of("\";"));
  if (boundary.empty() || boundary.size() > kBoundaryBytesMax) return "";
  const std::string delimiter = std::string("\r\n--").append(boundary);
  for (int parts = 0; parts < kPartsMax; ++parts) {
    const std::size_t end = body.find(delimiter);
    if (end == kNone) break;
    const std::string_view part = body.substr(0, end);
    body.remove_prefix(end + delimiter.size());
    const std::size_t head_end = part.substr(0, kPartHeadBytesMax).find("\r\n\r\n");
    if (head_end == kNone) continue;
    const std::string_view head = part.substr(0, head_end + 2);
    if (head.contains(" name=\"model\"") || head.contains(";name=\"model\"") ||
        head.contains(" name=model\r")) {
      return std::string(part.substr(head_end + 4, kRequestNameBytesMax));
    }
  }
  return "";
}

std::string_view anthropic_error_type(std::uint16_t status) {
  if (status == 403) return "permission_error";
  if (status == 404) return "not_found_error";
  if (status == 413) return "request_too_large";
  if (status == 429) return "rate_limit_error";
  return status < 500 ? "invalid_request_error" : "api_error";
}

}  // namespace

RequestFacts read_request(Api api, std::string_view content_type, std::string_view body) {
  // Ollama and llama.cpp read JSON under any type, and `curl -d` calls it a form.
  if (!content_type.contains("boundary=")) return read_json_request(api, body);
  RequestFacts facts;
  facts.model = model_in_form(content_type, body);
  return facts;
}

std::string stored_id_in(std::string_view beginning) {
  const std::size_t brace = beginning.find('{');
  if (brace == std::string_view::npos) return "";
  std::string_view id;
  spans::Scanner scan(beginning.substr(brace));
  scan.members([&](std::string_view key) {
    if (key == "id" && id.empty()) id = scan.value();
    if (key != "response") return;
    scan.members([&](std::string_view inner) {
      if (inner == "id") id = scan.value();
    });
  });
  return name_in(id);
}

std::string error_body(Api api, std::uint16_t status, std::string_view code,
                       std::string_view message) {
  const std::string word = spans::quote(code);
  const std::string text = spans::quote(message);
  if (api == Api::OllamaChat || api == Api::OllamaGenerate) {
    return spans::filled(R"({"error":$,"code":$})", text, word);
  }
  if (api == Api::Messages) {
    return spans::filled(R"({"type":"error","error":{"type":"$","message":$,"code":$}})",
                         anthropic_error_type(status), text, word);
  }
  return spans::filled(R"({"error":{"message":$,"type":"$","param":null,"code":$}})", text,
                       status < 500 ? "invalid_request_error" : "server_error", word);
}

}  // namespace fettle::gateway
