// Words: splits text that other programs wrote, and makes it safe for a YAML file. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "spec/edit/yaml_edit.h"
#include "spec/flag_values.h"

namespace fettle::cli::setup {

using Words = std::vector<std::string>;

using spec::split;

inline bool has(const Words& words, std::string_view word) {
  return std::ranges::find(words, word) != words.end();
}

/// Replaces each byte that is not printable ASCII with `?`.
std::string ascii(std::string text);

using spec::edit::scalar;

/// A valid name that is close to `text`, and short enough for a suffix.
std::string name_from(std::string_view text);

/// `text` in lines of at most 100 columns, each after `prefix`. A longer word is not cut.
std::string wrapped(const std::string& prefix, const std::string& text);

/// Quoted for a shell, where that is needed.
std::string shell_word(const std::string& text);

/// The same, but it keeps control characters, as in a command of several lines.
std::string exact_shell_word(const std::string& text);

/// Quoted for a command in a systemd unit, where that is needed, with `%` and `$` protected.
std::string quoted_unit_word(const std::string& text);

/// One line of a unit's `EnvironmentFile=`.
std::string variable_line(const std::string& name, const std::string& value);

/// For exec, with a null at the end. The words must outlive it.
std::vector<char*> exec_array_of(Words& words);

}  // namespace fettle::cli::setup
