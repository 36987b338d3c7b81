// CoreWait: how long a node's threads wait for a CPU core, by the scheduler's counts. Unlike the
// host's load, that shows what other programs cost this node. It reads no file itself.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/model/time.h"

namespace fettle::io {

class CoreWait {
 public:
  /// One thread's totals, as its `schedstat` file has them.
  struct Thread {
    core::Duration ran{0};
    core::Duration waited{0};
  };
  using Threads = std::map<pid_t, Thread>;

  /// The seconds of waiting for each second since the previous call; nothing without an earlier
  /// reading. Threads that compute together hold each other up, so their waits add up, and the
  /// result may exceed 1. The waits of threads that only wake up do not add up.
  std::optional<double> take(Threads threads, core::Time at) {
    using Seconds = std::chrono::duration<double>;
    Threads before = std::exchange(threads_, std::move(threads));
    const Seconds passed = at - std::exchange(at_, at);
    busy_.clear();
    if (before.empty() || threads_.empty() || passed <= Seconds{0}) return std::nullopt;
    Seconds busiest = kComputesFrom;
    Seconds longest{0};
    double weighted = 0;
    for (const auto& [id, now] : threads_) {
      const Thread& was = before[id];
      const Seconds ran = std::max(now.ran - was.ran, core::Duration{0});
      const Seconds waited = std::max(now.waited - was.waited, core::Duration{0});
      if (ran + waited >= passed * kBusyFrom) busy_.push_back(id);
      busiest = std::max(busiest, ran);
      longest = std::max(longest, waited);
      weighted += waited.count() * ran.count();
    }
    return std::max(longest.count(), weighted / busiest.count()) / passed.count();
  }
  /// No reading was made. The waits until now count for the next one, in full.
  void skip(core::Time at) { at_ = at; }
  /// The threads that hardly slept between the last two readings.
  [[nodiscard]] const std::vector<pid_t>& busy_threads() const { return busy_; }

 private:
  static constexpr core::Duration kComputesFrom = std::chrono::milliseconds(20);
  static constexpr double kBusyFrom = 0.8;

  std::vector<pid_t> busy_;
  Threads threads_;
  core::Time at_;
};

}  // namespace fettle::io
