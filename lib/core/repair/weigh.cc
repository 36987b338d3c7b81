#include "core/repair/weigh.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/observed.h"
#include "core/health/panic.h"
#include "core/health/planned_stops.h"
#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/model/expression.h"
#include "core/model/playbook_traits.h"
#include "core/repair/drain.h"
#include "core/repair/drift.h"
#include "core/repair/failures.h"
#include "core/repair/matching.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/next/without_leader.h"
#include "core/repair/node_version.h"
#include "core/repair/observe_mode.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/planned_playbooks.h"
#include "core/repair/playbook_values.h"
#include "core/repair/restarts.h"
#include "core/repair/run_history.h"
#include "core/repair/rungs.h"
#include "core/repair/runs.h"
#include "core/repair/shares.h"
#include "core/repair/standby.h"
#include "core/repair/trace.h"
#include "core/repair/waits.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

bool isolates(const StepProgress& step, const std::string& node) {
  return step.means.does == Does::TakeOut && step.node == node;
}

/// Passed in no time. Whatever else comes first, such as a program, may take long: it must not keep
/// a dead node in traffic.
bool takes_no_time(Does does) { return does == Does::Tell; }

/// It begins by taking out the node that it is for.
bool isolates_first(const State& state, const std::string& name, const PlaybookSpec& playbook) {
  for (const StepSpec& step : playbook.steps) {
    const Does does = step.declared.means.does;
    const bool left_out = !step.when.empty() && !holds(step.when, look_up(state, name, nullptr));
    if (!left_out && !takes_no_time(does)) return does == Does::TakeOut && step.node.empty();
  }
  return false;
}

/// The run is about to take the node out, and waits for no person.
bool isolates_next(const Run& run, const std::string& node) {
  for (std::size_t i = run.step; i < run.steps.size() && run.awaits != Awaits::Resume; ++i) {
    if (!takes_no_time(run.steps[i].means.does)) return isolates(run.steps[i], node);
  }
  return false;
}

/// A playbook that succeeded for this incident runs again only if it took the node out and the node
/// is back in service. One that repaired the last node where it is does not begin anew: it would
/// never end.
bool already_done(const State& state, const NodeState& node, const PlaybookSpec& playbook) {
  const Tried* tried = tried_for(state, node, playbook.name);
  if (tried == nullptr || !tried->succeeded) return false;
  return !tried->left || node.admin != Admin::InService;
}

/// True once the run has come to put the node back: if it turns down now it has relapsed.
bool restoring(const Run& run) {
  if (run.undo_from > 0) return false;  // it has failed already, and takes back what it did
  for (std::uint32_t i = 0; i <= run.step && i < run.steps.size(); ++i) {
    const StepProgress& step = run.steps[i];
    const bool returns = step.means.does == Does::PutBack && step.node == run.node;
    if (returns && step.attempt > 0) return true;
  }
  return false;
}

/// Takes on the open runs that are of the node, or wait for it; a restoring one is stopped if the
/// node has relapsed.
void continue_runs(Applying& ap, const std::string& name) {
  std::vector<RunId> open;
  for (const Run& run : runs_at(ap.state, name)) {
    const StepProgress* step = step_of(run);
    const bool at_it = step != nullptr && step->node == name;
    if (run.node == name || at_it) open.push_back(run.id);
  }
  for (const RunId id : open) {
    const Run& run = ap.state.runs.at(id);
    const NodeState& node = ap.state.nodes.at(name);
    const bool relapsed = run.node == name && node.verdict == Verdict::Down;
    if (relapsed && restoring(run) && !run.deliberate) {
      cancel_run(ap, id, name + " relapsed: " + node.reason);
    }
    const bool needless = run.node == name && is_planned_stop(node) && run.incident;
    if (needless && !run.deliberate && !is_builtin(run.origin) && !run.cancelling) {
      cancel_run(ap, id, name + " is " + node.reason);
    }
    const Trigger trigger = playbook_of(ap.state, run).trigger.verdict;
    const bool for_healthy = trigger == Trigger::Healthy || is_event(trigger);
    const bool recovered = run.node == name && node.verdict == Verdict::Healthy && !for_healthy;
    if (run.awaits == Awaits::Approval && recovered) {
      cancel_run(ap, id, name + " is healthy without it");
    }
    continue_run(ap, id);  // a cancelled one too: its hosts may be out of reach
  }
}

