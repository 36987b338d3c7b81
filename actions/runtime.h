// Runtime: what runs one node's processes, of any kind in core/model/unit_name.h. An object serves
// one action on one unit. Callbacks come on the loop, never from within a call, and
// never after the object is destroyed. They must not destroy it.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actions/fault_programs.h"
#include "base/result.h"
#include "core/act/unit_work.h"
#include "io/clients/container_answers.h"
#include "io/host/log_lines.h"
#include "io/host/process.h"
#include "io/host/unit_processes.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"

namespace fettle::actions {

struct UnitReading {
  std::vector<io::UnitProcess> processes;  // the largest first
  std::vector<std::string> log;            // the oldest line first
  std::string state;                       // of a container, as lines of text
  core::WallTime started{};                // with a log: of the newest process; zero: not known
};

/// The newest lines of a log.
struct LogTail {
  std::size_t lines = 0;
  core::WallTime since{};  // none is older
  core::WallTime until{};  // all are older; zero: no bound
};

class Runtime {
 public:
  template <typename T>
  using Done = std::function<void(const Result<T>&)>;

  Runtime() = default;
  virtual ~Runtime() = default;
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;
  Runtime(Runtime&&) = delete;
  Runtime& operator=(Runtime&&) = delete;

  /// Reports the state now, after each order and after each change. Nothing follows an error.
  /// Io: it is worth another try. Refused: an order was not carried out.
  virtual void watch(Done<core::UnitFacts> report) = 0;
  /// Only after watch() has reported a state. The order is sent once.
  virtual void ask(core::UnitWork::Ask what, const core::UnitOrder& order) = 0;
  /// Its processes, and the end of its log. One call at a time.
  virtual void read(LogTail tail, Done<UnitReading> done) = 0;
  /// Its log after `position`, or else from the start of its newest process. Not beside read().
  virtual void follow(const std::string& position, Done<io::LogReader> done) = 0;
  /// Why it cannot be reached at `host`, by the state that watch() reported last. Empty: it may be.
  [[nodiscard]] virtual std::string why_not_at(const std::string& /*host*/) const { return ""; }
  /// Where this host reaches a container, by that state too. Empty: it does not run.
  [[nodiscard]] virtual std::vector<std::string> addresses() const { return {}; }
  /// For drills.
  virtual void commands(Done<UnitCommands> done) = 0;
};

/// `files` runs what reads /proc and the journal. It and the loop outlive the result.
std::unique_ptr<Runtime> systemd_runtime(io::Loop& loop, io::Worker& files, std::string unit);
/// The events that this member has seen of the container with that ID.
using KeptEvents = std::function<io::ContainerEvents(const std::string& id)>;
/// `socket`: empty for the defaults. `kept` may be empty.
std::unique_ptr<Runtime> container_runtime(io::Loop& loop, io::Worker& files,
                                           const std::string& socket, const std::string& name,
                                           KeptEvents kept);

std::unique_ptr<Runtime> up_runtime(io::Loop& loop, io::Worker& files);
/// `address`: the node's. `processes` outlives the result too.
std::unique_ptr<Runtime> command_runtime(io::Loop& loop, io::Worker& files,
                                         io::Processes& processes, const std::string& unit,
                                         const core::Address& address);

inline UnitCommands no_drill_commands() {
  return {.why_missing = "a drill needs a systemd unit or a container"};
}

/// How long a runtime waits for the `files` thread. The action's own deadline is usually earlier.
inline constexpr core::Duration kReadWithin = std::chrono::minutes(1);
inline std::unexpected<Error> host_is_busy() { return fail(Code::Io, "this host is too busy"); }

}  // namespace fettle::actions
