#include "core/repair/next/next_act.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/health/agreement.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/observed.h"
#include "core/health/outage_reports.h"
#include "core/health/part_reports.h"
#include "core/health/planned_stops.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/next/start_steps.h"
#include "core/repair/next/without_leader.h"
#include "core/repair/node_version.h"
#include "core/repair/parts.h"
#include "core/repair/refusals.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/weigh.h"
#include "core/state/run_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace next {

using What = NextAct::What;

NextAct none(std::string text, std::string advice = "", std::string key = "") {
  return {.what = What::Operator,
          .text = std::move(text),
          .key = std::move(key),
          .advice = std::move(advice)};
}

NextAct advised(NextAct act, std::string advice) {
  act.advice = std::move(advice);
  return act;
}

constexpr const char* kCheckShared = "Check what they share.";
constexpr const char* kToUnfreeze = "To end that now: `fettle unfreeze`.";
constexpr const char* kWaitsForYou = "Fettle waits for you.";

/// With the seconds if it is soon.
std::string time_of(const State& state, Time at) {
  return clock_time(wall_time_of(state, at), state.wall, at - state.now < std::chrono::minutes(5));
}

/// The reason of a hold or a step may quote anything.
std::string clause(const std::string& reason) {
  if (reason.size() <= kNextActMax / 2) return reason;
  const std::string part = beginning(reason, kNextActMax / 2);
  return part.substr(0, part.rfind(' ')) + " ..";  // the sentence adds the third dot
}

std::string key_of(Rule rule) {
  switch (rule) {
    case Rule::Concurrency:
    case Rule::Failback:
    case Rule::MaxIsolated:
    case Rule::MinHealthy:
    case Rule::Throttle:
      return to_string(rule);
    case Rule::LastAnswers:
      return "drain_timeout";
    default:
      return "";
  }
}

const Hold& last_to_end(const std::vector<Hold>& holds) {
  return *std::ranges::max_element(holds, {}, &Hold::until);
}

/// When the run's step ends or gives up.
Time deadline_of(const State& state, const Run& run) {
  const StepProgress* step = step_of(run);
  if (step == nullptr) return state.now;
  const bool is_timed = step->state != StepState::Pending && step->deadline != kNever;
  return std::max(is_timed ? step->deadline : state.now + step->timeout, state.now);
}

/// The built-in restart collects evidence first, and meets the limits only then.
std::optional<NextAct> of_held_restart(const State& state, const Run& run) {
  const auto restart = std::ranges::find_if(
      run.steps, [](const StepProgress& step) { return step.means.does == Does::Restart; });
  if (restart == run.steps.end()) return std::nullopt;
  const bool waits = restart->state == StepState::Waiting;
  const bool is_ahead = restart->state == StepState::Pending;
  const bool limits_apply = (waits || is_ahead) && restart->attempt == 0;
  const auto holds = limits_apply ? why_not_restart(state, run.node) : std::vector<Hold>{};
  const auto turn = limits_apply && holds.empty() ? gpu_turn_hold(state, run.node) : std::nullopt;
  if (turn) {
    return NextAct{What::Wait, turn->until,
                   "Its restart waits: " + turn->reason + ". That turn ends by " +
                       time_of(state, turn->until) + ".",
                   "gpus"};
  }
  if (holds.empty() && !waits) return std::nullopt;
  const Time at = deadline_of(state, run) + (is_ahead ? restart->timeout : Duration{0});
  return NextAct{
      What::Wait, at,
      "Its restart waits: " + clause(holds.empty() ? restart->reason : holds.front().reason) +
          ". Fettle gives up at " + time_of(state, at) + ".",
      holds.empty() ? "" : key_of(holds.front().rule)};
}

/// The node's start shows no work, and counts as hung before `otherwise`.
std::optional<NextAct> of_idle_start(const State& state, const NodeState& node, Time otherwise) {
  if (node.start.hangs || node.start.hangs_at >= otherwise) return std::nullopt;
  return NextAct{
      What::Wait, node.start.hangs_at,
      std::string(node.start.spins ? "Its start loads nothing more" : "Its start shows no work") +
          ". It counts as hung at " + time_of(state, node.start.hangs_at) +
          ", unless that changes."};
}

/// The node's start has outlasted `start_period`, and has made headway within that time.
NextAct of_long_start(const State& state, const NodeState& node, Time until) {
  return of_idle_start(state, node, until)
      .value_or(NextAct{What::Wait, until,
                        "Its start takes long, but has gone on loading or downloading. So Fettle "
                        "waits for it, at most until " +
                            time_of(state, until) + ".",
                        "start_period"});
}

