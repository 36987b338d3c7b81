#include "spec/forms.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/duration.h"
#include "base/text.h"
#include "spec/causes.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

/// A word of the language and another name for it, both as folded() gives them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kSynonyms{{
    {"true", "yes"},
    {"true", "on"},
    {"false", "no"},
    {"false", "off"},
    {"warn", "warning"},
    {"warning", "warn"},
    {"monday", "mon"},
    {"tuesday", "tue"},
    {"wednesday", "wed"},
    {"thursday", "thu"},
    {"friday", "fri"},
    {"saturday", "sat"},
    {"sunday", "sun"},
}};

std::string folded(std::string_view word) {
  std::string letters = lower_case(std::string(word));
  std::erase_if(letters, [](char c) { return kWordSeparators.contains(c); });
  return letters;
}

std::string_view without_blanks(std::string_view text, std::string_view blanks = " \t") {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// In bytes; 0: it is no unit.
std::int64_t size_of_unit(std::string unit) {
  constexpr std::string_view kPrefixes = "kmgt";
  if (unit.empty() || unit == "b" || unit == "byte" || unit == "bytes") return 1;
  if (unit.ends_with('b')) unit.pop_back();
  const bool binary = unit.ends_with('i');
  const std::size_t power = kPrefixes.find(unit.front());
  if (power == std::string_view::npos || unit.size() != (binary ? 2U : 1U)) return 0;
  std::int64_t bytes = 1;
  for (std::size_t i = 0; i <= power; ++i) bytes *= binary ? 1024 : 1000;
  return bytes;
}

/// The position of the quote that closes the literal which opens at `open`, or the end of `text`.
std::size_t closing_quote(std::string_view text, std::size_t open) {
  std::size_t at = open + 1;
  while (at < text.size() && text[at] != text[open]) at += text[at] == '\\' ? 2U : 1U;
  return std::min(at, text.size());
}

bool ends_with_duration_call(std::string_view text) {
  const auto trimmed = [](std::string_view one) {
    return one.substr(0, one.find_last_not_of(" \t\r\n") + 1);
  };
  text = trimmed(text);
  return text.ends_with('(') && trimmed(text.substr(0, text.size() - 1)).ends_with("duration");
}

}  // namespace

std::vector<std::string> spellings_of(std::string_view word) {
  std::vector<std::string> spellings{folded(word)};
  for (const auto& [canonical, other] : kSynonyms) {
    if (canonical == spellings.front()) spellings.emplace_back(other);
  }
  return spellings;
}

std::optional<std::string> match_word(std::string_view text,
                                      const std::vector<std::string>& words) {
  if (std::ranges::find(words, text) != words.end()) return std::string(text);
  const std::string wanted = folded(text);
  std::optional<std::string> found;
  for (const std::string& word : words) {
    if (std::ranges::count(spellings_of(word), wanted) == 0) continue;
    if (found) return std::nullopt;
    found = word;
  }
  return found;
}

std::vector<std::string> read_list(std::string_view text, std::string_view separators) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    const std::string_view item = without_blanks(text.substr(0, end));
    if (!item.empty()) items.emplace_back(item);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

std::vector<std::string> read_paths(std::string_view text) {
  constexpr std::string_view kSeparators = ",; ";
  std::vector<std::string> paths;
  while (!text.empty()) {
    std::size_t end = 1;
    while (end < text.size() && !(text[end] == '/' && kSeparators.contains(text[end - 1]))) ++end;
    const std::string_view path = without_blanks(text.substr(0, end), kSeparators);
    if (!path.empty()) paths.emplace_back(path);
    text.remove_prefix(end);
  }
  return paths;
}

