// PromptTime: how long a node may be silent while it reads a prompt. It is learned from the first
// tokens of long prompts, for each byte of their requests. Pure; it has no clock.
#pragma once

#include <cstdint>

#include "core/model/time.h"

namespace fettle::core {

class PromptTime {
 public:
  /// So much of a request explains nothing: it is a part of the node's usual pause.
  static constexpr std::uint64_t kOrdinaryBytes = 8000;
  /// The rest may take kFactor times as long as it has lately.
  static constexpr double kFactor = 2;
  /// What is allowed for before a long prompt was seen, and at best. A prefix cache makes most
  /// prompts far quicker than the next new one.
  static constexpr double kFirstBytesPerSecond = 20'000, kMostBytesPerSecond = 100'000;
  static constexpr Duration kLongest = std::chrono::minutes(2);

  /// A stream's first token. The same one may be told again.
  void first_token(std::uint64_t request_bytes, Time began, Time came);
  /// In seconds.
  [[nodiscard]] double explains(std::uint64_t request_bytes) const;

 private:
  // Fading sums. They begin as one prompt of 64 kB.
  double bytes_ = 64'000;
  double seconds_ = bytes_ / kFirstBytesPerSecond / kFactor;
  Time newest_;  // first token
};

}  // namespace fettle::core
