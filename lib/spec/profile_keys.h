// The keys of an engine's profile beside `name` and `probes`, for the parser and the schema.
#pragma once

#include <vector>

#include "core/model/kind.h"

namespace fettle::spec {

/// Those that hold plain values. `port.flags` is the key `flags` of the map `port`.
const std::vector<core::OptionSpec>& profile_keys();
/// Of an item of `recognize`, and of its `and` and `unless`.
const std::vector<core::OptionSpec>& response_test_keys();

}  // namespace fettle::spec
