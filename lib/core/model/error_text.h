// The parts of an error's text: what the engine itself says, and what may be a user's. Pure.
#pragma once

#include <string>
#include <string_view>

#include "core/model/diagnosis.h"
#include "core/model/model.h"

namespace fettle::core {

inline constexpr std::size_t kExceptionTypeBytesMax = 64;

struct OwnWords {
  /// Quotations are emptied unless they are introduced as an error, and nothing is left after a
  /// label such as `prompt:`.
  std::string text;
  bool echo_goes_on = false;  // a user's text may continue on the next line
};
OwnWords own_words(std::string_view line);

/// The first identifier that ends in `Error` or `Exception` and is used as a type:
/// `torch.OutOfMemoryError`. Empty: there is none within kExceptionTypeBytesMax.
std::string exception_type(std::string_view text);

/// The part of an error in which its cause may be looked up. That of a process that has served may
/// repeat a user's text.
std::string searchable_part(Diagnosis::Source source, const std::string& line);

/// diagnose(), by that part, and with the exception's type. A line that may be quoted loses the
/// values of flags and variables. `line` must have no secret.
Diagnosis diagnose_error(Diagnosis::Source source, const std::string& line, const Texts& own);

/// Of an error that users get. Its text is kept only if `is_shared` by different requests, and only
/// up to a quotation.
Diagnosis diagnose_users_error(const std::string& message, bool is_shared, const Texts& own);

}  // namespace fettle::core
