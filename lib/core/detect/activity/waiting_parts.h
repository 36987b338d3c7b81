// find_waiting_parts(): the models and paths of a node for which all requests wait, at this host's
// gateway and the other ones together. It is a pure function of the node's record. Whether the
// node's processes work on those requests is for explain_waits() to say.
#pragma once

#include <set>
#include <vector>

#include "core/detect/record/work_record.h"

namespace fettle::core {

struct WaitingParts {
  /// The parts that have served, and for which several requests wait while later work is served.
  /// One request alone may only have been dropped.
  std::set<OpenRequests::Part> suspected;
  /// Since when the first of those has waited for longer than its jobs explain; kNever: none.
  Time since = kNever;
  /// What this host adds, for SharedWork::parts.
  std::vector<WaitingPart> report;
};

WaitingParts find_waiting_parts(const WorkRecord& record, Time now);

/// The node has served work that began after `began`, and not only long ago.
bool is_overtaken(const OpenRequests& open, Time began, Time now);

/// How much longer than kDroppedAfter a healthy job may do nothing at a server without counters.
Duration time_for_long_jobs(const WorkRecord& record);

}  // namespace fettle::core
