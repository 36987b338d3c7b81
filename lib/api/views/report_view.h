// A period's availability, faults and stops, as JSON: `fettle report` and GET /v1/report.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "api/backend.h"
#include "core/state/state.h"

namespace fettle::api {

/// `service`: empty for all. The query may have `since` and `limit`.
Result<nlohmann::ordered_json> report_view(const core::State& state, const Question& question,
                                           const std::string& service);

}  // namespace fettle::api
