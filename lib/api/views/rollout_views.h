// RolloutViews: the rollouts of the state, as JSON.
#pragma once

#include <nlohmann/json.hpp>

#include "core/state/state.h"

namespace fettle::api {

/// Those of the spec, and how the newest of each service stands.
nlohmann::ordered_json rollouts_view(const core::State& state);
/// Those that go on.
nlohmann::ordered_json open_rollouts_view(const core::State& state);

}  // namespace fettle::api
