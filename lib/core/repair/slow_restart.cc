#include "core/repair/slow_restart.h"

#include <algorithm>
#include <format>
#include <optional>
#include <utility>

#include "core/health/liveness.h"
#include "core/health/troubles.h"
#include "core/model/slow_limits.h"
#include "core/repair/matching.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"
#include "core/repair/stops/may_stop.h"
#include "core/state/report_codec.h"
#include "core/state/run_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace slow_restart {
namespace {

/// The report of the node's host; null: that is no live member.
const MemberReport* host_report(const State& state, const std::string& name) {
  const NodeSpec* spec = spec_of(state, name);
  if (spec == nullptr || !state.members.contains(spec->host) || !is_live(state, spec->host)) {
    return nullptr;
  }
  return &state.members.at(spec->host).report;
}

/// Null: the node's host asks for no restart.
const RestartRequest* requested(const State& state, const std::string& name) {
  const MemberReport* report = host_report(state, name);
  return report == nullptr ? nullptr : find_entry(report->restarts, name);
}

const Run* open_run(const State& state, const NodeState& node) {
  return state.open.contains(node.slow_restart) ? &state.runs.at(node.slow_restart) : nullptr;
}

/// Why the spec or the host's allow-list offers no such restart of this node.
std::optional<Hold> not_offered(const State& state, const std::string& name) {
  const ServiceSpec& service = *find_service(state.spec, state.nodes.at(name).service);
  if (!service.restart_slow) return Hold{.reason = "`restart_slow` is off for " + service.name};
  if (const auto why = why_no_restart(state, name)) return Hold{.reason = why->what};
  if (!can_restart(state, name)) return Hold{.reason = "`builtin` turns restarts off"};
  return std::nullopt;
}

std::vector<std::string> unit_of(const State& state, const std::string& name) {
  return by_unit(state.spec, {name}).front();
}

std::optional<Hold> hold_in_unit(const State& state, StopRequest request) {
  for (const std::string& node : unit_of(state, request.node)) {
    if (auto hold = not_offered(state, node)) return hold;
    request.only = node;
    const Ruling ruling = may_stop(state, request);
    if (const Objection* objection = ruling.first()) return objection->hold;
  }
  return std::nullopt;
}

/// A restart that did not end a warning or an incident would not end it a day later.
std::optional<Hold> used_up(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (!node.slow_restart_at) return std::nullopt;
  const Time at = *node.slow_restart_at;
  const auto is_older = [&](IncidentId id) { return state.incidents.at(id).opened <= at; };
  const auto warning = state.troubles.find(about_slowness({node.service, name}));
  const bool lasts = (warning != state.troubles.end() && is_older(warning->second)) ||
                     (node.incident && is_older(*node.incident));
  if (lasts) return Hold{.reason = "it has had its one restart for this"};
  if (at + kSlowRestartEvery <= state.now) return std::nullopt;
  return Hold{.reason = "it has had such a restart within a day", .until = at + kSlowRestartEvery};
}

std::optional<Hold> why_not(const State& state, const std::string& name) {
  if (auto hold = hold_in_unit(state, {.initiator = Initiator::Slowness, .node = name}))
    return hold;
  const NodeState& node = state.nodes.at(name);
  if (node.owner == Owner::Person) return Hold{.reason = "an operator has taken charge of it"};
  if (std::ranges::count(node.observers, spec_of(state, name)->host) == 0) {
    return Hold{.reason = "its own host is none of its `observers`"};
  }
  const auto is_repair = [](const StepSpec& step) { return repairs(step.declared.means); };
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    const bool applies = is_bad(node.verdict) && playbook.mode != Mode::Observe &&
                         takes(playbook, node) && unmet(state, name, playbook) == nullptr;
    if (applies && std::ranges::any_of(playbook.steps, is_repair)) {
      return Hold{.reason = "the playbook `" + playbook.name + "` is in charge"};
    }
  }
  return used_up(state, name);
}

bool still_responds(const NodeState& node) {
  const bool sleeps = is_bad(node.verdict) && node.cause == Outcome::Asleep;
  return node.verdict != Verdict::Down && node.verdict != Verdict::Unknown && !sleeps &&
         !is_planned_stop(node);
}

/// Other work comes first. Without `traffic` no limit would spare the last of several nodes.
bool must_wait(const State& state, const std::string& name) {
  const ServiceSpec& service = *find_service(state.spec, state.nodes.at(name).service);
  const auto is_down = [&](const NodeSpec& peer) {
    return is_unfit(state.nodes.at(peer.name)) && peer.name != name;
  };
  const auto is_planned = [&](const Run& run) {
    return run.planned && run.service == service.name;
  };
  return !std::ranges::all_of(runs_at(state, name), &Run::beside) ||
         std::ranges::any_of(open_runs(state), is_planned) ||
         (cuts_answers(state, name) && std::ranges::any_of(service.nodes, is_down));
}

/// The restart may come before the warning is sent, and users have felt the fault.
StepSpec notice_step(const State& state) {
  StepSpec step{.id = "tell", .action = "notify.send"};
  step.declared.means = {.does = Does::Tell, .idempotent = true};
  step.input = {{"receiver", state.spec.route.receiver},
                {"severity", std::string("info")},
                {"text", std::string("${node.reason}")}};
  return step;
}