NextAct of_operator_stop(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const std::string command = "fettle start " + name;
  if (!node.stop->until)
    return {.text = "It stays stopped, and nobody is alerted.",
            .advice = "To start it: " + command};
  return {.what = What::Wait,
          .at = state.now + std::chrono::milliseconds(node.stop->until->ms - state.wall.ms),
          .text = "Fettle starts it at " + clock_time(*node.stop->until, state.wall) +
                  ", and alerts nobody until then.",
          .advice = "To start it now: " + command};
}

std::string harm_in_words(StartHarm harm) {
  if (harm == StartHarm::MemoryKill) return "a kill for memory";
  return harm == StartHarm::Reboot ? "a reboot of its host" : "a neighbour's failure";
}

/// Adds how long a start takes, where one was watched and the text has room.
NextAct with_usual_start(const State& state, const NodeState& node, NextAct act) {
  constexpr Duration kWorthSaying = std::chrono::seconds(10);
  const NodeStart& start = node.start;
  // `good_took` is of the newest start, but only an upper bound.
  const Duration usual =
      start.good_took > Duration{0} ? std::min(start.longest, start.good_took) : start.longest;
  const bool returns = act.what == What::Repair || act.what == What::Wait;
  if (state.level < kGateLongStarts || usual < kWorthSaying || !returns ||
      node.verdict != Verdict::Down)
    return act;
  const std::string more = " A start usually takes " + in_words(usual) + ".";
  if (act.in_full().size() + more.size() <= kNextActMax) act.text += more;
  return act;
}

NextAct of_run(const State& state, const Run& run) {
  const std::string number = std::to_string(run.id.value);
  const std::string playbook = "The playbook `" + run.playbook + "`";
  if (run.awaits == Awaits::Approval)
    return none(kWaitsForYou, playbook + " needs your approval: `fettle approve " + number + "`.",
                "mode");
  if (run.awaits != Awaits::Nothing)
    return none(kWaitsForYou,
                playbook + " has paused. To let it go on: `fettle resume " + number + "`.");
  const Time at = deadline_of(state, run);
  const std::string time = time_of(state, at);
  const StepProgress* step = step_of(run);
  if (run.origin != Origin::Repair) {
    const std::string what = is_slow_restart(state, run) ? "Its planned restart" : playbook;
    return {What::Repair, at, what + " is running; its step ends by " + time + "."};
  }
  if (ends_only_runner(state, run) && !of_held_restart(state, run))
    return {What::Repair, at,
            "Fettle replaces one model's hung runner, and restarts the node if that fails."};
  if (auto idle = of_idle_start(state, state.nodes.at(run.node), at)) return *std::move(idle);
  if (step != nullptr && step->means.does == Does::AwaitHealth) {
    return {What::Repair, at, "Fettle has restarted it, and waits for it until " + time + ".",
            "start_period"};
  }
  if (auto held = of_held_restart(state, run)) return *std::move(held);
  return {What::Repair, at, "Fettle is restarting it now."};
}

