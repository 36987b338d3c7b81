#include "spec/forms.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/duration.h"
#include "base/text.h"
#include "core/model/ip_range.h"

namespace fettle::spec {
namespace {

/// A word of the language and another name for it, both as folded() gives them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 16> kSynonyms{{
    {"true", "yes"},
    {"true", "on"},
    {"false", "no"},
    {"false", "off"},
    {"warn", "warning"},
    {"warning", "warn"},
    {"llamacpp", "llamaserver"},
    {"tgi", "textgenerationinference"},
    {"triton", "tritonserver"},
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

Status check_scheme(const std::string& given, Scheme scheme) {
  if (given != "http" && given != "https") {
    return fail(Code::Invalid, "its scheme is neither http nor https");
  }
  if (given == "https" && scheme == Scheme::Http) {
    return fail(Code::Invalid, "it says https, but TLS is off here");
  }
  if (given == "http" && scheme == Scheme::Https) {
    return fail(Code::Invalid, "it says http, but TLS is on here");
  }
  return {};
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

Result<core::Address> read_address(std::string_view text, Scheme scheme) {
  constexpr std::string_view kSchemeEnd = "://";
  const std::size_t scheme_end = text.find(kSchemeEnd);
  const bool is_url = scheme_end != std::string_view::npos;
  if (is_url) {
    FETTLE_CHECK(check_scheme(lower_case(std::string(text.substr(0, scheme_end))), scheme));
    text.remove_prefix(scheme_end + kSchemeEnd.size());
  }
  const std::string host(text.substr(0, text.find_first_of("/?#")));
  if (host.contains('@')) return fail(Code::Invalid, "it contains a login");
  auto address = core::parse_address(host);
  if (!address && is_url && scheme != Scheme::Either) {
    address = core::parse_address(host + (scheme == Scheme::Https ? ":443" : ":80"));
  }
  if (!address) return fail(Code::Invalid, "");
  std::string_view path = text.substr(host.size());
  if (path.ends_with('/')) path.remove_suffix(1);
  if (!path.empty() && path != "/v1") {
    return fail(Code::Invalid, "it has a path other than /v1, which Fettle would not use");
  }
  return *std::move(address);
}

Result<core::Address> read_listener(std::string_view text) {
  const bool bare = !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
  FETTLE_TRY(core::Address address,
             read_address((bare ? "127.0.0.1:" : "") + std::string(text), Scheme::Http));
  if (address.host == "localhost") address.host = "127.0.0.1";
  if (!core::is_ip_range(address.host)) return fail(Code::Invalid, "its host is no IP address");
  return address;
}

std::string with_lower_case_scheme(std::string url) {
  const std::size_t end = url.find("://");
  if (end != std::string::npos) url.replace(0, end, lower_case(url.substr(0, end)));
  return url;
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
  for (std::size_t open = written.find_first_of("'\""); open != std::string_view::npos;) {
    const std::size_t close = closing_quote(written, open);
    const std::string_view literal = written.substr(open + 1, close - open - 1);
    const auto duration = read_duration(literal);
    if (duration && !core::parse_duration(literal) &&
        ends_with_duration_call(written.substr(0, open))) {
      text_ += written.substr(copied, open + 1 - copied);
      text_ += core::to_string(*duration);
      copied = close;
      replacements_.push_back({text_.size(), close});
    }
    open = written.find_first_of("'\"", close + 1);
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
