#include "core/repair/next/restart_policy.h"

#include <algorithm>

#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/health/serving.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/health/verdicts.h"
#include "core/model/playbook_traits.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"

namespace fettle::core {
namespace {

constexpr Duration kSilentKilledAfter = std::chrono::seconds(5);

bool may_keep_trying(const State& state, const Incident& incident) {
  const ServiceSpec* service = find_service(state.spec, incident.service);
  return state.level >= kGateKeepTrying && service != nullptr && service->keep_trying;
}

/// The incident for which the run is the built-in restart; else null.
Incident* incident_restarted_by(State& state, const Run& run) {
  const bool is_own = state.level >= kGateKeepTrying && run.origin == Origin::Repair;
  if (!is_own || !run.incident || !state.incidents.contains(*run.incident)) return nullptr;
  return &state.incidents.at(*run.incident);
}

/// Until when the node's newest process may go on loading; its supervisor may have started it late
/// in the last restart. The time grows with each restart, so that a very slow start ends at last.
Time loads_until(const State& state, const Incident& incident) {
  const NodeState& node = state.nodes.at(incident.node);
  const Time ordered = incident.own_restarts.newest;
  const Duration length =
      doubled(kSlowestStart, restarts_in_vain(incident) - 1, kRestartBackOffMax);
  return (is_loading(node) ? std::max(ordered, node.start.began) : ordered) +
         std::max(length, start_period_of(*find_service(state.spec, node.service)));
}

std::optional<NoRestart> why_not_again(const State& state, const Incident& incident) {
  const auto& playbooks = state.spec.playbooks;
  const bool all_cooperate =
      std::ranges::all_of(playbooks,
                          [&](const PlaybookSpec& one) {
                            return one.cooperative || std::ranges::none_of(one.steps, stops_node);
                          }) &&
      std::ranges::any_of(playbooks, &PlaybookSpec::cooperative);
  const bool by_playbook = incident.restarts > incident.own_restarts.all && !all_cooperate;
  if (state.level < kGateNoDeadEnd || by_playbook) {
    if (!has_tried_restart(state, incident)) return std::nullopt;
    return NoRestart::PlaybookRestarted;
  }
  if (was_stopped_by_operator(state, incident)) return NoRestart::StoppedByOperator;
  if (restarts_in_vain(incident) == 0) return std::nullopt;
  if (restarts_in_vain(incident) >= kRestartsInVainMax && !may_keep_trying(state, incident))
    return NoRestart::DidNotHelp;
  if (incident.own_restarts.harmful >= kHarmfulStartsMax) return NoRestart::DidHarm;
  if (is_port_taken(state.nodes.at(incident.node))) return NoRestart::PortTaken;
  return std::nullopt;
}

/// The pause after a restart that did not help.
std::optional<Hold> retry_hold(const State& state, const Incident& incident) {
  const OwnRestarts& own = incident.own_restarts;
  const NodeState& node = state.nodes.at(incident.node);
  const Duration pause =
      pause_after_failed_restarts(restarts_in_vain(incident), somebody_serves(state, node.service));
  Hold hold{Rule::BackOff,
            "the restart of " + incident.node + " did not help, so the next one waits " +
                to_string(pause),
            std::max(own.newest, own.failed) + pause};
  const Time loaded = loads_until(state, incident);
  const bool may_load = node.cause_of.from == From::Each && !own.exited && !node.start.hangs &&
                        !has_no_process(node) && !has_served_since(node, own.newest);
  if (may_load && loaded > hold.until)
    hold = {Rule::BackOff, incident.node + " may still be loading", loaded};
  return hold.until > state.now ? std::optional(hold) : std::nullopt;
}

std::optional<Hold> back_off_hold(const State& state, const Incident& incident) {
  const OwnRestarts& own = incident.own_restarts;
  const NodeState& node = state.nodes.at(incident.node);
  if (ordered_start_hangs(node)) return std::nullopt;  // the wait for that verdict was its back-off
  const bool is_released = state.level < kGateKeepTrying;
  if (!is_released && restarts_in_vain(incident) > 0) return retry_hold(state, incident);
  // The tries that one repair needed are no sign of a crash loop.
  const std::size_t retries = is_released ? 0 : std::max(own.in_a_row, 1U) - 1;
  const std::size_t made =
      own.all - std::min<std::size_t>(idle_restarts_of(state, incident) + retries, own.all);
  if (made == 0) return std::nullopt;
  Duration wait = doubled(kRestartBackOff, made - 1,
                          longest_back_off(is_released || somebody_serves(state, node.service)));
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
  Time until = node.unfit_since + patience_with(state, service, node).length;
  if (state.level >= kGateActivity && is_working(state, service, node)) {
    // Its host counts from its last progress, which may be later than its verdict.
    const Duration length = hang_after_of(service);
    if (until <= state.now) until = until + length * (1 + (state.now - until) / length);
  }
  if (until <= state.now) return std::nullopt;
  return Hold{Rule::Busy, name + " may be compiling kernels or loading a model", until};
}

std::optional<Hold> start_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (node.start.served && node.start.settles_at > state.now && node.cause_of.from == From::Each)
    return Hold{Rule::Busy, name + " has just begun to serve", node.start.settles_at};
  const Time until = start_outlasts_until(state, node);
  if (until <= state.now) return std::nullopt;
  return Hold{Rule::Busy, "the start of " + name + " has gone on loading or downloading", until};
}

}  // namespace

