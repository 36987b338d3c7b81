// Reads a value off the JSON that a node answers with. Pure; its peer may send anything.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>

#include "core/model/value.h"

namespace fettle::probes {

/// The text, number or flag at a place such as `/data/0/status`; nothing: there is none. A place is
/// a JSON pointer (RFC 6901) and no path with dots, for keys may hold dots: `vllm.version`.
std::optional<core::Value> value_at(const nlohmann::json& whole, std::string_view place);

}  // namespace fettle::probes
