// SharedTrial: which command the engine's parent starts. It is part of SharedState. The last good
// command always is there, and a new one may be on trial beside it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace fettle::cli::up {

/// All that a start of the engine needs.
struct Launch {
  std::vector<std::string> given;        // the operator's command
  std::vector<std::string> command;      // as it runs, so after --in-place has moved it
  std::string folder;                    // empty: that of `fettle up`
  std::vector<std::string> environment;  // as NAME=value

  friend bool operator==(const Launch&, const Launch&) = default;
};

class SharedTrial {
 public:
  enum class Phase : std::uint8_t {
    None,
    Staged,     // the next start is of the new command
    Runs,       // so is the present one
    Served,     // it has become the last good command
    Withdrawn,  // it failed before its start
    Failed,     // the last good command must come back
    TakenBack   // that has been started again
  };

  [[nodiscard]] Phase phase() const { return state_.load().phase; }
  [[nodiscard]] bool is_open() const { return phase() != Phase::None || is_first_start; }
  /// The new command while it runs, and else the last good one.
  [[nodiscard]] Launch running() const;
  /// The same, but also while the new one is staged.
  [[nodiscard]] Launch next() const;
  /// The newest start is of a new command that has not served.
  [[nodiscard]] bool was_started_last() const {
    return phase() == Phase::Runs || phase() == Phase::Failed;
  }
  /// What reject() was given first.
  [[nodiscard]] std::string failure() const { return failure_.data(); }

  /// Before the first fork. Invalid: it is too large.
  Status set_first(const Launch& launch) { return store(state_.load().good, launch); }
  /// Only in Phase::None. Invalid: it is too large.
  Status stage(const Launch& launch);
  /// For each start. True: it is of the new command.
  bool begin();
  /// Each does nothing once the outcome is known.
  void accept();
  void reject(const std::string& why);
  /// Once the outcome has been dealt with.
  void close();

  std::atomic<std::uint64_t> run = 0;   // the planned restart; 0: it has not been ordered
  std::atomic<std::uint64_t> ends = 0;  // how often the last good command has ended by itself
  /// This `fettle up` was itself started with a new command or new options, which have not served.
  std::atomic<bool> is_first_start = false;
  /// A trial has served, so the settings with which `fettle up` began may be outdated.
  std::atomic<bool> has_served = false;

 private:
  /// Linux takes at most 6 MiB of arguments and variables. Pages that are not used cost nothing.
  static constexpr std::size_t kLaunchBytesMax = std::size_t{12} << 20U;
  static constexpr std::size_t kFailureBytesMax = 1000;
  struct alignas(2) State {
    Phase phase = Phase::None;
    std::uint8_t good = 0;  // the slot of the last good command
  };
  struct Slot {
    std::size_t size = 0;
    std::array<char, kLaunchBytesMax> bytes;
  };

  Status store(std::size_t slot, const Launch& launch);
  [[nodiscard]] Launch load(std::size_t slot) const;
  bool advance(Phase from, Phase to);

  std::atomic<State> state_{State{.phase = Phase::None, .good = 0}};
  std::atomic<bool> has_failure_ = false;
  std::array<char, kFailureBytesMax + 1> failure_{};
  std::array<Slot, 2> slots_;
};

}  // namespace fettle::cli::up
