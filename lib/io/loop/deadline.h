// A deadline on a timer: a loop that was busy past it gives back the time that it took, once, so
// that what is ready by then is still seen.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>

#include "io/loop/timer.h"

namespace fettle::io {

/// No deadline here: the caller has one.
inline constexpr core::Duration kNoDeadline = core::Duration::max();

inline void start_deadline(Timer& timer, core::Duration after, std::function<void()> fn) {
  if (after == kNoDeadline) return;
  timer.start(after, [&timer, after, due = Loop::now() + after, fn = std::move(fn)]() mutable {
    constexpr core::Duration kLeast = std::chrono::milliseconds(1);
    const core::Duration late = std::clamp(Loop::now() - due, kLeast, std::max(kLeast, after));
    timer.start(late, std::move(fn));
  });
}

}  // namespace fettle::io
