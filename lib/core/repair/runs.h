// Runs: the one transition function of a playbook run, as steps of apply(). A run is
// data in the state; nothing waits for it. Before a further attempt, a cancel's end or the next
// step the current attempt is closed: every host answered, or its deadline and a margin have
// passed.
#pragma once

#include <optional>
#include <string>

#include "core/state/applying.h"
#include "core/state/command.h"

namespace fettle::core {

/// What a unit may need to stop, beside the time that its node needs to start.
inline constexpr Duration kStopsWithin = std::chrono::minutes(1);

/// A planned restart that asks a person gives the node its traffic back after this time.
inline constexpr Duration kAskedFor = std::chrono::hours(1);

struct RunOrder {
  PlaybookSpec playbook;
  std::string node;
  Mode mode = Mode::Enforce;
  Initiator initiator = Initiator::Repair;
  bool deliberate = false;  // these three are as Run has them
  bool planned = false;
  Waivers waivers{};
  std::string reason;
  std::vector<std::string> hosts{};      // only these director hosts; empty: all of them
  std::uint32_t first_step = 0;          // those before it are skipped: an earlier run did them
  Duration out_for{0};                   // it takes the node out for so long; 0: without an end
  std::optional<IncidentId> incident{};  // that lists it; nothing: that of its node
  bool beside = false;                   // as Run has it
  Values values{};                       // of its trigger, for its steps
};

/// Decides a run and takes it as far as it goes in this entry. Observe mode writes down what would
/// be done and ends.
RunId start_run(Applying& ap, RunOrder order);

/// A host's answer. One to a closed attempt is noted and not applied.
void task_finished(Applying& ap, const command::TaskFinished& event);

/// A person's word lets the run go on: with its first step, or after the one that failed.
void proceed(Applying& ap, RunId id);

/// Stops the run: open tasks are cancelled at their hosts and closed first.
void cancel_run(Applying& ap, RunId id, const std::string& reason);

/// Stops what is open on the node (core/repair/run_history.h).
void cancel_runs_of(Applying& ap, const std::string& node, const std::string& reason);

/// What time or a changed verdict, limit or freeze lets happen: retries, deadlines, waits.
void continue_run(Applying& ap, RunId id);

/// When the run next needs the clock (kNever: it does not).
Time run_due(const State& state, const Run& run);

}  // namespace fettle::core
