// The agreement questions, and each new length of the long prompt, go to one healthy node of a
// service first. The others get them once that node has responded and has stayed healthy for
// kTrialTime. Steps of apply(), from kGateSafeChecks on.
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

inline constexpr Duration kTrialTime = std::chrono::minutes(1);

/// To be called after the node's opinions, verdict or maintenance may have changed.
void follow_check_trial(Applying& ap, const ServiceSpec& service, const std::string& name);
/// When the next trial ends (kNever: none runs).
Time check_trials_due(const State& state);
void end_check_trials(Applying& ap);

}  // namespace fettle::core
