// Reserve: a file that holds disk space back for the time when the disk is full. It gives that up
// in small steps, each just before it is used, because the program that filled the disk would take
// whatever is left free. Any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace fettle::store {

/// Whether this errno says that the disk or the quota is full.
bool is_out_of_space(int error);

class Reserve {
 public:
  /// Enough for both write-ahead logs, and for the log between two snapshots. On a small file
  /// system the reserve is an eighth of it.
  static constexpr std::int64_t kBytesMax = std::int64_t{32} << 20U;
  static constexpr std::int64_t kStepBytes = std::int64_t{8} << 10U;

  /// Keeps what an earlier process left at `path`, and allocates nothing before refill().
  explicit Reserve(std::string path);

  /// Restores the whole reserve, if as much again stays free. Blocks.
  void refill();
  /// Frees one step. False: nothing is left. Blocks.
  bool release();

  /// A write has found the disk full since the reserve was last whole.
  [[nodiscard]] bool is_needed() const { return needed_; }
  [[nodiscard]] bool is_empty() const { return bytes_ == 0; }

 private:
  void measure();

  const std::string path_;
  std::mutex mutex_;  // for changes of the file
  std::atomic<std::int64_t> bytes_{0};
  std::atomic<bool> needed_{false};
};

}  // namespace fettle::store
