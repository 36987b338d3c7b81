// Rollout: a new version on its way to all nodes of a service. Plain data; rollouts.h has what
// becomes of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "core/model/gates.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// A node that has the new version, or may have it.
struct ChangedNode {
  std::string name;
  bool whole = false;        // its run has ended well
  bool out = false;          // it could not be taken back: the rollout keeps it out of traffic
  std::uint64_t before = 0;  // NodeState::version as it was
  Time spared;               // its host was away: its silence says nothing of the version before
};

struct Rollout {
  RolloutSpec spec;          // as it stood when it began
  std::uint64_t number = 0;  // the log index at which it began
  std::string by;
  RolloutState state = RolloutState::Changing;
  std::vector<ChangedNode> fresh;   // in the order in which they got it
  bool switched = false;            // `blue_green`: the new version serves, the old one stands by
  std::vector<std::string> places;  // and these served before
  bool moved = false;               // an earlier rollout changed places, for good
  std::uint32_t stage = 0;          // `weighted`: which of its steps
  std::vector<RunId> runs;          // open ones: one for each unit that is changed
  bool returning = false;           // these give the old version back
  Time since;                       // of the state
  Time again;                       // no run begins before
  std::uint32_t in_vain = 0;        // runs in a row that ended before they changed anything
  std::string failure;              // of the newest run that failed
  std::string paused;               // why it waits for a person; empty: it does not
  RunId asked_for{0};               // the run whose wait that is; 0: it is none's
  bool unsure = false;              // because too little shows how good the new version is
  bool trusted = false;             // a person is content with that, for the other nodes too
  bool aborted = false;             // a person has it taken back
  bool reminded = false;            // people were told that it does not get on
  bool from_copy = false;           // paused by a recovery: it does not even go back by itself
  std::string reason;               // why it goes back, or how it ended
  WallTime started_at;
  std::optional<WallTime> finished_at;
};

template <typename Archive>
void fields(Archive& ar, ChangedNode& v) {
  ar(v.name, v.whole, v.out, v.before, v.spared);
}
template <typename Archive>
void fields(Archive& ar, Rollout& v) {
  ar(v.spec, v.number);
  prose(ar, v.by);
  ar(v.state, v.fresh, v.switched, v.places, v.moved, v.stage, v.runs, v.returning, v.since,
     v.again, v.in_vain);
  prose(ar, v.failure, v.paused);
  ar(v.unsure, v.trusted, v.aborted, v.reminded);
  prose(ar, v.reason);
  ar(v.started_at, v.finished_at, v.from_copy);
  since(ar, kGateFreeWording, v.asked_for);
}

}  // namespace fettle::core
