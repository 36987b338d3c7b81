// Timer: calls a function once or repeatedly on its loop. Destroying or stopping it cancels; it may
// be destroyed inside its own function. Not movable: its address is known to the loop.
#pragma once

#include <cstdint>
#include <functional>

#include "core/model/time.h"
#include "io/loop/handle.h"
#include "io/loop/loop.h"

namespace fettle::io {

/// The first multiple of `step` on the loop's clock that is not before `at`. What is due at such
/// times shares one wake-up.
inline core::Time rounded_up(core::Time at, core::Duration step) {
  return core::Time{(at.ns + step.count() - 1) / step.count() * step.count()};
}

class Timer {
 public:
  explicit Timer(Loop& loop);
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  /// Calls `fn` once, `after` from now (rounded up to a millisecond). Replaces what was pending.
  void start(core::Duration after, std::function<void()> fn);
  /// Calls `fn` every `every`.
  void start_repeating(core::Duration every, std::function<void()> fn);
  /// The same at the multiples of `every` on the clock, so the first call may come sooner.
  void start_ticking(core::Duration every, std::function<void()> fn);
  void stop();
  bool active() const;

 private:
  enum class Repeats : std::uint8_t { No, AfterEach, OnClock };

  void arm();
  void fire() noexcept;

  Loop& loop_;
  Handle<uv_timer_t> handle_;
  std::function<void()> fn_;
  Repeats repeats_ = Repeats::No;
  core::Duration interval_{0};
  core::Time due_;
};

}  // namespace fettle::io
