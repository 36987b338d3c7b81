// A message in the form of OpenAI's chat, which Ollama's chat shares.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/adapter.h"

namespace fettle::gateway {

inline constexpr std::string_view kChatTools =
    R"(,"tools":[{"type":"function","function":{$,"parameters":$}}])";

/// Reads the next value as the text of an event.
void read_chat_text(spans::Scanner& scan, EventParts& parts);
/// Reads the next value as a message, or as its delta.
void read_chat_delta(spans::Scanner& scan, EventParts& parts);

/// Removes from `delta` the text and reasoning that the client has. False: none is left.
bool keep_new_text(std::string& delta, std::string_view text_key, const EventParts& parts,
                   Seam& seam);

/// As Adapter::with_answer().
std::optional<Edits> with_unfinished_message(const AskedFor& asked, const Written& written,
                                             const method::Words& words);

}  // namespace fettle::gateway
