// TokenRun: counts equal tokens in a row that have no letter or digit. An engine whose numbers have
// become NaN writes such a run, and so does a healthy one that draws a line.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "core/model/gateway/text_kind.h"
#include "gateway/formats/event.h"

namespace fettle::gateway {

class TokenRun {
 public:
  /// A run of this length gets a second opinion.
  static constexpr std::size_t kDoubtedAt = 32;
  /// So does one of this length with which the text ends.
  static constexpr std::size_t kDoubtedAtEnd = 4;

  /// For an event with a token.
  void add(const EventParts& parts) {
    const std::string_view value = parts.has_text() ? parts.text : parts.reasoning;
    std::string_view token = value.substr(1, value.size() - 2);
    if (token.size() > kTokenBytesMax || !is_symbols(token)) return reset();
    // An event may hold several tokens.
    if (token.find_first_not_of(token.front()) == std::string_view::npos)
      token = token.substr(0, 1);
    length_ = token == token_ ? length_ + 1 : 1;
    if (length_ == 1) token_ = token;
  }
  void reset() { length_ = 0; }
  /// 0: the newest token has a letter or a digit.
  [[nodiscard]] std::size_t length() const { return length_; }

  /// `json`: a part of a JSON string. Beyond ASCII, all but U+FFFD counts as a letter.
  static bool is_symbols(std::string_view json) {
    while (!json.empty()) {
      const auto byte = static_cast<unsigned char>(json.front());
      if ((byte | 0x20U) - 'a' < 26U || (byte >= '0' && byte <= '9')) return false;
      std::size_t length = byte == '\\' ? 2 : 1;
      if (byte >= 0x80) {
        if (!json.starts_with("\ufffd")) return false;
        length = 3;
      } else if (json.starts_with("\\u")) {
        if (!json.starts_with("\\ufffd") && json.substr(2, 3) > "003") return false;
        length = 6;
      }
      json.remove_prefix(std::min(length, json.size()));
    }
    return true;
  }

 private:
  static constexpr std::size_t kTokenBytesMax = 15;  // so `token_` never allocates

  std::string token_;
  std::size_t length_ = 0;
};

/// The same for a response that is no stream, which does not show its tokens.
bool has_text_that_ends_in_run(std::string_view response);

/// One piece, at least four times in a row, makes up the second half of the text or its last 256
/// bytes. The piece may have letters, as in `the the the the`. That only calls for a canary.
bool ends_in_loop(std::string_view text);
/// The same for a response that is no stream.
bool has_text_that_ends_in_loop(std::string_view response);

/// kind_of_text() of the longest text in a response that is no stream.
core::TextKind kind_of_text_in(std::string_view response);

}  // namespace fettle::gateway
