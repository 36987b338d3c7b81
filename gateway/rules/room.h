// Room: how many requests a server takes at once, as its 429 and 503 have shown. It paces the
// requests that the gateway has held, which would else overflow the engine's queue. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "gateway/protocol/messages.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {

/// 1 at first. It stops growing at about a million.
inline std::size_t doubled_each(Duration period, Duration passed) {
  constexpr std::int64_t kDoublingsMax = 20;
  return std::size_t{1} << std::clamp<std::int64_t>(passed / period, 0, kDoublingsMax);
}

class Room {
 public:
  /// The server has turned a held request down, while `running` others were there.
  void turned_down(std::size_t running, Time now) {
    taken_ = running;
    full_at_ = now;
  }
  /// A request that a fault has delayed finds no room there.
  void note_backlog(Time now) { backlog_until_ = now + kBacklogLastsFor; }

  /// One more held request may go there. Each request that ends makes room for one. The excess
  /// doubles each kFullFor without a refusal, since the server may have been full for other
  /// reasons.
  [[nodiscard]] bool admits(std::size_t running, Time now) const {
    return full_at_ == core::kNever ||
           running + 1 < taken_ + doubled_each(kFullFor, now - full_at_);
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
