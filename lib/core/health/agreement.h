// Agreement: the group's part in finding a node that computes wrong results. The canaries compare
// (detect/agreement.h), and fail with Outcome::Differs where a difference is a fault. The group
// keeps each node's past, warns of the other differences, and holds the gate: a node that was down
// for wrong responses must agree before its canary passes again.
#pragma once

#include <string>

#include "core/health/votes.h"
#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// A node that is down for such a cause must agree before it returns to traffic.
bool computes_wrongly(Outcome cause);

/// Takes the agreement report of an observer's new opinion, before that replaces the held one.
/// True: a baseline has changed, and vet_baselines() must follow.
bool take_agreement(Applying& ap, const std::string& observer, const Opinion& opinion);
/// Marks the service's baselines that are near their consensus.
void vet_baselines(Applying& ap, const std::string& service);

/// Brings the node's gate and warning up to date. True: its verdict must be weighed again.
bool update_agreement(Applying& ap, const std::string& node);

/// The gate holds back no node that is needed: it is healthy until it has traffic, and then
/// degraded. One that is down in traffic stays so, for a restart may mend it.
Answer weigh_difference(const State& state, const std::string& node, Answer canary);

/// The node's next result becomes its past, whatever its peers compute.
ClientAnswer accept(Applying& ap, const command::Accept& command);

/// Before `next` replaces the spec: drops the past of each node that leaves, or that has another
/// service, address or model there, or is not compared.
/// Only a `new_revision` lets stopped checks run again.
void forget_results(Applying& ap, const Spec& next, bool new_revision);

/// What an operator can do about a difference, as a sentence.
std::string advice_on_difference(const std::string& name);

}  // namespace fettle::core
