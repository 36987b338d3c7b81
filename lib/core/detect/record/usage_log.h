// UsageLog: what a node's processes have done in each of the last seconds. It lets explain_waits()
// leave out the seconds in which they served other requests, which is known only afterwards.
#pragma once

#include <cstdint>
#include <deque>

#include "core/model/time.h"

namespace fettle::core {

/// The time between two samples of the processes.
struct UsageSecond {
  enum class Seen : std::uint8_t {
    Coarsely,  // the sample has no details
    Wholly,
    Partly  // a process or a GPU cannot be read, or the work may be done elsewhere
  };

  Time from, until;
  Seen seen = Seen::Coarsely;
  Duration cpu{0};  // without the front process
  Duration front_cpu{0};
  Duration idle_cpu{0};  // what idle processes may use in this time
  bool gpu_works = false;
  bool loads = false;  // they read or await a disk, download, compile, or take up memory
  bool runnable = false;
  bool is_awaited = false;  // a user's request is open there, at some load balancer
};

class UsageLog {
 public:
  static constexpr Duration kKeptFor = std::chrono::seconds(150);

  /// After a gap, nothing is known of the time before it.
  void add(const UsageSecond& second) {
    if (!seconds_.empty() && seconds_.back().until != second.from) seconds_.clear();
    seconds_.push_back(second);
    while (second.until - seconds_.front().until > kKeptFor) seconds_.pop_front();
  }
  /// The oldest comes first.
  [[nodiscard]] const std::deque<UsageSecond>& seconds() const { return seconds_; }

 private:
  std::deque<UsageSecond> seconds_;
};

}  // namespace fettle::core
