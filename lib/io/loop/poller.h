// Poller: one thread that repeats tasks which may block, and hands their results to a loop. It
// starts with the first task and sleeps while there is none. A task that hangs holds up the other
// tasks of this poller, but neither the loop nor the destructor.
#pragma once

#include <functional>
#include <memory>

#include "core/model/time.h"

namespace fettle::io {

class Loop;

class Poller {
 public:
  /// Runs on the thread, and may be destroyed there. What it returns, if anything, runs on the
  /// loop.
  using Task = std::function<std::function<void()>()>;

  /// `name`: of its thread, as in name_thread(). `quickly`: its interval during hurry().
  Poller(Loop& loop, const char* name, core::Duration every, core::Duration quickly);
  Poller(Loop& loop, const char* name, core::Duration every) : Poller(loop, name, every, every) {}
  ~Poller();
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;

  /// The first run comes at once. Nothing of the task reaches the loop after the result is dropped.
  [[nodiscard]] std::shared_ptr<void> add(Task task);
  /// Runs all tasks now.
  void wake();
  /// Runs all tasks now, and at the quick interval for at least so long.
  void hurry(core::Duration lasts);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
  bool started_ = false;
};

}  // namespace fettle::io
