#include "io/loop/blocking_call.h"

#include <atomic>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "io/loop/loop.h"
#include "io/loop/service.h"

namespace fettle::io {
namespace {

class RunningKeys {
 public:
  /// Each thread holds it, because a thread may outlive the program's static objects.
  static std::shared_ptr<RunningKeys> of_process() {
    static const auto kKeys = std::make_shared<RunningKeys>();
    return kKeys;
  }
  bool add(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    return keys_.size() < BlockingCall::kThreadsMax && keys_.insert(key).second;
  }
  void remove(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    keys_.erase(key);
  }

 private:
  std::mutex mutex_;
  std::set<std::string> keys_;
};

}  // namespace

struct BlockingCall::Owner {
  std::mutex mutex;
  Loop* loop = nullptr;  // null: the owner is gone. Only the loop's thread writes it
};

BlockingCall::BlockingCall(Loop& loop, std::string key)
    : key_(std::move(key)), owner_(std::make_shared<Owner>()) {
  owner_->loop = &loop;
}

BlockingCall::~BlockingCall() {
  const std::scoped_lock lock(owner_->mutex);
  owner_->loop = nullptr;
}

bool BlockingCall::start(std::function<void()> work, std::function<void()> done) {
  const auto keys = RunningKeys::of_process();
  if (!keys->add(key_)) return false;
  auto on_loop = [owner = owner_, done = std::move(done)] {
    if (owner->loop != nullptr) done();
  };
  auto run = [keys, key = key_, owner = owner_, work = std::move(work), on_loop] {
    name_thread("fettle-call");
    work();
    keys->remove(key);
    const std::scoped_lock lock(owner->mutex);
    if (owner->loop != nullptr) owner->loop->post_always(on_loop);
  };
  std::thread(std::move(run)).detach();
  return true;
}

std::string BlockingCall::unique_key() {
  static std::atomic<std::uint64_t> made = 0;
  return "#" + std::to_string(++made);
}

}  // namespace fettle::io
