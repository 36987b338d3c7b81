// UnitWork: the rules of starting, stopping and restarting a unit of systemd or a container. Pure:
// what its runtime tells comes in, what to ask of it next comes out; actions/ carries that out.
//
// Happy path of a restart: look → restart → the new process accepts connections. A unit that does
// not stop is killed with all of its processes. A unit that somebody stopped on purpose stays so,
// and one that systemd has restarted since the fault is left to start. Failures: no such unit, a
// process that ends again and again while it starts, no connection in time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/task.h"
#include "core/model/time.h"

namespace fettle::core {

/// Stands for a stop timeout without an end.
inline constexpr Duration kStopTimeoutMax = std::chrono::hours(24);

/// What systemd tells of a unit. A container's state is put into the same words.
struct UnitFacts {
  std::string load;           // `loaded`, `not-found`, `masked`
  std::string active;         // `active`, `activating`, `deactivating`, `inactive`, `failed`
  std::string result;         // of its last run: `success`, `exit-code`, `start-limit-hit`
  std::string invocation;     // a number of its newest start; each start has another one
  std::string end;            // of its last main process: `exit code 1`; empty: none has ended
  std::uint32_t pid = 0;      // of its main process; 0: there is none
  Duration age{0};            // since its newest main process began
  bool job = false;           // systemd has an order to carry out for it
  bool stop_command = false;  // a command of the unit's own is stopping it
  bool told_to_stop = false;  // it ended because somebody said so, not by itself
  bool forgotten = false;     // it does not run, and systemd does not know since when or why
  bool enabled = false;       // it is to run whenever the host does
  bool restarting = false;    // it has ended, and its restart policy is about to start it again
  std::string how_to_start;   // commands for an operator
  std::string how_to_inspect;
  /// By its restart policy, since it was last started on an order. Only of a unit.
  std::uint32_t restarts = 0;
  std::vector<std::string> command;  // of a unit's next start, with its variables unexpanded
  bool out_of_memory = false;        // its last run ended by a kill for memory
  Duration ready_after{0};           // by the notice of a running unit of Type=notify; else zero
  bool only_main_notifies = false;   // NotifyAccess=main
  std::vector<std::string> files;    // of a unit: its own, then its drop-ins
  Duration stop_timeout{0};          // its own, up to kStopTimeoutMax; zero: not known
};
/// It runs, or is on its way.
bool is_up(const UnitFacts& facts);

struct UnitOrder {
  enum class What : std::uint8_t {
    Start,
    Stop,
    Restart,
    Check  // would it be restarted? Nothing is done
  };
  What what = What::Restart;
  std::string unit;
  Duration kill_after{0};  // a unit that has not stopped by then is killed; 0: see kStopMin
  Duration fault_age{0};   // since when its node fails; 0: it does not
  bool by_person = false;
  bool again = false;              // Fettle itself may have stopped it before
  bool serves = false;             // its node accepts connections once it has started
  bool start_hangs = false;        // so a process that is younger than the fault is replaced too
  bool lifts_start_limit = false;  // of systemd, because Fettle has a back-off of its own
  bool awaits_supervisor = false;  // a restart that systemd has scheduled is not brought forward
  bool stays_stopped = false;      // `fettle up` does not start it at its own next start either
  bool only_if_new = false;        // a process that has run for long is not stopped
  bool only_one_try = false;       // a start has failed at its first end, whoever tries again
};

class UnitWork {
 public:
  enum class Ask : std::uint8_t { Nothing, Start, Stop, Restart, Kill, StayStopped };
  /// What follows. Without an answer it goes on with the next call; `again`: tick() is due then.
  struct Next {
    Ask ask = Ask::Nothing;
    std::optional<TaskResult> answer{};
    Time again = kNever;
  };
  /// Without `kill_after`, a stop gets the longer of this and the unit's own timeout. The engine's
  /// parent under `fettle up` chooses the time itself.
  static constexpr Duration kStopMin = std::chrono::seconds(30);
  /// A unit that ends so often while it starts does not start.
  static constexpr std::uint32_t kEndsMax = 3;
  /// A unit without a node's port has started if it runs for so long.
  static constexpr Duration kSteady = std::chrono::seconds(3);
  /// A process so much older than the fault is another one than that which failed: the looks at a
  /// node are seconds apart.
  static constexpr Duration kLooksApart = std::chrono::seconds(5);

  explicit UnitWork(UnitOrder order) : order_(std::move(order)) {}

  /// What systemd tells now: at first, after each order and after each change.
  Next heard(Time now, const UnitFacts& facts);
  Next tick(Time now);
  /// The node's port accepts connections.
  Next accepts(Time now);
  /// Somebody has to knock at the node's port.
  bool awaits_port() const { return phase_ == Phase::Starting && order_.serves; }
  /// From the first Ask on, it has the `kill_after` that applies.
  const UnitOrder& order() const { return order_; }
  /// The answer if its time is over.
  TaskResult late() const;

 private:
  enum class Phase : std::uint8_t { Looking, Stopping, Starting };

  Next begin(Time now);
  Next ordered(Time now, Ask ask);
  Next kill_if_late(Time now);
  Next watch_stop(Time now);
  Next watch_start(Time now);
  Next done(Time now, const std::string& what) const;
  Next ended(std::string text) const;
  bool is_scheduled() const {
    return facts_.active == "activating" && facts_.pid == 0 && !facts_.job;
  }
  bool supervisor_tries() const;
  bool comes_up() const { return is_up(facts_) || supervisor_tries(); }
  bool gone() const { return facts_.active == "inactive" || facts_.active == "failed"; }

  UnitOrder order_;
  Phase phase_ = Phase::Looking;
  UnitFacts facts_;
  std::string invocation_;  // before the order, and then of the process that starts
  Time asked_;              // when it was first looked at
  Time began_;              // of the order
  Time started_;            // the newest process
  bool looked_ = false;
  bool killed_ = false;
  bool by_systemd_ = false;     // it was restarted before this order came
  std::uint32_t ends_ = 0;      // processes that ended while they started
  std::string last_end_;        // systemd forgets UnitFacts::end at the next start
  bool out_of_memory_ = false;  // a process was killed for memory while it started
};

}  // namespace fettle::core
