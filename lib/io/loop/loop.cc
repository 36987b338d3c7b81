#include "io/loop/loop.h"

#include <algorithm>
#include <ctime>
#include <limits>
#include <utility>

#include "base/check.h"

namespace fettle::io {

Loop::Loop() {
  FETTLE_ASSERT(uv_loop_init(&loop_) == 0);
  auto wake = std::make_unique<uv_async_t>();
  FETTLE_ASSERT(uv_async_init(&loop_, wake.get(), [](uv_async_t* handle) {
                  if (handle->data != nullptr) static_cast<Loop*>(handle->data)->drain();
                }) == 0);
  wake->data = this;
  uv_unref(as_handle(wake.get()));
  wake_ = Handle<uv_async_t>(std::move(wake));
  auto turn_end = std::make_unique<uv_prepare_t>();
  FETTLE_ASSERT(uv_prepare_init(&loop_, turn_end.get()) == 0);
  turn_end->data = this;
  uv_prepare_start(turn_end.get(), [](uv_prepare_t* handle) {
    if (handle->data != nullptr) static_cast<Loop*>(handle->data)->end_turn();
  });
  uv_unref(as_handle(turn_end.get()));
  turn_end_ = Handle<uv_prepare_t>(std::move(turn_end));
}

Loop::~Loop() {
  mailbox_.clear();
  before_waiting_.clear();
  knocks_.reset();
  turn_end_.reset();
  wake_.reset();
  uv_run(&loop_, UV_RUN_DEFAULT);
  FETTLE_ASSERT_MSG(uv_loop_close(&loop_) == 0, "a handle outlived its owner");
}

void Loop::run() {
  uv_ref(as_handle(wake_.get()));
  while (!stopping_.load()) uv_run(&loop_, UV_RUN_ONCE);
  end_turn();
  uv_unref(as_handle(wake_.get()));
  stopping_.store(false);
}

void Loop::turn() { uv_run(&loop_, UV_RUN_NOWAIT); }

void Loop::stop() {
  stopping_.store(true);
  uv_async_send(wake_.get());
}

bool Loop::post(std::function<void()> message) { return post(std::move(message), kMailboxMax); }

void Loop::post_always(std::function<void()> message) {
  post(std::move(message), std::numeric_limits<std::size_t>::max());
}

bool Loop::post(std::function<void()> message, std::size_t waiting_max) {
  {
    const std::lock_guard lock(mutex_);
    if (mailbox_.size() >= waiting_max) return false;
    mailbox_.push_back(std::move(message));
    most_waited_ = std::max(most_waited_, mailbox_.size());
  }
  uv_async_send(wake_.get());
  return true;
}

void Loop::drain() noexcept {
  std::deque<std::function<void()>> messages;
  {
    const std::lock_guard lock(mutex_);
    messages.swap(mailbox_);
  }
  batch_left_ = messages.size();
  for (auto& message : messages) {
    --batch_left_;
    message();
  }
}

void Loop::before_waiting(std::function<void()> task) {
  before_waiting_.push_back(std::move(task));
}

void Loop::end_turn() noexcept {
  if (each_turn_) each_turn_();
  while (!before_waiting_.empty()) {
    for (const auto& task : std::exchange(before_waiting_, {})) task();
  }
}

Loop::Mailbox Loop::mailbox() {
  const std::lock_guard lock(mutex_);
  return {mailbox_.size() + batch_left_, most_waited_};
}

core::Time Loop::now() {
  timespec at{};
  clock_gettime(CLOCK_BOOTTIME, &at);
  return core::Time{static_cast<std::int64_t>(at.tv_sec) * 1'000'000'000 + at.tv_nsec};
}

core::WallTime Loop::wall_now() {
  timespec at{};
  clock_gettime(CLOCK_REALTIME, &at);
  return core::WallTime{static_cast<std::int64_t>(at.tv_sec) * 1000 + at.tv_nsec / 1'000'000};
}

void Loop::note_timer(core::Time due) {
  const core::Time at = now();
  const core::Duration late = std::max(at - due, core::Duration{0});
  if (late < lag() && at - lag_seen_ < kLagLastsFor) return;
  lag_seen_ = at;
  lag_ns_.store(late.count(), std::memory_order_relaxed);
  lag_max_ns_.store(std::max(late, lag_max()).count(), std::memory_order_relaxed);
}

}  // namespace fettle::io
