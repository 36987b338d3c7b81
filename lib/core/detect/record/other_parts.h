// OtherParts: what the host of a node's head knows of its workers (model/part_report.h). Pure.
#pragma once

#include <cstdint>
#include <set>

#include "core/model/gpu_use.h"
#include "core/model/part_report.h"
#include "core/model/time.h"

namespace fettle::core {

/// What the parts on other hosts do. The default adds nothing to this host's own activity.
struct RemoteActivity {
  Duration idle_for = Duration::max();
  GpuUse gpu = GpuUse::NoGpu;
  std::set<ActivitySign> signs;
};

class OtherParts {
 public:
  void hear(const PartsWatch& watch) { heard_ = watch; }
  /// With each sample of the processes, which also dates what was heard. `head`: the life of the
  /// head's process, or 0. The node has made progress after `progress_at`.
  void follow(Time now, std::uint64_t head, Time progress_at);

  [[nodiscard]] PartsWatch::Role role() const { return heard_.role; }
  /// activity() covers all other hosts. The parts of a lost one count as idle.
  [[nodiscard]] bool is_complete() const { return heard_.is_complete; }
  [[nodiscard]] bool has_lost_host() const { return heard_.has_lost_host; }
  [[nodiscard]] const std::set<ActivitySign>& signs() const { return heard_.signs; }
  [[nodiscard]] RemoteActivity activity(Time now) const;
  /// PartReport::served_with.
  [[nodiscard]] const PartLives& served_with() const { return served_with_; }
  /// True once for each new worker: a canary is to find out whether the head serves with it.
  [[nodiscard]] bool take_canary_request(Time now);

 private:
  PartsWatch heard_;
  Time rest_since_ = kNever;
  std::uint64_t head_ = 0;
  PartLives workers_;
  Time workers_since_;
  PartLives served_with_;
  bool wants_canary_ = false;
};

}  // namespace fettle::core
