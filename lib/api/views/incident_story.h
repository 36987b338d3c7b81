// What makes one story of an incident's records (core/paging/incident_summary.h).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/state/state.h"

namespace fettle::api {

/// The ID of the incident that lists show in this one's place, or null.
nlohmann::ordered_json part_of_view(const core::State& state, const core::Incident& incident);
/// `{users, cause, action}`.
nlohmann::ordered_json summary_view(const core::State& state, const core::Incident& incident);

}  // namespace fettle::api
