// Background: the gateway's one thread for what blocks. It can end, since a fork copies no thread.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "io/loop/worker.h"

namespace fettle::gateway {

class Background {
 public:
  static constexpr std::chrono::seconds kJoinWithin{2};

  explicit Background(io::Loop& loop) : loop_(loop) {}

  /// `done` runs on the loop. Each caller has a bounded number of jobs.
  void run(std::function<void()> work, std::function<void()> done) {
    if (!worker_) worker_.emplace("gateway-files");
    worker_->submit(loop_, std::move(work), std::move(done));
  }
  /// Blocks until all work is done. False: it is not after kJoinWithin, and the thread stays.
  bool join() {
    if (!worker_) return true;
    const auto reached = std::make_shared<std::promise<void>>();
    const std::future<void> done = reached->get_future();
    run([reached] { reached->set_value(); }, [] {});
    if (done.wait_for(kJoinWithin) != std::future_status::ready) return false;
    worker_.reset();
    return true;
  }

 private:
  io::Loop& loop_;
  std::optional<io::Worker> worker_;
};

}  // namespace fettle::gateway
