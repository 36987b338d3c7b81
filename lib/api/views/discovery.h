// Discovery: where the nodes of a service are, for programs that ask them or watch them:
// GET /v1/discovery/SERVICE, and with ?format=http_sd as Prometheus reads it. GET /v1/discovery has
// all services.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "api/backend.h"
#include "core/state/state.h"

namespace fettle::api {

/// `service` empty: all of them.
nlohmann::ordered_json discovery_view(const core::State& state, const std::string& service);
nlohmann::ordered_json http_sd_view(const core::State& state, const std::string& service);

bool is_discovery(std::string_view path);
/// The view that the question names by its path and format.
Result<nlohmann::ordered_json> discovered(const core::State& state, const Question& question);

}  // namespace fettle::api
