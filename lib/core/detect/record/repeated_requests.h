// RepeatedRequests: a request that fails again and again may be its client's fault, so it counts
// once. Only the gateway can tell that two requests are identical. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "core/detect/ended_request.h"

namespace fettle::core {

class RepeatedRequests {
 public:
  static constexpr std::size_t kKeptMax = 256;
  static constexpr Duration kKeptFor = std::chrono::hours(1);

  /// The gateway hashes only lost requests, so a served one is known by its model and its size.
  void served(const EndedRequest& request) {
    const std::uint64_t shape = request.model + request.origin.bytes.value_or(0);
    shapes_.at(shape % shapes_.size()) = shape;
  }

  /// Takes a lost request. True: an identical one has been counted.
  bool repeats(const RescuedRequest& request, Time at) {
    const std::uint64_t shape = request.model + request.origin.bytes.value_or(0);
    const bool has_worked = shapes_.at(shape % shapes_.size()) == shape;
    if (request.identity == 0 || request.result == Rescue::NoServer || has_worked) return false;
    if (lost_at_.size() == kKeptMax && !lost_at_.contains(request.identity))
      lost_at_.erase(std::ranges::min_element(lost_at_, {}, [](auto& one) { return one.second; }));
    const Time before = std::exchange(lost_at_[request.identity], at);
    // Clients who have waited side by side are different users.
    constexpr Duration kReportLag = std::chrono::milliseconds(100);
    if (request.result == Rescue::Unserved && at - request.took + kReportLag < before) return false;
    return before != Time{} && at - before < kKeptFor;
  }

 private:
  std::map<std::uint64_t, Time> lost_at_;  // by identity
  std::array<std::uint64_t, 16> shapes_{};
};

}  // namespace fettle::core
