// LogWriter: makes Raft's batches durable, by one disk worker and many of them in one transaction.
// Group loop only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/driver/counts.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"
#include "store/group_store.h"

namespace fettle::daemon {

/// The exit code of a process whose disk failed. Its next start verifies the files.
inline constexpr int kExitDiskFailed = 74;
/// The exit code of a process that has used up its reserve on a full disk.
inline constexpr int kExitDiskFull = 75;
/// The exit code for an error of a store.
inline int exit_code_for(const Error& error) {
  return error.code == Code::Busy ? kExitDiskFull : kExitDiskFailed;
}
/// The exit code of a member that met a log entry of an engine level beyond its version's, or whose
/// state is not what the others hold: it must not go on by itself.
inline constexpr int kExitEngineHalted = 76;

class LogWriter {
 public:
  /// Everything up to this batch is durable.
  using Saved = std::function<void(std::uint64_t batch)>;

  LogWriter(io::Loop& loop, io::Worker& disk, store::GroupStore& store, Saved saved)
      : loop_(loop), disk_(disk), store_(store), saved_(std::move(saved)), quiet_(loop) {}
  ~LogWriter() { *alive_ = false; }
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  void write(raft::Persist batch);
  /// The slowest of the batches that became durable since this was asked last, or that wait for
  /// longer than `patience`; nullopt: there was none, so nothing is known of the disk.
  std::optional<core::Duration> take_slowest_save(core::Duration patience);
  /// How long batches took to become durable, the wait for the disk worker included.
  const core::Histogram& persist_times() const { return persist_times_; }

 private:
  void save();
  void settle_when_quiet();

  io::Loop& loop_;
  io::Worker& disk_;
  store::GroupStore& store_;
  Saved saved_;
  io::Timer quiet_;
  std::vector<raft::Persist> unsaved_;
  bool saving_ = false;
  core::Time saving_since_;
  std::optional<core::Duration> slowest_save_;
  core::Histogram persist_times_{core::latency_bounds()};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
