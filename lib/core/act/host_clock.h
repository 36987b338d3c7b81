// HostClock: engine time as a host knows it that is to act. It is never behind the group's, so that
// an order which is over for the group is over for the host, however long it lay in a socket or
// however long the host stood still. Engine time only lasts on with real time, never faster, so
// from the moment at which somebody was asked it is at most what they answered and what passed
// since. The answer of whoever does not lead holds as well, for it is their own bound. Pure: the
// host's clock comes in.
#pragma once

#include <cstdint>
#include <optional>

#include "core/model/time.h"

namespace fettle::core {

class HostClock {
 public:
  /// A bound is kept for this long even if later ones are looser: they were longer on their way.
  static constexpr Duration kKept = std::chrono::seconds(10);

  /// Beyond it, and before its zero, engine time is nobody's.
  static constexpr Time kLatest{std::int64_t{1} << 62};

  /// Somebody was asked at `asked`, and what came `now` says that engine time was at most `said`.
  void heard(Time said, Time asked, Time now) {
    if (said < Time{} || said > kLatest || asked > now) return;
    passed(said, now);
    const Duration ahead = said - asked;
    if (ahead_ && ahead > *ahead_ && now - since_ < kKept) return;
    ahead_ = ahead;
    since_ = now;
  }
  /// It is this late at least: somebody says so, or an entry's stamp. Who took it to be earlier
  /// stood still together with its clock, as a paused virtual machine does, and knows nothing until
  /// it has asked again.
  void passed(Time stamp, Time now) {
    if (ahead_ && stamp <= kLatest && now + *ahead_ < stamp) forget();
  }
  /// Nobody can be asked: the group's time may stand still meanwhile, and this host's does not.
  void forget() { ahead_.reset(); }
  /// Engine time is at most this; nullopt: nobody has said yet.
  std::optional<Time> read(Time now) const {
    return ahead_ ? std::optional(now + *ahead_) : std::nullopt;
  }

 private:
  std::optional<Duration> ahead_;  // of this host's clock
  Time since_;
};

}  // namespace fettle::core
