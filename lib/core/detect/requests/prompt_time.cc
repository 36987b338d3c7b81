#include "core/detect/requests/prompt_time.h"

#include <algorithm>
#include <utility>

#include "core/detect/requests/usual.h"

namespace fettle::core {

/// Until the first token before this one, the request waited in a queue.
void PromptTime::first_token(std::uint64_t request_bytes, Time began, Time came) {
  constexpr Duration kSameWithin = std::chrono::milliseconds(50);
  constexpr double kFades = 0.9;
  if (came <= newest_ + kSameWithin) return;
  const Duration took = came - std::max(began, std::exchange(newest_, came));
  if (request_bytes <= kOrdinaryBytes) return;
  bytes_ = (bytes_ * kFades) + double(request_bytes);
  seconds_ = (seconds_ * kFades) + seconds_in(std::min(took, kLongest));
}

double PromptTime::explains(std::uint64_t request_bytes) const {
  const double per_byte = std::max(kFactor * seconds_ / bytes_, 1 / kMostBytesPerSecond);
  const auto beyond = double(request_bytes - std::min(request_bytes, kOrdinaryBytes));
  return std::min(beyond * per_byte, seconds_in(kLongest));
}

}  // namespace fettle::core
