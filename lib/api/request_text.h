// RequestText: numbers and durations as a request's query or body writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/model/time.h"

namespace fettle::api {

/// `250ms`, `1s`, `5m`, `2h`, `30d`.
std::optional<core::Duration> to_duration(std::string_view text);
/// A decimal number and nothing else.
std::optional<std::uint64_t> to_number(std::string_view text);

}  // namespace fettle::api
