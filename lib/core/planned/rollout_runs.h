// The runs of a rollout: each changes the nodes of one unit, or gives them the old version back,
// and tells by its steps what became of them. Steps of apply(), and pure questions.
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// Nodes that one run changes together.
using Groups = std::vector<std::vector<std::string>>;

/// The runs that change these nodes. Where a person keeps one out, nobody touches its unit.
Groups changeable(const State& state, const std::vector<std::string>& nodes);
/// Nobody can change the node now.
bool host_is_lost(const State& state, const std::string& node);
/// Starts one for each group, with the rollout's `change` or with the step that undoes it.
void bring_new_version(Applying& ap, Rollout& rollout, const Groups& groups);
void bring_old_version(Applying& ap, Rollout& rollout, const Groups& groups);

/// How it stands, for people: `run 7 failed: …`.
std::string in_words(const Run& run);
/// All is done but for its return to traffic, which Fettle sees to by itself.
bool went_well(const Run& run);
/// The host has at least begun to change the node's version.
bool has_changed(const StepProgress& step);
/// The run brings the new version. Answers whether it has changed a node by now.
bool note_changed(Applying& ap, Rollout& rollout, const Run& run);
/// Its nodes have the old version again.
void note_returned(Applying& ap, Rollout& rollout, const Run& run);
/// The step at which the run has failed shows how the new version does: it could not be put in
/// place, did not start or was not healthy, and no host of it is lost.
bool speaks_of_version(const State& state, const Rollout& rollout, const Run& run);

}  // namespace fettle::core
