// JobQueue: the length of a server's own queue, by the reading that a probe's `queue` names. Such a
// server accepts jobs while its worker is dead, so its responses are no progress. Pure.
#pragma once

#include <utility>

#include "core/model/sample.h"

namespace fettle::core {

class JobQueue {
 public:
  /// A server may drop the jobs of a client who has left, which is no progress either.
  void take(double jobs, Time at, const WorkFacts& work) {
    const Time before = std::exchange(read_at_, at);
    const double jobs_before = std::exchange(jobs_, jobs);
    if (jobs <= 0 || (jobs < jobs_before && work.left_at < before - kDropsWithin)) moved_at_ = at;
    // A client may add a job as soon as its last one is done, so that the length stays the same.
    const bool was_replaced = jobs <= jobs_before && work.completed_at > grew_at_ + kDropsWithin;
    if (jobs > jobs_before) grew_at_ = at;
    if (moved_at_ == at || at - before >= kLastsFor) stands_since_ = at;
    if (was_replaced) stands_since_ = std::max(stands_since_, work.completed_at);
  }

  [[nodiscard]] bool has_jobs(Time now) const { return jobs_ > 0 && now - read_at_ < kLastsFor; }
  /// By the newest reading.
  [[nodiscard]] double jobs() const { return jobs_; }
  /// When it was last empty, or a job was taken.
  [[nodiscard]] Time moved_at() const { return moved_at_; }
  /// For how long it is known to have neither moved nor completed a job.
  [[nodiscard]] Duration stands_for(Time now) const {
    return has_jobs(now) ? read_at_ - stands_since_ : Duration{0};
  }

 private:
  static constexpr Duration kDropsWithin = std::chrono::seconds(2);
  static constexpr Duration kLastsFor = std::chrono::minutes(1);

  double jobs_ = 0;
  Time read_at_, moved_at_, grew_at_, stands_since_;
};

}  // namespace fettle::core
