// Observe mode of a service: Fettle decides as usual, and each run that it would start is only
// recorded (Mode::Observe), once for an incident. An operator's orders are carried out, and what
// Fettle took out of traffic before still returns. Steps of apply().
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/repair/weigh.h"
#include "core/state/applying.h"

namespace fettle::core {

/// The intent as the mode of the node's service has it. In observe mode only an earlier isolation
/// is still kept up or ended.
std::optional<Intent> as_observed(const State& state, const std::string& name,
                                  std::optional<Intent> intent);

/// What was recorded for the incident in the place of an action: `diverted`, `isolated`.
std::vector<std::string> would_have_been(const Incident& incident);

/// The node is unfit, and its isolation was only recorded.
bool would_be_isolated(const State& state, const std::string& name);

/// The services that `next` switches to observe mode.
std::vector<std::string> begin_to_observe(const State& state, const Spec& next);
/// Cancels the runs that Fettle began there by itself, except those that would leave a node stopped
/// or out of traffic.
void cancel_own_runs(Applying& ap, const std::string& service);

}  // namespace fettle::core
