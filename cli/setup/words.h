// Words: splits text that other programs wrote, and makes it safe for a YAML file. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::cli::setup {

using Words = std::vector<std::string>;

/// The parts of `text` between any of the `separators`, without the empty ones.
Words split(std::string_view text, std::string_view separators);

inline bool has(const Words& words, std::string_view word) {
  return std::ranges::find(words, word) != words.end();
}

/// Replaces each byte that is not printable ASCII with `?`.
std::string ascii(std::string text);

/// `text` as one YAML scalar, in quotes if it needs them.
std::string scalar(const std::string& text);

/// A valid name that is close to `text`, and short enough for a suffix.
std::string name_from(std::string_view text);

/// `text` in lines of at most 100 columns, each after `prefix`. A longer word is not cut.
std::string wrapped(const std::string& prefix, const std::string& text);

}  // namespace fettle::cli::setup
