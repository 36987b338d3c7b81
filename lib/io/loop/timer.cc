#include "io/loop/timer.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::io {
namespace {

constexpr core::Duration kResolution = std::chrono::milliseconds(1);

std::uint64_t up_to_ms(core::Duration duration) {
  const std::int64_t ns = std::max<std::int64_t>(0, duration.count());
  return static_cast<std::uint64_t>((ns + 999'999) / 1'000'000);
}

}  // namespace

Timer::Timer(Loop& loop) : loop_(loop) {
  auto raw = std::make_unique<uv_timer_t>();
  FETTLE_ASSERT(uv_timer_init(loop.raw(), raw.get()) == 0);
  raw->data = this;
  handle_ = Handle<uv_timer_t>(std::move(raw));
}

void Timer::start(core::Duration after, std::function<void()> fn) {
  fn_ = std::move(fn);
  repeats_ = Repeats::No;
  interval_ = std::max(after, core::Duration{0});
  arm();
}

void Timer::start_repeating(core::Duration every, std::function<void()> fn) {
  start(std::max(every, kResolution), std::move(fn));
  repeats_ = Repeats::AfterEach;
}

void Timer::start_ticking(core::Duration every, std::function<void()> fn) {
  fn_ = std::move(fn);
  repeats_ = Repeats::OnClock;
  interval_ = std::max(every, kResolution);
  arm();
}

void Timer::arm() {
  // The loop's cached clock may be behind after a long callback; the wait counts from now.
  uv_update_time(handle_.get()->loop);
  const core::Time now = Loop::now();
  // A timer may fire a little early, and must not fire again for the same multiple.
  due_ = repeats_ == Repeats::OnClock ? rounded_up(now + (2 * kResolution), interval_)
                                      : now + interval_;
  uv_timer_start(
      handle_.get(),
      [](uv_timer_t* raw) {
        if (raw->data != nullptr) static_cast<Timer*>(raw->data)->fire();
      },
      up_to_ms(due_ - now), 0);
}

void Timer::stop() {
  uv_timer_stop(handle_.get());
  fn_ = nullptr;
}

bool Timer::active() const { return uv_is_active(as_handle(handle_.get())) != 0; }

void Timer::fire() noexcept {
  loop_.note_timer(due_);
  if (repeats_ != Repeats::No) {
    arm();
    const auto fn = fn_;  // it may stop or destroy this timer
    fn();
    return;
  }
  const auto fn = std::exchange(fn_, nullptr);
  if (fn) fn();
}

}  // namespace fettle::io
