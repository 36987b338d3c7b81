#include "core/model/allow.h"

#include <algorithm>

namespace fettle::core {
namespace {

// Iterative wildcard match: remembers the last star and where it began to match (linear retries).
bool matches(std::string_view pattern, std::string_view text) {
  std::size_t p = 0;
  std::size_t t = 0;
  std::size_t star = std::string_view::npos;
  std::size_t star_text = 0;
  while (t < text.size()) {
    if (p < pattern.size() && pattern[p] == '*') {
      star = p++;
      star_text = t;
    } else if (p < pattern.size() &&
               (pattern[p] == text[t] || (pattern[p] == '?' && text[t] != '/'))) {
      ++p;
      ++t;
    } else if (star != std::string_view::npos && text[star_text] != '/') {
      p = star + 1;
      t = ++star_text;
    } else {
      return false;
    }
  }
  while (p < pattern.size() && pattern[p] == '*') ++p;
  return p == pattern.size();
}

}  // namespace

bool allows(const AllowList& allow, const std::string& word, std::string_view value) {
  const auto found = allow.find(word);
  if (found == allow.end()) return false;
  for (const std::string& pattern : found->second) {
    if (matches(pattern, value)) return true;
  }
  return false;
}

bool is_unit(std::string_view name) {
  constexpr std::size_t kUnitBytesMax = 255;
  constexpr std::string_view kSigns = "@:._-\\";
  const std::size_t dot = name.rfind('.');
  return name.size() <= kUnitBytesMax && dot != std::string_view::npos && dot > 0 &&
         dot + 1 < name.size() && std::ranges::all_of(name, [&](char c) {
           const char lower = static_cast<char>(c | 0x20);
           return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') ||
                  kSigns.find(c) != std::string_view::npos;
         });
}

bool is_plain_path(std::string_view path) {
  if (!path.starts_with('/') || path.find('\0') != std::string_view::npos) return false;
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string_view part = path.substr(0, path.find('/'));
    if (part.empty() || part == "." || part == "..") return false;
    path.remove_prefix(part.size());
  }
  return true;
}

}  // namespace fettle::core
