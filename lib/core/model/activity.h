// ActivityReport: what a node's processes do while its work waits, as its own host reads it
// (detect/activity/assess.h). It is part of an opinion, so it holds no live numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/model/gates.h"
#include "core/model/gpu_use.h"
#include "core/model/hang_limits.h"

namespace fettle::core {

/// The result of an Assessment. Opinions store these three enums, so append only.
enum class ProgressState : std::uint8_t {
  Idle,       // no work is known to wait
  Working,    // it makes progress, or is busy with what may be one long job
  Preparing,  // it starts, compiles, loads or downloads
  Asleep,     // its engine was told to rest
  Stalled,    // work waits, nothing explains that, and its limit is not over
  Hung        // its limit is over
};
constexpr ProgressState enum_last(ProgressState /*any*/) { return ProgressState::Hung; }

enum class Activity : std::uint8_t {
  None,  // no work has waited long enough to matter
  Progress,
  Preparing,  // it compiles, loads or downloads
  Computing,  // it is busy in a way that a compilation without further signs shows too
  Spinning,
  Idle,
  Stopped  // by a signal
};
constexpr Activity enum_last(Activity /*any*/) { return Activity::Stopped; }

enum class ActivitySign : std::uint8_t {
  MemoryGrew,
  DataMoved,
  Compiler,
  CpuWorks,
  CpuRests,
  GpuWorks,
  GpuRests,
  GpuUnreadable,
  GpuUnattributed,
  GpuNeighbour,
  CpuNeighbour,
  StoodBefore,
  SomeGpusWork  // from kGateSomeGpusWork on
};
constexpr ActivitySign enum_last(ActivitySign /*any*/) { return ActivitySign::SomeGpusWork; }

/// Each change of a report costs a log entry. So shorter waits are not reported, details change at
/// most once in this time, and times are rounded to it.
inline constexpr Duration kReportGrain = std::chrono::seconds(10);

struct ActivityReport {
  Activity is = Activity::None;
  std::set<ActivitySign> signs;
  /// The node works and is within its limit, so no observer's shorter limit confirms a hang.
  bool works = false;
  /// When the host confirms a hang. With Activity::None, that of a spin which began now. Nothing:
  /// the host cannot time it, so the observers' limits apply.
  std::optional<AppliedLimit> limit;
  ProgressState state = ProgressState::Idle;  // also with Activity::None, whatever the node does
  friend bool operator==(const ActivityReport&, const ActivityReport&) = default;
};

template <typename Archive>
void fields(Archive& archive, ActivityReport& report) {
  if constexpr (!Archive::kReading) {
    if (archive.level < kGateSomeGpusWork && report.signs.contains(ActivitySign::SomeGpusWork)) {
      std::set<ActivitySign> known = report.signs;
      known.erase(ActivitySign::SomeGpusWork);
      known.insert(ActivitySign::GpuWorks);
      return archive(report.is, known, report.works, report.limit);
    }
  }
  archive(report.is, report.signs, report.works, report.limit);
  since(archive, kGateAssessment, report.state);
}

std::string_view to_string(ProgressState state);
std::string_view to_string(Activity activity);
/// Nothing: the node has no GPU.
std::optional<ActivitySign> sign_of(GpuUse gpu);
/// A clause, such as `its GPU rests`.
std::string_view to_string(ActivitySign sign);
/// `its CPU works, its GPU rests`.
std::string signs_in_words(const ActivityReport& report);
/// `computing: its CPU works, its GPU rests`.
std::string to_string(const ActivityReport& report);

}  // namespace fettle::core
