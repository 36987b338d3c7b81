// Preparation: a node's processes compile kernels or load a model, which explains why its work
// waits (Findings::preparing). Pure; it has no clock. One object serves one start of a node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/detect/idle_processes.h"

namespace fettle::core {

class Preparation {
 public:
  /// A build has gaps between its compilers, and a model is copied to the GPU after it is read.
  static constexpr Duration kLastsAfterSign = std::chrono::seconds(30);
  /// A compiler may hang too.
  static constexpr Duration kExplainsAtMost = std::chrono::minutes(15);
  /// Between two samples. Paging in a library reads less.
  static constexpr std::uint64_t kLoadingBytes = std::uint64_t{8} << 20U;

  /// `waits`: the node has work that waits.
  void take(const ProcessSample& sample, bool waits) {
    const bool loads = disk_reads_ && sample.disk_reads >= *disk_reads_ + kLoadingBytes;
    if (loads || sample.compiles) until_ = sample.at + kLastsAfterSign;
    hinders_ = sample.at < until_ || sample.disk_reads != disk_reads_;
    disk_reads_ = sample.disk_reads;
    if (waits) waited_until_ = sample.at + kLastsAfterSign;
    const bool both = sample.at < std::min(until_, waited_until_);
    since_ = both ? std::min(since_, sample.at) : kNever;
    explains_ = both && sample.at - since_ < kExplainsAtMost;
  }
  [[nodiscard]] bool explains_waiting() const { return explains_; }
  /// A step may take any time now: the processes compile, load, read from disk or swap.
  [[nodiscard]] bool hinders() const { return hinders_; }

 private:
  std::optional<std::uint64_t> disk_reads_;
  Time until_;
  Time waited_until_;  // there are gaps between canaries too
  Time since_ = kNever;
  bool explains_ = false;
  bool hinders_ = false;
};

}  // namespace fettle::core
