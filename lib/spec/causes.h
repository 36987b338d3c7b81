// Causes: the common reasons why a pasted or hand-written file is refused, which the YAML parser's
// own messages do not name. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "spec/document.h"

namespace fettle::spec {

/// A character that is invisible, or that passes for one of YAML's own.
struct Lookalike {
  std::size_t offset = 0;
  std::string name;      // `a no-break space (U+00A0)`
  std::string expected;  // what to write instead
};
std::optional<Lookalike> find_lookalike(std::string_view text);

inline constexpr const char* kNoVariables = "environment variables are not expanded";
/// `NAME`: capitals, digits and `_`, unlike the names in Fettle's own expressions.
bool is_variable_name(std::string_view name);
/// True if `text` has `${NAME}` or `${NAME:-default}`, or begins with `$NAME`.
bool has_variable(std::string_view text);

/// To append to the error about a value: `: it contains a no-break space (U+00A0)`. Often empty.
std::string cause_in(std::string_view value);
/// Why a text that is accepted may not be what its author meant. Mostly empty.
std::string doubt_about(std::string_view value);

struct SyntaxCause {
  Place place;
  std::string what;
  std::string expected;
};
/// A likely cause for a syntax error that the parser reported in `line`.
std::optional<SyntaxCause> syntax_cause(std::string_view text, int line);

}  // namespace fettle::spec