/// What is open on a node.
struct OpenRuns {
  bool any = false;
  bool only_paused = true;  // each of them waits for a person
  bool at_traffic = false;  // or it is a person's
  bool isolates = false;    // one of them is about to take the node out
};

OpenRuns look_at_runs(const State& state, const std::string& name) {
  OpenRuns open;
  for (const Run& run : runs_at(state, name)) {
    // A playbook that waits for an idle moment must not be started again.
    if (run.planned && run.origin == Origin::File && state.nodes.at(name).verdict != Verdict::Down)
      open.any = true;
    if (!concerns(run, name)) continue;
    open.any = true;
    open.only_paused = open.only_paused && run.awaits == Awaits::Resume;
    const StepProgress* step = step_of(run);
    const bool moves = step != nullptr && moves_traffic(step->means.does) && step->node == name;
    const bool persons = acts_at_once(run);
    const bool paused = run.awaits == Awaits::Resume;  // it does nothing
    open.at_traffic = open.at_traffic || persons || step == nullptr || (moves && !paused);
    open.isolates = open.isolates || isolates_next(run, name);
  }
  return open;
}

/// A person stopped the newest run that was to take the node out.
std::optional<Hold> cancelled_hold(const State& state, const NodeState& node,
                                   const PlaybookSpec& playbook) {
  const Tried* tried = tried_for(state, node, playbook.name);
  if (playbook.origin == Origin::Reflex && isolates(playbook) && node.incident) {
    tried = &state.incidents.at(*node.incident).isolation;
  }
  if (tried == nullptr || tried->stopped.empty()) return std::nullopt;
  return Hold{Rule::Person,
              "run " + std::to_string(tried->newest.value) + " was " + tried->stopped};
}

/// The playbook's last run for this incident ended with an act that may have been done and must not
/// be done twice: a person says how it goes on.
std::optional<Hold> in_doubt_hold(const State& state, const NodeState& node,
                                  const PlaybookSpec& playbook) {
  const Tried* tried = tried_for(state, node, playbook.name);
  if (tried == nullptr || !tried->in_doubt) return std::nullopt;
  const std::string number = std::to_string(tried->newest.value);
  return Hold{Rule::InDoubt, "what run " + number +
                                 " did last may or may not have been done, so it is not repeated "
                                 "by itself (fettle retry " +
                                 number + ")"};
}

/// A sick node that still answers something leaves once its standby serves.
std::optional<Hold> takeover_hold(const State& state, const std::string& name,
                                  const NodeState& node) {
  const Time until = std::max(node.verdict_at, node.stalled_at) + kTakesOverWithin;
  const bool out = node.admin != Admin::InService;
  if (out || serves_nobody(standing_of(node)) || state.now >= until) return std::nullopt;
  const auto standby = standby_for(state, name);
  if (!standby || crash_hold(state, node.service)) return std::nullopt;
  return Hold{Rule::StandbyFirst, *standby + " takes over first", until};
}

/// A playbook that runs beside the repair gets some time for its evidence.
std::optional<Hold> collecting_hold(const State& state, const std::string& name) {
  constexpr Duration kCollectsWithin = std::chrono::seconds(30);
  for (const Run& run : runs_at(state, name)) {
    const Time until = run.steps.front().began + kCollectsWithin;
    const auto is_to_come = [](const StepProgress& step) {
      return step.means.does == Does::Explain && !step.finished_at;
    };
    if (run.beside && until > state.now && std::ranges::any_of(run.steps, is_to_come))
      return Hold{Rule::Concurrency, run.playbook + " is collecting evidence", until};
  }
  return std::nullopt;
}

/// The node that is weighed.
struct Weighed {
  const State& state;
  const std::string& name;
  const NodeState& node;
  const TakeCensus& census;
};

/// What holds every playbook, the built-in ones too.
std::vector<Hold> common_holds(const Weighed& at, const PlaybookSpec& playbook) {
  const auto& [state, name, node, census] = at;
  std::vector<Hold> holds;
  const auto add = [&holds](std::optional<Hold> hold) {
    if (hold) holds.push_back(std::move(*hold));
  };
  add(no_leader_hold(state, name, playbook));
  add(stale_hold(state, name));
  add(freeze_hold(state, node.service));
  add(cancelled_hold(state, node, playbook));
  add(failure_hold(state, playbook, name));
  return holds;
}

