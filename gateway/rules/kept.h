// Kept: one request's part of the bytes that the gateway keeps for second attempts.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "gateway/rules/bounds.h"

namespace fettle::gateway {

class Kept {
 public:
  explicit Kept(std::shared_ptr<std::size_t> total) : total_(std::move(total)) {}
  ~Kept() { set(0); }
  Kept(Kept&& other) noexcept
      : total_(std::move(other.total_)), own_(std::exchange(other.own_, 0)) {}
  Kept& operator=(Kept&&) = delete;
  Kept(const Kept&) = delete;
  Kept& operator=(const Kept&) = delete;

  void set(std::size_t bytes) {
    if (bytes == own_) return;
    *total_ = *total_ - own_ + bytes;
    own_ = bytes;
  }
  /// So much is kept in all that this request has to end.
  [[nodiscard]] bool must_end() const { return *total_ > kShedAboveBytes && own_ > kHeldBytesMax; }
  [[nodiscard]] std::size_t total() const { return *total_; }

 private:
  std::shared_ptr<std::size_t> total_;
  std::size_t own_ = 0;
};

}  // namespace fettle::gateway
