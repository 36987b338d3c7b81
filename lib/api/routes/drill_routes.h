// DrillRoutes: nodes that are broken on purpose: GET /v1/drills, and POST
// /v1/drills/NAME/start|stop.
#pragma once

#include <string_view>

#include "api/routes/answers.h"

namespace fettle::api {

/// A path under which only these are written.
bool is_drill(std::string_view path);
void post_drill(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
