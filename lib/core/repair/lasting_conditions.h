// Lasting conditions: the run of a playbook has succeeded, and its `when` still holds, or has come
// back at once. A warning says so until the condition ends. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A condition gets so long to end after a repair, beside the time that its readings take.
inline constexpr Duration kConditionEndsWithin = std::chrono::minutes(2);

/// Opens or closes the warning. To be called before a new firing starts its run.
void update_lasting_condition(Applying& ap, const std::string& name, const PlaybookSpec& playbook);
/// The playbook is no longer for this node.
void forget_lasting_condition(Applying& ap, const std::string& name, const std::string& playbook);

}  // namespace fettle::core
