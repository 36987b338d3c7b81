// Durations as operators write them in files, flags and requests. The replicated engine has its
// own, stricter parser (core/model/time.h), which cannot change without a level.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace fettle {

/// `90s`, `1m30s`, `1.5m`, `1 min 30 sec`, or `0`. Units go from weeks down to milliseconds, the
/// largest first. Nothing for a bare number, a part of a millisecond, or more than 190 years.
std::optional<std::chrono::nanoseconds> read_duration(std::string_view text);

}  // namespace fettle
