// Meter: what one service counts of its tokens and times. Nothing is decided by it. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "gateway/protocol/messages.h"

namespace fettle::gateway {

class Meter {
 public:
  /// Further models count as `other`.
  static constexpr std::size_t kModelsMax = 16;
  static constexpr std::size_t kModelBytesMax = 200;

  struct Ended {
    std::string_view operation;
    std::string_view model;
    bool model_is_listed = false;  // else it is a client's choice, and no label
    std::string_view error;
    Duration took{0};
    std::optional<Duration> first_token;
    std::optional<Duration> per_token;
  };

  void count_first_token(Duration after);
  void count(const Ended& request);

  ServiceTraffic totals;

 private:
  std::set<std::string, std::less<>> models_;
};

}  // namespace fettle::gateway
