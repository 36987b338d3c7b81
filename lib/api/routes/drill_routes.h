// DrillRoutes: nodes that are broken on purpose: GET /v1/drills, and POST
// /v1/drills/NAME/start|stop.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "api/routes/answers.h"
#include "core/state/state.h"

namespace fettle::api {

/// Each drill of the spec, with what became of it lately, the newest last.
nlohmann::ordered_json drills_view(const core::State& state);
/// The one that goes on, as a list, and the playbooks that ask since a drill failed.
nlohmann::ordered_json open_drills_view(const core::State& state);
nlohmann::ordered_json doubts_view(const core::State& state);

/// A path under which only these are written.
bool is_drill(std::string_view path);
void post_drill(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
