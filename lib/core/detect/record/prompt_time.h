// PromptTime: how long a node may take to read a prompt. A prefix cache makes most prompts far
// quicker than the next new one, and one that was cancelled gives no first token. So the canary,
// which no cache holds, sets the speed. Only at an engine that reports its memory do users' large
// prompts raise it, up to the slowest that they were read. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/model/sample.h"

namespace fettle::core {

class PromptTime {
 public:
  /// An engine reads up to about 8,000 tokens in one step.
  static constexpr std::uint64_t kChunkBytes = 32'000;

  /// A canary that has passed.
  void canary(const Sample& sample);
  /// A stream's first token, which may be told again. Meanwhile `all_bytes` may have been read.
  void first_token(std::uint64_t bytes, std::uint64_t all_bytes, Time began, Time came);
  /// Until then, the next prompt may have waited in a queue.
  void is_free(Time at) { free_at_ = at; }
  [[nodiscard]] bool has_canary() const { return has_canary_; }
  /// In seconds. Without a size, it is one chunk.
  [[nodiscard]] double explains(std::optional<std::uint64_t> bytes, bool reports_memory) const;

 private:
  // By the canary's model: its quickest first token, and the part of that which no step explains.
  std::map<std::uint64_t, std::pair<double, double>> canaries_;
  double slowest_ = 0;  // seconds for a byte of users' prompts; it fades
  std::uint64_t largest_ = 0;
  Time free_at_;
  bool has_canary_ = false;
};

}  // namespace fettle::core
