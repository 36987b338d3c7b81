// Arrivals: how many new TLS connections are taken. A handshake costs the loop that also probes
// about a millisecond, and anybody on the network can begin one. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "core/model/time_share.h"

namespace fettle::api {

class Arrivals {
 public:
  static constexpr int kPerSecond = 200;
  static constexpr int kPerAddressAndSecond = 50;

  bool take(const std::string& address, core::Time now) {
    core::TimeShare& own = by_address_[stable_hash(address) % by_address_.size()];
    if (own.wait(now).count() > 0 || all_.wait(now).count() > 0) return false;
    for (core::TimeShare* share : {&own, &all_})
      share->spent(now, now + std::chrono::milliseconds(1));
    return true;
  }

 private:
  static constexpr std::size_t kAddressSlots = 251;
  static constexpr core::Duration kInAdvance = std::chrono::seconds(1);
  core::TimeShare all_{1000 / kPerSecond, kInAdvance};
  std::vector<core::TimeShare> by_address_{kAddressSlots,
                                           {1000 / kPerAddressAndSecond, kInAdvance}};
};

}  // namespace fettle::api
