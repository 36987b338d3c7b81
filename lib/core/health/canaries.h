// Canaries: how the canaries of a service's nodes stand to each other. A canary is a question of
// our own, so it says less than users do: it may be wrong itself, and then it fails everywhere. One
// step of apply(); the counts by service are kept, so that a verdict costs no look at every node.
#pragma once

#include <string>

#include "core/health/votes.h"
#include "core/state/applying.h"

namespace fettle::core {

/// To be called after each change of what is said of the node. True: other nodes of the service
/// whose canaries fail must be weighed again.
bool stand_canary(Applying& ap, const ServiceSpec& service, const std::string& name);
/// After a change of the nodes, or of who looks at them.
void recount_canaries(State& state);

/// A canary fails somewhere: the service's other nodes are asked at once.
bool any_canary_fails(const State& state, const std::string& service);

/// It has failed at some observer.
constexpr bool is_in_doubt(const CanaryStand& canary) {
  return canary.how > CanaryStand::How::Passes;
}
/// The canary has passed at a node of the service since it is as the spec has it.
bool canary_ever_passed(const State& state, const ServiceSpec& service);
/// The node answers its canary with an error, no node has ever passed it, and users do not fail:
/// the engine does not take this question. A stream that begins and then fails is no such refusal.
bool is_not_taken(const State& state, const ServiceSpec& service, const NodeState& node);

/// Sets NodeState::mute and mute_at. `queue_moves`: as Witness has it.
void watch_silence(const State& state, const ServiceSpec& service, NodeState& node,
                   bool queue_moves);

/// What a quorum of canaries says of the node, beside its users and its peers.
///
/// A canary that fails takes the node down if one passed there before and users are not served, or
/// if users get errors too. Else it only degrades the node. A canary without any answer outweighs
/// served users after a minute in which most peers were well, because something in front of the
/// engine may answer them. It does not while the engine's counters or its queue move.
///
/// An error or an empty body under status 200 outweighs served users: the log shows only the 200.
///
/// If it passes at a peer, the fault is the node's own. While peers are still asked, the node is
/// only degraded, unless it is down or stalled already.
///
/// If it fails at all nodes, they share the cause, or the canary is wrong. They are degraded and
/// keep their traffic, unless users fail too or nobody gets any answer: that is an outage. A node
/// that is out of traffic counts as healthy then, so that it can return.
///
/// A node that is ten times slower than its peers, for canaries and users, is down while these
/// have room. Once out of traffic it stays down while its canary crawls.
Answer beside_others(const State& state, const ServiceSpec& service, const std::string& name,
                     Answer canary);

}  // namespace fettle::core
