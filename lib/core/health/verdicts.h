// Verdicts: opinions of a node's observers → what a quorum holds. One step of apply().
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// The reason of a verdict that is not known yet.
inline constexpr const char* kNoViewYet = "no quorum of its observers has a view yet";

/// Takes the opinions of one observer; opinions of other revisions, unknown nodes, foreign
/// observers or older sequences are left out.
void take_opinions(Applying& ap, const command::ReportOpinions& report);

/// What of a report is worth an entry: what take_opinions() would take, once it knows the
/// observer's incarnation. An observer tells its whole table to each new leader; most of it the log
/// has.
command::ReportOpinions news_of(const State& state, const command::ReportOpinions& report);

/// Weighs the node's opinions anew; a changed verdict is recorded and told.
void update_verdict(Applying& ap, const std::string& node);

/// The verdict is one that no quorum of those who look now has a view on: it stands, but it allows
/// no restore, and Fettle takes no node out by it.
bool is_stale(const State& state, const NodeState& node);

/// Those who can tell, and what each says, with the age of the fault they saw; for the incident.
std::vector<Vote> votes_of(const State& state, const NodeState& node);

/// Only its own host reaches it, and that is lost.
bool is_unobserved(const State& state, const NodeState& node);

/// The node has not passed yet, and its start_period is not over: people are not told of it.
bool is_starting(const State& state, const NodeState& node);

}  // namespace fettle::core
