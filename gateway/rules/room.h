// Room: how many requests a server takes at once, as its 429 and 503 have shown. It paces the
// requests that the gateway has held, which would else overflow the engine's queue. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "gateway/protocol/messages.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {

class Room {
 public:
  /// The server has turned a held request down, while `running` others were there.
  /// `is_of_fault`: a fault had delayed that request, and not only this pacing.
  void turned_down(std::size_t running, bool is_of_fault, Time now) {
    taken_ = running;
    full_at_ = now;
    if (is_of_fault) backlog_until_ = now + kBacklogLastsFor;
  }

  /// One more held request may go there. Each request that ends makes room for one. The excess
  /// doubles each kFullFor without a refusal, since the server may have been full for other
  /// reasons.
  [[nodiscard]] bool admits(std::size_t running, Time now) const {
    constexpr std::int64_t kDoublingsMax = 20;
    if (full_at_ == core::kNever) return true;
    const std::int64_t doublings = std::min((now - full_at_) / kFullFor, kDoublingsMax);
    return running + 1 < taken_ + (std::size_t{1} << static_cast<std::size_t>(doublings));
  }

  /// The backlog of a fault fills its queue, so new requests wait for room too. In any other
  /// overload they get the server's own response at once.
  [[nodiscard]] bool has_backlog(Time now) const { return now < backlog_until_; }

 private:
  std::size_t taken_ = 0;
  Time full_at_ = core::kNever;
  Time backlog_until_;
};

}  // namespace fettle::gateway
