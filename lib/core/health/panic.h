// Panic: more than half of a service fails within a short time. That is load or one common cause,
// and seldom many sick nodes: repairs stop, and a node that still answers keeps its traffic. What
// serves nobody leaves as always. Pure steps of apply().
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// More than half of a service, and at least two nodes, turning down within this is a panic.
inline constexpr Duration kPanicWindow = std::chrono::seconds(30);
/// It lasts until no further node has failed for this long.
inline constexpr Duration kPanicCalm = std::chrono::seconds(60);

/// The verdict of the node has just changed.
void watch_for_panic(State& state, const std::string& node);
/// The node comes to `service`: if it is down, it counts there from now on.
void move_fall(State& state, const std::string& node, const std::string& service);
/// Begins or ends the panic of a service.
void update_panic(Applying& ap, const std::string& service);
/// When the panic of a service may end (kNever: there is none).
Time panic_due(const PanicWatch& panic);

/// The panic that holds repairs on the service, and acts on nodes that answer.
std::optional<Hold> panic_hold(const State& state, const std::string& service);
/// After a panic one node at a time is repaired: another one is, now.
std::optional<Hold> one_repair_hold(const State& state, const std::string& node);

}  // namespace fettle::core
