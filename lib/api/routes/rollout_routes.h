// RolloutRoutes: new versions of services: GET /v1/rollouts, and POST
// /v1/rollouts/NAME/start|pause|resume|abort.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "api/routes/answers.h"
#include "core/state/state.h"

namespace fettle::api {

/// Those of the spec, and how the newest of each service stands.
nlohmann::ordered_json rollouts_view(const core::State& state);
/// Those that go on.
nlohmann::ordered_json open_rollouts_view(const core::State& state);

/// A path under which only these are written.
bool is_rollout(std::string_view path);
void post_rollout(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
