// PromptTime: how long a node may take to read a prompt. A prefix cache makes most prompts far
// quicker than the next new one, and one that was cancelled gives no first token. So the canary,
// which no cache holds, sets the speed. Only at an engine whose counters are watched meanwhile do
// users' large prompts lower it, to the slowest that they were read. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "core/model/sample.h"

namespace fettle::core {

class PromptTime {
 public:
  /// An engine reads up to about 8,000 tokens in one step.
  static constexpr std::uint64_t kChunkBytes = 32'000;

  /// A canary that has passed.
  void canary(const Sample& sample);
  /// A stream's first token came after `took` seconds, in which at most `all_bytes` were read.
  void first_token(std::uint64_t bytes, std::uint64_t all_bytes, double took);
  /// In seconds. `batches`: the engine's counters report its memory.
  [[nodiscard]] double explains(std::uint64_t bytes, bool batches) const;
  /// One step, where no prompt's size is known.
  [[nodiscard]] double one_step(bool batches) const;

 private:
  // By the canary's model: its quickest first token, and the part of that which no step explains.
  std::map<std::uint64_t, std::pair<double, double>> canaries_;
  double slowest_ = 0;  // seconds for a byte of users' prompts; it fades
  std::uint64_t largest_ = 0;
};

}  // namespace fettle::core
