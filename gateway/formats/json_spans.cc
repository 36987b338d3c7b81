#include "gateway/formats/json_spans.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>

namespace fettle::gateway::spans {
namespace {

constexpr std::string_view kJsonBlanks = " \n\r\t";
constexpr std::uint32_t kReplacementCharacter = 0xFFFD;

bool is_json_blank(char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; }

/// The next quote or backslash, or `end`. Eight bytes at a time: most strings are too short to pay
/// for a call of memchr.
const char* next_special(const char* at, const char* end) {
  constexpr std::uint64_t kOnes = 0x0101010101010101ULL;
  if constexpr (std::endian::native == std::endian::little) {
    for (; end - at >= 8; at += 8) {
      std::uint64_t word = 0;
      std::memcpy(&word, at, 8);
      const std::uint64_t quotes = word ^ (kOnes * '"');
      const std::uint64_t slashes = word ^ (kOnes * '\\');
      const std::uint64_t found =
          (((quotes - kOnes) & ~quotes) | ((slashes - kOnes) & ~slashes)) & (kOnes << 7U);
      if (found != 0) return at + (std::countr_zero(found) / 8);
    }
  }
  while (at != end && *at != '"' && *at != '\\') ++at;
  return at;
}

/// The quote that ends a string, or `end`. No escape is open at `from`.
const char* closing_quote(const char* from, const char* end) {
  const std::string_view text(from, end);
  for (std::size_t at = text.find('"'); at != std::string_view::npos; at = text.find('"', at + 1)) {
    std::size_t backslashes = 0;
    while (backslashes < at && text[at - backslashes - 1] == '\\') ++backslashes;
    if (backslashes % 2 == 0) return from + at;
  }
  return end;
}

/// Of `\uXXXX` at the beginning.
std::optional<std::uint32_t> escaped_unit(std::string_view text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  std::uint32_t unit = 0;
  const char* const end = text.data() + 6;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

void append_code_point(std::uint32_t point, std::string& out) {
  if (point < 0x80) {
    out += static_cast<char>(point);
    return;
  }
  unsigned following = point < 0x800 ? 1 : (point < 0x10000 ? 2 : 3);
  out += static_cast<char>((0xFF80U >> following) | (point >> (6 * following)));
  while (following-- > 0) out += static_cast<char>(0x80U | ((point >> (6 * following)) & 0x3FU));
}

/// Returns the length of the escape at the beginning of `text`.
std::size_t append_escaped(std::string_view text, std::string& out) {
  if (text.size() < 2) return text.size();
  const auto unit = escaped_unit(text);
  if (!unit) {
    const std::size_t known = std::string_view("ntrbf").find(text[1]);
    out += known == std::string_view::npos ? text[1] : "\n\t\r\b\f"[known];
    return 2;
  }
  const std::uint32_t low = escaped_unit(text.substr(6)).value_or(0);
  if ((*unit & 0xFC00U) == 0xD800 && (low & 0xFC00U) == 0xDC00) {
    append_code_point(0x10000 + ((*unit & 0x3FFU) << 10U) + (low & 0x3FFU), out);
    return 12;
  }
  append_code_point((*unit & 0xF800U) == 0xD800 ? kReplacementCharacter : *unit, out);
  return 6;
}

}  // namespace

void append_text(std::string_view value, std::string& out) {
  if (value.size() < 2 || value.front() != '"') return;
  std::string_view left = value.substr(1, value.size() - 2);
  while (!left.empty()) {
    const std::size_t escape = left.find('\\');
    out.append(left.substr(0, escape));
    if (escape == std::string_view::npos) return;
    left.remove_prefix(escape);
    left.remove_prefix(append_escaped(left, out));
  }
}

std::string text_of(std::string_view value) {
  std::string text;
  append_text(value, text);
  return text;
}

std::string quote(std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string out = "\"";
  out.reserve(text.size() + 2);
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\n') {
      out += "\\n";
    } else if (byte < 0x20) {
      out.append("\\u00").append(1, kHex[byte >> 4U]).append(1, kHex[byte & 0xFU]);
    } else {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
  }
  out += '"';
  return out;
}

std::optional<std::int64_t> integer_of(std::string_view value) {
  if (value.ends_with(".0")) value.remove_suffix(2);
  if (value.empty() || value.size() > 15) return std::nullopt;
  std::int64_t number = 0;
  const auto read = std::from_chars(value.data(), value.data() + value.size(), number);
  if (read.ptr != value.data() + value.size()) return std::nullopt;
  return number;
}

bool is_set(std::string_view value) {
  if (value.empty() || value == "null" || value == "false" || value == "\"\"") return false;
  if (value.front() != '[' && value.front() != '{') return true;
  return value.find_first_not_of(kJsonBlanks, 1) != value.size() - 1;
}

char Scanner::peek() {
  while (at_ != end_ && is_json_blank(*at_)) ++at_;
  return at_ == end_ ? '\0' : *at_;
}

void Scanner::fail() {
  failed_ = true;
  at_ = end_;
}

void Scanner::pass_string() {
  constexpr std::ptrdiff_t kShortBytes = 64;
  const char* const short_end = at_ + std::min(end_ - at_, kShortBytes);
  const char* at = next_special(at_ + 1, short_end);
  if (at == short_end || *at != '"') at = closing_quote(at, end_);
  if (at == end_) return fail();
  at_ = at + 1;
}

void Scanner::pass_nested() {
  std::size_t depth = 0;
  while (at_ != end_) {
    const char c = *at_;
    if (c == '"') {
      pass_string();
      continue;
    }
    ++at_;
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && --depth == 0) return;
  }
  fail();
}