std::optional<std::int64_t> read_size(std::string_view text) {
  constexpr double kExactUpTo = 9e15;
  double number = 0;
  const char* const end = text.end();
  const auto [unit, error] = std::from_chars(text.begin(), end, number, std::chars_format::fixed);
  if (error != std::errc() || text.starts_with('-')) return std::nullopt;
  const std::int64_t each = size_of_unit(lower_case(std::string(without_blanks({unit, end}))));
  const double bytes = number * static_cast<double>(each);
  const bool part_of_a_byte = each == 1 && text.contains('.');
  if (each == 0 || part_of_a_byte || !(bytes <= kExactUpTo)) return std::nullopt;
  return std::llround(bytes);
}

bool is_size(const core::OptionSpec& key) {
  return key.type == core::OptionType::Integer && key.default_text.ends_with('B');
}

std::string read_secret(std::string bytes) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  // Only with a mark: a secret may be random bytes, which could pass for UTF-16.
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    bytes = as_utf8(std::move(bytes));
  }
  if (bytes.starts_with(kByteOrderMark)) bytes.erase(0, kByteOrderMark.size());
  bytes.erase(bytes.find_last_not_of("\r\n") + 1);
  return bytes;
}

std::string read_key(std::string bytes) {
  constexpr std::string_view kBearer = "bearer ";
  const std::string secret = read_secret(std::move(bytes));
  std::string_view key = without_blanks(secret, " \t\r\n");
  const std::string_view variable = key.substr(0, key.find('='));
  if (variable.size() < key.size() && is_variable_name(variable) &&
      (variable.ends_with("_KEY") || variable.ends_with("_TOKEN"))) {
    key.remove_prefix(variable.size() + 1);
  }
  if (key.size() >= 2 && key.front() == key.back() && (key.front() == '"' || key.front() == '\'')) {
    key = key.substr(1, key.size() - 2);
  }
  if (lower_case(std::string(key)).starts_with(kBearer)) key.remove_prefix(kBearer.size());
  return std::string(without_blanks(key));
}

std::string canonical_times(std::string_view text) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  std::string out;
  for (const char c : lower_case(std::string(text))) {
    if (c == ' ' && out.ends_with('-')) continue;
    if (c == '-' && out.ends_with(' ')) out.pop_back();
    const std::size_t size = out.size();
    const bool one_digit =
        size > 0 && is_digit(out[size - 1]) && (size == 1 || !is_digit(out[size - 2]));
    if (c == ':' && one_digit) out.insert(size - 1, "0");
    out += c;
  }
  return out;
}

CanonicalCondition::CanonicalCondition(std::string_view written) {
  std::size_t copied = 0;
  const auto replace = [&](std::size_t begin, std::size_t end, const std::string& by) {
    text_.append(written.substr(copied, begin - copied)).append(by);
    copied = end;
    replacements_.push_back({text_.size(), end});
  };
  for (std::size_t at = 0; at < written.size();) {
    if (written[at] == '\'' || written[at] == '"') {
      const std::size_t close = std::min(closing_quote(written, at), written.size());
      const std::string_view literal = written.substr(at + 1, close - at - 1);
      const auto duration = read_duration(literal);
      if (duration && !core::parse_duration(literal) &&
          ends_with_duration_call(written.substr(0, at)))
        replace(at + 1, close, core::to_string(*duration));
      at = close + 1;
      continue;
    }
    const std::string_view word =
        written.substr(at, written.find_first_of(" \t\n'\"()[],<>=!&|", at) - at);
    const bool has_unit =
        !word.empty() && std::islower(static_cast<unsigned char>(word.back())) != 0;
    if (const auto duration = has_unit ? read_duration(word) : std::nullopt)
      replace(at, at + word.size(), "duration(\"" + core::to_string(*duration) + "\")");
    at += std::max<std::size_t>(word.size(), 1);
  }
  text_ += written.substr(copied);
}

std::size_t CanonicalCondition::written_offset(std::size_t at) const {
  std::size_t offset = at;
  for (const Replacement& one : replacements_) {
    if (at >= one.end) offset = one.written_end + (at - one.end);
  }
  return offset;
}

}  // namespace fettle::spec
