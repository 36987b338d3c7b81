// WorkerSigns: what a worker's host reports of its processes (PartReport::signs). Each change costs
// a log entry, so a sign of work is reported at once and then stays for a while. Pure.
#pragma once

#include <map>
#include <set>

#include "core/detect/activity/usage_meter.h"

namespace fettle::core {

class WorkerSigns {
 public:
  /// After `usage` has taken a sample. `prepares`: its signs of preparation came with no progress.
  void take(const UsageMeter& usage, bool prepares);
  [[nodiscard]] std::set<ActivitySign> signs(const UsageMeter& usage) const;

 private:
  std::map<ActivitySign, Time> seen_at_;
};

}  // namespace fettle::core