NextAct without_restart(const State& state, const std::string& name, NoRestart why) {
  const NodeState& node = state.nodes.at(name);
  const std::string by_hand = "`fettle restart " + name + "`";
  switch (why) {
    case NoRestart::Starting:
      return {What::Wait, node.start_until,
              "It may be starting, so Fettle waits until " + time_of(state, node.start_until) + ".",
              "start_period"};
    case NoRestart::NeverHealthy:
      return none("It has never been healthy, so Fettle does not restart it.",
                  "Check its `address`, and start it.", "address");
    case NoRestart::WouldNotHelp:
      if (needs_more_than_restart(node))
        return none(std::string(advice_on(node.fault.remedy)) + ".");
      if (node.cause == Outcome::WrongModel)
        return none("A restart will not help: " + advice_on_model(state, name) + ".", "", "model");
      return none("A restart will not help, so Fettle makes none.", "Check the server.");
    case NoRestart::MayBeLoading:
      if (is_convicted(node))
        return none("Fettle restarts no node for 503 or a 4xx.", "Read its log.");
      return none(node.start.life == 0
                      ? "It may be loading, so Fettle does not restart it."
                      : "It may be loading, so Fettle restarts it only if its start hangs.",
                  "If that lasts, read its log.");
    case NoRestart::TurnedOff:
      return none("The key `builtin` turns restarts off.", "Run " + by_hand + ".", "builtin");
    case NoRestart::StoppedByOperator:
      return none("An operator stopped it, so Fettle leaves it stopped.",
                  "To start it: " + by_hand + ".");
    case NoRestart::StoppedByPlaybook:
      return none("The playbook `" + node.stopped_by + "` stopped it, and that holds.",
                  "To start it: " + by_hand + ".");
    case NoRestart::DidNotHelp:
      return none("Two restarts did not help, so Fettle makes no more.",
                  "Read its log, then run " + by_hand + ".",
                  state.level >= kGateKeepTrying ? "keep_trying" : "");
    case NoRestart::DidHarm:
      return none("Two starts came with harm, the last with " +
                      harm_in_words(state.incidents.at(node.incident.value()).own_restarts.harm) +
                      ", so Fettle makes no more.",
                  "Correct the cause, then run " + by_hand + ".");
    case NoRestart::PortTaken:
      return none("Another process has its port.",
                  "End that process, and Fettle restarts the node.");
    case NoRestart::PlaybookRestarted:
      return none("It was restarted once already, so Fettle makes no more.",
                  "Read its log, then run " + by_hand + ".", "limits");
    case NoRestart::NotPossible:
      break;
  }
  const Code code = why_no_restart(state, name).value().code;
  const NodeSpec* spec = spec_of(state, name);
  if (spec == nullptr || spec->unit.empty())
    return none("Fettle cannot restart it: its spec has no `unit` or `container`.",
                "Restart it by hand.", "unit");
  if (code == Code::Refused)
    return none("Fettle may not restart it: `allow` on its host does not list it.",
                "Restart it by hand.", "allow");
  if (const PartSpec* part = lost_part(state, *spec)) {
    return none("Fettle restarts all parts once " + part->host + " is back.", "Check that host.");
  }
  return none("Fettle cannot restart it: it does not reach fettled on its host.",
              "Check that host.", "host");
}

/// It may be writing a long response, or compiling.
NextAct of_stall(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (awaits_reply(state, node)) {
    return none("It awaits a reply from another server, so Fettle does not restart it.",
                "Check that server, or set `hang_after`.", "hang_after");
  }
  Patience patience = patience_with(state, service, node);
  const bool counted = answer_to(node, kProgress).cause == Outcome::NoProgress;
  const Time since =
      node.unfit_since.ns == 0 && state.level >= kGateOneStory ? node.verdict_at : node.unfit_since;
  // Each observer counts from its own first sign, and the verdict has waited for enough of them.
  const bool is_voted = state.level >= kGatePlainAlerts && node.observers.size() > 1;
  Time at = (is_voted ? std::max(since, node.verdict_at) : since) + patience.length;
  // llama.cpp serves its counters between two steps, so the deciding reading may time out.
  const auto probe = std::ranges::find(service.probes, kProgress, &ProbeSpec::question);
  if (is_voted && probe != service.probes.end()) at = at + probe->timeout;
  const bool by_timer =
      state.level >= kGateOneStory && std::string_view(patience.key) == "hang_after";
  // Nodes that fail together are repaired later, and one at a time.
  const bool with_peers =
      state.level >= kGateActivity && std::ranges::any_of(service.nodes, [&](const NodeSpec& peer) {
        return peer.name != name && is_bad(state.nodes.at(peer.name).verdict);
      });
  if (!counted || at < state.now || by_timer || with_peers) {
    patience = {hang_after_of(service), "hang_after"};
    const Time from = state.level >= kGateOneStory ? std::max(since, node.stalled_at) : since;
    at = node.hung_at != kNever ? node.hung_at : from + patience.length;
  }
  if (at < state.now) at = state.now + patience.length;  // a response has moved meanwhile
  const auto why_not = why_no_own_restart(state, name);
  const auto frozen = why_not ? std::nullopt : freeze_hold(state, service.name);
  if (frozen && frozen->until > at) {
    return advised({What::Wait, frozen->until,
                    "Fettle is frozen, so it restarts it no sooner than " +
                        time_of(state, frozen->until) + "."},
                   kToUnfreeze);
  }
  const std::string time = time_of(state, at);
  const bool restarts = !why_not && !service.observes;
  std::string text = (restarts ? "Fettle restarts it by " : "It counts as hung by ") + time +
                     ", unless it makes progress.";
  const PartSpec* lost = lost_part(state, *spec_of(state, name));
  if (lost != nullptr)
    text = "It counts as hung by " + time + ". Fettle restarts all parts once " + lost->host +
           " is back.";
  if (is_working(state, service, node) && count_finding(node, kProcess, &Findings::preparing) > 0)
    text = "It is compiling or loading. " + text;
  return {What::Wait,   at,       std::move(text),
          patience.key, restarts, restarts || lost != nullptr ? "" : "Then restart it by hand."};
}

