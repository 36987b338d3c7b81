// RequestLedger: what became of the recent requests of a service, a model, a path or a node, by the
// second. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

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

  enum class Entry : std::uint8_t {
    // A user's request is exactly one of these. The first two are served, and the others lost.
    Whole,
    Partial,  // its client left after some tokens
    Failed,
    Starved,  // its client left with nothing
    // These describe a request further, or are no user's.
    Unsaved,    // it starved during its rescue, so it has failed too
    GivenUp,    // by a client who had waited, and got nothing
    Overtaken,  // the same after kSpread, while its node served a later request
    Unlogged,   // an error that the load balancer has counted, and no line of its log has
    Begun,      // a response began well, and no log says how it ended
    CanaryPassed,
    CanaryFailed,
    CanaryLate  // it timed out, although it waited behind no user
  };

  struct Sum {
    std::int64_t served = 0;
    std::int64_t lost = 0;
    Time first_loss = kNever;

    /// `3 of 20 requests`.
    [[nodiscard]] std::string in_words() const;
  };

  /// A negative number takes back what was entered before.
  void add(Entry entry, Time at, std::int64_t number = 1);
  /// A response grows, or the fault behind the losses is repaired.
  void end_streak();
  /// The failures so far have been reported and are over, so they must not count again.
  void forget_losses();

  /// The entries after that time, to the second, and within kKeptFor. Never below 0.
  [[nodiscard]] std::int64_t count(Entry entry, Time after) const;
  /// The oldest of those; kNever: there is none.
  [[nodiscard]] Time oldest(Entry entry, Time after) const;
  /// Zero: there was none.
  [[nodiscard]] Time newest(Entry entry) const { return newest_.at(index_of(entry)); }
  [[nodiscard]] Time served_at() const;
  [[nodiscard]] Time lost_at() const;
  /// Of the `span` that ends at `until`, as far as that is within kKeptFor.
  [[nodiscard]] Sum sum(Time until, Duration span) const;
  /// The losses since the last served request, however rare the users are.
  [[nodiscard]] const Sum& streak() const { return streak_; }
  /// The times of its first kLostMin losses.
  [[nodiscard]] const std::vector<Time>& first_losses() const { return first_losses_; }
  /// `sum` ends now, and has kLostMin losses over kSpread.
  [[nodiscard]] bool lasts(const Sum& sum) const;

 private:
  static constexpr std::size_t kEntries = static_cast<std::size_t>(Entry::CanaryLate) + 1;
  static constexpr std::size_t index_of(Entry entry) { return static_cast<std::size_t>(entry); }

  struct Second {
    Time began;
    Time newest;
    std::array<std::int32_t, kEntries> counts{};

    [[nodiscard]] std::int64_t count(Entry entry) const { return counts.at(index_of(entry)); }
  };

  std::deque<Second> seconds_;
  std::array<Time, kEntries> newest_{};
  Sum streak_;
  std::vector<Time> first_losses_;
};

}  // namespace fettle::core
