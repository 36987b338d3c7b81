#include "actions/log_line.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <map>
#include <optional>
#include <ranges>
#include <string_view>

#include "actions/evidence_text.h"
#include "base/text.h"

namespace fettle::actions {
namespace log_line {
namespace {

using Level = LogLine::Level;
using Fields = std::map<std::string, std::string, std::less<>>;

constexpr std::size_t kNone = std::string_view::npos;
constexpr std::size_t kRecordBytesMax = 16'384;
constexpr std::string_view kDigits = "0123456789";

bool is_any(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

Level level_named(std::string_view name) {
  const std::string word = lower_case(std::string(name));
  if (is_any(word, {"info", "debug", "trace", "notice", "inf", "dbg"})) return Level::Info;
  if (is_any(word, {"warn", "warning", "wrn"})) return Level::Warning;
  return is_any(word, {"error", "err", "critical", "fatal", "ftl", "severe"}) ? Level::Error
                                                                              : Level::None;
}

/// `E`, glog's `E0105`, or `E:onnxruntime:`.
Level level_by_letter(std::string_view word) {
  constexpr std::size_t kWithDate = 4;
  word = word.substr(0, word.find_first_of(" :"));
  const bool is_dated = word.size() >= kWithDate && word.find_first_not_of(kDigits, 1) == kNone;
  if (word.size() != 1 && !is_dated) return Level::None;
  if (word.front() == 'E' || word.front() == 'F') return Level::Error;
  if (word.front() == 'W') return Level::Warning;
  return std::string_view("IDV").contains(word.front()) ? Level::Info : Level::None;
}

/// Outside of brackets only capitals count, since `error:` belongs to the message.
Level level_of_word(std::string_view word, bool is_tag) {
  if (is_tag) word = word.substr(word.rfind('[') + 1);
  const Level by_letter = level_by_letter(word.substr(0, word.find(']')));
  if (by_letter != Level::None) return by_letter;
  word = word.substr(0, word.find_first_of(" :]"));
  const bool is_lower = std::ranges::any_of(word, [](char c) { return c >= 'a' && c <= 'z'; });
  return is_lower && !is_tag ? Level::None : level_named(word);
}

bool is_time(std::string_view word) {
  return word.find_first_not_of("0123456789-:./,+TZ[]") == kNone &&
         word.find_first_of(kDigits) != kNone && word.find_first_of("-:./") != kNone;
}

/// It ends at a space outside of brackets.
std::string_view first_word(std::string_view line) {
  const std::size_t from = line.starts_with('(') ? line.find(')') : 0;
  const std::size_t end = line.find(' ', from);
  const std::size_t open = line.substr(0, end).rfind('[');
  if (!line.starts_with('[') || open == kNone) return line.substr(0, end);
  return line.substr(0, line.find(' ', std::max(open, line.find(']', open))));
}

/// A logger's name may stand between the time and the level.
bool level_follows(std::string_view rest) {
  constexpr int kWordsMax = 4;
  for (int i = 0; i < kWordsMax && !rest.empty(); ++i) {
    const std::string_view word = first_word(rest);
    if (word.size() > 2 && level_of_word(word, word.starts_with('[')) != Level::None) return true;
    rest.remove_prefix(std::min(rest.find_first_not_of(' ', word.size()), rest.size()));
  }
  return false;
}

/// Takes one word of a logger's prefix from `rest`. False: the message begins there.
bool take_prefix_word(std::string_view& rest, LogLine& line) {
  const std::string_view word = first_word(rest);
  if (word.empty()) return false;
  const std::string_view closed = word.ends_with(':') ? word.substr(0, word.size() - 1) : word;
  const bool is_tag = (word.starts_with('(') && closed.ends_with(')')) || closed.ends_with(']');
  const bool has_time = is_time(word) || (is_tag && is_time(word.substr(0, word.find(' '))));
  const bool may_be_level = line.level == Level::None && (word != "I" || line.is_stamped);
  const Level level = may_be_level ? level_of_word(word, is_tag) : Level::None;
  const bool is_glued = level != Level::None && !is_tag && closed.contains(':');  // `ERROR:root:`
  const bool is_filler =
      line.is_stamped && (word == "-" || word == "|" || word.find_first_not_of(kDigits) == kNone ||
                          (may_be_level && closed == word && level_follows(rest)));
  const bool is_place = line.is_stamped && rest.substr(word.size()).starts_with(" - ");
  if (!is_tag && !has_time && level == Level::None && !is_filler && !is_place) return false;
  if (level != Level::None) line.level = level;
  line.is_stamped = line.is_stamped || has_time || level != Level::None;
  if (!line.is_stamped) line.writer += word;
  const std::size_t name_end = word.find(':', word.find(':') + 1);
  rest.remove_prefix(is_glued ? (name_end == kNone ? word.find(':') : name_end) + 1
                              : std::min(word.size() + 1, rest.size()));
  if (!is_tag) rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
  return true;
}

/// The frame of an exception group, or of a boxed traceback.
std::string_view without_gutter(std::string_view text) {
  const std::size_t at = text.find_first_not_of(' ');
  if (at == kNone) return "";
  const bool has_gutter = text.substr(at).starts_with("| ") || text.substr(at).starts_with("+ ");
  return has_gutter ? text.substr(at + 2) : text;
}

/// Takes the string that begins with the quote at `at`. The line may have been cut within it.
std::string take_quoted(std::string_view text, std::size_t& at) {
  std::string value;
  for (++at; at < text.size() && text[at] != '"'; ++at) {
    const bool is_escape = text[at] == '\\' && at + 1 < text.size();
    const char c = is_escape ? text[++at] : text[at];
    if (is_escape && c == 'u') value += '\\';
    value += !is_escape ? c : c == 'n' ? '\n' : c == 't' || c == 'r' ? ' ' : c;
  }
  at = std::min(at + 1, text.size());
  return value;
}

/// The first text under each key, at any depth. `between`: `:` for JSON, `=` for logfmt.
Fields fields_of(std::string_view text, char between) {
  Fields fields;
  std::optional<std::string> key;
  const std::string_view ends = between == ':' ? " ,:{}[]\"" : " =\"";
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find_first_of(ends, at), text.size());
    if (end == at && text[at] != '"') {
      ++at;
      continue;
    }
    std::string word = end == at ? take_quoted(text, at) : std::string(text.substr(at, end - at));
    at = std::max(at, end);
    if (at < text.size() && text[at] == between) {
      key = lower_case(std::move(word));
    } else if (key) {
      fields.try_emplace(*std::exchange(key, std::nullopt), std::move(word));
    }
  }
  return fields;
}

std::string first_of(const Fields& fields, std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    if (const auto found = fields.find(key); found != fields.end() && found->second != "null")
      return found->second;
  }
  return "";
}

/// Its message with its error, and then its traceback. Nothing: it is no such record.
std::optional<std::vector<LogLine>> lines_of_record(std::string_view text, LogLine record) {
  const bool is_json = text.starts_with("{\"");
  if (!is_json && !(first_word(text).contains('=') && text.contains("level="))) return std::nullopt;
  const Fields fields = fields_of(text, is_json ? ':' : '=');
  const std::string level = first_of(fields, {"level", "levelname", "severity", "log.level"});
  if (level.empty() || record.level != Level::None) return std::nullopt;
  record.level = std::max(level_named(level), Level::Info);
  record.is_stamped = true;
  std::string message = first_of(fields, {"message", "msg", "event"});
  if (const std::string error = first_of(fields, {"error", "err"}); !error.empty()) {
    // Ollama logs the error of a load at the level INFO.
    if (record.level == Level::Info && lower_case(message).contains("fail"))
      record.level = Level::Error;
    message += ": " + error;
  }
  message += "\n" + first_of(fields, {"exc_info", "exception", "traceback", "stack_trace"});
  std::vector<LogLine> lines;
  for (const auto part : std::views::split(std::string_view(message), '\n')) {
    if (part.empty()) continue;
    lines.push_back(record);
    lines.back().text =
        beginning(std::string(without_gutter(std::string_view(part))), LogLine::kTextBytesMax);
  }
  return lines;
}

}  // namespace
}  // namespace log_line

std::vector<LogLine> parse_log_line(const std::string& raw) {
  using namespace log_line;
  constexpr int kPrefixWordsMax = 16;
  const std::string plain = without_colours(beginning(raw, kRecordBytesMax));
  std::string_view rest = plain;
  LogLine line;
  for (int i = 0; i < kPrefixWordsMax && !rest.starts_with("{\"") && take_prefix_word(rest, line);)
    ++i;
  line.prefix = beginning(plain.substr(0, plain.size() - rest.size()), LogLine::kTextBytesMax);
  line.writer = beginning(std::move(line.writer), LogLine::kTextBytesMax);
  if (auto record = lines_of_record(rest, line)) return *std::move(record);
  line.text = beginning(std::string(without_gutter(rest)), LogLine::kTextBytesMax);
  return {std::move(line)};
}

}  // namespace fettle::actions
