// Limits: what no playbook, and no person without force, may pass. They protect capacity: a node
// that serves nobody leaves traffic beyond them, where real requests show it too, or its hang or
// its exit is proven. They count decided effects, also unfinished or in doubt, in the entry that
// decides. docs/dev/rules.md explains each; a Hold names the rule. Pure.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::core {

class Census;
/// Answers the census of a service, taken before if nothing has changed since.
using TakeCensus = std::function<const Census&(const ServiceSpec&)>;

/// A node that relapsed must stay healthy this long before it is restored; it doubles each time.
inline constexpr Duration kHoldDown = std::chrono::seconds(5);
inline constexpr Duration kHoldDownMax = std::chrono::minutes(10);
/// A node isolated again within this of its last isolation has relapsed.
inline constexpr Duration kRelapseWindow = std::chrono::hours(1);
/// Beyond the limits one silent node leaves in this time.
inline constexpr Duration kSilentEvery = std::chrono::seconds(5);
/// While most nodes of a service do not answer in time, the first isolation waits for the verdicts
/// on the others, at most this long.
inline constexpr Duration kVerdictsWithin = std::chrono::seconds(20);
/// No director could be asked for this long: nobody knows who gets traffic.
inline constexpr Duration kDirectorsAway = std::chrono::seconds(10);

/// Why Fettle may not take the node out of traffic now; empty: it may.
std::vector<Hold> why_not_isolate(const State& state, const std::string& node,
                                  const TakeCensus& census = nullptr);

/// The same for a new order. An isolation of the node that is only decided gives it no leave: it
/// may still be cancelled.
std::vector<Hold> why_not_order_isolation(const State& state, const std::string& node,
                                          const TakeCensus& census = nullptr);

/// Why the run's step, which lowers what its node serves, must wait: for that node and for every
/// other that it touches. One that serves nobody has nothing to lose.
std::vector<Hold> why_not_lower(const State& state, const Run& run);

/// The same for a restart of the node that has not come to that step yet.
std::vector<Hold> why_not_restart(const State& state, const std::string& node);

/// The nodes that the run's step touches: its own, and those of that host to which it does the
/// same.
std::set<std::string> touched_by(const State& state, const Run& run);

/// The same for all steps that take capacity now, found in one walk over the nodes.
struct Taken {
  std::vector<std::string_view> nodes;  // into the state; a name may come twice
  bool only_their_own = true;           // no run touches another node than the one that it is of
};
Taken taken_by_runs(const State& state);

/// What the step, which stops or restarts a unit, would cut off: a node that is not down is stopped
/// only once it has left traffic and its last answers have ended.
std::optional<Hold> why_not_stop(const State& state, const Run& run);

/// The same for the built-in restart of a node that is down: others may run as its unit.
std::optional<Hold> shared_unit_hold(const State& state, const std::string& node);

/// Why the node may not be put back now; nothing: it may.
std::optional<Hold> why_not_restore(const State& state, const std::string& node);

/// The node's verdict is stale (core/health/verdicts.h).
std::optional<Hold> stale_hold(const State& state, const std::string& node);

/// The freeze that covers the service now.
std::optional<Hold> freeze_hold(const State& state, const std::string& service);

/// A healthy isolated node waits after a relapse, unless its service needs it.
std::optional<Hold> hold_down(const State& state, const std::string& node);

/// A node that counts as out of service: isolated, or an isolation of it is decided or in doubt.
bool is_out(const State& state, const std::string& node);

}  // namespace fettle::core
