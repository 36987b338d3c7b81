// DescriptorBudget: the gateway's one budget for descriptors. Each client that it admits is sure of
// a second one for its server, because idle connections give way. No I/O.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <numeric>

#include "gateway/rules/ports.h"

namespace fettle::gateway {

class DescriptorBudget final : public Pinned {
 public:
  /// For the loop, files, name lookups, an upgrade, and orders that come when all else is taken.
  static constexpr std::size_t kOfProcess = 32;
  /// For checks, second attempts, and clients that get a refusal.
  static constexpr std::size_t kSpareMax = 256;
  /// A limit with which each of kClientsMax can have a second attempt.
  static constexpr std::size_t kWanted = (3 * kClientsMax) + kSpareMax + kOfProcess;

  enum class Use : std::uint8_t { Client, Refused, Server, Control };

  /// One descriptor, for as long as this lives. It is granted even if there is no room.
  class Share final : public Pinned {
   public:
    Share(DescriptorBudget& budget, Use use) : count_(budget.count(use)) {
      budget.make_room();
      ++count_;
    }
    ~Share() override { --count_; }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    Share(Share&&) = delete;
    Share& operator=(Share&&) = delete;

   private:
    std::size_t& count_;
  };

  /// Closes idle connections until one more descriptor fits. False: it does not.
  bool make_room() {
    while (std::accumulate(counts_.begin(), counts_.end(), std::size_t{0}) >= size()) {
      if (!close_one_idle()) return false;
    }
    return true;
  }
  [[nodiscard]] std::size_t clients_max() const {
    return std::min(kClientsMax, less(size(), spare() + count(Use::Control)) / 2);
  }
  [[nodiscard]] bool admits_client() const { return count(Use::Client) < clients_max(); }
  /// One more client that is not admitted can be told so.
  [[nodiscard]] bool can_refuse() const { return count(Use::Refused) < spare() / 2; }

  std::size_t limit = kWanted;  // RLIMIT_NOFILE
  std::size_t listeners = 0;    // each takes two in an upgrade
  /// Of those to servers. False: none is left.
  std::function<bool()> close_one_idle = [] { return false; };

 private:
  static std::size_t less(std::size_t from, std::size_t part) {
    return from - std::min(from, part);
  }
  [[nodiscard]] std::size_t size() const { return less(limit, kOfProcess + (2 * listeners)); }
  [[nodiscard]] std::size_t spare() const { return std::min(size() / 8, kSpareMax); }
  std::size_t& count(Use use) { return counts_.at(static_cast<std::size_t>(use)); }
  [[nodiscard]] std::size_t count(Use use) const {
    return counts_.at(static_cast<std::size_t>(use));
  }

  std::array<std::size_t, 4> counts_{};
};

}  // namespace fettle::gateway
