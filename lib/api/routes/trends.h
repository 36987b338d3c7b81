// GET /v1/trends: for many nodes at once, the newest looks of this member by one probe each. The
// answer needs no leader. It is made on the work loop, so its size is bounded.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "api/routes/routes.h"

namespace fettle::api {

inline constexpr std::size_t kTrendNodesMax = 50;

/// The looks of the probe that tells most: one that fails now, else one that failed lately; among
/// equals `canary`, then `live`. Null if no probe has measured anything. Pure.
nlohmann::ordered_json trend_view(const std::string& node,
                                  const std::vector<core::ProbeLooks>& probes);

Response trends_response(const Request& request, const Backend& backend);

}  // namespace fettle::api
