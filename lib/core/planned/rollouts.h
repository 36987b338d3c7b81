// Rollouts: a new version comes to the nodes of a service by planned runs (core/repair/restarts.h):
// some nodes at a time leave traffic, end their last answers, are changed and restarted, and return
// once they are healthy. Then the new version is compared with the old one
// (core/planned/new_version.h). If it is worse, each node that has it gets the old one back. If too
// little tells, a person is asked.
//
// Only what speaks of the version takes it back: the change of a node that failed, a node that does
// not serve with it, users who fare worse. Whatever else ends a run makes the rollout try again, or
// ask.
//
// It is data in the state: whoever leads goes on with it. Steps of apply().
#pragma once

#include <string>

#include "core/state/applying.h"

namespace fettle::core {

/// Beyond `verify.for` it is waited so long for enough requests; then a person is asked.
inline constexpr Duration kUnsureFor = std::chrono::minutes(10);
/// A run that changed nothing is tried again after this, and kTriesMax times in a row.
inline constexpr Duration kChangesAgain = std::chrono::minutes(1);
inline constexpr std::uint32_t kTriesMax = 3;
/// People hear of a change that takes longer, and of a worse version that is not gone by then.
inline constexpr Duration kChangedWithin = std::chrono::hours(1);
inline constexpr Duration kBackWithin = std::chrono::minutes(10);

/// Takes the service's rollout on, as far as this entry allows.
void continue_rollout(Applying& ap, const std::string& service);
/// From here on nothing brings the new version any further.
void turn_back(Applying& ap, Rollout& rollout, std::string reason);
/// Of services that are not in the spec any more.
void end_lost_rollouts(Applying& ap);
/// The open rollouts of a copy wait for a person. Their runs have been ended
/// (core/engine/recovery.h).
void pause_recovered_rollouts(Applying& ap, const std::string& why);

/// When a rollout next needs the clock.
Time rollout_due(const State& state);

/// Something says how a node gets the old version back.
bool has_way_back(const Rollout& rollout);
/// What it does now, or waits for, as a sentence.
std::string stand_of(const State& state, const Rollout& rollout);

}  // namespace fettle::core
