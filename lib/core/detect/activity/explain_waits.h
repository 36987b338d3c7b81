// explain_waits(): why single requests wait at a node that serves other work. It is a pure function
// of the node's record. Whether the whole node makes progress is for assess() to say.
//
// The first of these that applies explains a wait:
//
//   reason   sign
//   Node     the node prepares, sleeps or hangs, by its assessment
//   Queue    no later work has been served
//   Work     the counters show requests; or the processes work, or have called another server
//   Unknown  neither the processes nor the counters show that nothing works on it
//
// A passing canary and another model's response explain nothing. The seconds in which the node
// served those are left out when its processes are judged.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/detect/record/work_record.h"

namespace fettle::core {

struct WaitFindings {
  /// About the models and paths that have served, and whose requests now all wait.
  enum class DeadPart : std::uint8_t {
    None,
    Suspected,  // they wait at idle processes, so a restart follows if that lasts
    Confirmed   // for kDroppedAfter, and a restart would cut no other work
  };

  /// The requests that nothing has explained for kDroppedAfter, by RequestLook::id.
  std::vector<std::uint64_t> dropped;
  /// How many requests are a minute overdue while later work is served, for whatever reason.
  std::int64_t overdue = 0;
  /// The parts of those, if all their requests get nothing.
  std::map<OpenRequests::Part, OpenRequests::Streak> starving;
  /// Only the node's own host finds one.
  DeadPart dead_part = DeadPart::None;
};

WaitFindings explain_waits(const WorkRecord& record, Time now);

}  // namespace fettle::core
