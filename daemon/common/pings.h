// Pings: those that one end of a connection has sent and that have no answer yet. An answer to what
// was never asked is none: by answers a host knows how late it is.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "group/wire.h"

namespace fettle::daemon {

class Pings {
 public:
  /// More than a connection may stay silent for.
  static constexpr std::size_t kOpenMax = 16;

  /// Somebody needs the time. False: a ping is open, and the next one is owed() when its answer has
  /// come. So a thousand orders at once cost two pings.
  bool ask() {
    owed_ = true;
    return sent_.empty();
  }
  bool owed() const { return owed_; }

  wire::Ping next(core::Time now) {
    owed_ = false;
    sent_.push_back(now.ns);
    if (sent_.size() > kOpenMax) sent_.pop_front();
    return {now.ns};
  }
  /// True: it answers one of them; older ones are given up.
  bool answered_by(const wire::Pong& pong) {
    const auto found = std::ranges::find(sent_, pong.sent_ns);
    if (found == sent_.end()) return false;
    sent_.erase(sent_.begin(), found + 1);
    return true;
  }

 private:
  std::deque<std::int64_t> sent_;
  bool owed_ = false;
};

}  // namespace fettle::daemon
