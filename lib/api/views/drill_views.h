// DrillViews: the drills of the state, as JSON.
#pragma once

#include <nlohmann/json.hpp>

#include "core/state/state.h"

namespace fettle::api {

/// Each drill of the spec, with what became of it lately, the newest last.
nlohmann::ordered_json drills_view(const core::State& state);
/// The one that goes on, as a list, and the playbooks that ask since a drill failed.
nlohmann::ordered_json open_drills_view(const core::State& state);
nlohmann::ordered_json doubts_view(const core::State& state);

}  // namespace fettle::api
