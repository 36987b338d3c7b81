// SharedState: what the processes of one `fettle up` (supervisor.h) know together. It is in shared
// memory, so it outlives the crash of each, and the loss of the folder.
#pragma once

#include <sys/mman.h>
#include <sys/types.h>

#include <array>
#include <atomic>
#include <new>
#include <optional>
#include <string>

#include "base/check.h"
#include "base/text.h"
#include "cli/up/shared_trial.h"
#include "core/model/diagnosis.h"

namespace fettle::cli::up {

/// Why the session has ended `fettle up`, where that decides what follows.
enum class SessionEnd : std::uint8_t {
  Other,
  OwnFault,    // fettled or the gateway cannot run, or the move would open a port
  UnknownApi,  // the moved engine listens, but Fettle cannot relay for it
  NewAddress   // the engine's own files of settings now name another one
};

class SharedState {
 public:
  /// The first call must precede the first fork.
  static SharedState& get() {
    static SharedState* const state = [] {
      void* memory = mmap(nullptr, sizeof(SharedState), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
      FETTLE_ASSERT(memory != MAP_FAILED);
      return new (memory) SharedState;
    }();
    return *state;
  }

  /// Why `fettle up` ends, as sentences for an alert. Empty: an operator has ordered it. The first
  /// call counts, because other processes end as a result.
  void set_end(const std::string& why) {
    if (!has_end_.exchange(true)) shortened(why, kEndBytesMax).copy(end_.data(), kEndBytesMax);
  }
  [[nodiscard]] std::string end() const { return end_.data(); }

  /// core::Diagnosis::changes at the first start, for the alerts that precede fettled. Call it
  /// once.
  void set_changes(const std::string& clause) {
    clause.copy(changes_.data(), changes_.size() - 1);
    has_changes_ = true;
  }
  /// Nothing: they are still being read.
  [[nodiscard]] std::optional<std::string> changes() const {
    return has_changes_ ? std::optional<std::string>(changes_.data()) : std::nullopt;
  }

  std::atomic<SessionEnd> ending = SessionEnd::Other;
  std::atomic<bool> watched = false;  // fettled has been started
  std::atomic<bool> served = false;   // the command has been healthy, with a name also earlier
  std::atomic<pid_t> listener = 0;    // at the engine's port in this start; 0: not known yet
  SharedTrial trial;

 private:
  static constexpr std::size_t kEndBytesMax = 700;
  std::atomic<bool> has_end_ = false;
  std::array<char, kEndBytesMax + 1> end_{};
  std::atomic<bool> has_changes_ = false;
  std::array<char, core::Diagnosis::kTextBytesMax + 1> changes_{};
};

inline constexpr const char* kTerminalClosed =
    "Its terminal was closed. To do: start it again; with `--name NAME --install` it needs no "
    "terminal.";

}  // namespace fettle::cli::up
