#include "gateway/formats/event.h"

#include <algorithm>
#include <cctype>

#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

struct EventFields {
  std::string_view name;
  std::string_view data;
};

EventFields fields_of_event(Framing framing, std::string_view event, std::string& joined) {
  EventFields fields;
  joined.clear();
  const char line_end = event.ends_with("\r\r") ? '\r' : '\n';
  while (!event.empty()) {
    std::string_view line = event.substr(0, event.find(line_end));
    event.remove_prefix(std::min(event.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    const auto after = [&line](std::size_t length) {
      while (length < line.size() && line[length] == ' ') ++length;
      return line.substr(length);
    };
    if (line.empty()) continue;
    if (framing == Framing::JsonLines) {
      fields.data = after(0);
    } else if (line.starts_with("data:") && fields.data.empty()) {
      fields.data = after(5);
    } else if (line.starts_with("data:")) {
      if (joined.empty()) joined = fields.data;
      fields.data = joined.append(" ").append(after(5));
    } else if (line.starts_with("event:")) {
      fields.name = after(6);
    } else if (line.starts_with("error:") || line.starts_with(R"({"error")")) {
      fields.name = "error";  // older llama.cpp; Ollama, whose errors have no `data:`
    }
  }
  return fields;
}

bool is_failed_finish(std::string_view reason) {
  return reason == R"("abort")" || reason == R"("error")";
}

/// Reads the JSON of one event into its parts.
class EventReader {
 public:
  EventReader(Api api, EventParts& parts) : api_(api), parts_(parts), scan_(parts.data) {}

  EventIs read() {
    scan_.members([this](std::string_view key) { read_member(key); });
    if (failed_) return EventIs::Error;
    if (is_malformed()) return unknown();
    if (type_ == R"("ping")" || type_ == R"("keepalive")") return EventIs::Idle;
    if (!is_continuable(api_)) return kind_without_text();
    if (done_) return EventIs::Last;
    if (!known_) return unknown();
    const bool has_output = parts_.text.size() > 2 || !parts_.reasoning.empty() || parts_.opaque;
    if (has_output || parts_.finishes > 0) return EventIs::Tokens;
    if (api_ == Api::OllamaChat) return EventIs::Tokens;
    if (parts_.choice.empty()) return parts_.usage.empty() ? EventIs::Idle : EventIs::Tokens;
    // An empty text is a token that is only part of a character.
    return parts_.has_role || parts_.text.empty() ? EventIs::Idle : EventIs::Tokens;
  }

 private:
  [[nodiscard]] bool is_malformed() const {
    return scan_.failed() || !parts_.data.starts_with('{');
  }

  EventIs unknown() {
    const std::string_view data = parts_.data;
    parts_ = {};
    parts_.data = data;
    parts_.malformed = is_malformed();
    parts_.opaque = true;
    return EventIs::Tokens;
  }

  EventIs kind_without_text() {
    if (type_ == R"("response.failed")") return EventIs::Error;
    parts_.opens = type_ == R"("response.created")" || type_ == R"("response.in_progress")" ||
                   type_ == R"("response.queued")" || type_ == R"("message_start")";
    if (parts_.opens) return EventIs::Idle;
    parts_.opaque = true;
    const bool ends = done_ || type_ == R"("response.completed")" ||
                      type_ == R"("response.incomplete")" || type_ == R"("message_stop")";
    return ends ? EventIs::Last : EventIs::Tokens;
  }

  void read_member(std::string_view key) {
    if (key == "id") {
      parts_.id = scan_.value();
    } else if (key == "created" || key == "created_at") {
      parts_.created = scan_.value();
    } else if (key == "model") {
      parts_.model = scan_.value();
    } else if (key == "choices" && api_ != Api::OllamaChat) {
      known_ = true;
      scan_.items([this] { read_choice(); });
    } else if (key == "message" && api_ == Api::OllamaChat) {
      known_ = true;
      read_delta();
    } else if (key == "usage") {
      if (const auto usage = scan_.value(); usage.starts_with('{')) parts_.usage = usage;
    } else if (key == "object" || key == "type") {
      const std::string_view value = scan_.value();
      if (key == "type") type_ = value;
      failed_ |= value == R"("error")";
    } else if (key == "error") {
      failed_ |= spans::is_set(scan_.value());
    } else if (key == "done") {
      done_ = (api_ == Api::OllamaChat || api_ == Api::OllamaGenerate) && scan_.value() == "true";
    } else if (key == "stop" && api_ == Api::LlamaCompletion) {
      done_ = scan_.value() == "true";
    }
  }

  void read_choice() {
    const char* const begin = scan_.position();
    parts_.opaque |= !parts_.choice.empty();
    scan_.members([this](std::string_view key) {
      if (key == "delta") {
        read_delta();
      } else if (key == "text") {
        read_text();
      } else if (key == "index") {
        const std::string_view index = scan_.value();
        if (index == "0") return;
        parts_.index = static_cast<std::uint8_t>(spans::integer_of(index).value_or(0));
      } else if (key == "finish_reason") {
        const std::string_view reason = scan_.value();
        if (reason.size() <= 2 || reason.front() != '"') return;
        failed_ |= is_failed_finish(reason);
        ++parts_.finishes;
      }
    });
    parts_.choice = {begin, scan_.position()};
  }

  void read_text() {
    const std::string_view value = scan_.value();
    if (value.starts_with('"')) {
      parts_.text = value;
    } else {
      parts_.opaque |= spans::is_set(value);
    }
  }

  void read_delta() {
    const char* const begin = scan_.position();
    scan_.members([this](std::string_view key) {
      if (key == "content") return read_text();
      const std::string_view value = scan_.value();
      if (!spans::is_set(value)) return;
      if (key == "role") {
        parts_.has_role = true;
        return;
      }
      for (const std::string_view known : {"reasoning_content", "reasoning", "thinking"}) {
        if (key != known || !value.starts_with('"')) continue;
        parts_.reasoning = value;
        parts_.reasoning_key = known;
        return;
      }
      parts_.opaque = true;
    });
    parts_.delta = {begin, scan_.position()};
  }

  Api api_;
  EventParts& parts_;
  spans::Scanner scan_;
  std::string_view type_;
  bool known_ = false;  // it has the form of its API
  bool failed_ = false;
  bool done_ = false;
};

}  // namespace

std::optional<Framing> framing_of(std::string_view content_type) {
  std::string type;
  for (const char c : content_type.substr(0, content_type.find(';'))) {
    if (c != ' ' && c != '\t') type += static_cast<char>(std::tolower(c & 0x7F));
  }
  if (type == "text/event-stream") return Framing::ServerSentEvents;
  if (type == "application/x-ndjson" || type == "application/jsonl") return Framing::JsonLines;
  return std::nullopt;
}

std::size_t event_length(Framing framing, std::string_view bytes, std::size_t searched) {
  if (framing == Framing::JsonLines) {
    const std::size_t end = bytes.find('\n', searched);
    return end == std::string_view::npos ? 0 : end + 1;
  }
  // The lines of server-sent events may also end with CR alone. The first blank line counts.
  for (std::size_t end = searched; end < bytes.size(); ++end) {
    const char byte = bytes[end];
    if (byte != '\n' && byte != '\r') continue;
    std::string_view before = bytes.substr(0, end);
    const bool after_return = before.ends_with('\r');
    if (after_return) before.remove_suffix(1);
    if (byte == '\r' ? after_return : before.empty() || before.ends_with('\n')) return end + 1;
  }
  return 0;
}

EventParts read_event(Api api, Framing framing, std::string_view event, std::string& joined) {
  const EventFields fields = fields_of_event(framing, event, joined);
  EventParts parts;
  parts.data = fields.data;
  if (fields.name == "error") {
    parts.is = EventIs::Error;
  } else if (fields.data.empty() || fields.name == "ping") {
    parts.is = EventIs::Idle;
  } else if (fields.data.starts_with("[DONE]")) {
    parts.is = EventIs::Last;
  } else {
    const EventIs is = EventReader(api, parts).read();
    parts.is = is;
  }
  return parts;
}

std::string framed(Framing framing, std::string_view data) {
  if (framing == Framing::JsonLines) return std::string(data).append("\n");
  return std::string("data: ").append(data).append("\n\n");
}

}  // namespace fettle::gateway
