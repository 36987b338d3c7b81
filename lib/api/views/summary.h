// The `summary` of docs/reference/api.md: a situation (core/paging/situation/) as JSON. `status`,
// `why`, `doctor`, `up` and the web UI begin with it. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/state/state.h"

namespace fettle::api {

nlohmann::ordered_json service_summary_view(const core::State& state,
                                            const core::ServiceSpec& service);
/// An only node has that of its service.
nlohmann::ordered_json node_summary_view(const core::State& state, const std::string& name);

}  // namespace fettle::api
