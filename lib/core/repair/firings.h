// Which of the firings that members report count, and with which values. A member may be wrong, and
// an agent's key may be stolen, so a firing gives no right over another host's node. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

/// The newest firing of the playbook's trigger at the node. That of a schedule may lie a little
/// ahead of the leader's clock.
std::optional<Firing> newest_firing(const State& state, const std::string& name,
                                    const PlaybookSpec& playbook);

}  // namespace fettle::core
