#include "gateway/formats/event.h"

#include <algorithm>
#include <cctype>

namespace fettle::gateway {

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
      if (line.starts_with('e')) fields.data = after(6);
    }
  }
  return fields;
}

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

std::string_view next_event(Framing framing, std::string_view& bytes) {
  const std::size_t length = event_length(framing, bytes);
  const std::string_view event = length == 0 ? bytes : bytes.substr(0, length);
  bytes.remove_prefix(event.size());
  return event;
}

std::string framed(Framing framing, std::string_view data) {
  if (framing == Framing::JsonLines) return std::string(data).append("\n");
  return std::string("data: ").append(data).append("\n\n");
}

}  // namespace fettle::gateway