void begin(Applying& ap, const std::string& name, const std::string& why) {
  const std::vector<std::string> unit = unit_of(ap.state, name);
  PlaybookSpec playbook = restart_playbook(ap.state.spec, {unit});
  playbook.name = "builtin-slow-restart";
  // Short responses end in this time, and the host sees a long one.
  constexpr Duration kDrainBesideDeadModel = std::chrono::seconds(10);
  for (StepSpec& step : playbook.steps) {
    if (step.declared.means.does != Does::AwaitIdle) continue;
    step.on_failure = OnFailure::Continue;  // no operator waits to be asked
    if (has_dead_model(ap.state, name)) step.timeout = kDrainBesideDeadModel;
  }
  if (!ap.state.spec.route.receiver.empty()) playbook.steps.push_back(notice_step(ap.state));
  for (const std::string& member : unit) {
    NodeState& node = ap.state.nodes.at(member);
    node.slow_restart = RunId{ap.state.next_run};  // the run's first steps ask for it
    node.slow_restart_at = ap.state.now;
  }
  start_run(
      ap,
      {.playbook = std::move(playbook),
       .node = name,
       .initiator = Initiator::Slowness,
       .deliberate = true,
       .planned = true,
       .reason = "Fettle restarts " + name + " once: " + why,
       .values = {{"node.reason", "Fettle has restarted " + name + ". The reason: " + why + "."}}});
}

std::string outlook_with_task(const State& state, const std::string& name) {
  const SlowOutlook outlook = slow_restart_outlook(state, name);
  if (!outlook.is_left_to_operator) return outlook.text;
  return outlook.text + " To do: check its load and its log" +
         (why_not(state, name) ? ", or restart it." : ".");
}

void update_warning(Applying& ap, const std::string& name) {
  const ServicePart slow{std::as_const(ap.state).nodes.at(name).service, name};
  const Concern about = about_slowness(slow);
  const MemberReport* report = host_report(ap.state, name);
  if (report == nullptr || !ap.state.troubles.contains(about)) return;
  if (const std::string* text = find_entry(report->slow, slow)) {
    keep_warning(ap, about, slow_warning(ap.state, slow, *text));
  }
}

}  // namespace
}  // namespace slow_restart

bool is_slow_restart(const State& state, const Run& run) {
  return state.nodes.contains(run.node) && state.nodes.at(run.node).slow_restart == run.id;
}

bool has_dead_model(const State& state, const std::string& name) {
  const RestartRequest* request = slow_restart::requested(state, name);
  return state.level >= kGateAssessment && request != nullptr &&
         request->cause == RestartCause::DeadModel;
}

DeadModelOutlook dead_model_outlook(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (state.level < kGateAssessment || spec == nullptr) return {};
  for (const NodeSpec& node : spec->nodes) {
    const MemberReport* report = slow_restart::host_report(state, node.name);
    const std::string* sign =
        report == nullptr ? nullptr : find_entry(report->dead_models, node.name);
    if (sign == nullptr || !state.nodes.contains(node.name)) continue;
    const bool has_begun = slow_restart::open_run(state, state.nodes.at(node.name)) != nullptr;
    const bool restarts = has_begun || !slow_restart::why_not(state, node.name);
    const std::string next = restarts && !has_begun
                                 ? "Fettle restarts it once if that lasts for about 2 minutes."
                                 : slow_restart::outlook_with_task(state, node.name);
    return {.text = std::format("At {}, {}. {}", node.name, *sign, next), .restarts = restarts};
  }
  return {};
}

void withdraw_slow_restart(Applying& ap, const std::string& name) {
  const State& state = ap.state;
  const Run* run = slow_restart::open_run(state, state.nodes.at(name));
  const auto has_stopped = [](const StepProgress& step) {
    return step.means.does == Does::Restart && step.attempt > 0;
  };
  if (run == nullptr || run->node != name || run->cancelling) return;
  if (std::ranges::any_of(run->steps, has_stopped)) return;
  const auto hold = slow_restart::hold_in_unit(state, request_of(state, *run, Moment::Review));
  const bool needed = slow_restart::still_responds(state.nodes.at(name)) &&
                      slow_restart::requested(state, name) != nullptr;
  if (needed && !hold) return;
  for (const std::string& node : slow_restart::unit_of(state, name)) {
    ap.state.nodes.at(node).slow_restart_at.reset();
  }
  cancel_run(ap, run->id, hold ? hold->reason : "the reason for it is no longer confirmed");
}

void consider_slow_restart(Applying& ap, const std::string& name) {
  const State& state = ap.state;
  if (state.level < kGateRestartInPlace) return;
  const RestartRequest* request = slow_restart::requested(state, name);
  if (request != nullptr && slow_restart::still_responds(state.nodes.at(name))) {
    const auto hold = slow_restart::why_not(state, name);
    if (hold || slow_restart::must_wait(state, name)) {
      NodeState& node = ap.state.nodes.at(name);
      node.waits = true;
      if (hold) node.weigh_at = std::min(node.weigh_at, hold->until);
    } else {
      slow_restart::begin(ap, name, request->text);
    }
  }
  slow_restart::update_warning(ap, name);
}

SlowOutlook slow_restart_outlook(const State& state, const std::string& name) {
  if (const Run* run = slow_restart::open_run(state, state.nodes.at(name))) {
    return {"Its planned restart is under way or waits: `fettle runs " +
            std::to_string(run->id.value) + "`."};
  }
  const NodeState& node = state.nodes.at(name);
  if (node.verdict == Verdict::Down)
    return {"It is down now. For its repair: `fettle why " + name + "`."};
  const auto hold = slow_restart::why_not(state, name);
  return {hold ? "Fettle does not restart it: " + hold->reason + "." : "No restart is due.", true};
}

std::string slow_warning(const State& state, const ServicePart& slow, const std::string& text) {
  if (state.level < kGateRestartInPlace || !state.nodes.contains(slow.part)) return text;
  return text + ". " + slow_restart::outlook_with_task(state, slow.part);
}

std::string end_of_slow_warning(const ServicePart& slow) {
  return slow.part.empty() ? "not every node of " + slow.service + " is reported as slow any more"
                           : slow.part + " is no longer reported as slow";
}

}  // namespace fettle::core
