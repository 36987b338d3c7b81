// Standing: can a node still serve requests? Told from its verdict and from what its directors see
// of real requests. The limits, the choice of what to do and the status page ask here. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/model/server_view.h"
#include "core/state/state.h"

namespace fettle::core {

enum class Standing : std::uint8_t {
  Unknown,  // no quorum has a view yet
  Serves,   // healthy, degraded or busy
  Faulty,   // down, but it still answers something
  Silent,   // its health checks time out, and no request shows that it still works
  Dead      // it refuses connections
};
Standing standing_of(const NodeState& node);
/// No connection is accepted there, and none is refused: either would show that its host is up.
bool is_unreachable(const NodeState& node);
/// Dead or silent: taking it out costs no answer.
bool serves_nobody(Standing standing);

/// What the living directors of a node's service see of real requests to it, taken together.
struct Witness {
  bool answers = false;
  bool queue_moves = false;  // as ServerView has it
  bool fails = false;
  bool waits = false;
  /// Requests have failed or stood still there, so a load balancer keeps new ones away. Then no
  /// more can fail, and those that the gateway has saved never did.
  bool avoids = false;
  /// Requests show that the node is gone, and none shows that it is not.
  bool against(Standing standing) const;
};
Witness witness_of(const State& state, const std::string& node);

/// The member is lost, and so is each node of the service on its host, of which there is at least
/// one. The host is then off or cut off, and its load balancer sends nothing.
bool is_host_gone(const State& state, const ServiceSpec& service, const std::string& host);

/// Whether a restart would cut a request at any director of the node's service.
Pending pending_at(const State& state, const std::string& node);

/// The strongest conviction at a load balancer of the node's service, unless the node serves the
/// users of another one. It stands while none of them can be asked, until the node's process ends.
Conviction conviction_of(const State& state, const ServiceSpec& service, const std::string& node);

/// Fewer than half of the active nodes, or than min_healthy, serve: no healthy node may be held
/// out.
bool needs_every_node(const State& state, const ServiceSpec& service);

/// A `backup` server beside the service's nodes takes the traffic once none of them does.
bool has_backup(const State& state, const ServiceSpec& service);

/// Since when no director of the service could be asked; nothing: one can, or none was ever seen.
std::optional<Time> directors_away_since(const State& state, const ServiceSpec& service);

}  // namespace fettle::core
