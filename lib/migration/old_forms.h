// Old forms: what a stored spec may say, and today's language refuses. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace fettle::migration {

inline constexpr const char* kExpectStatus = "expect_status";

/// A playbook's name that today's engine accepts: `builtin-x` becomes `builtin_x`.
std::string unreserved(std::string name);

/// The `pass` that stands for an `expect_status` of `200` or `200-204`; empty for the default.
/// Returns nullopt if `statuses` is neither a status nor a range.
std::optional<std::string> pass_for_statuses(std::string_view statuses);

/// The stored text of a spec file that an earlier release accepted, in today's language. Returns
/// `text` itself if it has no old form; otherwise its comments and layout are lost.
std::string upgrade_spec_text(const std::string& text);

}  // namespace fettle::migration
