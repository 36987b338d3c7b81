#include "core/detect/behind.h"

#include <utility>

namespace fettle::core {

void Behind::take(const LookCounts& counts, Duration worked) {
  const std::uint64_t looks = counts.late.count() - std::exchange(looks_, counts.late.count());
  const std::uint64_t late = counts.too_late - std::exchange(late_, counts.too_late);
  const bool rested = worked - std::exchange(worked_, worked) < kNoRest;
  behind_ = !rested || (late > 0 && late * (behind_ ? kEndsAt : kBeginsAt) >= looks);
}

std::string Behind::why(const std::string& member) const {
  if (!behind_) return "";
  return member + " is behind with its probes, so it sees faults late. Give it more CPU, " +
         "or its probes a longer `interval`.";
}

}  // namespace fettle::core
