#include "base/text.h"

#include <algorithm>
#include <cctype>
#include <cstddef>

namespace fettle {
namespace {

constexpr std::size_t kWholeWordBytesMax = 40;

/// How many bytes the control character at `i` has; 0: there is none.
std::size_t control_at(std::string_view text, std::size_t i) {
  const auto byte = static_cast<unsigned char>(text[i]);
  if (byte < 0x20 || byte == 0x7f) return 1;
  const auto next = i + 1 < text.size() ? static_cast<unsigned char>(text[i + 1]) : 0U;
  return byte == 0xc2 && next >= 0x80 && next < 0xa0 ? 2 : 0;
}

}  // namespace

bool has_control(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (control_at(text, i) > 0) return true;
  }
  return false;
}

std::string printable(std::string_view text) {
  if (!has_control(text)) return std::string(text);
  constexpr const char* kDigits = "0123456789abcdef";
  std::string safe;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::size_t size = control_at(text, i);
    if (size == 0) {
      safe += text[i];
      continue;
    }
    i += size - 1;  // of two bytes the second is the character's number
    const auto code = static_cast<unsigned char>(text[i]);
    safe += "\\x";
    safe += kDigits[code >> 4U];
    safe += kDigits[code & 0xfU];
  }
  return safe;
}

std::string lower_case(std::string text) {
  for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

std::string beginning(std::string text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  std::size_t size = bytes_max;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80U) --size;
  text.resize(size);
  return text;
}

std::string first_words(const std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  const std::size_t space = text.find_last_of(" \n", bytes_max);
  const bool near = space != std::string::npos && bytes_max - space <= kWholeWordBytesMax;
  return beginning(text, near ? space : bytes_max);
}

std::string last_words(const std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  std::size_t start = text.size() - bytes_max;
  const std::size_t space = text.find_first_of(" \n", start - 1);
  if (space != std::string::npos && space <= start + kWholeWordBytesMax) start = space + 1;
  while (start < text.size() && (static_cast<unsigned char>(text[start]) & 0xc0U) == 0x80U) ++start;
  return text.substr(start);
}

std::string shortened(const std::string& text, std::size_t bytes_max) {
  constexpr std::string_view kMore = "…";
  if (text.size() <= bytes_max) return text;
  return first_words(text, bytes_max - kMore.size()) + std::string(kMore);
}

std::string joined(const std::vector<std::string>& words, std::string_view between) {
  std::string text;
  for (const std::string& word : words) text.append(text.empty() ? "" : between).append(word);
  return text;
}

std::string few(const std::vector<std::string>& words) { return few(words, words.size()); }

std::string few(const std::vector<std::string>& first, std::size_t all) {
  constexpr std::size_t kNamedMax = 4;
  if (all <= kNamedMax) return joined(first);
  return joined({first.begin(), first.begin() + kNamedMax}) + " and " +
         std::to_string(all - kNamedMax) + " more";
}

std::string url_part(std::string_view text) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string part;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool safe = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                      c == '-' || c == '_' || c == '.' || c == '~';
    if (safe) {
      part += c;
    } else {
      part += {'%', kHex[byte >> 4U], kHex[byte & 0x0fU]};
    }
  }
  return part;
}

std::string without_mentions(std::string_view text) {
  constexpr std::string_view kZeroWidthSpace = "\u200b";
  std::string safe;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string_view rest = text.substr(at + 1);
    const bool in_word = at > 0 && std::isalnum(static_cast<unsigned char>(text[at - 1])) != 0;
    const bool names = !in_word || rest.starts_with("everyone") || rest.starts_with("here");
    const bool mentions = text[at] == '@' ? names : text[at] == '<' && rest.starts_with('!');
    safe += text[at];
    if (mentions && !rest.starts_with(kZeroWidthSpace)) safe += kZeroWidthSpace;
  }
  return safe;
}

std::size_t character_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  const std::size_t size = lead < 0x80U                     ? 1
                           : lead >= 0xc2U && lead < 0xe0U  ? 2
                           : lead >= 0xe0U && lead < 0xf0U  ? 3
                           : lead >= 0xf0U && lead <= 0xf4U ? 4
                                                            : 0;
  if (size > text.size()) return 0;
  for (std::size_t i = 1; i < size; ++i) {
    if ((static_cast<unsigned char>(text[i]) & 0xc0U) != 0x80U) return 0;
  }
  if (size < 3) return size;
  // RFC 3629 forbids overlong forms, surrogates, and code points beyond U+10FFFF.
  const auto second = static_cast<unsigned char>(text[1]);
  const bool forbidden = (lead == 0xe0U && second < 0xa0U) || (lead == 0xf0U && second < 0x90U) ||
                         (lead == 0xedU && second > 0x9fU) || (lead == 0xf4U && second > 0x8fU);
  return forbidden ? 0 : size;
}

std::string valid_utf8(std::string text) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t size = character_size(std::string_view(text).substr(at));
    if (size == 0) text[at] = '?';
    at += std::max<std::size_t>(size, 1);
  }
  return text;
}

std::string json_part(std::string_view text) {
  std::string part;
  while (!text.empty()) {
    const auto byte = static_cast<unsigned char>(text.front());
    const std::size_t size = character_size(text);
    if (byte == '"' || byte == '\\') part += '\\';
    if (byte < 0x20U) {
      part.append(byte < 0x10U ? "\\u000" : "\\u001") += "0123456789abcdef"[byte % 16];
    } else {
      part += size == 0 ? "?" : text.substr(0, size);
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return part;
}

}  // namespace fettle
