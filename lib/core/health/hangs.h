// Hangs: waiting is no proof of a hang. A server with one slot keeps a canary waiting for as long
// as one long response takes, and a restart would cut that response. Steps of apply().
//
// A node whose canary times out is stalled: degraded, and taken out of traffic. It is down once no
// response can still come: its heartbeat is frozen, its processes are idle, no user's request runs
// there, or none has moved for `hang_after`. A node that is down without that proof is drained
// before its restart.
//
// Load is no verdict: a healthy node that serves its users stays healthy while its probes time out
// as they do at its peers (Findings::queued), or while only its health path does.
#pragma once

#include <optional>
#include <string>

#include "core/health/votes.h"
#include "core/state/state.h"

namespace fettle::core {

/// The verdict that rests on the answer to `question`, once waiting counts for what it is. Sets
/// NodeState::stalled_at, hung_at and waits_until.
Answer weigh_waiting(State& state, const ServiceSpec& service, const std::string& name,
                     const Question& question, Answer worst);
/// A timeout of these probes is no fault while responses complete: some engines answer their health
/// path only between requests.
bool may_block_in_requests(const State& state, const Question& question);
/// A canary or users' requests wait there in vain.
bool has_waiting_work(const NodeState& node);
/// A quorum's canaries time out, and users' requests have stood still there for `hang_after`.
bool hangs_for_users(const State& state, const std::string& name);
/// What the engine's counters say, where one rank stands still with users' requests.
Answer weigh_ranks(const State& state, const ServiceSpec& service, const std::string& name,
                   Answer progress);

/// No response can still come, however many requests wait there.
bool is_hung(const State& state, const ServiceSpec& service, const std::string& name);
/// Nothing listens at its port any more. A canary's connection can be reset beside others that go
/// on.
bool is_gone(const NodeState& node);
/// What proves that the node hangs, for people; empty: nothing does.
std::string proof_of_hang(const State& state, const ServiceSpec& service, const std::string& name);

/// The fault for which directors are to tell ServerView::pending; nothing: there is none.
std::optional<Outcome> pending_matters(const NodeState& node);
/// When a timer of these rules ends for the node.
Time waiting_due(const State& state, const NodeState& node);
/// Nobody is notified of the node's incident before this time.
Time quiet_until(const NodeState& node, const Incident& incident);

/// It is down, and may only be loading: its health path says 503, or its fault is over and it waits
/// for its canary.
bool may_be_loading(const State& state, const NodeState& node);

}  // namespace fettle::core
