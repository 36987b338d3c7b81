// FirstStart: assesses a start for which no fettled runs yet: the first one under `fettle up`, and
// the one with which setup moves an engine. It reads /proc, so it blocks.
#pragma once

#include <cstdint>

#include "core/model/assessment.h"
#include "io/host/watched_process.h"

namespace fettle::cli::setup {

class FirstStart {
 public:
  /// Reads the start's processes once more.
  core::Assessment assess(const io::ProcessGroup& processes);
  /// For how long they had used no CPU, disk or download at that reading.
  [[nodiscard]] core::Duration idle_for() const { return read_at_ - worked_at_; }

 private:
  io::ActivityReader activity_;
  core::Time began_ = core::kNever;
  core::Time read_at_, worked_at_;
  core::Duration cpu_then_{0};
  std::uint64_t downloaded_ = 0, bytes_then_ = 0;
};

}  // namespace fettle::cli::setup
