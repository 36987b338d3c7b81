#include "core/act/confidences.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "core/model/urls.h"

namespace fettle::core {
namespace {

constexpr std::string_view kHidden = "…";
/// `HF_TOKEN`, `--api-key`; but `tokens` are what a model counts.
constexpr std::array<std::string_view, 20> kNames{
    "api_key",     "api-key",       "apikey",     "token",       "secret",
    "password",    "passwd",        "cookie",     "access_key",  "access-key",
    "credential",  "authorization", "secret_key", "secret-key",  "private_key",
    "private-key", "api_keys",      "api-keys",   "credentials", "passphrase"};
/// How the keys of well-known services begin.
constexpr std::array<std::string_view, 4> kKeys{"hf_", "sk-", "ghp_", "eyj"};
constexpr std::array<std::string_view, 3> kSchemes{"bearer", "basic", "digest"};
/// Engines write what users ask behind these.
constexpr std::array<std::string_view, 3> kAsked{"prompt", "text", "content"};
constexpr std::string_view kBetween = " \t=:,;'\"()[]{}";

bool is_among(std::string_view word, const auto& words) {
  return std::ranges::find(words, word) != words.end();
}

bool names_secret(std::string_view word) {
  return std::ranges::any_of(kNames, [&](std::string_view name) { return word.ends_with(name); });
}

bool is_secret(std::string_view word) {
  if (names_secret(word)) return false;
  return std::ranges::any_of(kKeys, [&](std::string_view key) { return word.starts_with(key); });
}

std::size_t end_of_word(std::string_view text, std::size_t begin) {
  return std::min(text.find_first_of(kBetween, begin), text.size());
}

/// Where the value at `begin` ends: a quoted one with its quote, a list with its bracket, the words
/// of an option with the next option.
std::size_t end_of_value(std::string_view text, std::size_t begin, bool option) {
  const char before = text[begin - 1];
  std::size_t end = text.find_first_of(" \t", begin);
  if (before == '\'' || before == '"') {
    end = text.find(before, begin);
  } else if (text[begin] == '[') {
    end = text.find(']', begin);
  } else if (option && before != '=') {
    end = text.find(" -", begin);
  }
  return std::min(end, text.size());
}

/// Where the value begins that the word before `at` names: behind `: Bearer ` as well.
std::size_t begin_of_value(std::string_view text, std::size_t at) {
  std::size_t begin = std::min(text.find_first_not_of(" \t=:'\"", at), text.size());
  const std::size_t end = end_of_word(text, begin);
  if (!is_among(text.substr(begin, end - begin), kSchemes)) return begin;
  return std::min(text.find_first_not_of(" \t", end), text.size());
}

/// What follows the word is what a user asked: `prompt: '…`, `'content': '…`, `text='…`.
bool asks(std::string_view word, std::string_view rest) {
  if (!is_among(word, kAsked)) return false;
  if (rest.starts_with('\'') || rest.starts_with('"')) rest.remove_prefix(1);
  return rest.starts_with(':') || rest.starts_with('=');
}

}  // namespace

std::string without_confidences(std::string_view line) {
  const std::string text = without_secrets(line);
  const std::string lower = lower_case(text);
  const std::string_view seen = lower;
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t begin = std::min(seen.find_first_not_of(kBetween, at), seen.size());
    const std::size_t end = end_of_word(seen, begin);
    const std::string_view word = seen.substr(begin, end - begin);
    out.append(text, at, begin - at);
    out += is_secret(word) ? kHidden : std::string_view(text).substr(begin, end - begin);
    at = end;
    if (asks(word, seen.substr(end))) {
      return out.append(text, end, seen.find_first_of(":=", end) + 1 - end).append(" …");
    }
    if (!names_secret(word) && word != kSchemes.front()) continue;
    const std::size_t value = begin_of_value(seen, end);
    out.append(text, end, value - end);
    at = value;
    if (value == text.size() || value == end) continue;
    out += kHidden;
    at = end_of_value(seen, value, word.starts_with('-'));
  }
  return out;
}

}  // namespace fettle::core