NextAct of_back_off(const State& state, const NodeState& node, Time at) {
  const Incident& incident = state.incidents.at(node.incident.value());
  const std::string time = time_of(state, at);
  if (keeps_trying(state, incident)) {
    // Parts are not stopped while a start by their own supervisors advances.
    const bool may_start = has_several_parts(state, *spec_of(state, incident.node));
    return {What::Repair, at,
            std::to_string(failed_restarts(incident)) +
                " restarts did not help. Fettle tries again at " + time +
                (may_start ? ", unless it starts by itself." : "."),
            "keep_trying"};
  }
  const std::string then = "Fettle restarts it at " + time;
  if (repaired_in_vain(state, incident) != nullptr)
    return {What::Repair, at, then + " once more, unless it is healthy by then."};
  return {What::Repair, at, then + "; it waits longer after each restart."};
}

/// A repair that has not begun.
NextAct of_intent(const State& state, const std::string& name, const Intent& repair) {
  const NodeState& node = state.nodes.at(name);
  const bool is_own = repair.playbook.origin == Origin::Repair;
  if (const std::string wrong = correction_of(state, name, repair.playbook); !wrong.empty())
    return none("Its repair cannot run until you " + wrong + ".", "", "allow");
  const std::string does =
      is_own ? "Fettle restarts it" : "The playbook `" + repair.playbook.name + "` runs";
  if (repair.holds.empty()) return {What::Repair, state.now, does + " now."};
  const Hold& hold = last_to_end(repair.holds);
  if (hold.rule == Rule::LastAnswers && hold.until == kNever && node.cause == Outcome::Timeout)
    return of_stall(state, *find_service(state.spec, node.service), name);
  if (hold.rule == Rule::OneAtATime) {
    Time at = state.now;
    for (const Run& run : open_runs(state)) {
      if (run.service == node.service) at = std::max(at, deadline_of(state, run));
    }
    return advised({What::Wait, at,
                    "Several nodes failed together, so Fettle repairs one at a time. The present "
                    "repair ends by " +
                        time_of(state, at) + "."},
                   kCheckShared);
  }
  if (hold.until == kNever) {
    return none("Its repair is held back with no end in sight: " + clause(hold.reason) + ".", "",
                key_of(hold.rule));
  }
  const std::string then = does + " at " + time_of(state, hold.until);
  switch (hold.rule) {
    case Rule::Busy:
      if (hold.until == start_outlasts_until(state, node))
        return of_long_start(state, node, hold.until);
      if (const auto parts = supervisors_hold(state, name); parts && parts->until == hold.until)
        return of_idle_start(state, node, hold.until)
            .value_or(NextAct{What::Repair, hold.until, then + ", unless it starts by itself."});
      return {What::Repair, hold.until, then + ", unless it makes progress.",
              patience_with(state, *find_service(state.spec, node.service), node).key};
    case Rule::LastAnswers:
      return {What::Repair, hold.until,
              does + " once its requests have ended or a hang is proven, by " +
                  time_of(state, hold.until) + " at the latest, unless it recovers.",
              hold.until == node.hung_at ? "hang_after" : "drain_timeout"};
    case Rule::BackOff:
      return of_idle_start(state, node, hold.until).value_or(of_back_off(state, node, hold.until));
    case Rule::FailedBefore:
      return {What::Repair, hold.until, then + ", after a failed try."};
    case Rule::Freeze:
      return advised({What::Repair, hold.until, then + ", when the freeze ends."}, kToUnfreeze);
    case Rule::Panic:
      return advised({What::Repair, hold.until, then + ", unless more nodes fail."}, kCheckShared);
    default:
      return {What::Repair, hold.until, then + ": " + clause(hold.reason) + ".", key_of(hold.rule)};
  }
}

NextAct of_return(const State& state, const std::string& name) {
  const Plan plan = plan_for(state, name);
  if (!plan.traffic || plan.traffic->holds.empty())
    return {What::Return, state.now, "It is healthy, and gets traffic again now."};
  const Hold& hold = last_to_end(plan.traffic->holds);
  if (hold.until == kNever)
    return none("It is healthy, and stays out of traffic: " + clause(hold.reason) + ".", "",
                key_of(hold.rule));
  return {What::Return, hold.until,
          "It is healthy, and gets traffic again at " + time_of(state, hold.until) + "."};
}

NextAct of_planned_stop(const State& state, const NodeState& node) {
  const PlannedStop& stop = node.planned_stop;
  const std::string is = "It is " + planned_stop_in_words(node);
  if (auto idle = of_idle_start(state, node, stop.until)) return *std::move(idle);
  if (stop.until == kNever)
    return {.text = is + ", so Fettle leaves it alone. It gets traffic again once it is healthy."};
  return {What::Wait, stop.until,
          is + ". Unless it is healthy by " + time_of(state, stop.until) +
              ", that is a fault, and you get an alert.",
          stop.starting ? "start_period" : ""};
}

