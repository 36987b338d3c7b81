// AddressRace: connects to whichever address of a name accepts first (RFC 8305, section 5). The
// next attempt starts when one fails, or after kAttemptDelay while the earlier ones go on. It has
// no deadline, so a silent address keeps it open. Destroying it cancels all attempts.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "io/loop/timer.h"
#include "io/net/address.h"
#include "io/net/stream.h"

namespace fettle::io {

/// `Attempt` connects to one address. It is made from a Loop, and its callback may destroy it.
template <typename Attempt>
class AddressRace {
 public:
  static constexpr core::Duration kAttemptDelay = std::chrono::milliseconds(100);

  /// Called with no End if the attempt has connected.
  using Ended = std::function<void(std::optional<End>, const std::string&)>;
  using Start = std::function<void(Attempt&, const SockAddress&, const Ended&)>;
  /// `winner` is null if all attempts failed; the other arguments then say why. It must destroy
  /// the race.
  using Done = std::function<void(Attempt* winner, End, const std::string&)>;

  AddressRace(Loop& loop, const SockAddress& to, Start start, Done done)
      : loop_(loop),
        to_(to),
        addresses_(each_of(to)),
        first_has_accepted_(to.name->first_has_accepted),
        start_(std::move(start)),
        done_(std::move(done)),
        timer_(loop) {}

  /// Starts the next attempt; the owner calls it once. `done` may be called from within only if
  /// an Attempt can end within its start.
  void attempt() {
    const std::size_t index = attempts_.size();
    Attempt& one = attempts_.emplace_back(loop_);
    if (attempts_.size() < addresses_.size()) timer_.start(kAttemptDelay, [this] { attempt(); });
    start_(one, addresses_[index], [this, &one, index](auto end, const std::string& text) {
      end ? failed(index, *end, text) : won(index, one);
    });
  }

 private:
  void won(std::size_t index, Attempt& winner) {
    prefer(to_, addresses_[index]);
    std::exchange(done_, nullptr)(&winner, End::Eof, "");
  }

  /// Reports the failure of the address that accepted last. If none has, it reports the first
  /// failure that is not local: a host without an IPv6 route must still see that a server refuses.
  void failed(std::size_t index, End end, const std::string& text) {
    const bool is_local = end_ == End::Local || end_ == End::Shortage;
    const bool says_more = failures_ == 0 || (is_local && end != End::Local);
    if (first_has_accepted_ ? index == 0 : says_more) {
      end_ = end;
      text_ = text;
    }
    if (++failures_ == addresses_.size()) {
      return std::exchange(done_, nullptr)(nullptr, end_, std::exchange(text_, {}));
    }
    if (attempts_.size() == addresses_.size()) return;
    timer_.start(core::Duration{0}, [this] { attempt(); });
  }

  Loop& loop_;
  SockAddress to_;
  std::vector<SockAddress> addresses_;
  bool first_has_accepted_;
  Start start_;
  Done done_;
  Timer timer_;
  std::list<Attempt> attempts_;
  std::size_t failures_ = 0;
  End end_ = End::Local;
  std::string text_;
};

}  // namespace fettle::io
