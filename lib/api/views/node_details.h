// Details of one node for people: the answers that speak for it and against it, and the newest
// looks of this member.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "api/backend.h"

namespace fettle::api {

/// What this member saw lately, probe by probe.
nlohmann::ordered_json looks_view(const std::vector<core::ProbeLooks>& probes);
/// Adds `says` and `seen_from` to the view of the node.
void add_details(nlohmann::ordered_json& view, const Snapshot& snapshot, const std::string& node);

}  // namespace fettle::api
