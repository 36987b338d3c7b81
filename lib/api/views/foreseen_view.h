// ForeseenView: shows people what a run of a playbook would do now (core/driver/foresight.h).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "base/result.h"
#include "core/state/state.h"

namespace fettle::api {

Result<nlohmann::ordered_json> foreseen_view(const core::State& state, const std::string& playbook,
                                             const std::string& node);

}  // namespace fettle::api
