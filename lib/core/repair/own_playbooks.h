// The playbooks that need no file: the reflex that takes a dead node out of traffic and puts it
// back, and what people order. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/model/model.h"

namespace fettle::core {

/// A name that no playbook of a file may have: `builtin-…`, `operator-…`.
bool is_reserved(std::string_view name);

std::string own_name(Origin origin, Does does);
/// One step, which takes the node out of traffic or puts it back, as the spec says with what.
PlaybookSpec own_playbook(const Spec& spec, Origin origin, Does does);
/// Keeps what explains the fault, restarts the node and waits until it is healthy.
PlaybookSpec repair_playbook(const Spec& spec);
/// The nodes of each group leave traffic, end their answers, are restarted as one unit, and return
/// once they are healthy: one group after the other.
PlaybookSpec restart_playbook(const Spec& spec,
                              const std::vector<std::vector<std::string>>& groups);
/// The same for one group, each node of which is changed first. `restart`: then its unit is
/// restarted.
PlaybookSpec rollout_playbook(const Spec& spec, const std::vector<std::string>& group,
                              const StepSpec& change, bool restart);

inline constexpr std::string_view kOperatorStop = "operator-stop";
inline constexpr std::string_view kOperatorStart = "operator-start";
enum class StopKind : std::uint8_t {
  Drained,  // a request that outlasts `drain_timeout` holds it back
  Forced,   // such a request is cut
  Repeated  // the nodes are out of traffic already
};
/// The nodes of all groups leave traffic, and each group's unit is stopped.
PlaybookSpec stop_playbook(const Spec& spec, const std::vector<std::vector<std::string>>& groups,
                           StopKind kind);
/// One group after the other is started, and returns once it is healthy.
PlaybookSpec start_playbook(const Spec& spec, const std::vector<std::vector<std::string>>& groups);

/// One step, by which the node's host breaks it as the drill says, or ends that.
PlaybookSpec drill_playbook(const Spec& spec, const DrillSpec& drill, const std::string& node,
                            Does does);

}  // namespace fettle::core
