#include "core/detect/speed/draft_yield.h"

#include <algorithm>
#include <cmath>

namespace fettle::core {

double DraftYield::take(std::uint64_t model, double tokens_in_step, double step_times) {
  if (model != model_) *this = {};
  model_ = model;
  const double steps = 1 / std::max(tokens_in_step, 1.0);
  // A server that only gathers its tokens into rarer events has no more drafts accepted.
  if (step_times < kLearnsBelow) recent_.push_back(steps);
  if (recent_.empty()) return 1;
  const double factor = std::min(steps / (known_ > 0 ? usual_ : recent_.front()), lasting_loss());
  if (recent_.size() < kCanaries) return factor;
  if (const double oldest = recent_.front(); factor < kLearnsBelow) {
    known_ = std::min(known_ + 1, kMeanOf);
    usual_ += (oldest - usual_) / known_;
    squares_ += ((oldest * oldest) - squares_) / known_;
  }
  recent_.erase(recent_.begin());
  return factor;
}

/// The factor by which all recent canaries needed more steps than usual; at least 1. The mean may
/// be of lucky canaries, so it counts two standard errors higher.
double DraftYield::lasting_loss() const {
  if (known_ < kKnownAfter) return 1;
  const double error = std::sqrt(std::max(squares_ - (usual_ * usual_), 0.0) / known_);
  return std::max(std::ranges::min(recent_) / (usual_ + (2 * error)), 1.0);
}

}  // namespace fettle::core
