#include "gateway/formats/request.h"

#include <algorithm>
#include <array>
#include <utility>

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
    if (unstreamed || holds_output) {
      return core::TokensDue::Never;
    }
    return prepares ? core::TokensDue::AfterFirst : core::TokensDue::FromStart;
  }
};

bool is_one_of(std::string_view key, std::initializer_list<std::string_view> keys) {
  return std::ranges::find(keys, key) != keys.end();
}

/// Calls `on_piece(value, is_media)` for what the model reads of a text, a part, or a list of
/// parts. Clients move cache marks from turn to turn, and so switch between these forms.
void read_content(spans::Scanner& scan, const auto& on_piece, int depth = 0) {
  constexpr int kDepthMax = 6;  // Anthropic's parts of a tool's result are at 4
  const std::string_view value = scan.value();
  const bool is_list = value.starts_with('[');
  if (depth == kDepthMax || (!is_list && !value.starts_with('{'))) {
    if (spans::is_set(value)) on_piece(value, false);
    return;
  }
  spans::Scanner inner(value);
  if (is_list) return inner.items([&] { read_content(inner, on_piece, depth + 1); });
  bool has_text = false;
  inner.members([&](std::string_view key) {
    if (!is_one_of(key, {"text", "content", "thinking", "input"})) return;
    has_text = true;
    read_content(inner, on_piece, key == "input" ? kDepthMax : depth + 1);
  });
  if (!has_text) on_piece(value, true);
}

void read_text(spans::Scanner& scan, PromptHasher& prompt, Pauses& pauses) {
  read_content(scan, [&](std::string_view piece, bool is_media) {
    pauses.prepares |= is_media;
    is_media ? prompt.add_media(piece) : prompt.add_text(piece);
  });
}

Prefix::Of part_of(std::string_view role) {
  if (is_one_of(role, {R"("system")", R"("developer")"})) return Prefix::Of::Instructions;
  return role == R"("user")" ? Prefix::Of::Opening : Prefix::Of::Dialogue;
}

/// Also the items of the Responses API.
void read_messages(spans::Scanner& scan, RequestFacts& facts, PromptHasher& prompt,
                   Pauses& pauses) {
  scan.items([&] {
    std::string_view role, content, call, images;
    scan.members([&](std::string_view key) {
      if (key == "role") role = scan.value();
      if (key == "content" || key == "output") content = scan.value();
      if (is_one_of(key, {"tool_calls", "arguments", "input"})) call = scan.value();
      if (key == "images") images = scan.value();
      if (key == "type" && scan.value() == R"("item_reference")") facts.stateful = true;
    });
    if (scan.failed()) return;
    prompt.enter(part_of(role));
    if (content.starts_with('"')) {
      prompt.add_text(content);
    } else if (spans::Scanner parts(content); !content.empty()) {
      read_text(parts, prompt, pauses);
    }
    if (spans::is_set(call)) prompt.add_text(call);
    if (spans::is_set(images)) prompt.add_media(images);
    pauses.prepares |= spans::is_set(images);
  });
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
  return runs;
}

/// Only numbers and flags are copied, so the result has no user's text.
std::optional<std::string> load_options_in(spans::Scanner& scan) {
  std::string found = "{}";
  scan.members([&](std::string_view key) {
    if (!is_one_of(key, {"num_batch", "num_gpu", "num_thread", "main_gpu", "use_mmap"})) return;
    const std::string name(key);
    const std::string_view value = scan.value();
    if (const auto number = spans::integer_of(value)) {
      found = spans::with_member(found, name, std::to_string(*number));
    } else if (value == "true" || value == "false") {
      found = spans::with_member(found, name, value);
    }
  });
  return found == "{}" ? std::nullopt : std::optional(found);
}

void read_option(std::string_view key, spans::Scanner& scan, RequestFacts& facts, Pauses& pauses) {
  if (key == "stream") {
    const std::string_view value = scan.value();
    if (value != "null") pauses.unstreamed = value != "true";
  } else if (key == "options") {
    facts.load_options = load_options_in(scan);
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
  PromptHasher prompt;
  RequestFacts facts;
  Pauses pauses{.unstreamed = api != Api::OllamaChat && api != Api::OllamaGenerate};
  spans::Scanner scan(body);
  scan.members([&](std::string_view key) {
    const char* const begin = scan.position();
    const bool is_input = api == Api::Responses && key == "input";
    const bool is_text = begin != body.data() + body.size() && *begin == '"';
    if (key == "model") {
      facts.model = name_in(scan.value());
    } else if (key == "previous_response_id") {
      facts.stored_id = name_in(scan.value());
    } else if (key == "messages" || (is_input && !is_text)) {  // also of embeddings with pictures
      read_messages(scan, facts, prompt, pauses);
    } else if (is_input || is_one_of(key, {"prompt", "input_prefix"})) {
      prompt.enter(Prefix::Of::Opening);
      prompt.add_text(scan.value());
    } else if (key == "system" || key == "instructions") {
      read_content(scan, [&](std::string_view text, bool) { prompt.add_instructions(text); });
    } else if (key == "tools" || key == "functions") {
      facts.stateful |= server_runs_a_tool(scan, pauses);
      prompt.add_instructions({begin, scan.position()});
    } else if (api == Api::Other && key == "parameters") {  // a sequence of Triton
      const std::string_view sequence = spans::member(scan.value(), "sequence_id");
      facts.stateful |= spans::is_set(sequence) && sequence != "0";
    } else {
      read_option(key, scan, facts, pauses);
    }
  });
  facts.stateful |= !facts.stored_id.empty();
  facts.needs_preparing = pauses.prepares;
  if (api != Api::Other) facts.prompt = std::move(prompt).finish(facts.model);
  facts.streams = !pauses.unstreamed && facts.prompt.bytes > 0;  // not Ollama's embeddings
  if (facts.prompt.bytes == 0) facts.prompt = {.bytes = pauses.prepares ? 0 : body.size()};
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
