// Confidences: what a line of an engine's log may hold and nobody else should read: keys, tokens,
// passwords, the prompts of users. Lines go to every member, and into pages. Pure.
#pragma once

#include <string>
#include <string_view>

namespace fettle::core {

/// The line without them, as far as they can be told from their names: `HF_TOKEN=…`. URLs keep only
/// scheme and host. From a prompt on, nothing is left.
std::string without_confidences(std::string_view line);

}  // namespace fettle::core
