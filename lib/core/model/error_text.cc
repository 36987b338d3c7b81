#include "core/model/error_text.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "base/text.h"
#include "core/model/known_errors.h"
#include "core/model/line_pattern.h"

namespace fettle::core {
namespace error_text {
namespace {

constexpr std::size_t kNone = std::string_view::npos;

bool is_word_byte(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }
bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_capital(char c) { return c >= 'A' && c <= 'Z'; }

bool is_any(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

std::size_t word_end(std::string_view text, std::size_t at) {
  while (at < text.size() && is_word_byte(text[at])) ++at;
  return at;
}

bool names_failure(std::string_view word) {
  return word.ends_with("error") || is_any(word, {"err", "failure", "exception"});
}

/// An apostrophe within a word closes nothing.
std::size_t closing_quote(std::string_view text, std::size_t open) {
  for (std::size_t at = open + 1; at < text.size(); ++at) {
    if (text[at] == '\\') {
      ++at;
    } else if (text[at] == text[open] && (at + 1 == text.size() || !is_word_byte(text[at + 1]))) {
      return at;
    }
  }
  return kNone;
}

/// What follows `prompt:` or `'content':`. A number is a count, and no text. kNone: no value does.
std::size_t value_after(std::string_view text, std::size_t at) {
  if (at < text.size() && (text[at] == '\'' || text[at] == '"')) ++at;
  if (at == text.size() || (text[at] != ':' && text[at] != '=')) return kNone;
  const std::size_t value = std::min(text.find_first_not_of(' ', at + 1), text.size());
  return value < text.size() && is_digit(text[value]) ? kNone : value;
}

bool labels_text(std::string_view word) {
  return is_any(word, {"prompt", "prompts", "text", "texts", "content", "input", "inputs", "query",
                       "question", "messages", "transcript"});
}

/// After "error in request:" comes the error, and after a plain "request:" the request.
bool may_label_text(std::string_view word) {
  return is_any(word, {"request", "body", "payload", "user", "response", "output", "answer",
                       "received", "processing", "generating"});
}

/// A logger that escapes line breaks writes all of a text on one line.
bool leaves_echo_open(std::string_view value, bool is_text) {
  constexpr std::size_t kMayBeCutFrom = 900;
  if (value.contains("\\n") || value.size() >= kMayBeCutFrom) return false;
  if (value.starts_with('\'') || value.starts_with('"')) return closing_quote(value, 0) == kNone;
  return is_text && !value.starts_with('[') && !value.starts_with('{') &&
         !value.starts_with("None");
}

/// Such exceptions describe a request, and seldom the engine.
bool is_about_input(std::string_view type) {
  return line_matches(
      "valueerror|keyerror|typeerror|validationerror|decodeerror|syntaxerror|templateerror|"
      "badrequest|invalidrequest",
      lower_case(std::string(type)));
}

/// `--flag=value` and `NAME=value`; with `is_usage` also `--flag value`, and quoted values.
std::string without_values(std::string_view line, bool is_usage) {
  std::string kept;
  bool follows_flag = false;
  for (std::size_t at = 0; at < line.size();) {
    std::size_t end = std::min(line.find(' ', at), line.size());
    const std::string_view word = line.substr(at, end - at);
    const std::size_t name_at = std::min(word.find_first_not_of("'\"`([{"), word.size());
    const std::string_view name = word.substr(name_at, word.find('=') - name_at);
    const bool is_flag = name.starts_with('-') && name.size() > 1 && !is_digit(name[1]);
    const bool is_variable = name.size() > 2 && std::ranges::all_of(name, [](char c) {
                               return is_capital(c) || is_digit(c) || c == '_';
                             });
    if (word.contains('=') && (is_flag || is_variable)) {
      kept.append(word.substr(0, word.find('=') + 1)).append("…");
    } else if (is_usage && !is_flag && !word.empty() && (follows_flag || name_at > 0) &&
               word.front() != '(') {
      if (name_at > 0) end = std::min(line.find(' ', closing_quote(line, at)), line.size());
      kept += "…";
    } else {
      kept += word;
    }
    follows_flag = is_flag && !word.contains('=') && is_word_byte(word.back());
    if (end < line.size()) kept += ' ';
    at = end + 1;
  }
  return kept;
}

}  // namespace
}  // namespace error_text

OwnWords own_words(std::string_view line) {
  using namespace error_text;
  OwnWords own;
  std::string previous;  // the last word that is no number, in lower case
  bool reports_failure = false;
  for (std::size_t at = 0; at < line.size();) {
    const bool is_quote = (line[at] == '\'' || line[at] == '"') &&
                          (at == 0 || !is_word_byte(line[at - 1])) && !names_failure(previous);
    const std::size_t begin = is_quote ? at + 1 : at;
    const std::size_t end = word_end(line, begin);
    const std::string word = lower_case(std::string(line.substr(begin, end - begin)));
    const std::size_t value = value_after(line, end);
    if (value != kNone && (labels_text(word) || (!reports_failure && may_label_text(word)))) {
      own.text += line.substr(at, end - at);
      own.echo_goes_on = leaves_echo_open(line.substr(value), labels_text(word));
      return own;
    }
    if (is_quote) {
      const std::size_t close = closing_quote(line, at);
      own.text.append(2, line[at]);
      if (close == kNone) return own;
      previous = close == end ? word : "";  // `"error": "…"`
      at = close + 1;
      continue;
    }
    own.text += line.substr(at, std::max<std::size_t>(end - at, 1));
    at = std::max(end, at + 1);
    if (!word.empty() && !is_digit(word.front())) previous = word;
    reports_failure = reports_failure || names_failure(word) || word == "failed";
  }
  return own;
}

std::string exception_type(std::string_view text) {
  using namespace error_text;
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::size_t last = at;  // of the parts of a dotted name
    std::size_t end = word_end(text, at);
    while (end > last && end + 1 < text.size() && text[end] == '.' && is_word_byte(text[end + 1])) {
      last = end + 1;
      end = word_end(text, last);
    }
    const std::string_view name = text.substr(last, end - last);
    const bool is_type = (name.ends_with("Error") || name.ends_with("Exception")) &&
                         name != "Error" && (name != "Exception" || at == 0) &&
                         (end == text.size() || text[end] == ':' || text[end] == '(');
    if (is_type && name.size() <= kExceptionTypeBytesMax)
      return std::string(end - at <= kExceptionTypeBytesMax ? text.substr(at, end - at) : name);
    at = end;
  }
  return "";
}

std::string searchable_part(Diagnosis::Source source, const std::string& line) {
  if (source != Diagnosis::Source::ServingLog) return line;
  std::string words = own_words(line).text;
  return error_text::is_about_input(exception_type(words)) ? "" : words;
}

Diagnosis diagnose_error(Diagnosis::Source source, const std::string& line, const Texts& own) {
  const bool is_own = rank_of_error(lower_case(line), own) == 0U;
  Diagnosis found = diagnose(source, is_own ? line : searchable_part(source, line), own);
  found.type = exception_type(found.may_be_quoted() ? line : own_words(line).text);
  const bool is_usage = found.kind == kCommandLineKind;
  found.line = shortened(
      printable(found.may_be_quoted() ? error_text::without_values(line, is_usage) : line),
      Diagnosis::kTextBytesMax);
  return found;
}

Diagnosis diagnose_users_error(const std::string& message, bool is_shared, const Texts& own) {
  Diagnosis found = diagnose_error(Diagnosis::Source::ServingLog, message, own);
  const std::size_t quoted = std::min(found.line.find_first_of("\"`{"), found.line.find(" '"));
  found.line.resize(is_shared ? std::min(quoted, found.line.size()) : 0);
  return found.line.empty() && found.cause.empty() && found.type.empty() ? Diagnosis{} : found;
}

}  // namespace fettle::core
