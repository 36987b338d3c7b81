#include "spec/flag_values.h"

#include <algorithm>

namespace fettle::spec {
namespace {

/// vLLM takes `--node_rank` for `--node-rank`.
bool is_among_flags(std::string flag, const std::vector<std::string>& flags) {
  if (std::ranges::count(flags, flag) > 0) return true;
  std::ranges::replace(flag, '_', '-');
  return std::ranges::count(flags, flag) > 0;
}

std::vector<std::string> lines_of_config(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  return split(text, "\r\n");
}

std::string without_margins(std::string text) {
  text.erase(text.find_last_not_of(" \t") + 1);
  return text.erase(0, text.find_first_not_of(" \t"));
}

/// Without a comment, and without the marks of quotes and lists.
std::vector<std::string> yaml_words(const std::string& text) {
  return split(text.substr(0, std::min(text.find(" #"), text.find("\t#"))), " \t\"'[]");
}

}  // namespace

std::optional<std::string> flag_value(const std::vector<std::string>& arguments,
                                      const std::vector<std::string>& flags) {
  std::optional<std::string> value;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::size_t equals = arguments[i].find('=');
    if (!is_among_flags(arguments[i].substr(0, equals), flags)) continue;
    if (equals != std::string::npos) {
      value = arguments[i].substr(equals + 1);
    } else if (i + 1 < arguments.size()) {
      value = arguments[i + 1];
    }
  }
  return value;
}

bool has_flag(const std::vector<std::string>& arguments, const std::string& flag) {
  return std::ranges::any_of(arguments, [&](const std::string& word) {
    return is_among_flags(word.substr(0, word.find('=')), {flag});
  });
}

std::optional<std::string> config_value(std::string_view yaml,
                                        const std::vector<std::string>& flags) {
  bool awaits_item = false;
  for (const std::string& line : lines_of_config(yaml)) {
    const std::vector<std::string> words = yaml_words(line);
    if (words.empty() || words.front().starts_with('#')) continue;
    const bool is_named = is_among_flags("--" + line.substr(0, line.find(':')), flags);
    if (words.size() > 1 && (is_named || (awaits_item && words.front() == "-"))) return words[1];
    awaits_item = is_named;
  }
  return std::nullopt;
}

std::optional<std::string> ini_value(std::string_view ini, const std::vector<std::string>& names) {
  std::optional<std::string> own;
  std::optional<std::string> common;
  std::string section = "default";
  for (const std::string& whole : lines_of_config(ini)) {
    const std::string line = without_margins(whole.substr(0, whole.find_first_of(";#")));
    if (line.starts_with('[')) section = without_margins(line.substr(1, line.find(']') - 1));
    const std::size_t equals = line.find('=');
    if (equals == std::string::npos || (section != "default" && section != "*")) continue;
    const std::string key = without_margins(line.substr(0, equals));
    const auto is_key = [&](const std::string& name) {
      return name == key || name == "-" + key || name == "--" + key;
    };
    if (std::ranges::any_of(names, is_key))
      (section == "*" ? common : own) = without_margins(line.substr(equals + 1));
  }
  return own ? own : common;
}

std::vector<std::string> split(std::string_view text, std::string_view separators) {
  std::vector<std::string> words;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    if (end > 0) words.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

}  // namespace fettle::spec