std::string_view Scanner::value() {
  const char first = peek();
  const char* const begin = at_;
  if (first == '"') {
    pass_string();
  } else if (first == '{' || first == '[') {
    pass_nested();
  } else {
    const char* at = at_;
    while (at != end_ && *at != ',' && *at != '}' && *at != ']' && !is_json_blank(*at)) ++at;
    at_ = at;
    if (at_ == begin) fail();
  }
  return failed_ ? std::string_view() : std::string_view(begin, at_);
}

bool Scanner::enter(char open, char close) {
  if (peek() != open) {
    value();
    return false;
  }
  ++at_;
  if (peek() != close) return true;
  ++at_;
  return false;
}

bool Scanner::has_more(char close) {
  const char c = peek();
  if (c != ',' && c != close) {
    fail();
    return false;
  }
  ++at_;
  if (c == close) return false;
  peek();
  return true;
}

std::string_view Scanner::key(std::string& unescaped) {
  if (at_ == end_ || *at_ != '"') {
    fail();
    return {};
  }
  const char* const special = next_special(at_ + 1, end_);
  std::string_view name(at_ + 1, special);
  if (special != end_ && *special == '"') {
    at_ = special + 1;
  } else {
    unescaped = text_of(value());
    name = unescaped;
  }
  if (peek() != ':') {
    fail();
    return {};
  }
  ++at_;
  peek();
  return name;
}

std::string_view member(std::string_view object, std::string_view key) {
  std::string_view found;
  Scanner scan(object);
  scan.members([&](std::string_view name) {
    if (name == key) found = scan.value();
  });
  return found;
}

std::string_view last_item(std::string_view array) {
  std::string_view last;
  Scanner scan(array);
  scan.items([&] { last = scan.value(); });
  return last;
}

std::string spliced(std::string_view whole, std::string_view part, std::string_view replacement) {
  const auto begin = static_cast<std::size_t>(part.data() - whole.data());
  std::string out;
  out.reserve(whole.size() - part.size() + replacement.size());
  out.append(whole.substr(0, begin)).append(replacement).append(whole.substr(begin + part.size()));
  return out;
}

std::string with_member(std::string_view object, std::string_view key, std::string_view value) {
  if (const auto old = member(object, key); !old.empty()) return spliced(object, old, value);
  const std::string_view braces = Scanner(object).value();
  if (!braces.starts_with('{')) return std::string(object);
  return spliced(object, braces.substr(braces.size() - 1, 0),
                 filled(is_set(braces) ? ",$:$" : "$:$", quote(key), value));
}

std::string without_member(std::string_view object, std::string_view key) {
  const std::string_view whole = Scanner(object).value();
  if (!whole.starts_with('{')) return std::string(object);
  std::string kept = "{";
  const char* previous_end = whole.data() + 1;
  Scanner scan(whole);
  scan.members([&](std::string_view name) {
    scan.value();
    std::string_view piece(previous_end, scan.position());  // with the comma before it
    previous_end = scan.position();
    if (name == key) return;
    if (kept.size() == 1) piece.remove_prefix(piece.find('"'));
    kept += piece;
  });
  if (scan.failed()) return std::string(object);
  kept += '}';
  return spliced(object, whole, kept);
}

}  // namespace fettle::gateway::spans
