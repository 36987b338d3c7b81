// GET /v1/overview: the status with votes, and a bounded part of the history. The web page draws
// its lists from this one read, so a refresh costs one copy of the state. Pure.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>

#include "api/backend.h"

namespace fettle::api {

/// Of incidents, and of runs.
inline constexpr std::size_t kOverviewOpenMax = 100;
inline constexpr std::size_t kOverviewEndedMax = 25;

/// Needs StateParts::Nodes.
nlohmann::ordered_json overview_view(const Snapshot& snapshot);

}  // namespace fettle::api
