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

std::string shell_word(const std::string& text) { return exact_shell_word(printable(text)); }

std::string exact_shell_word(const std::string& text) {
  const bool plain = std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           std::string_view("0123456789/:._-").contains(c);
  });
  if (plain && !text.empty()) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? "'\\''" : std::string(1, c);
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

/// Within double quotes, systemd reads only these escapes.
std::string variable_line(const std::string& name, const std::string& value) {
  std::string line = name + "=\"";
  for (const char c : value) {
    if (std::string_view("\"\\`$").contains(c)) line += '\\';
    line += c;
  }
  return line + "\"\n";
}

std::vector<char*> exec_array_of(Words& words) {
  std::vector<char*> all;
  all.reserve(words.size() + 1);
  for (std::string& word : words) all.push_back(word.data());
  all.push_back(nullptr);
  return all;
}

}  // namespace fettle::cli::setup
