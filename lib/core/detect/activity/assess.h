// assess(): whether a node makes progress. It is a pure function of the node's record, as of the
// newest samples there. docs/explain/detection.md has its table of states, signs and limits.
//
// Only the node's own host sees the processes, and so only that host confirms a hang. Any other
// knows what the counters show, and what the own host has reported. Where the own host has no
// deadline, the cluster goes by the observers' votes and by what the hosts of its load balancers
// find in users' requests (assess_requests.h, health/hangs.h).
//
// The first of these that applies is the activity of the processes:
//
//   activity   sign                                            work that waits is a hang after
//   Stopped    a signal has stopped a process                  `idle`
//   Progress   counters move, tokens flow, or work completes   never
//   Preparing  memory grows, data moves, or a compiler runs    `silence`
//   Idle       they use neither CPU nor GPU                    `idle`
//   Computing  their GPU rests, or there are no counters       `counters`, or `silence`
//   Spinning   they are busy, and show nothing else            `steps` or `shared_gpu`
//
// The last column names rows of kHangLimits. A hang lasts for as long as its evidence does.
// start_activity.h has the part for a node that has not served yet.
#pragma once

#include "core/detect/record/work_record.h"
#include "core/model/assessment.h"

namespace fettle::core {

/// Counters that stand still with work for so long are a stall, unless a step takes longer.
inline constexpr Duration kStallsAfter = std::chrono::seconds(10);
/// The same for weaker signs: requests wait while none runs, or the counters do not respond.
inline constexpr Duration kSurelyStallsAfter = std::chrono::seconds(30);

/// `record.assessment` is the previous result. Whoever changes the record stores the new one there.
Assessment assess(const WorkRecord& record);

}  // namespace fettle::core
