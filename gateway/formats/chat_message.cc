#include "gateway/formats/chat_message.h"

#include "gateway/formats/asked_for.h"
#include "gateway/formats/seam.h"

namespace fettle::gateway {

void read_chat_text(spans::Scanner& scan, EventParts& parts) {
  const std::string_view value = scan.value();
  if (value.starts_with('"')) {
    parts.text = value;
  } else {
    parts.opaque |= spans::is_set(value);
  }
}

void read_chat_delta(spans::Scanner& scan, EventParts& parts) {
  const char* const begin = scan.position();
  scan.members([&](std::string_view key) {
    if (key == "content") return read_chat_text(scan, parts);
    const std::string_view value = scan.value();
    if (!spans::is_set(value)) return;
    for (const std::string_view known : {"reasoning_content", "reasoning", "thinking"}) {
      if (key != known || !value.starts_with('"')) continue;
      parts.reasoning = value;
      parts.reasoning_key = known;
      return;
    }
    if (key == "role") {
      parts.has_role = true;
    } else if (key == "tool_calls" || key == "function_call") {
      parts.has_call = true;
    } else {
      parts.opaque = true;
    }
  });
  parts.delta = {begin, scan.position()};
}

bool keep_new_text(std::string& delta, std::string_view text_key, const EventParts& parts,
                   Seam& seam) {
  if (!seam.is_open() || parts.index != 0) return parts.has_token();
  const std::string reasoning = seam.pass_reasoning(spans::text_of(parts.reasoning));
  const std::string its_text = spans::text_of(parts.text);
  const std::string text = seam.pass_text(its_text);
  if (text != its_text) delta = spans::with_member(delta, text_key, spans::quote(text));
  if (!parts.reasoning.empty()) {
    delta = spans::with_member(delta, parts.reasoning_key, spans::quote(reasoning));
  }
  return !text.empty() || !reasoning.empty();
}

std::optional<Edits> with_unfinished_message(const AskedFor& asked, const Written& written,
                                             const method::Words& words) {
  const std::string_view text = written.text;
  const AskedFor::LastItem& last = asked.last_item("messages");
  if (!last.whole.starts_with('{')) return std::nullopt;
  const bool was_unfinished =
      spans::text_of(last.role) == "assistant" &&
      (!words.contains(method::kFlags) || asked.has("continue_final_message"));
  if (!was_unfinished) {
    if (asked["add_generation_prompt"] == "false") return std::nullopt;
    std::string message = spans::filled(R"(,{"role":"assistant","content":$})", spans::quote(text));
    if (!written.reasoning.empty()) {
      message.insert(message.size() - 1, spans::filled(R"(,"$":$)", written.reasoning_key,
                                                       spans::quote(written.reasoning)));
    }
    return Edits(asked.body).insert_after(last.whole, message);
  }
  const std::string_view content = last.content;
  if (!content.starts_with('"') || !written.reasoning.empty()) return std::nullopt;
  // An engine that trims wrote its text after the trimmed message. One that echoes sent both.
  const std::string begun = spans::text_of(content);
  const bool was_trimmed = words.contains(method::kTrims) && begins_with_blank(text);
  std::string whole(was_trimmed ? without_trailing_blanks(begun) : begun);
  if (words.contains(method::kEchoes)) {
    if (!text.starts_with(without_trailing_blanks(begun))) return std::nullopt;
    whole.clear();
  }
  return Edits(asked.body).replace(content, spans::quote(whole.append(text)));
}

}  // namespace fettle::gateway
