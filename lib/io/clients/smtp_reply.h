// The replies of an SMTP server (RFC 5321, 4.2). Pure; the server may send anything.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"

namespace fettle::io {

inline constexpr std::size_t kReplyBytesMax = std::size_t{16} * 1024;
inline constexpr std::size_t kShownBytesMax = 200;  // of a reply, for people

/// One reply, perhaps of several lines: `250-SIZE 1000`, `250 AUTH PLAIN LOGIN`.
struct Reply {
  int code = 0;
  std::vector<std::string> lines;  // without the code

  bool ok() const { return code >= 200 && code < 400; }
  std::string shown() const {
    std::string text = std::to_string(code);
    if (!lines.empty()) text += " " + printable(lines.front());
    return beginning(std::move(text), kShownBytesMax);
  }
  /// What EHLO's reply says of the keyword: empty if it is offered alone, none if it is not.
  std::optional<std::string> offers(const std::string& keyword) const {
    for (const std::string& line : lines) {
      const std::string lower = lower_case(line);
      if (lower == keyword) return "";
      if (lower.starts_with(keyword + " ")) return lower.substr(keyword.size());
    }
    return std::nullopt;
  }
};

/// Takes the first whole reply off `bytes`; none yet if its last line is missing. Invalid: this is
/// not SMTP, or the reply is longer than kReplyBytesMax.
Result<std::optional<Reply>> take_reply(std::string& bytes);

}  // namespace fettle::io