std::vector<Hold> traffic_holds(const Weighed& at, const PlaybookSpec& playbook) {
  const auto& [state, name, node, census] = at;
  std::vector<Hold> holds = common_holds(at, playbook);
  if (node.owed_return && !isolates(playbook))
    std::erase_if(holds, [](const Hold& hold) { return hold.rule == Rule::Freeze; });
  if (isolates(playbook)) {
    for (Hold& why : why_not_isolate(state, name, census)) holds.push_back(std::move(why));
  } else if (playbook.origin == Origin::Reflex) {
    for (auto hold : {hold_down(state, name), just_restarted_hold(state, name)}) {
      if (hold) holds.push_back(*std::move(hold));
    }
  }
  return holds;
}

void add_guards(const Weighed& at, const PlaybookSpec& playbook, std::vector<Hold>& holds) {
  const bool serves = gets_planned(at.state, at.name, playbook);
  const Ruling ruling =
      may_stop(at.state, {.initiator = serves ? Initiator::Degraded : Initiator::Repair,
                          .node = at.name,
                          .playbook = &playbook});
  for (const Objection& one : ruling.objections) {
    const bool is_listed =
        one.guard != Guard::Panic && std::ranges::count(holds, one.hold.rule, &Hold::rule) > 0;
    if (!is_listed) holds.push_back(one.hold);
  }
}

/// The last node in service is repaired where it is: its run skips the isolation.
std::vector<Hold> repair_holds(const Weighed& at, const PlaybookSpec& playbook) {
  const auto& [state, name, node, census] = at;
  std::vector<Hold> holds = common_holds(at, playbook);
  const auto add = [&holds](std::optional<Hold> hold) {
    if (hold) holds.push_back(std::move(*hold));
  };
  add(in_doubt_hold(state, node, playbook));
  add(pace_hold(state, playbook, name));
  add(pending_sign_hold(state, node));
  add(collecting_hold(state, name));
  const bool harmless = std::ranges::none_of(playbook.steps, [](const StepSpec& step) {
    const Meaning& means = step.declared.means;
    return means.destructive || means.lowers || moves_traffic(means.does);
  });
  if (node.busy && !harmless) {
    holds.push_back({Rule::Busy, name + " is busy, and still answers requests: it is left alone"});
  }
  if (is_stalled(node) && !harmless) {
    holds.push_back({Rule::Busy, name + " may be writing a long response: it is not repaired yet"});
  }
  if (!harmless) add(not_mended_hold(state, name, playbook));
  if (!harmless) add_guards(at, playbook, holds);
  if (!harmless) add(one_repair_hold(state, name));
  const ServiceSpec* service = find_service(state.spec, node.service);
  const bool steered = service != nullptr && !service->traffic.kind.empty();
  if (!isolates(playbook) || !steered) return holds;
  for (Hold& why : why_not_isolate(state, name, census)) {
    const bool told = std::ranges::find(holds, why.rule, &Hold::rule) != holds.end();
    if (why.rule != Rule::LastNode && !told) holds.push_back(std::move(why));
  }
  return holds;
}

/// An act that may or may not have been done, a director that missed one or was restarted: the side
/// that the log and the verdict call for is asserted again.
std::optional<Intent> reassertion(const Weighed& at) {
  const auto& [state, name, node, census] = at;
  const bool out = node.admin != Admin::InService;
  const bool in_doubt = out ? node.restoration_in_doubt : node.isolation_in_doubt;
  const auto returned = returned_hosts(state, name);
  const auto other_share = hosts_of_other_share(state, name);
  if (!in_doubt && returned.empty() && other_share.empty()) return std::nullopt;
  if (!out && node.verdict != Verdict::Healthy) return std::nullopt;
  Intent intent{own_playbook(state.spec, Origin::Reassertion, out ? Does::TakeOut : Does::PutBack),
                out ? "a restore of " + name + " is in doubt: it is kept out"
                    : "an isolation of " + name + " is in doubt: it is kept in"};
  if (!in_doubt && returned.empty()) {
    intent.hosts = other_share;
    intent.reason =
        name + " gets " + std::to_string(wanted_share(state, name)) + "% of its usual requests";
  } else if (!in_doubt) {
    intent.hosts = returned;
    intent.reason = "the load balancer on " + returned.front() + " does not hold " + name +
                    " as it should: " + std::string(to_string(node.admin));
  }
  intent.holds = traffic_holds(at, intent.playbook);
  return intent;
}

