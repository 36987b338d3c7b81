// Background: the gateway's one thread for what blocks. It can end, since a fork copies no thread.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "io/loop/worker.h"

namespace fettle::gateway {

class Background {
 public:
  explicit Background(io::Loop& loop) : loop_(loop) {}

  /// `done` runs on the loop. Each caller has a bounded number of jobs.
  void run(std::function<void()> work, std::function<void()> done) {
    if (!worker_) worker_.emplace("gateway-files");
    worker_->submit(loop_, std::move(work), std::move(done));
  }
  /// Blocks until all work is done.
  void join() { worker_.reset(); }

 private:
  io::Loop& loop_;
  std::optional<io::Worker> worker_;
};

}  // namespace fettle::gateway
