// Splice: changes some bytes of an operator's file, and keeps all others. New lines take the
// indentation and the line ends that the file has. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cli/setup/words.h"

namespace fettle::cli::setup {

/// Replaces the bytes from `begin` up to `end` by `text`.
struct Splice {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string text;

  bool operator==(const Splice&) const = default;
};

/// The splices must not overlap. Insertions at one offset keep their order.
std::string spliced(const std::string& text, std::vector<Splice> splices);

/// For each changed place: `line N`, the lines that go after `- `, and the new ones after `+ `.
Words diff_of(const std::string& text, std::vector<Splice> splices);

/// Of the line that has the byte `at`: where it begins, where the next begins, its leading blanks.
std::size_t line_begin(const std::string& text, std::size_t at);
std::size_t next_line(const std::string& text, std::size_t at);
std::string indentation_at(const std::string& text, std::size_t at);

/// The first byte from `at` on that is neither white space nor in a `#` comment; else the size.
std::size_t next_token(const std::string& text, std::size_t at);

/// Adds lines below the one that has the byte `at`.
Splice lines_below(const std::string& text, std::size_t at, const std::string& indentation,
                   const Words& lines);

/// Adds directives at the top of the nginx block whose `{` is the next token from `at` on.
Splice into_block(const std::string& text, std::size_t at, const Words& directives);
/// Adds a directive before the one that begins at `at`.
Splice before_directive(const std::string& text, std::size_t at, const std::string& directive);
/// Removes a directive, with its line if it stands alone there.
Splice without_directive(const std::string& text, std::size_t begin, std::size_t end);

}  // namespace fettle::cli::setup
