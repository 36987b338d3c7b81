#include "spec/causes.h"

#include <algorithm>
#include <array>

namespace fettle::spec {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::string_view kVariableLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";

struct KnownLookalike {
  std::string_view bytes;
  const char* name;
  const char* expected;
};
constexpr const char* kSpace = "a plain space";
constexpr const char* kNothing = "no character there";
constexpr const char* kQuote = "a straight quote";
constexpr std::array<KnownLookalike, 18> kLookalikes{{
    {"\u00a0", "a no-break space (U+00A0)", kSpace},
    {"\u202f", "a narrow no-break space (U+202F)", kSpace},
    {"\u2002", "an en space (U+2002)", kSpace},
    {"\u2003", "an em space (U+2003)", kSpace},
    {"\u2009", "a thin space (U+2009)", kSpace},
    {"\u3000", "an ideographic space (U+3000)", kSpace},
    {"\u00ad", "a soft hyphen (U+00AD)", kNothing},
    {"\u200b", "a zero-width space (U+200B)", kNothing},
    {"\u2060", "a word joiner (U+2060)", kNothing},
    {"\ufeff", "a byte order mark (U+FEFF)", kNothing},
    {"\u2018", "a curly quote (U+2018)", kQuote},
    {"\u2019", "a curly quote (U+2019)", kQuote},
    {"\u201c", "a curly quote (U+201C)", kQuote},
    {"\u201d", "a curly quote (U+201D)", kQuote},
    {"\u2013", "an en dash (U+2013)", "'-'"},
    {"\u2014", "an em dash (U+2014)", "'-'"},
    {"\uff1a", "a full-width colon (U+FF1A)", "':' and a space"},
    {"\uff0c", "a full-width comma (U+FF0C)", "','"},
}};

/// `line` without its comment, and with blanks in the place of its quoted texts.
std::string outside_quotes(std::string_view line) {
  std::string bare;
  char quote = 0;
  for (const char c : line) {
    const bool starts_value = bare.empty() || std::string_view(" \t[{,").contains(bare.back());
    if (quote == 0 && c == '#' && starts_value) break;
    const bool opens = quote == 0 && starts_value && (c == '"' || c == '\'');
    bare += opens || quote != 0 ? ' ' : c;
    if (opens) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    }
  }
  return bare;
}

/// Where `[::1]` begins.
std::size_t find_ipv6(std::string_view line) {
  for (std::size_t open = line.find('['); open != kNowhere; open = line.find('[', open + 1)) {
    const std::size_t end = line.find_first_not_of("0123456789abcdefABCDEF:.", open + 1);
    if (end == kNowhere || (line[end] != ']' && line[end] != '%')) continue;
    if (std::ranges::count(line.substr(open, end - open), ':') >= 2) return open;
  }
  return kNowhere;
}

Place place_at(int line, std::size_t offset) { return {line, static_cast<int>(offset) + 1}; }

std::optional<SyntaxCause> lookalike_in(std::string_view bare, int line) {
  const auto found = find_lookalike(bare);
  if (!found) return std::nullopt;
  return SyntaxCause{place_at(line, found->offset), found->name + " is not YAML syntax",
                     found->expected};
}

/// Values with brackets or braces, which YAML takes for a list or a map.
std::optional<SyntaxCause> unquoted_value_in(std::string_view bare, int line) {
  if (const std::size_t at = find_ipv6(bare); at != kNowhere) {
    return SyntaxCause{place_at(line, at), "YAML reads an unquoted IPv6 address as a list",
                       "quotes around the whole value, as in \"[::1]:8000\""};
  }
  const std::size_t at = bare.find("${");
  if (at == kNowhere) return std::nullopt;
  if (has_variable(bare.substr(at))) {
    return SyntaxCause{place_at(line, at), kNoVariables,
                       "the value itself; for a receiver's URL, `url_secret: NAME`"};
  }
  if (bare.find_first_of("[{") > at) return std::nullopt;
  return SyntaxCause{place_at(line, at), "inside [ ] or { }, YAML reads `${…}` as a map",
                     "quotes around the whole value"};
}

}  // namespace

std::optional<Lookalike> find_lookalike(std::string_view text) {
  std::optional<Lookalike> first;
  for (const KnownLookalike& known : kLookalikes) {
    const std::size_t at = text.find(known.bytes);
    if (at < (first ? first->offset : kNowhere)) first = Lookalike{at, known.name, known.expected};
  }
  return first;
}

bool is_variable_name(std::string_view name) {
  return !name.empty() && name.front() > '9' &&
         name.find_first_not_of(kVariableLetters) == kNowhere;
}

bool has_variable(std::string_view text) {
  const auto begins_with_name = [](std::string_view rest) {
    return is_variable_name(rest.substr(0, rest.find_first_of("}:-/$")));
  };
  for (std::size_t at = text.find("${"); at != kNowhere; at = text.find("${", at + 1)) {
    const bool escaped = at > 0 && text[at - 1] == '$';
    if (!escaped && begins_with_name(text.substr(at + 2))) return true;
  }
  return text.starts_with('$') && begins_with_name(text.substr(1));
}

std::string cause_in(std::string_view value) {
  if (const auto found = find_lookalike(value)) return ": it contains " + found->name;
  return has_variable(value) ? std::string(": ") + kNoVariables : "";
}

std::string doubt_about(std::string_view value) {
  if (has_variable(value)) return std::string(kNoVariables) + ", so the value is used as written";
  for (const KnownLookalike& known : kLookalikes) {
    // Prose may end with a quote. Quotes around the whole value are found by the first one.
    const bool is_quote = std::string_view(known.expected) == kQuote;
    if (value.starts_with(known.bytes) || (!is_quote && value.ends_with(known.bytes))) {
      return std::string(known.name) + " is part of the value";
    }
  }
  return "";
}

std::optional<SyntaxCause> syntax_cause(std::string_view text, int line) {
  std::optional<SyntaxCause> earlier;  // the parser may go on for a line after a lookalike
  for (int number = 1; number <= line && !text.empty(); ++number) {
    const std::string bare = outside_quotes(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
    const std::size_t indent = bare.find_first_not_of(" \t\r");
    if (indent == kNowhere) continue;
    const std::string_view content = std::string_view(bare).substr(indent);
    const bool fence = content.starts_with("```") || content.starts_with("~~~");
    if (fence && (indent == 0 || number == line)) {
      return SyntaxCause{place_at(number, indent), "a Markdown code fence is not YAML",
                         "only the lines between the fences"};
    }
    if (number < line) {
      earlier = lookalike_in(bare, number);
      continue;
    }
    if (auto cause = unquoted_value_in(bare, number)) return cause;
    if (auto cause = lookalike_in(bare, number)) return cause;
  }
  return earlier;
}

}  // namespace fettle::spec
