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

std::optional<std::string> config_value(std::string_view yaml,
                                        const std::vector<std::string>& flags) {
  for (const std::string& line : split(yaml, "\r\n")) {
    const std::vector<std::string> words = split(line, " \t\"'");
    if (words.size() > 1 && is_among_flags("--" + line.substr(0, line.find(':')), flags))
      return words[1];
  }
  return std::nullopt;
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
