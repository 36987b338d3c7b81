// An incident's diagnosis as JSON, the same in every view and in the webhook's body.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/state/state.h"

namespace fettle::api {

/// Null if nothing is known. It holds no user's text.
nlohmann::ordered_json diagnosis_view(const core::State& state, const core::Incident& incident);
/// Of the node's open incident, or else of its service's open outage. `node` may be empty.
nlohmann::ordered_json diagnosis_view(const core::State& state, const std::string& service,
                                      const std::string& node);

}  // namespace fettle::api
