// The health path of a node: the probe that a canary waits for.
#pragma once

#include "core/model/model.h"

namespace fettle::core {

/// A canary is sent only while this probe finds its node fine.
inline bool is_health_path(const ProbeSpec& probe) {
  constexpr Question kHealth{FaultClass::Service, From::Each};
  return probe.question() == kHealth && probe.affects == Affects::Down;
}

/// What a look counted as is good enough for that.
inline bool is_fine(Outcome counted) {
  return counted == Outcome::Pass || counted == Outcome::CannotProbe ||
         counted == Outcome::Warned || counted == Outcome::Slow;
}

}  // namespace fettle::core
