// Restarts: which nodes Fettle can restart, and the planned restart that a person orders
// (`fettle restart`). One node after the other leaves traffic once the limits allow it, ends its
// last answers, is restarted, and returns when it is healthy. Nobody is paged meanwhile. Steps of
// apply().
#pragma once

#include <string>
#include <vector>

#include "core/repair/limits.h"
#include "core/state/applying.h"
#include "core/state/command.h"
#include "core/state/hold.h"

namespace fettle::core {

/// Bounds one planned restart.
inline constexpr std::size_t kRestartNodesMax = 100;

/// Why the node's unit cannot be restarted at its host; nothing: it can.
std::optional<Error> why_no_restart(const State& state, const std::string& node);
/// Fettle restarts the node by itself when it is down: its service wants that, and it is possible.
bool can_restart(const State& state, const std::string& node);
/// A fresh start mends it. Another model comes back the same, and so does a faulty GPU.
bool mended_by_restart(const NodeState& node);

/// The nodes that are named, and those of the services that are; each once.
Result<std::vector<std::string>> named_nodes(const Applying& ap,
                                             const std::vector<std::string>& names);
/// Nodes that run as the same unit are restarted together. One that nobody named is, too.
std::vector<std::vector<std::string>> by_unit(const Spec& spec,
                                              const std::vector<std::string>& nodes);

/// The open planned run that works on the node, now or later; or null.
const Run* planned_run_at(const State& state, const std::string& node);
/// Nobody can take the node out of traffic first.
bool cuts_answers(const State& state, const std::string& node);

ClientAnswer restart(Applying& ap, const command::Restart& command);

/// The planned restart has a node out of traffic.
bool holds_out(const State& state, const Run& run);
/// Nodes of one unit that cannot all leave traffic within this time are not restarted.
inline constexpr Duration kGroupWithin = std::chrono::minutes(5);

/// A planned restart has ended, well or not: what it still holds out returns once it is healthy.
void let_go(Applying& ap, const Run& run);
/// A node that was restarted may take its time: until then its silence is no news. Its load
/// balancers learn that its process is a new one.
void let_start(Applying& ap, const std::string& node);

/// The run's step is a restart of its own node that Fettle decided by itself.
bool repairs_own(const Run& run);
/// The run's step would restart its node for a fault that is over.
bool is_needless_restart(const State& state, const Run& run);
/// Fettle's own restart of a node with parts has begun with its checks, and has stopped no part.
bool has_only_checked(const State& state, const Run& run);

/// Counts such a restart on the incident, or no longer: its host has not even begun it.
void count_restart(Applying& ap, const Run& run, bool begun);

/// The node was restarted by a run that was cancelled meanwhile: it stays out of traffic until it
/// was looked at again. With a new version, until its rollout goes on.
std::optional<Hold> just_restarted_hold(const State& state, const std::string& node);
/// The run was cancelled: if it was restarting a node, that one remembers.
void note_cut_short(State& state, const Run& run);

}  // namespace fettle::core
