// Hangs: waiting is no proof of a hang. A server with one slot keeps a canary waiting for as long
// as one long response takes, and a restart would cut that response. Steps of apply().
//
// A node whose canary times out is stalled: degraded, and taken out of traffic. It is down once no
// response can still come: its heartbeat is frozen, its processes are idle, no user's request runs
// there, or none has moved for `hang_after`. The same proofs hold where only users' requests show
// the stall. While its host sees it work, only that host's limit and `hang_after` count. A node
// that is down without a proof is drained before its restart.
//
// A health path that blocks while users' requests run there is a stall too, if the node still
// accepts connections. So is a canary that crawls while those requests are only silent.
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

/// Its host sees it work within the limit of its activity, and no `longest_prefill` of an operator
/// overrules that. Below kGateActivity, only a compilation or a load is such work.
bool is_working(const State& state, const ServiceSpec& service, const NodeState& node);
/// Its idle processes await another server's reply, and no `hang_after` limits that wait.
bool awaits_reply(const State& state, const NodeState& node);
std::optional<Duration> longest_prefill_of(const ServiceSpec& service);
Duration hang_after_of(const ServiceSpec& service);
/// A time that the spec gives for a proof of a hang, and its key.
struct Patience {
  Duration length;
  const char* key;
};
/// From NodeState::unfit_since, how long a node may make no progress although no client waits for a
/// response. Its counters prove a hang by then, if they stand.
Patience patience_with(const State& state, const ServiceSpec& service, const NodeState& node);

/// The fault for which directors are to tell ServerView::pending; nothing: there is none.
std::optional<Outcome> pending_matters(const State& state, const NodeState& node);
/// When a timer of these rules ends for the node.
Time waiting_due(const State& state, const NodeState& node);
/// Nobody is notified of the node's incident before this time.
Time quiet_until(const NodeState& node, const Incident& incident);

/// It is down, and may only be loading: its health path says 503 and has never passed with this
/// process, or its fault is over and it waits for its canary.
bool may_be_loading(const State& state, const NodeState& node);
/// It is down only because a canary waits, or its health path says 503 or blocks while it works. A
/// compilation does that too.
bool may_only_pause(const State& state, const ServiceSpec& service, const NodeState& node);
/// Users' requests stand still or fail there, and it still gets new ones.
bool fails_users_in_traffic(const State& state, const std::string& name);

/// For how long users' requests have stood still at a node that stalls. That is no vote.
Duration users_waited(const State& state, const NodeState& node);

}  // namespace fettle::core
