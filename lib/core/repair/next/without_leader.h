// The engine's rules for hosts without a leader (driver/own_repair.h). In such a host's private
// engine they hold back everything but the restart of an own node that has exited or hangs. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::core {

/// In the input of a restart: the HostReport::life of the process that it is to replace.
inline constexpr const char* kReplaces = "replaces";

/// Why the host makes no restart of the node, whatever its fault, as a clause. Empty if it may make
/// one, and always in the replicated state.
std::string why_host_leaves_alone(const State& state, const std::string& name);
/// Nothing in the replicated state.
std::optional<Hold> no_leader_hold(const State& state, const std::string& name,
                                   const PlaybookSpec& playbook);

/// Of a private state: a sentence on which nodes the host would restart now.
std::string own_repairs_in_words(const State& state);
/// For the response to a freeze: sentences on the lost hosts that may go on restarting nodes.
std::string hosts_not_frozen(const State& state, const std::string& service);

}  // namespace fettle::core
