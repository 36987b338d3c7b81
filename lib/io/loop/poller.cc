#include "io/loop/poller.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "io/loop/loop.h"
#include "io/loop/service.h"

namespace fettle::io {
namespace {

struct PolledTask {
  Poller::Task task;
  std::atomic<bool> dropped = false;
};

}  // namespace

struct Poller::Shared {
  Loop* loop = nullptr;  // null: the poller is destroyed
  const char* name = "";
  core::Duration every{0};
  core::Duration quickly{0};
  core::Time hurries_until;
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::shared_ptr<PolledTask>> tasks;
  bool woken = false;

  void run() {
    name_thread(name);
    std::unique_lock lock(mutex);
    const auto due = [this] { return woken || loop == nullptr; };
    while (loop != nullptr) {
      woken = false;
      std::erase_if(tasks, [](const auto& one) { return one->dropped.load(); });
      for (const auto& one : std::vector(tasks)) {
        lock.unlock();
        std::function<void()> result = one->task();
        lock.lock();
        if (loop == nullptr) return;
        if (!result) continue;
        loop->post_always([one, result = std::move(result)] {
          if (!one->dropped) result();
        });
      }
      if (tasks.empty()) {
        changed.wait(lock, due);
      } else {
        changed.wait_for(lock, Loop::now() < hurries_until ? quickly : every, due);
      }
    }
  }
};

Poller::Poller(Loop& loop, const char* name, core::Duration every, core::Duration quickly)
    : shared_(std::make_shared<Shared>()) {
  shared_->loop = &loop;
  shared_->name = name;
  shared_->every = every;
  shared_->quickly = quickly;
}

Poller::~Poller() {
  const std::scoped_lock lock(shared_->mutex);
  shared_->loop = nullptr;
  shared_->changed.notify_one();
}

std::shared_ptr<void> Poller::add(Task task) {
  const auto added = std::make_shared<PolledTask>();
  added->task = std::move(task);
  {
    const std::scoped_lock lock(shared_->mutex);
    shared_->tasks.push_back(added);
  }
  wake();
  if (!std::exchange(started_, true)) std::thread([shared = shared_] { shared->run(); }).detach();
  return {added.get(), [added](void*) { added->dropped = true; }};
}

void Poller::wake() { hurry(core::Duration{0}); }

void Poller::hurry(core::Duration lasts) {
  const std::scoped_lock lock(shared_->mutex);
  shared_->hurries_until = std::max(shared_->hurries_until, Loop::now() + lasts);
  shared_->woken = true;
  shared_->changed.notify_one();
}

}  // namespace fettle::io
