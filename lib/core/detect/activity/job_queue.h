// JobQueue: the length of a server's own queue, by the reading that a probe's `queue` names. Such a
// server accepts jobs while its worker is dead, so its responses are no progress. Pure.
#pragma once

#include <utility>

#include "core/model/sample.h"

namespace fettle::core {

class JobQueue {
 public:
  /// `left_at`: WorkFacts::left_at. A server may drop the jobs of a client who has left.
  void take(double jobs, Time at, Time left_at) {
    const Time before = std::exchange(read_at_, at);
    if (jobs < std::exchange(jobs_, jobs) && left_at < before - kDropsWithin) moved_at_ = at;
    if (jobs <= 0) moved_at_ = at;
  }

  [[nodiscard]] bool has_jobs(Time now) const { return jobs_ > 0 && now - read_at_ < kLastsFor; }
  /// When it was last empty, or a job was taken.
  [[nodiscard]] Time moved_at() const { return moved_at_; }

 private:
  static constexpr Duration kDropsWithin = std::chrono::seconds(2);
  static constexpr Duration kLastsFor = std::chrono::minutes(1);

  double jobs_ = 0;
  Time read_at_, moved_at_;
};

}  // namespace fettle::core
