// RequestLedger: what became of the recent requests of a service, a model or a path. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "core/model/time.h"

namespace fettle::core {

class RequestLedger {
 public:
  static constexpr std::int64_t kLostMin = 3;
  /// Losses count only if they are spread over this time, so one bad batch wakes nobody.
  static constexpr Duration kSpread = std::chrono::seconds(60);
  /// Losses that are further apart are not in a row.
  static constexpr Duration kStreakGapMax = std::chrono::hours(24);
  static constexpr Duration kKeptFor = std::chrono::minutes(6);

  struct Sum {
    std::int64_t served = 0;
    std::int64_t lost = 0;
    Time first_loss = kNever;

    /// `3 of 20 requests`.
    [[nodiscard]] std::string in_words() const;
  };

  void served(Time at);
  void lost(Time at);
  /// A response grows, or the fault behind the losses is repaired.
  void end_streak() { streak_ = {}; }

  /// Of the `span` that ends at `until`, as far as that is within kKeptFor.
  [[nodiscard]] Sum sum(Time until, Duration span) const;
  /// The losses since the last served request, however rare the users are.
  [[nodiscard]] const Sum& streak() const { return streak_; }
  /// `sum` ends now, and has kLostMin losses over kSpread.
  [[nodiscard]] bool lasts(const Sum& sum) const;
  /// A tenth or more has been lost for 5 minutes, and not only in a burst.
  [[nodiscard]] bool loses_a_tenth(Time now) const;
  [[nodiscard]] Time served_at() const { return served_at_; }
  [[nodiscard]] Time lost_at() const { return lost_at_; }

 private:
  struct Second {
    Time began;
    std::int64_t served = 0;
    std::int64_t lost = 0;
  };

  Second& second_of(Time at);

  std::deque<Second> seconds_;
  Sum streak_;
  Time served_at_, lost_at_;
};

}  // namespace fettle::core
