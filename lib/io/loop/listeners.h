// Listeners: callbacks that stay subscribed while their owners hold the subscription. One thread
// only.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace fettle::io {

template <typename... Arguments>
class Listeners {
 public:
  using Listener = std::function<void(const Arguments&...)>;

  /// Dropping the result ends the subscription.
  [[nodiscard]] std::shared_ptr<void> add(Listener listener) {
    std::erase_if(all_, [](const auto& one) { return one.expired(); });
    auto held = std::make_shared<Listener>(std::move(listener));
    all_.push_back(held);
    return held;
  }

  /// A listener may add or drop subscriptions. A new one is not called this time.
  void call(const Arguments&... arguments) const {
    for (const auto& one : std::vector(all_)) {
      if (const auto held = one.lock()) (*held)(arguments...);
    }
  }

 private:
  std::vector<std::weak_ptr<Listener>> all_;
};

}  // namespace fettle::io
