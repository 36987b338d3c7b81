// The gateway's one budget for memory, and Kept: the part of it that one request or connection has.
//
//   up to a quarter   bodies are kept for a second attempt; beyond it they pass unprotected
//   up to a half      a body is read to find its `model`; beyond it such an upload waits
//   the second half   is for connections, answers, and kept bodies on their way to a server
//   beyond it         requests are refused, and those that hold much are ended
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "gateway/rules/bounds.h"

namespace fettle::gateway {

/// In bytes.
struct MemoryBudget {
  /// Where neither a flag nor a limit of the process says otherwise.
  static constexpr std::size_t kDefault = 2048 * kMiB;

  std::size_t size = kDefault;
  std::size_t used = 0;
  std::size_t peak = 0;  // of `used`, since freed memory last returned to the system

  [[nodiscard]] std::size_t for_keeping() const { return size / 4; }
  [[nodiscard]] std::size_t for_reading() const { return size / 2; }
  [[nodiscard]] bool is_tight() const { return used > for_reading(); }
  [[nodiscard]] bool is_spent() const { return used > size; }
};

class Kept {
 public:
  explicit Kept(std::shared_ptr<MemoryBudget> budget) : budget_(std::move(budget)) {}
  ~Kept() { set(0); }
  Kept(Kept&& other) noexcept
      : budget_(std::move(other.budget_)), own_(std::exchange(other.own_, 0)) {}
  Kept& operator=(Kept&&) = delete;
  Kept(const Kept&) = delete;
  Kept& operator=(const Kept&) = delete;

  void set(std::size_t bytes) {
    if (bytes == own_) return;
    budget_->used = total_with(bytes);
    budget_->peak = std::max(budget_->peak, budget_->used);
    own_ = bytes;
  }
  /// So much is used in all that this request has to end. The small ones are the last to go.
  [[nodiscard]] bool must_end() const {
    return total() > budget_->size + (own_ > kHeldBytesMax ? 0 : budget_->size / 4);
  }
  [[nodiscard]] std::size_t total() const { return budget_->used; }
  /// What total() would be after set(bytes).
  [[nodiscard]] std::size_t total_with(std::size_t bytes) const { return total() - own_ + bytes; }

 private:
  std::shared_ptr<MemoryBudget> budget_;
  std::size_t own_ = 0;
};

}  // namespace fettle::gateway
