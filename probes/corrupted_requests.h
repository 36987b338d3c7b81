// CorruptedRequests: when an engine's count of requests with NaN in their logits has grown. That
// shows a poisoned prefix cache, which no canary meets.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "core/model/time.h"

namespace fettle::probes {

class CorruptedRequests {
 public:
  static constexpr std::size_t kRecursAt = 3;  // readings at which it has grown
  static constexpr core::Duration kWithin = std::chrono::minutes(2);

  void read(double count, core::Time now) {
    if (count_ && count < *count_) grown_at_.clear();  // a new process
    if (is_known(now) && count > *count_) grown_at_.push_back(now);
    if (grown_at_.size() > kRecursAt) grown_at_.erase(grown_at_.begin());
    count_ = count;
    read_at_ = now;
  }

  [[nodiscard]] bool is_known(core::Time now) const { return count_ && now - read_at_ < kWithin; }
  [[nodiscard]] bool has_grown(core::Time now) const {
    return !grown_at_.empty() && now - grown_at_.back() < kWithin;
  }
  [[nodiscard]] bool recurs(core::Time now) const {
    return grown_at_.size() == kRecursAt && now - grown_at_.front() < kWithin;
  }

 private:
  std::optional<double> count_;
  core::Time read_at_;
  std::vector<core::Time> grown_at_;
};

}  // namespace fettle::probes
