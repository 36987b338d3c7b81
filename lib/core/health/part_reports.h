// PartReports: what the hosts of a node with `parts` report together (model/part_report.h). Steps
// of apply(); they do nothing below kGateParts.
//
// The node's `host` and `unit` are those of its head. A rank can seldom rejoin, so a new worker
// beside a head that has served is a fault, until the head has served with that worker too. A lost
// host alone is no fault, because only its fettled may be away.
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// The rules of this file apply to the node.
bool has_several_parts(const State& state, const NodeSpec& spec);
/// `model.service on gpu2`.
std::string part_in_words(const PartSpec& part);

/// Each of these three is null if there is none. A part whose host is lost:
const PartSpec* lost_part(const State& state, const NodeSpec& spec);
/// One whose process has ended by itself, and has no successor.
const PartSpec* ended_part(const State& state, const NodeSpec& spec);
/// A worker that no longer has the process with which the head has last served.
const PartSpec* replaced_part(const State& state, const NodeSpec& spec);
/// The one that the node's present fault is about; null: that is not known.
const PartSpec* failed_part(const State& state, const NodeSpec& spec);

/// Watch::parts and Watch::other_parts, for one of the node's hosts.
std::vector<PartSpec> head_first(const NodeSpec& spec);
PartsWatch parts_watch(const State& state, const NodeSpec& spec, const std::string& member);

/// Makes the part that has the node's address its head. Its hosts then begin their probes anew.
void follow_head(Applying& ap, const std::string& name);
/// Gives the nodes of `next` the heads that are known for the same parts and address.
void keep_heads(const Spec& present, Spec& next);

/// In place of update_fault(), for a node that is about to get `verdict` for `cause`. The part that
/// failed first explains the ends of the others. Nothing: no part is to blame.
std::optional<bool> update_part_fault(State& state, const NodeSpec& spec, Verdict verdict,
                                      Outcome cause);
/// The part has not started, which is the node's fault from now on.
void blame_start_of(Applying& ap, const std::string& name, const PartSpec& part);

}  // namespace fettle::core
