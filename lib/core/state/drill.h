// Drill: a node is broken on purpose, and what becomes of that is compared with what was expected.
// Plain data; drills.h has what becomes of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "core/model/drill_spec.h"
#include "core/model/time.h"

namespace fettle::core {

/// What became of the fault. Times are since it began.
struct DrillScore {
  std::optional<std::int64_t> detected_ms;  // people could see it in `fettle incidents`
  std::optional<std::int64_t> out_ms;       // its node was out of traffic
  std::optional<std::int64_t> healed_ms;    // it was healthy and served again, or stood by
  std::string found;                        // as what it was seen
  std::uint64_t requests_lost = 0;
  std::uint32_t pages = 0;
  std::vector<std::string> wronged;  // other nodes that left traffic meanwhile
  bool helped = false;               // nobody but the drill started its node again
};

struct Drill {
  DrillSpec spec;            // as it stood when it began
  std::string node;          // that was broken
  std::uint64_t number = 0;  // the log index at which it began
  std::string by;
  DrillState state = DrillState::Breaking;
  Time began;
  Time until;  // the state ends then at the latest
  Time again;  // what failed is not tried before
  RunId run{0};
  std::uint32_t tries = 0;  // to end the fault
  std::optional<IncidentId> incident;
  DrillScore score;
  std::vector<std::string> missed;  // what was not as expected
  std::string reason;               // why it was stopped
  WallTime started_at;
  std::optional<WallTime> finished_at;
};

/// What is known of a drill of the spec.
struct DrillBook {
  WallTime since;         // it is in the spec with this schedule
  std::string schedule;   // and its location
  WallTime handled;       // the newest time of its schedule that is over and done with
  WallTime tried;         // it could not begin then
  std::string refused;    // why
  std::vector<Drill> of;  // the newest, in the order in which they began
};
inline constexpr std::size_t kDrillsKept = 12;

/// A drill has shown that the playbook does not do what is expected of it.
struct Doubt {
  std::string drill;
  std::string reason;
  std::uint64_t playbook = 0;  // a digest of it: another one is not doubted
  WallTime since;
  bool asks = false;  // it asks a person before it acts
};

template <typename Archive>
void fields(Archive& ar, DrillScore& v) {
  ar(v.detected_ms, v.out_ms, v.healed_ms);
  prose(ar, v.found);
  ar(v.requests_lost, v.pages, v.wronged, v.helped);
}
template <typename Archive>
void fields(Archive& ar, Drill& v) {
  ar(v.spec, v.node, v.number);
  prose(ar, v.by);
  ar(v.state, v.began, v.until, v.again, v.run, v.tries, v.incident, v.score);
  prose(ar, v.missed, v.reason);
  ar(v.started_at, v.finished_at);
}
template <typename Archive>
void fields(Archive& ar, DrillBook& v) {
  ar(v.since, v.schedule, v.handled, v.tried);
  prose(ar, v.refused);
  ar(v.of);
}
template <typename Archive>
void fields(Archive& ar, Doubt& v) {
  ar(v.drill);
  prose(ar, v.reason);
  ar(v.playbook, v.since, v.asks);
}

}  // namespace fettle::core
