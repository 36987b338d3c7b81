// The part of assess() that reads the requests of this host's load balancer. It needs no sight of
// the node's processes, so it also serves a node whose own host has no deadline. Pure.
//
//   finding    sign
//   overdue    no work comes where it is due, for longer than a step or a prompt takes
//   stall      work was overdue, and none has come since
//   given up   they have stood for `no_client`, and for twice the longest wait of a client
//   over       `no_client` or `silence` has passed, and the node had time to drop abandoned work
#pragma once

#include "core/detect/record/work_record.h"
#include "core/model/assessment.h"

namespace fettle::core {

/// A shorter pause is no sign of anything.
inline constexpr Duration kPausesFrom = std::chrono::seconds(1);
/// Load, or work that this load balancer does not see, may keep any request waiting for so long.
inline constexpr double kAnyWaitSeconds = 5;
/// An engine notices only between two steps that a client has left, and a CPU's step is long.
inline constexpr Duration kDropsWorkWithin = std::chrono::seconds(20);

Assessment::Requests assess_requests(const WorkRecord& record);

}  // namespace fettle::core