/// No run is open on it, or only some that wait for a person while its service needs everybody.
bool may_return(const State& state, const NodeState& node, const OpenRuns& open) {
  if (!open.any || !open.only_paused) return !open.any;
  const ServiceSpec* service = find_service(state.spec, node.service);
  return service != nullptr && needs_every_node(state, *service);
}

/// A standby leaves traffic, and comes back in another one's place.
std::optional<Intent> standby_intent(const Weighed& at, const OpenRuns& open) {
  const auto& [state, name, node, census] = at;
  std::optional<Intent> wanted;
  const auto place = place_for(state, name);
  if (node.admin == Admin::InService) {  // its repair may go on meanwhile
    wanted = Intent{own_playbook(state.spec, Origin::Reflex, Does::TakeOut), name + " stands by"};
  } else if (place && may_return(state, node, open)) {
    wanted = Intent{own_playbook(state.spec, Origin::Reflex, Does::PutBack),
                    name + " takes over for " + *place};
  }
  if (!wanted) return std::nullopt;
  wanted->holds = traffic_holds(at, wanted->playbook);
  auto comes = node.admin == Admin::InService ? place_hold(state, name) : std::nullopt;
  if (comes) wanted->holds.push_back(*std::move(comes));
  auto crashes = place ? crash_hold(state, node.service) : std::nullopt;
  if (crashes) wanted->holds.push_back(*std::move(crashes));
  return wanted;
}

/// What is to be done with the node's traffic, unless `repair` or an open run does it.
std::optional<Intent> traffic_intent(const Weighed& at, const ServiceSpec& service,
                                     const OpenRuns& open, const std::optional<Intent>& repair) {
  const auto& [state, name, node, census] = at;
  if (service.traffic.kind.empty() || open.at_traffic) return std::nullopt;
  auto again = reassertion(at);
  if (again && !cancelled_hold(state, node, again->playbook)) {
    if (node.verdict != Verdict::Healthy || again->holds.empty()) return again;
  }
  if (node.verdict == Verdict::Unknown || node.owner == Owner::Person) return again;
  const bool out = node.admin != Admin::InService;
  if (node.role == NodeRole::Standby) {
    auto wanted = standby_intent(at, open);
    return wanted ? wanted : again;
  }
  std::optional<Intent> wanted;
  if (is_unfit(node) && !out && service.builtin != BuiltIn::Off && !open.isolates) {
    const bool left_to_repair = repair && isolates_first(state, name, repair->playbook) &&
                                repair->holds.empty() && repair->playbook.mode == Mode::Enforce;
    if (left_to_repair) return again;
    wanted = Intent{own_playbook(state.spec, Origin::Reflex, Does::TakeOut),
                    name + (is_stalled(node) ? " is " : " is down: ") + node.reason};
  } else if (is_fit_to_return(state, name) && out && node.owner == Owner::Fettle &&
             may_return(state, node, open) && !keeps_out(state, name) &&
             !(repair && repair->holds.empty() && !repair->observed)) {
    wanted = Intent{
        own_playbook(state.spec, Origin::Reflex, Does::PutBack),
        name + (is_bad(node.verdict) ? " is degraded, but the only node" : " is healthy again")};
  }
  if (!wanted) return again;
  wanted->holds = traffic_holds(at, wanted->playbook);
  auto standby = out ? failback_hold(state, name) : takeover_hold(state, name, node);
  if (standby) wanted->holds.push_back(*std::move(standby));
  return wanted;
}

/// The built-in restart, for a node that no playbook takes.
std::optional<Intent> restart_intent(const Weighed& at) {
  const auto& [state, name, node, census] = at;
  const bool down = node.verdict == Verdict::Down && node.incident;
  if (!down || why_no_own_restart(state, name)) return std::nullopt;
  Intent intent{own_restart_playbook(state, name), name + " is down: " + node.reason};
  intent.holds = repair_holds(at, intent.playbook);
  for (auto hold :
       {takeover_hold(state, name, node), shared_unit_hold(state, name), drain_hold(state, name)}) {
    if (hold) intent.holds.push_back(*std::move(hold));
  }
  for (Hold& hold : own_restart_holds(state, name)) intent.holds.push_back(std::move(hold));
  return intent;
}

