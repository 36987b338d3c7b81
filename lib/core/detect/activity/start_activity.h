// StartActivity: what a node's processes do from their start until they first serve. The cluster
// decides whether such a start hangs (health/starts.h). Pure.
#pragma once

#include <optional>

#include "core/detect/activity/usage_meter.h"
#include "core/model/sample.h"

namespace fettle::core {

class StartActivity {
 public:
  /// After `usage` has taken the sample that follows `before`.
  void take(const UsageMeter& usage, const ProcessSample& before);
  void progressed() { spun_ = {}; }
  /// Fills in `sample.host.start`.
  void describe(const UsageMeter& usage, bool has_served, Sample& sample);

 private:
  std::optional<Duration> took_;
  Time worked_at_;    // it last showed anything at all
  Duration spun_{0};  // it has shown no sign of preparation for so long
};

}  // namespace fettle::core
