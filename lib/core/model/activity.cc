#include "core/model/activity.h"

#include <array>

namespace fettle::core {

std::string_view to_string(ProgressState state) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"idle", "working", "preparing", "asleep", "stalled", "hung"});
  static_assert(kNames.size() == static_cast<std::size_t>(enum_last(ProgressState{})) + 1);
  return kNames.at(static_cast<std::size_t>(state));
}

std::string_view to_string(Activity activity) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"none", "progress", "preparing", "computing", "spinning", "idle", "stopped"});
  static_assert(kNames.size() == static_cast<std::size_t>(enum_last(Activity{})) + 1);
  return kNames.at(static_cast<std::size_t>(activity));
}

std::string_view to_string(ActivitySign sign) {
  constexpr auto kClauses = std::to_array<std::string_view>(
      {"its memory has grown", "it has read or written data", "it has run a compiler",
       "its CPU works", "its CPU rests", "its GPU works", "its GPU rests",
       "its GPU's load is unreadable", "its GPU's load has no known owner",
       "a neighbour uses its GPU", "it has waited for a CPU", "it hung before its restart",
       "only some of its GPUs work"});
  static_assert(kClauses.size() == static_cast<std::size_t>(enum_last(ActivitySign{})) + 1);
  return kClauses.at(static_cast<std::size_t>(sign));
}

std::optional<ActivitySign> sign_of(GpuUse gpu) {
  switch (gpu) {
    case GpuUse::Busy:
      return ActivitySign::GpuWorks;
    case GpuUse::PartlyBusy:
      return ActivitySign::SomeGpusWork;
    case GpuUse::Idle:
      return ActivitySign::GpuRests;
    case GpuUse::Unknown:
      return ActivitySign::GpuUnreadable;
    case GpuUse::Unattributed:
      return ActivitySign::GpuUnattributed;
    case GpuUse::NoGpu:
      break;
  }
  return std::nullopt;
}

std::string signs_in_words(const ActivityReport& report) {
  std::string text;
  for (const ActivitySign sign : report.signs)
    text.append(text.empty() ? "" : ", ").append(to_string(sign));
  return text;
}

std::string to_string(const ActivityReport& report) {
  const std::string name(report.is == Activity::None ? "no stalled work" : to_string(report.is));
  return report.signs.empty() ? name : name + ": " + signs_in_words(report);
}

}  // namespace fettle::core
