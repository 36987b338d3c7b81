#include "core/model/unit_text.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "base/text.h"

namespace fettle::core {
namespace {

constexpr std::string_view kUnitBlanks = " \t\r\n";

std::string without_blanks(std::string_view text) {
  const std::size_t first = text.find_first_not_of(kUnitBlanks);
  if (first == std::string_view::npos) return "";
  return std::string(text.substr(first, text.find_last_not_of(kUnitBlanks) + 1 - first));
}

/// Takes the first line from `text`. It ends with CR, with LF, or with both.
std::string_view take_unit_line(std::string_view& text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  const bool has_both = text.starts_with("\r\n") || text.starts_with("\n\r");
  text.remove_prefix(has_both ? 2 : std::min<std::size_t>(text.size(), 1));
  return line;
}

/// Without comments. A line that ends in a backslash is joined with the next by a space.
std::vector<std::string> logical_lines(std::string_view text) {
  std::vector<std::string> lines(1);
  while (!text.empty()) {
    const std::string_view line = take_unit_line(text);
    if (without_blanks(line).find_first_of("#;") == 0) continue;
    const std::size_t backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    if (backslashes % 2 == 1) {
      lines.back().append(line.substr(0, line.size() - 1)).append(" ");
    } else {
      lines.back() += line;
      lines.emplace_back();
    }
  }
  return lines;
}

/// The key is empty for a line without `=`.
std::pair<std::string, std::string> assignment_in(std::string_view line) {
  const std::size_t equals = line.find('=');
  if (equals == std::string_view::npos) return {};
  return {without_blanks(line.substr(0, equals)), without_blanks(line.substr(equals + 1))};
}

/// Takes `u00e9` or `U000000e9` from `rest`, and returns it as UTF-8. Empty: it begins otherwise.
std::string take_unicode_escape(std::string_view& rest) {
  constexpr std::uint32_t kCodeMax = 0x10FFFF;
  const std::size_t size = rest.starts_with('u') ? 5 : 9;
  if ((!rest.starts_with('u') && !rest.starts_with('U')) || rest.size() < size) return "";
  std::uint32_t code = 0;
  const char* end = rest.data() + size;
  if (std::from_chars(rest.data() + 1, end, code, 16).ptr != end || code == 0 || code > kCodeMax)
    return "";
  rest.remove_prefix(size);
  if (code < 0x80) return {static_cast<char>(code)};
  std::string bytes;
  std::uint32_t room = 0x40;  // one more than the first byte can hold
  for (; code >= room; code >>= 6U, room >>= 1U)
    bytes.insert(bytes.begin(), static_cast<char>(0x80U | (code & 0x3FU)));
  return static_cast<char>((0x100U - (2 * room)) | code) + bytes;
}

/// Takes what follows a backslash from `rest`. An unknown escape stays as it is written.
std::string take_c_escape(std::string_view& rest) {
  constexpr std::string_view kLetters = "abfnrtvs\\\"'", kMeanings = "\a\b\f\n\r\t\v \\\"'";
  constexpr std::size_t kNumberSize = 3;  // `x41` or `101`
  if (std::string character = take_unicode_escape(rest); !character.empty()) return character;
  const bool is_hex = rest.starts_with('x');
  if (rest.size() >= kNumberSize) {
    unsigned char byte = 0;
    const char* end = rest.data() + kNumberSize;
    const auto read = std::from_chars(rest.data() + (is_hex ? 1 : 0), end, byte, is_hex ? 16 : 8);
    if (read.ptr == end && byte != 0) {
      rest.remove_prefix(kNumberSize);
      return {static_cast<char>(byte)};
    }
  }
  const char letter = rest.front();
  rest.remove_prefix(1);
  if (kLetters.contains(letter)) return {kMeanings[kLetters.find(letter)]};
  return {'\\', letter};
}

/// Without `c_escapes`, a backslash only protects the next character.
std::vector<std::string> split_unquoted(std::string_view rest, bool c_escapes) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  while (!rest.empty()) {
    const char c = rest.front();
    rest.remove_prefix(1);
    const bool separates = quote == 0 && kUnitBlanks.contains(c);
    if (!separates && !in_word) words.emplace_back();
    in_word = !separates;
    if (separates) continue;
    if (c == '\\' && !rest.empty() && c_escapes) {
      words.back() += take_c_escape(rest);
    } else if (c == '\\' && !rest.empty()) {
      words.back() += rest.front();
      rest.remove_prefix(1);
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else {
      words.back() += c;
    }
  }
  return words;
}

char take_unit_char(std::string_view& rest) {
  const char first = rest.front();
  rest.remove_prefix(1);
  return first;
}

/// Takes a quoted part of an environment file's value, which may span lines, from `rest`.
std::string take_quoted_value(std::string_view& rest) {
  const char quote = take_unit_char(rest);
  std::string text;
  while (!rest.empty()) {
    const char c = take_unit_char(rest);
    if (c == quote) break;
    const bool escapes = c == '\\' && quote == '"' && rest.find_first_of("\"\\`$\n") == 0;
    const char meant = escapes ? take_unit_char(rest) : c;
    if (!escapes || meant != '\n') text += meant;
  }
  return text;
}

/// Takes a value of an environment file from `rest`. After its first unquoted character, a quote is
/// plain text.
std::string take_file_value(std::string_view& rest) {
  const auto skip_blanks = [&] {
    rest.remove_prefix(std::min(rest.find_first_not_of(" \t"), rest.size()));
  };
  std::string value;
  for (skip_blanks(); rest.starts_with('"') || rest.starts_with('\''); skip_blanks())
    value += take_quoted_value(rest);
  std::size_t kept = value.size();  // without the blanks at the end
  while (!rest.empty() && rest.front() != '\r' && rest.front() != '\n') {
    const char c = take_unit_char(rest);
    const char meant = c == '\\' && !rest.empty() ? take_unit_char(rest) : c;
    if (meant != '\r' && meant != '\n') value += meant;
    if (c != ' ' && c != '\t') kept = value.size();
  }
  return value.substr(0, kept);
}

void add_file_variables(std::string_view rest, UnitVariables& variables) {
  while (!rest.empty()) {
    const std::string line = without_blanks(rest.substr(0, rest.find_first_of("\r\n")));
    if (!line.contains('=') || line.starts_with('#') || line.starts_with(';')) {
      take_unit_line(rest);
      continue;
    }
    rest.remove_prefix(rest.find('=') + 1);
    variables[assignment_in(line).first] = take_file_value(rest);
  }
}

std::string unescaped_name(std::string name) {
  std::ranges::replace(name, '-', '/');
  return joined(unit_words(name), "");
}

/// For the system's manager. `%h` and `%u` are root's, whatever `User=` says.
std::map<char, std::string> specifiers_of(const std::string& unit) {
  const std::string stem = unit.substr(0, unit.rfind('.'));
  const std::string prefix = stem.substr(0, stem.find('@'));
  const std::string instance = stem.substr(std::min(prefix.size() + 1, stem.size()));
  const std::string last = prefix.substr(prefix.rfind('-') + 1);
  return {{'%', "%"},
          {'n', unit},
          {'N', stem},
          {'p', prefix},
          {'P', unescaped_name(prefix)},
          {'i', instance},
          {'I', unescaped_name(instance)},
          {'j', last},
          {'J', unescaped_name(last)},
          {'f', "/" + unescaped_name(instance.empty() ? prefix : instance)},
          {'d', "/run/credentials/" + unit},
          {'h', "/root"},
          {'u', "root"},
          {'g', "root"},
          {'U', "0"},
          {'G', "0"},
          {'t', "/run"},
          {'T', "/tmp"},
          {'V', "/var/tmp"},
          {'E', "/etc"},
          {'S', "/var/lib"},
          {'C', "/var/cache"},
          {'L', "/var/log"}};
}

std::string variable_in(const UnitVariables& variables, const std::string& name) {
  return variables.contains(name) ? variables.at(name) : "";
}

/// Replaces `${NAME}` and `$$`. systemd leaves `${NAME:-default}` to a shell.
std::string with_variables(std::string_view word, const UnitVariables& variables) {
  std::string text;
  while (!word.empty()) {
    const std::size_t end = word.find_first_of(":}");
    if (word.starts_with("${") && end != std::string_view::npos && word[end] == '}') {
      text += variable_in(variables, std::string(word.substr(2, end - 2)));
      word.remove_prefix(end + 1);
    } else {
      text += word.front();
      word.remove_prefix(word.starts_with("$$") ? 2 : 1);
    }
  }
  return text;
}

}  // namespace

std::vector<UnitSetting> settings_of(const UnitFiles& unit, std::string_view key) {
  std::vector<UnitSetting> settings;
  for (const UnitFile& file : unit.files) {
    std::string section;
    for (const std::string& line : logical_lines(file.text)) {
      if (without_blanks(line).starts_with('[')) section = without_blanks(line);
      auto [name, value] = assignment_in(line);
      if (section != "[Service]" || name != key) continue;
      if (value.empty()) {
        settings.clear();
      } else {
        settings.push_back({std::move(value), &file});
      }
    }
  }
  return settings;
}

std::string setting_of(const UnitFiles& unit, std::string_view key) {
  const std::vector<UnitSetting> settings = settings_of(unit, key);
  return settings.empty() ? "" : settings.back().value;
}

std::vector<std::string> unit_words(std::string_view text) { return split_unquoted(text, true); }

Result<std::string> with_specifiers(std::string_view text, const std::string& unit) {
  const std::map<char, std::string> known = specifiers_of(unit);
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char next = i + 1 < text.size() && text[i] == '%' ? text[i + 1] : '\0';
    if (known.contains(next)) {
      result += known.at(text[++i]);
    } else if (std::isalnum(static_cast<unsigned char>(next)) != 0) {
      return fail(Code::Invalid, std::string("Fettle does not know the specifier %") + next +
                                     " in its `ExecStart=`. Write the value there");
    } else {
      result += text[i];
    }
  }
  return result;
}

