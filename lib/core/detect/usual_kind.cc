#include "core/detect/usual_kind.h"

#include <algorithm>

namespace fettle::core {

void UsualKind::ended(const EndedRequest& request) {
  if (request.ending != Ending::Whole || request.asks == RequestKind::Unknown) return;
  if (newest_.size() == kKept) newest_.pop_front();
  newest_.push_back(request.asks);
  const auto count = [this](RequestKind kind) { return std::ranges::count(newest_, kind); };
  if (count(kind_) * 4 < std::ssize(newest_)) kind_ = std::ranges::max(newest_, {}, count);
}

}  // namespace fettle::core
