// Fault: one silence, stall or death of a server, and the faults at which one request ran. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gateway/protocol/messages.h"

namespace fettle::gateway {

/// Its Server decides it later, for all requests that share it.
struct Fault {
  enum class Is : std::uint8_t {
    Silence,  // an attempt was closed without a token. Only a stall before any work makes it more
    Stall,    // it is not decided yet
    Refuted,  // the server has worked since
    Death     // its process or runner has ended, or its hang is proven
  };
  std::string server;
  Is is = Is::Stall;
  Time found;         // a request that came later did not cause it
  Time onset;         // the crash, or the last sign of work before a hang
  Time crashed_at{};  // zero: it lives, or its hang was proven first
};

using Faults = std::vector<std::shared_ptr<const Fault>>;

inline std::size_t deaths_in(const Faults& faults) {
  return static_cast<std::size_t>(
      std::ranges::count_if(faults, [](const auto& one) { return one->is == Fault::Is::Death; }));
}

inline bool has_stall_or_death(const Faults& faults) {
  return std::ranges::any_of(faults, [](const auto& one) {
    return one->is == Fault::Is::Stall || one->is == Fault::Is::Death;
  });
}

/// Deaths, and what may prove to be one.
inline std::size_t unrefuted_in(const Faults& faults) {
  return static_cast<std::size_t>(
      std::ranges::count_if(faults, [](const auto& one) { return one->is != Fault::Is::Refuted; }));
}

}  // namespace fettle::gateway
