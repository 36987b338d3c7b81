// SpecRoutes: the spec, and those before it: GET /v1/spec/history and /v1/spec/N, POST /v1/spec and
// /v1/spec/rollback.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "api/routes/answers.h"
#include "core/state/state.h"

namespace fettle::api {

/// `id`: a revision, with what has changed since; or `history`: those that are kept.
Result<nlohmann::ordered_json> revision_view(const core::State& state, const std::string& id);

/// A path under which only the spec is written.
bool is_spec(std::string_view path);
void post_spec(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
