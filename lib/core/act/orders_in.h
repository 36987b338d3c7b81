// OrdersIn: orders that came to a host and wait until somebody has said how late it is. Only an
// answer to a question that was asked after the order was read counts: an order may lie in a socket
// while the host stands still, and the host's clock with it. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "core/model/task.h"
#include "core/model/time.h"

namespace fettle::core {

class OrdersIn {
 public:
  /// More than these are not kept; their sender sends them again.
  static constexpr std::size_t kMax = 4096;

  struct Order {
    Task task;
    Index finished_below;
    Time sent;  // executor::Perform
  };

  /// `now` is this host's clock.
  void came(Order order, Time now) {
    const TaskKey key = order.task.key;
    const auto known = waiting_.find(key);
    if (known != waiting_.end()) {
      known->second.first = std::move(order);  // again: its fence may be newer
    } else if (waiting_.size() < kMax) {
      waiting_.emplace(key, std::pair(std::move(order), now));
    }
  }

  /// Somebody answered what was `asked` then: these may begin, or are over.
  std::vector<Order> ready(Time asked) {
    std::vector<Order> ready;
    for (auto at = waiting_.begin(); at != waiting_.end();) {
      if (at->second.second > asked) {
        ++at;
        continue;
      }
      ready.push_back(std::move(at->second.first));
      at = waiting_.erase(at);
    }
    return ready;
  }

 private:
  std::map<TaskKey, std::pair<Order, Time>> waiting_;  // with when it came first
};

}  // namespace fettle::core
