#include "cli/setup/words.h"

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_alphanumeric(char c) { return is_letter(c) || (c >= '0' && c <= '9'); }

}  // namespace

std::string ascii(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

std::string name_from(std::string_view text) {
  constexpr std::size_t kStemBytesMax = 48;
  std::string name;
  for (const char c : text.substr(0, kStemBytesMax)) {
    if (name.empty() && !is_alphanumeric(c)) continue;
    name += is_alphanumeric(c) || c == '.' || c == '_' ? c : '-';
  }
  return name.empty() ? "unnamed" : name;
}

std::string wrapped(const std::string& prefix, const std::string& text) {
  constexpr std::size_t kColumnsMax = 100;
  std::string lines;
  std::string line;
  for (const std::string& word : split(ascii(text), " ")) {
    if (!line.empty() && prefix.size() + line.size() + word.size() >= kColumnsMax) {
      lines += prefix + line + "\n";
      line.clear();
    }
    line += (line.empty() ? "" : " ") + word;
  }
  return lines + prefix + line + "\n";
}

std::string shell_word(const std::string& text) {
  const bool plain = std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           std::string_view("0123456789/:._-").contains(c);
  });
  if (plain && !text.empty()) return text;
  std::string quoted = "'";
  for (const char c : printable(text)) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

std::string quoted_unit_word(const std::string& text) {
  if (shell_word(text) == text) return text;
  std::string quoted = "\"";
  for (const char c : printable(text)) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted.append(c == '$' || c == '%' ? 2 : 1, c);
  }
  return quoted + '"';
}

}  // namespace fettle::cli::setup