std::optional<NoRestart> why_no_own_restart(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool down = node.verdict == Verdict::Down;
  if (is_held_stopped(node)) return NoRestart::StoppedByPlaybook;
  if (down && is_starting(state, node)) return NoRestart::Starting;
  if (!node.proven) return NoRestart::NeverHealthy;
  if (!mended_by_restart(node)) return NoRestart::WouldNotHelp;
  // A start that Fettle made gets its second try also if it never ends.
  const bool never_loads = restarts_in_vain(state.incidents.at(node.incident.value())) > 0 &&
                           node.cause_of.from == From::Each &&
                           is_bad(answer_to(node, node.cause_of).verdict);
  const bool part_failed =
      failed_part(state, *spec_of(state, name)) != nullptr;  // supervisors_hold()
  if (down && may_be_loading(state, node) && !never_loads && !node.start.hangs && !part_failed)
    return NoRestart::MayBeLoading;
  if (why_no_restart(state, name)) return NoRestart::NotPossible;
  if (!can_restart(state, name)) return NoRestart::TurnedOff;
  // Parts that Fettle has stopped must be started again.
  return node.halted ? std::nullopt
                     : why_not_again(state, state.incidents.at(node.incident.value()));
}

/// A kill at once could hit the successor of a process that does end on the order to stop. Within a
/// second such a process is gone, and a client such as `docker` has passed the order on.
Duration hung_killed_after(const State& state) {
  return state.level >= kGateAssessment ? std::chrono::seconds(1) : kSilentKilledAfter;
}

PlaybookSpec own_restart_playbook(const State& state, const std::string& name) {
  PlaybookSpec playbook = repair_playbook(state.spec);
  if (state.level < kGateNoDeadEnd) return playbook;
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec& service = *find_service(state.spec, node.service);
  const NodeSpec& spec = *spec_of(state, name);
  const bool is_in_parts = has_several_parts(state, spec);
  // A part that has lost another waits for it, as if it hung.
  const bool lacks_part = is_in_parts && node.verdict == Verdict::Down &&
                          (is_death(node.cause) || failed_part(state, spec) != nullptr);
  if (!lacks_part && !is_hung(state, service, name) && !may_only_pause(state, service, node) &&
      standing_of(node) != Standing::Silent)
    return playbook;
  try_runner_first(state, name, playbook);
  // The order to stop wakes a stopped process, which would first finish responses that nobody
  // reads. Parts stop in turn, so their times add up.
  const bool stopped = activity_of(state, node).is == Activity::Stopped;
  Duration grace = stopped || is_in_parts ? std::chrono::seconds(2) : kSilentKilledAfter;
  // The restart for a silent canary has waited out a hang's limit (pause_hold()).
  const bool has_waited = node.cause == Outcome::Timeout && may_only_pause(state, service, node);
  if (has_waited || is_hung(state, service, name))
    grace = std::min(grace, hung_killed_after(state));
  for (StepSpec& step : playbook.steps) {
    if (step.declared.means.does == Does::Restart) step.input["kill_after"] = grace;
  }
  return playbook;
}

std::vector<Hold> own_restart_holds(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::vector<Hold> holds;
  if (state.level < kGateNoDeadEnd || node.halted) return holds;
  for (auto hold : {pause_hold(state, name), start_hold(state, name), supervisors_hold(state, name),
                    back_off_hold(state, state.incidents.at(node.incident.value()))}) {
    if (hold) holds.push_back(*std::move(hold));
  }
  return holds;
}

std::uint32_t failed_restarts(const Incident& incident) {
  const std::uint32_t made = restarts_in_vain(incident);
  return made > 0 && incident.own_restarts.failed.ns == 0 ? made - 1 : made;
}

bool keeps_trying(const State& state, const Incident& incident) {
  return failed_restarts(incident) >= kRestartsInVainMax && may_keep_trying(state, incident) &&
         state.nodes.contains(incident.node) && !why_not_again(state, incident);
}

void note_own_restart_result(Applying& ap, const Run& run, const Options& output) {
  Incident* incident = incident_restarted_by(ap.state, run);
  if (incident == nullptr) return;
  if (flag_option(output, kStartEnded)) incident->own_restarts.exited = true;
  if (flag_option(output, kStartOutOfMemory)) note_start_harm(ap, run.node, StartHarm::MemoryKill);
}

void note_own_restart_failed(State& state, const Run& run) {
  Incident* incident = incident_restarted_by(state, run);
  if (incident == nullptr || !state.nodes.contains(run.node)) return;
  NodeState& node = state.nodes.at(run.node);
  OwnRestarts& own = incident->own_restarts;
  own.failed = state.now;
  own.exited = own.exited || has_no_process(node) || runtime_reports_exit(state, node);
  if (own.exited) node.start_until = Time{};
}

void count_own_restart(const State& state, Incident& incident, bool begun) {
  if (state.level < kGateNoDeadEnd) return;
  OwnRestarts& own = incident.own_restarts;
  if (!begun) {
    own.all = std::max(own.all, 1U) - 1;
    own.in_a_row = std::max(own.in_a_row, 1U) - 1;
    return;
  }
  const std::uint32_t in_vain = restarts_in_vain(incident);
  own = {.all = own.all + 1,
         .in_a_row = in_vain + 1,
         .newest = state.now,
         .harmful = in_vain > 0 ? own.harmful : 0};
  // An operator is alerted again if it does not help, but only once that restarts go on.
  const bool known = incident.mender != Mender::Fettle && keeps_trying(state, incident);
  incident.mender = known ? Mender::Both : Mender::Fettle;
}

Time fault_began(const State& state, const Incident& incident) {
  const Time began = incident.turned - std::chrono::milliseconds(incident.mttd_ms);
  if (restarts_in_vain(incident) == 0) return began;
  // After an exit, whatever is loading is a later start, such as a supervisor's.
  if (incident.own_restarts.exited && state.nodes.at(incident.node).cause_of.from == From::Each)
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