/// A cooperative playbook makes way if it repairs nothing, has done its part, or has failed while
/// the built-in restart can follow.
bool makes_way(const Weighed& at, const PlaybookSpec& playbook) {
  const auto& [state, name, node, census] = at;
  if (!playbook.cooperative) return false;
  if (is_passive(playbook) || already_done(state, node, playbook)) return true;
  const Tried* tried = tried_for(state, node, playbook.name);
  if (tried == nullptr || tried->in_doubt || !tried->stopped.empty() ||
      state.open.contains(tried->newest))
    return false;
  return node.verdict == Verdict::Down && !why_no_own_restart(state, name);
}

/// The enforcing playbook that takes the verdict, or the built-in one, or none. The built-in
/// restart is the last rung, unless a playbook has restarted the node already.
std::optional<Intent> repair_intent(const Weighed& at, const OpenRuns& open) {
  const auto& [state, name, node, census] = at;
  if (node.owner == Owner::Person || open.any || node.verdict == Verdict::Unknown) return {};
  if (is_planned_stop(node) || node.intended_stop) return std::nullopt;
  if (may_be_of_version(state, name)) return std::nullopt;  // its rollout takes it back
  const bool is_back = node.verdict == Verdict::Healthy && node.admin == Admin::InService;
  if (is_back && (!node.incident || state.level < kGateTriggers)) return std::nullopt;
  auto playbooks = matching(state, name, true);
  std::erase_if(playbooks, [&](const PlaybookSpec* one) {
    const auto only_starts = [](const StepSpec& step) {
      return starts_node(step) && !stops_node(step);
    };
    if (is_held_stopped(node) && std::ranges::none_of(one->steps, only_starts)) return true;
    if ((is_back && !one->cooperative) || makes_way(at, *one)) return true;
    const bool rung = one->limits.max_attempts > 0;
    const bool used_up = used_up_until(state, *one, name) > state.now;
    return used_up || (rung && already_done(state, node, *one));
  });
  if (playbooks.empty()) return restart_intent(at);
  if (already_done(state, node, *playbooks.front())) {
    return node.halted ? restart_intent(at) : std::nullopt;
  }
  const std::string why = node.reason.empty() ? "" : ": " + node.reason;
  Intent intent{as_trusted(state, *playbooks.front(), name),
                name + " is " + std::string(to_string(node.verdict)) + why};
  intent.holds = repair_holds(at, intent.playbook);
  return intent;
}

void run_observers(Applying& ap, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  if (!node.incident || node.verdict == Verdict::Healthy || node.verdict == Verdict::Unknown) {
    return;
  }
  std::vector<PlaybookSpec> observed;
  for (const PlaybookSpec* playbook : matching(ap.state, name, false)) {
    const Incident& incident = ap.state.incidents.at(*node.incident);
    if (!incident.observed.contains(playbook->name)) observed.push_back(*playbook);
  }
  const std::string reason = node.reason;
  for (PlaybookSpec& playbook : observed) {
    start_run(
        ap,
        {.playbook = std::move(playbook), .node = name, .mode = Mode::Observe, .reason = reason});
  }
}

/// Each cooperative playbook that repairs nothing runs once for a fault, whatever else does.
void run_beside(Applying& ap, const std::string& name) {
  const State& state = ap.state;
  const NodeState& node = state.nodes.at(name);
  if (!node.incident || node.owner == Owner::Person || freeze_hold(state, node.service)) return;
  for (const PlaybookSpec* playbook : matching(state, name, true)) {
    if (!playbook->cooperative || !is_passive(*playbook)) continue;
    const bool has_run = tried_for(state, node, playbook->name) != nullptr ||
                         state.incidents.at(*node.incident).observed.contains(playbook->name);
    if (has_run || own_limits_hold(state, name, *playbook) || pace_hold(state, *playbook, name))
      continue;
    start_run(ap, {.playbook = *playbook,
                   .node = name,
                   .mode = only_observes(state, node.service) ? Mode::Observe : playbook->mode,
                   .reason = name + " is " + std::string(to_string(node.verdict)) +
                             (node.reason.empty() ? "" : ": " + node.reason),
                   .beside = true});
  }
}

void record_holds(Applying& ap, const NodeState& node, const Plan& plan) {
  if (!node.incident) return;
  std::vector<std::string> reasons;
  for (const std::optional<Intent>* intent : {&plan.traffic, &plan.repair}) {
    if (!*intent) continue;
    for (const Hold& hold : (*intent)->holds) {
      std::string text = to_string(hold);
      if (std::ranges::find(reasons, text) == reasons.end()) reasons.push_back(std::move(text));
    }
  }
  Incident& incident = ap.state.incidents.at(*node.incident);
  if (incident.blocked_by == reasons) return;
  incident.blocked_by = std::move(reasons);
  for (const std::string& reason : incident.blocked_by) note(ap, incident.id, "blocked", reason);
}