/// Users already suffer, and the node's host will confirm a hang when its limit is over. That limit
/// began before the host's newest opinion.
NextAct of_idle_work(const State& state, const ServiceSpec& service, const std::string& name) {
  constexpr Duration kConfirmedWithin = std::chrono::seconds(10);
  const NodeState& node = state.nodes.at(name);
  const ActivityReport activity = activity_of(state, node);
  const bool rests = activity.is == Activity::Idle || activity.is == Activity::Stopped;
  if (!rests || !activity.limit || reported_outage(state, service.name).empty()) return {};
  const auto opinion = node.opinions.find(spec_of(state, name)->host);
  if (opinion == node.opinions.end() || !node.proven || service.observes ||
      !can_restart(state, name) || freeze_hold(state, service.name))
    return {};
  const Time at = opinion->second.at + activity.limit->length + kConfirmedWithin;
  if (at <= state.now) return {};
  return {What::Wait, at,
          "Fettle restarts it by " + time_of(state, at) + ", unless it makes progress.",
          std::string(row_of(activity.limit->row).key), true};
}

NextAct of_fault(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (const std::string why = why_host_leaves_alone(state, name); !why.empty())
    return none("Without a leader, this host does not restart it: " + why + ".");
  if (is_stalled(node)) return of_stall(state, service, name);
  const bool down = node.verdict == Verdict::Down;
  if (service.observes && down)
    return none("The service is in observe mode, so Fettle repairs nothing.", "Repair it by hand.",
                "mode");
  if (const auto repair = next_repair(state, name); repair && !service.observes) {
    NextAct next = of_intent(state, name, *repair);
    if (next.what == What::Repair && repair->playbook.origin == Origin::Repair)
      next.restarts = true;
    return next;
  }
  if (state.level >= kGateOneStory && !down && node.cause == Outcome::NoProgress)
    return of_stall(state, service, name);
  if (!down && node.admin == Admin::InService) return {};
  if (may_be_of_version(state, name))
    return none("Its new version may be the cause, so Fettle leaves it to the rollout.",
                "See `fettle rollout`.");
  if (!down && service.restart_slow && is_slowness(node.cause)) {
    return none("It gets traffic again once it is healthy. No restart is due yet.");
  }
  if (!down)
    return none("Fettle restarts no degraded node. It gets traffic again once it is healthy.");
  if (const auto why = why_no_own_restart(state, name)) return without_restart(state, name, *why);
  if (node.owner == Owner::Person)
    return none("An operator has put it into traffic, so Fettle does not repair it.",
                "Repair it by hand.");
  return none("Its playbook has run, and does not run again for this fault.", "Read its log.",
              "limits");
}

}  // namespace next

std::string_view to_string(NextAct::What what) {
  switch (what) {
    case NextAct::What::Repair:
      return "repair";
    case NextAct::What::Wait:
      return "wait";
    case NextAct::What::Return:
      return "return";
    case NextAct::What::Operator:
      return "operator";
    case NextAct::What::Nothing:
      break;
  }
  return "nothing";
}

NextAct next_act(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (node.stop) return next::of_operator_stop(state, name);
  if (is_planned_stop(node))
    return next::with_usual_start(state, node, next::of_planned_stop(state, node));
  if (service == nullptr || kept_out_by_person(node)) return {};
  if (!node.incident)
    return is_bad(node.verdict) ? NextAct{} : next::of_idle_work(state, *service, name);
  if (is_bad(node.verdict) && node.cause == Outcome::Asleep) return {};
  const Incident& incident = state.incidents.at(*node.incident);
  if (const Run* asks = asking_run(state, incident)) return next::of_run(state, *asks);
  for (const Run& run : runs_at(state, name)) {
    if (!concerns(run, name) || is_builtin(run.origin)) continue;
    const bool works = std::ranges::any_of(
        run.steps, [](const StepProgress& step) { return repairs(step.means); });
    if (works) return next::with_usual_start(state, node, next::of_run(state, run));
  }
  if (is_bad(node.verdict))
    return next::with_usual_start(state, node, next::of_fault(state, *service, name));
  const bool returns = node.verdict == Verdict::Healthy && node.admin != Admin::InService &&
                       node.role == NodeRole::Active;
  return returns ? next::of_return(state, name) : NextAct{};
}

}  // namespace fettle::core
