#include "core/repair/next/restart_policy.h"

#include <algorithm>

#include "base/check.h"
#include "core/health/hangs.h"
#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"

namespace fettle::core {
namespace {

/// Incident::since moves on only after the node was healthy.
std::uint32_t restarts_in_vain(const Incident& incident) {
  return incident.own_restarts.newest >= incident.since ? incident.own_restarts.in_a_row : 0;
}

std::optional<NoRestart> why_not_again(const State& state, const Incident& incident) {
  if (FETTLE_MUTANT(core_restarts_for_ever)) return std::nullopt;
  const bool by_playbook = incident.restarts > incident.own_restarts.all;
  if (state.level < kGateNoDeadEnd || by_playbook || FETTLE_MUTANT(core_relapse_not_restarted)) {
    if (!has_tried_restart(state, incident)) return std::nullopt;
    return NoRestart::PlaybookRestarted;
  }
  if (was_stopped_by_operator(state, incident)) return NoRestart::StoppedByOperator;
  if (restarts_in_vain(incident) >= kRestartsInVainMax) return NoRestart::DidNotHelp;
  return std::nullopt;
}

std::optional<Hold> back_off_hold(const State& state, const Incident& incident) {
  const OwnRestarts& own = incident.own_restarts;
  const std::size_t made =
      own.all - std::min<std::size_t>(idle_restarts_of(state, incident), own.all);
  if (made == 0 || FETTLE_MUTANT(core_restart_without_back_off)) return std::nullopt;
  constexpr std::size_t kDoublingsMax = 16;
  Duration wait = std::min<Duration>(kRestartBackOff * (1U << std::min(made - 1, kDoublingsMax)),
                                     kRestartBackOffMax);
  const NodeState& node = state.nodes.at(incident.node);
  // While it loads, its port is closed, a runtime's proxy resets connections, or it returns 503.
  const bool may_still_start = restarts_in_vain(incident) > 0 && node.cause_of.from == From::Each;
  if (may_still_start) wait = std::max(wait, kSlowestStart);
  if (own.newest + wait <= state.now) return std::nullopt;
  return Hold{Rule::BackOff,
              incident.node + " keeps failing, so its restarts are " + to_string(wait) + " apart",
              own.newest + wait};
}

std::optional<Hold> pause_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec& service = *find_service(state.spec, node.service);
  if (!may_only_pause(state, service, node) || is_hung(state, service, name)) return std::nullopt;
  if (node.cause == Outcome::BadStatus && witness_of(state, name).answers)
    return Hold{Rule::Busy, name + " returns 503 at its health path, but serves its users"};
  const Time until = node.unfit_since + patience_with(state, service, node).length;
  if (until <= state.now || FETTLE_MUTANT(core_pause_is_a_hang)) return std::nullopt;
  return Hold{Rule::Busy, name + " may be compiling kernels or loading a model", until};
}

}  // namespace

std::optional<NoRestart> why_no_own_restart(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool down = node.verdict == Verdict::Down;
  if (down && is_starting(state, node)) return NoRestart::Starting;
  if (!node.proven) return NoRestart::NeverHealthy;
  if (!mended_by_restart(node)) return NoRestart::WouldNotHelp;
  // A start that Fettle made gets its second try also if it never ends.
  const bool never_loads = restarts_in_vain(state.incidents.at(node.incident.value())) > 0 &&
                           node.cause_of.from == From::Each &&
                           is_bad(answer_to(node, node.cause_of).verdict);
  if (down && may_be_loading(state, node) && !never_loads) return NoRestart::MayBeLoading;
  if (why_no_restart(state, name)) return NoRestart::NotPossible;
  if (!can_restart(state, name)) return NoRestart::TurnedOff;
  // Parts that Fettle has stopped must be started again.
  return node.halted ? std::nullopt
                     : why_not_again(state, state.incidents.at(node.incident.value()));
}

PlaybookSpec own_restart_playbook(const State& state, const std::string& name) {
  PlaybookSpec playbook = repair_playbook(state.spec);
  if (state.level < kGateNoDeadEnd) return playbook;
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec& service = *find_service(state.spec, node.service);
  if (!is_hung(state, service, name) && !may_only_pause(state, service, node) &&
      standing_of(node) != Standing::Silent)
    return playbook;
  for (StepSpec& step : playbook.steps) {
    if (step.declared.means.does == Does::Restart) step.input["kill_after"] = kHungKilledAfter;
  }
  return playbook;
}

std::vector<Hold> own_restart_holds(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::vector<Hold> holds;
  if (state.level < kGateNoDeadEnd || node.halted) return holds;
  for (auto hold :
       {pause_hold(state, name), back_off_hold(state, state.incidents.at(node.incident.value()))}) {
    if (hold) holds.push_back(*std::move(hold));
  }
  return holds;
}

void count_own_restart(const State& state, Incident& incident, bool begun) {
  if (state.level < kGateNoDeadEnd) return;
  OwnRestarts& own = incident.own_restarts;
  if (!begun) {
    own.all = std::max(own.all, 1U) - 1;
    own.in_a_row = std::max(own.in_a_row, 1U) - 1;
    return;
  }
  own = {.all = own.all + 1, .in_a_row = restarts_in_vain(incident) + 1, .newest = state.now};
  incident.mender = Mender::Fettle;  // so that an operator is alerted again if it does not help
}

Time fault_began(const State& state, const Incident& incident) {
  const Time began = incident.turned - std::chrono::milliseconds(incident.mttd_ms);
  if (restarts_in_vain(incident) == 0 || FETTLE_MUTANT(core_second_restart_does_nothing))
    return began;
  const Run* in_vain = newest_run(state, incident, [](const Run& run) {
    const auto restarted = [](const StepProgress& step) {
      return step.means.does == Does::Restart && step.attempt > 0;
    };
    return run.origin == Origin::Repair && has_failed(run.state) &&
           std::ranges::any_of(run.steps, restarted);
  });
  return in_vain == nullptr ? began : std::max(began, in_vain->finished);
}

}  // namespace fettle::core