Result<StartLine> start_line_of(const UnitFiles& unit) {
  const std::vector<UnitSetting> lines = settings_of(unit, "ExecStart");
  if (lines.size() != 1) return fail(Code::Invalid, "it needs exactly one `ExecStart=`");
  std::string command = lines.front().value;
  const std::size_t first = command.find_first_of("\"'") == 0 ? 1 : 0;
  const std::string prefixes =
      command.substr(first, command.find_first_not_of("-+!:@|", first) - first);
  if (prefixes.find_first_of("@|") != std::string::npos)
    return fail(Code::Invalid, "its `ExecStart=` has the prefix `@` or `|`. Remove that prefix");
  return StartLine{prefixes, command.erase(first, prefixes.size()), lines.front().file};
}

Result<std::vector<std::string>> expand_command(const StartLine& line, const std::string& unit,
                                                const UnitVariables& variables) {
  std::vector<std::string> command;
  for (const std::string& written : unit_words(line.command)) {
    FETTLE_TRY(const std::string word, with_specifiers(written == "\\;" ? ";" : written, unit));
    if (command.empty() || line.prefixes.contains(':')) {
      command.push_back(word);
    } else if (word.starts_with('$') && word.find_first_of("{$", 1) != 1) {
      const std::vector<std::string> words =
          split_unquoted(variable_in(variables, word.substr(1)), false);
      command.insert(command.end(), words.begin(), words.end());
    } else {
      command.push_back(with_variables(word, variables));
    }
  }
  if (command.empty()) return fail(Code::Invalid, "its `ExecStart=` names no program");
  return command;
}

UnitVariables variables_of(const UnitFiles& unit,
                           const std::function<std::string(const std::string&)>& read_file) {
  UnitVariables variables;
  for (const UnitSetting& setting : settings_of(unit, "Environment")) {
    for (const std::string& word : unit_words(setting.value)) {
      const auto [name, value] = assignment_in(with_specifiers(word, unit.name).value_or(word));
      variables[name] = value;
    }
  }
  for (const UnitSetting& setting : settings_of(unit, "EnvironmentFile")) {
    const std::string path = with_specifiers(setting.value, unit.name).value_or("");
    add_file_variables(read_file(path.substr(path.starts_with('-') ? 1 : 0)), variables);
  }
  variables.erase("");
  return variables;
}

}  // namespace fettle::core
