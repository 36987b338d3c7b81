#include "core/detect/record/other_parts.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

/// Tokens that the old worker has computed may be on their way for so long.
constexpr Duration kOldTokensFor = std::chrono::seconds(1);

}  // namespace

void OtherParts::follow(Time now, std::uint64_t head, Time progress_at) {
  using enum ActivitySign;
  const bool works = std::ranges::any_of(heard_.signs, [](ActivitySign sign) {
    return sign == CpuWorks || sign == GpuWorks || sign == SomeGpusWork || sign == GpuUnattributed;
  });
  // A worker's host reports its rest only once that has lasted.
  const Duration lasted = heard_.has_lost_host ? Duration{0} : row_of(HangLimit::Idle).length;
  if (works || !heard_.is_complete) {
    rest_since_ = kNever;
  } else if (rest_since_ == kNever) {
    rest_since_ = now - lasted;
  }

  if (std::exchange(head_, head) != head) {
    served_with_.clear();
    workers_since_ = now;
  }
  if (std::exchange(workers_, heard_.workers) != heard_.workers) {
    workers_since_ = now;
    wants_canary_ = true;
  }
  if (head == 0 || progress_at < workers_since_ + kOldTokensFor) return;
  // A worker whose host is silent keeps its entry.
  for (const auto& [part, life] : workers_) served_with_[part] = life;
}

RemoteActivity OtherParts::activity(Time now) const {
  using enum ActivitySign;
  if (heard_.role != PartsWatch::Role::Head) return {};
  GpuUseSum gpu;
  for (const auto& [sign, use] :
       {std::pair(GpuWorks, GpuUse::Busy), std::pair(SomeGpusWork, GpuUse::PartlyBusy),
        std::pair(GpuRests, GpuUse::Idle), std::pair(GpuUnreadable, GpuUse::Unknown),
        std::pair(GpuUnattributed, GpuUse::Unattributed)}) {
    if (heard_.signs.contains(sign)) gpu.add(use);
  }
  // No other host has a part.
  if (heard_.is_complete && heard_.signs.empty() && !heard_.has_lost_host) return {};
  return {now - std::min(rest_since_, now), gpu.total(), heard_.signs};
}

bool OtherParts::take_canary_request(Time now) {
  if (now < workers_since_ + kOldTokensFor) return false;
  return std::exchange(wants_canary_, false) && served_with_ != workers_;
}

}  // namespace fettle::core
