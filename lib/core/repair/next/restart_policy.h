// RestartPolicy: when and how often the built-in restart is made for a node that is down. Pure.
//
// A restart has helped if the node was healthy afterwards. Then the next fault gets one too, after
// a back-off. After two that did not help an operator is alerted, and restarts go on unless they do
// harm. Where a playbook has restarted the node, its own `limits` decide. Below kGateKeepTrying
// restarts end after those two, and below kGateNoDeadEnd an incident has one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/start_times.h"
#include "core/state/applying.h"
#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::core {

/// A new process whose port is still closed may be loading, also if `start_period` is too short.
inline constexpr Duration kSlowestStart = std::chrono::minutes(15);

/// Why the node gets no built-in restart, however long it stays down.
enum class NoRestart : std::uint8_t {
  NeverHealthy,  // so the spec may be wrong
  WouldNotHelp,
  Starting,     // until NodeState::start_until
  NotPossible,  // why_no_restart()
  TurnedOff,
  MayBeLoading,
  StoppedByPlaybook,
  StoppedByOperator,
  DidNotHelp,
  DidHarm,
  PortTaken,  // until it is free again
  PlaybookRestarted
};
/// Of a node that has an incident.
std::optional<NoRestart> why_no_own_restart(const State& state, const std::string& name);
/// How long the stop of a node may take whose hang is confirmed.
Duration hung_killed_after(const State& state);
/// The built-in playbook for the node. A hung process ignores SIGTERM, so it is killed sooner.
PlaybookSpec own_restart_playbook(const State& state, const std::string& name);
/// The back-off, and the time in which the node may only be compiling.
std::vector<Hold> own_restart_holds(const State& state, const std::string& name);

/// How many built-in restarts in a row have failed. One that is under way does not count.
std::uint32_t failed_restarts(const Incident& incident);
/// So many restarts have failed that an operator is alerted, and the service lets them go on.
bool keeps_trying(const State& state, const Incident& incident);
/// Takes in the output of a task of the run, if that is the built-in restart.
void note_own_restart_result(Applying& ap, const Run& run, const Options& output);
/// Takes in that the run has failed, if that is the built-in restart.
void note_own_restart_failed(State& state, const Run& run);

/// `begun` false: its host has not even begun the one that was counted last.
void count_own_restart(const State& state, Incident& incident, bool begun);
/// The fault that a restart is for has lasted since then. A process that is younger needs none.
Time fault_began(const State& state, const Incident& incident);

}  // namespace fettle::core
