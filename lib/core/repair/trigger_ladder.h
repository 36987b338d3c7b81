// Playbooks that match the same log line form a ladder: the one with the highest `priority` acts
// until its attempts are used up, and then the next. Once a trigger has no playbook left, an
// operator is warned. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// A playbook with a higher priority has taken this line, or will.
bool is_outranked(const State& state, const std::string& name, const PlaybookSpec& playbook,
                  const Firing& firing);

/// Opens or closes the warning that the playbook has given up. `pending`: the firing that waits for
/// a run.
void update_given_up(Applying& ap, const std::string& name, const PlaybookSpec& playbook,
                     const std::optional<Firing>& pending);
/// That warning is open.
bool has_given_up(const State& state, const std::string& name, const std::string& playbook);
/// The playbook is no longer for this node.
void forget_given_up(Applying& ap, const std::string& name, const std::string& playbook);

}  // namespace fettle::core
