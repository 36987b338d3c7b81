// How available each service was, as JSON: `fettle slo` and GET /v1/slo.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "api/backend.h"
#include "core/state/state.h"

namespace fettle::api {

/// `/v1/slo` or `/v1/slo/SERVICE`
bool is_slo(std::string_view path);
/// The requests of the incident's users from half an hour before it until a quarter after it, as
/// far as they are still kept: for each five minutes, or hour.
nlohmann::ordered_json users_around(const core::State& state, const core::Incident& incident);
/// `?window=7d`; else each service's own.
Result<nlohmann::ordered_json> slo_view(const core::State& state, const Question& question);

}  // namespace fettle::api
