// RolloutRoutes: new versions of services: GET /v1/rollouts, and POST
// /v1/rollouts/NAME/start|pause|resume|abort.
#pragma once

#include <string_view>

#include "api/routes/answers.h"

namespace fettle::api {

/// A path under which only these are written.
bool is_rollout(std::string_view path);
void post_rollout(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
