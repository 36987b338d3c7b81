// Measurements: the figures behind a node's verdict or diversion, for its events. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// Of the observer or load balancer on which the bad verdict rests.
std::optional<Measurement> verdict_measurement(const State& state, const std::string& node);

/// Of a load balancer that suspects the node.
std::optional<Measurement> suspicion_measurement(const State& state, const std::string& node);

/// `text`, followed by the figures if there are any.
std::string with_measurement(const std::string& text, const std::optional<Measurement>& figures);

}  // namespace fettle::core