/// Lists the playbooks that matched too on the incident.
void note_others(Applying& ap, const NodeState& node, const Plan& plan) {
  if (!node.incident || plan.others.empty()) return;
  const std::string list = joined(plan.others);
  note(ap, *node.incident, "playbook.chosen", plan.repair->playbook.name + ", before " + list);
}

void start(Applying& ap, const std::string& name, Intent intent) {
  const Mode mode = intent.mode();
  start_run(ap, {.playbook = std::move(intent.playbook),
                 .node = name,
                 .mode = mode,
                 .reason = std::move(intent.reason),
                 .hosts = std::move(intent.hosts),
                 .incident = intent.record_for});
}

bool is_held(const std::optional<Intent>& intent) { return intent && !intent->holds.empty(); }

/// When something that holds an act on the node back ends, or a playbook begins to want it.
Time earliest_end(const State& state, const std::string& name, const Plan& plan) {
  const NodeState& node = state.nodes.at(name);
  // The proof of a hang lifts limits that have no end of their own.
  const bool awaits_proof =
      state.level >= kGateWhatIsLeft && node.verdict == Verdict::Down && node.hung_at > state.now;
  Time due = std::min(awaits_proof ? node.hung_at : kNever, port_wait_due(state, name));
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    if (!takes(playbook, node)) continue;
    for (const Time at : {stands_at(playbook, node), used_up_until(state, playbook, name)}) {
      if (at > state.now) due = std::min(due, at);
    }
  }
  for (const std::optional<Intent>* intent : {&plan.traffic, &plan.repair}) {
    if (!*intent) continue;
    for (const Hold& hold : (*intent)->holds) due = std::min(due, hold.until);
  }
  return due;
}

}  // namespace

Plan plan_for(const State& state, const std::string& name, const TakeCensus& census) {
  const NodeState& node = state.nodes.at(name);
  const Weighed at{state, name, node, census};
  const ServiceSpec* service = find_service(state.spec, node.service);
  Plan plan;
  if (service == nullptr) return plan;
  const OpenRuns open = look_at_runs(state, name);
  plan.repair = as_observed(state, name, repair_intent(at, open));
  plan.traffic = as_observed(state, name, traffic_intent(at, *service, open, plan.repair));
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    const std::string* condition = takes(playbook, node) ? unmet(state, name, playbook) : nullptr;
    if (condition == nullptr) continue;
    plan.unmet.push_back(playbook.name + ": `" + *condition + "` does not hold");
  }
  if (!plan.repair) return plan;
  for (const PlaybookSpec* playbook : matching(state, name, true)) {
    if (playbook->name != plan.repair->playbook.name &&
        !(playbook->cooperative && is_passive(*playbook)))
      plan.others.push_back(playbook->name);
  }
  return plan;
}

std::optional<Intent> next_repair(const State& state, const std::string& name) {
  const Weighed at{state, name, state.nodes.at(name), nullptr};
  return as_observed(state, name, repair_intent(at, OpenRuns{}));
}

void weigh(Applying& ap, const std::string& name) {
  if (ap.service(ap.state.nodes.at(name).service) == nullptr) return;
  withdraw_planned_playbooks(ap, name);
  continue_runs(ap, name);
  stand_down(ap, name);
  run_observers(ap, name);
  run_beside(ap, name);
  const Plan plan = plan_for(ap.state, name, ap.census());
  NodeState& node = ap.state.nodes.at(name);
  node.weigh_at = earliest_end(ap.state, name, plan);
  node.waits = !plan.unmet.empty() || is_held(plan.traffic) || is_held(plan.repair) ||
               keeps_out(ap.state, name) || may_be_of_version(ap.state, name);
  if (plan.traffic || plan.repair) record_holds(ap, node, plan);
  if (plan.repair && plan.repair->starts()) note_others(ap, node, plan);
  // Traffic first: what is repaired has left it, as far as it can.
  if (plan.traffic && plan.traffic->starts()) start(ap, name, *plan.traffic);
  if (plan.repair && plan.repair->starts()) start(ap, name, *plan.repair);
  record_trace(ap, name, plan);
}

}  // namespace fettle::core
