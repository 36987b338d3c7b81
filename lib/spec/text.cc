#include "spec/text.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "base/text.h"
#include "core/model/urls.h"

namespace fettle::spec {
namespace {

bool is_control(char c) {
  constexpr char kDelete = 0x7f;
  return (c >= 0 && c < ' ') || c == kDelete;
}

std::string hex(char c) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const auto byte = static_cast<unsigned char>(c);
  return {kDigits[byte >> 4U], kDigits[byte & 0x0fU]};
}

/// UTF-16 or UTF-32.
struct WideEncoding {
  std::size_t unit_bytes = 0;
  bool big_endian = false;

  /// The code unit at the head of `bytes`, which holds a whole one.
  std::uint32_t unit(std::string_view bytes) const {
    std::uint32_t value = 0;
    for (std::size_t i = 0; i < unit_bytes; ++i) {
      value = value << 8U | static_cast<unsigned char>(bytes[big_endian ? i : unit_bytes - 1 - i]);
    }
    return value;
  }
};

constexpr std::uint32_t kByteOrderMark = 0xfeff;

/// As in section 5.2 of YAML 1.2: a file begins with a byte order mark or with ASCII.
std::optional<WideEncoding> wide_encoding_of(std::string_view bytes) {
  for (const WideEncoding one : {WideEncoding{4, false}, {4, true}, {2, false}, {2, true}}) {
    const std::uint32_t first = bytes.size() < one.unit_bytes ? 0 : one.unit(bytes);
    if (first == kByteOrderMark || (first > 0 && first < 0x80)) return one;
  }
  return std::nullopt;
}

void append_utf8(std::string& text, std::uint32_t code) {
  constexpr std::array<std::uint32_t, 4> kLead{0x00, 0xc0, 0xe0, 0xf0};
  std::uint32_t more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(kLead.at(more) | code >> (6 * more));
  while (more-- > 0) text += static_cast<char>(0x80U | (code >> (6 * more) & 0x3fU));
}

struct Decoded {
  std::string text;  // up to the damage, if there is any
  bool whole = false;
};

Decoded decode_wide(std::string_view bytes, WideEncoding encoding) {
  const std::size_t size = encoding.unit_bytes;
  if (encoding.unit(bytes) == kByteOrderMark) bytes.remove_prefix(size);
  Decoded decoded;
  for (; bytes.size() >= size; bytes.remove_prefix(size)) {
    std::uint32_t code = encoding.unit(bytes);
    const std::uint32_t next = bytes.size() < 2 * size ? 0 : encoding.unit(bytes.substr(size));
    if (size == 2 && (code & 0xfc00U) == 0xd800 && (next & 0xfc00U) == 0xdc00) {
      code = 0x10000 + ((code & 0x3ffU) << 10U | (next & 0x3ffU));
      bytes.remove_prefix(size);
    }
    if ((code >= 0xd800 && code < 0xe000) || code > 0x10ffff) return decoded;
    append_utf8(decoded.text, code);
  }
  decoded.whole = bytes.empty();
  return decoded;
}

Place end_of(std::string_view text) {
  const std::string_view line = text.substr(text.rfind('\n') + 1);
  const auto begins_character = [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U;
  };
  return {static_cast<int>(std::ranges::count(text, '\n')) + 1,
          static_cast<int>(std::ranges::count_if(line, begins_character)) + 1};
}

}  // namespace

std::string as_utf8(std::string bytes) {
  const auto encoding = wide_encoding_of(bytes);
  if (!encoding) return bytes;
  Decoded decoded = decode_wide(bytes, *encoding);
  return decoded.whole ? std::move(decoded.text) : std::move(bytes);
}

std::optional<BadText> bad_text(std::string_view text) {
  if (const auto encoding = wide_encoding_of(text)) {
    const Decoded decoded = decode_wide(text, *encoding);
    const std::string name = "UTF-" + std::to_string(8 * encoding->unit_bytes);
    if (!decoded.whole) return BadText{end_of(decoded.text), "a broken character of " + name};
  }
  Place at;
  while (!text.empty()) {
    const char c = text.front();
    if (is_control(c) && c != '\n' && c != '\r' && c != '\t') {
      return BadText{at, "the control character 0x" + hex(c)};
    }
    const std::size_t bytes = character_size(text);
    if (bytes == 0) return BadText{at, "the byte 0x" + hex(c) + ": the file is not UTF-8"};
    text.remove_prefix(bytes);
    if (c == '\n') {
      at = {at.line + 1, 1};
    } else {
      ++at.column;
    }
  }
  return std::nullopt;
}

bool is_one_line(std::string_view text) { return std::ranges::none_of(text, is_control); }

std::string shown(std::string_view whole) {
  const std::string masked = core::without_secrets(whole);
  std::string_view text = masked;
  std::string out;
  while (!text.empty()) {
    const std::size_t bytes = std::max<std::size_t>(1, character_size(text));
    const bool control = is_control(text.front());
    const std::string piece =
        control ? "\\x" + hex(text.front()) : std::string(text.substr(0, bytes));
    if (out.size() + piece.size() > kShownBytesMax) return out + "…";
    out += piece;
    text.remove_prefix(bytes);
  }
  return out;
}

}  // namespace fettle::spec
