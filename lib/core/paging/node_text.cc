#include "core/paging/node_text.h"

#include <algorithm>
#include <array>
#include <format>
#include <iterator>
#include <ranges>

#include "base/text.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/observed.h"
#include "core/health/part_reports.h"
#include "core/health/serving.h"
#include "core/model/unit_name.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/situation/narrator.h"
#include "core/paging/user_text.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/observe_mode.h"
#include "core/repair/standby.h"
#include "core/state/in_place.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace node_text {
namespace {

using enum AlertPart::Rank;

/// What the newest run that moves traffic has met; empty: nothing.
std::string failed_isolation(const State& state, const Incident& incident) {
  for (const RunId id : std::views::reverse(incident.runs)) {
    const auto found = state.runs.find(id);
    if (found == state.runs.end()) continue;
    const Run& run = found->second;
    // The built-in restart moves no traffic.
    if (run.mode == Mode::Observe || run.origin == Origin::Repair) continue;
    if (!is_over(run.state)) return "Fettle is still trying";
    return has_failed(run.state) ? run.reason : "";
  }
  return "";
}

std::string why_in_traffic(const State& state, const Incident& incident) {
  const ServiceSpec* service = find_service(state.spec, incident.service);
  if (service == nullptr || service->traffic.kind.empty()) {
    return "Fettle does not steer this service's traffic";
  }
  if (service->observes) return incident.service + " is in observe mode";
  for (const FreezeState& freeze : state.freezes) {
    if (!freeze.service.empty() && freeze.service != incident.service) continue;
    return "Fettle is frozen until " + clock_time(freeze.wall_until, state.wall) + " by " +
           freeze.by;
  }
  if (std::string failed = failed_isolation(state, incident); !failed.empty()) return failed;
  if (incident.blocked_by.empty()) return "no playbook does that";
  const std::string& hold = incident.blocked_by.front();  // `RULE: REASON`
  const std::size_t colon = hold.find(": ");
  return colon == std::string::npos ? hold : hold.substr(colon + 2);
}

/// `chat-a keeps crashing: 3 times in 4 minutes.`
std::string loop_sentence(const State& state, const Incident& incident, const Situation& found) {
  return std::format(
      "{} {}: {} times in {}.{}", is_only_node(state, incident.node) ? "It" : incident.node,
      in_short(condition_of_loop(incident)), incident.falls, in_words(state.now - incident.opened),
      found.symptom.empty() ? "" : " This time: " + found.symptom + ".");
}

/// `chat-a is down and out of traffic: connection refused.`
std::string state_sentence(const State& state, const Incident& incident, const Situation& found,
                           bool outage) {
  const bool is_only = is_only_node(state, incident.node);
  const std::string name = is_only ? "It" : incident.node;
  const bool traffic = gets_traffic(state, incident.node);
  const Verdict verdict = state.nodes.at(incident.node).verdict;
  if (verdict == Verdict::Unknown) return name + " has no verdict yet.";
  if (!is_bad(verdict))
    return name + (traffic ? " responds again." : " responds again, but gets no traffic yet.");
  if (outage && found.condition == Condition::DoesNotStart) return name + " does not start.";
  // The sentence before has said that the service of an only node does not serve.
  if (is_only && verdict == Verdict::Down) {
    return incident.cause == Outcome::NoProgress ? as_sentence("It hangs: " + found.symptom)
                                                 : as_statement(found.symptom);
  }
  if (is_only && outage && found.condition == Condition::Busy) return "Its probes time out.";
  std::string out = traffic || outage ? "" : " and out of traffic";
  if (!outage && !is_only && fails_users(state, incident.node)) out = " and STILL GETS TRAFFIC";
  const Condition condition = verdict == Verdict::Down ? Condition::Down : found.condition;
  return as_sentence(name + " " + in_short(condition) + out + ": " + found.symptom);
}

/// `fettle logs` can read it.
bool has_log(const NodeSpec& spec) {
  return !spec.unit.empty() && unit_kind(spec.unit) != UnitKind::ByCommand;
}

/// The name that an operator needs for a repair by hand.
std::string unit_sentence(const NodeSpec& spec) {
  if (unit_kind(spec.unit) == UnitKind::Up) return "";
  const std::string parts =
      spec.parts.size() < 2 ? "" : ", the first of " + std::to_string(spec.parts.size()) + " parts";
  return "It runs as " + unit_in_words(spec.unit) + parts + ".";
}

/// By the time that an operator reads the alert, a new process has followed the one that failed.
bool is_in_previous_log(const State& state, const Incident& incident, const NextAct& next) {
  const Run* run = newest_repair(state, incident);
  if (run != nullptr && !is_over(run->state) && run->origin == Origin::Repair)
    return next.what != NextAct::What::Operator && !ends_only_runner(state, *run);
  return (next.restarts && next.at <= state.now) || keeps_trying(state, incident) ||
         (crash_loop(incident) && state.nodes.at(incident.node).verdict == Verdict::Healthy);
}

std::string failed_repair(const State& state, const Incident& incident) {
  const Run* run = repaired_in_vain(state, incident);
  if (run == nullptr) return "";
  if (run->origin != Origin::File && incident.diagnosis.source == Diagnosis::Source::StartLog)
    return "";
  if (run->origin != Origin::File) {
    const bool has_waited = std::ranges::any_of(run->steps, [](const StepProgress& step) {
      return step.means.does == Does::AwaitHealth && step.state == StepState::Failed;
    });
    // Its reason then only repeats the fault.
    if (has_waited) return keeps_trying(state, incident) ? "" : "The restart did not help.";
    const std::string host = spec_of(state, incident.node)->host + ": ";
    return as_sentence("The restart failed: " +
                       run->reason.substr(run->reason.starts_with(host) ? host.size() : 0));
  }
  return as_sentence("The playbook `" + run->playbook + "` failed: " + run->reason);
}

/// The next act and the task.
std::vector<AlertPart> act_parts(const State& state, const Incident& incident,
                                 const Situation& found) {
  const NodeState& node = state.nodes.at(incident.node);
  const NextAct& next = found.next;
  const std::string task = task_sentence(found);
  if (!is_bad(node.verdict) || kept_out_by_person(node)) return {{Needed, next.in_full()}};
  if (mender_of(state, incident) == Mender::Both) {
    return {{Needed, next.in_full()},
            {Needed, task},
            {Extra, "Restarts go on until you set `keep_trying: false`."}};
  }
  const Run* asks = asking_run(state, incident);
  // The task says more than that no act will come.
  if (next.what == NextAct::What::Operator && asks == nullptr && !task.empty())
    return {{Needed, task}};
  // The reasons for these keys name them.
  constexpr std::array<std::string_view, 5> kNamed{"", "address", "allow", "builtin", "unit"};
  const bool is_named = std::ranges::contains(kNamed, next.key);
  const bool paused = asks != nullptr && asks->awaits != Awaits::Approval;
  return {{Needed, next.in_full()},
          {Useful, paused ? as_sentence("Why it paused: " + asks->reason) : ""},
          {Extra, is_named ? "" : "Related setting: `" + next.key + "`."},
          {Needed, task}};
}

std::string observed_sentence(const State& state, const Incident& incident) {
  if (!only_observes(state, incident.service) || incident.observed.empty()) return "";
  return "With `mode: enforce`, " + incident.node + " would have been " +
         joined(would_have_been(incident), " and ") + ".";
}

bool is_replaced(const State& state, const NodeSpec& spec, const NodeState& node) {
  const bool swapped = spec.role == NodeRole::Active && node.role == NodeRole::Standby;
  return is_bad(node.verdict) && (swapped || stands_in_for(state, spec.name).has_value());
}

/// When the next alert comes.
std::string outlook(const State& state, const Incident& incident, const NextAct& next, bool alone) {
  const Mender mender = mender_of(state, incident);
  if (mender == Mender::Person && crash_loop(incident)) {
    return "This alert resolves once it has served for " + in_words(kCalm) + ".";
  }
  const bool repairs = mender == Mender::Fettle && next.what != NextAct::What::Operator &&
                       is_bad(state.nodes.at(incident.node).verdict) &&
                       !waits_for_calm(state, incident);
  if (!repairs) return "";
  const bool is_held =
      next.what == NextAct::What::Wait && !why_not_restart(state, incident.node).empty();
  return alone && !is_held && cause_text(state, incident).empty()
             ? "Nothing to do now: you get another alert if the repair fails."
             : "You get another alert if the repair fails.";
}

}  // namespace
}  // namespace node_text

std::vector<AlertPart> fault_parts(const State& state, const Incident& incident, bool outage,
                                   AdviceIs advice) {
  using namespace node_text;
  const std::string& name = incident.node;
  const NodeState& node = state.nodes.at(name);
  const Situation found = situation_of_fault(state, name);
  const bool hurts = !outage && fails_users(state, name) && !is_only_node(state, name);
  const bool loop = crash_loop(incident) && !needs_more_than_restart(node);
  std::vector<AlertPart> parts{{Needed, loop ? loop_sentence(state, incident, found)
                                             : state_sentence(state, incident, found, outage)}};
  parts.push_back({Cause, cause_text(state, incident, advice)});
  if (hurts && loop) parts.push_back({Needed, "It STILL GETS TRAFFIC."});
  if (!node.proven && !loop) {
    parts.push_back({Useful, found.cause});
  } else if (hurts) {
    const std::string why = why_in_traffic(state, incident);
    parts.push_back({Useful, as_sentence("It was not taken out: " + why)});
  }
  return parts;
}

std::vector<AlertPart> next_parts(const State& state, const Incident& incident, bool alone) {
  using namespace node_text;
  const NodeSpec* spec = spec_of(state, incident.node);
  if (spec == nullptr) return {};
  const NodeState& node = state.nodes.at(incident.node);
  const Situation found = situation_of_fault(state, incident.node);
  const NextAct& next = found.next;
  std::vector<AlertPart> parts{
      {Useful, is_replaced(state, *spec, node) ? "A standby has taken over." : ""},
      {Useful, failed_repair(state, incident)},
      {Useful, observed_sentence(state, incident)}};
  std::ranges::move(act_parts(state, incident, found), std::back_inserter(parts));
  parts.push_back({Extra, outlook(state, incident, next, alone)});
  if (next.what == NextAct::What::Operator && has_log(*spec) && !has_several_parts(state, *spec))
    parts.push_back({Useful, unit_sentence(*spec)});
  parts.push_back({Needed, log_sentence(state, *spec, is_in_previous_log(state, incident, next))});
  return parts;
}

std::string log_sentence(const State& state, const NodeSpec& spec, bool previous) {
  using namespace node_text;
  const bool is_only = is_only_node(state, spec.name);
  const std::string name = is_only ? "It" : spec.name;
  const std::string command = "`fettle logs " + spec.name + (previous ? " --previous`" : "`");
  if (has_several_parts(state, spec)) {
    const PartSpec* failed = failed_part(state, spec);
    if (failed != nullptr && state.lost.contains(failed->host)) return "";
    if (failed != nullptr)
      return "The log of " + part_in_words(*failed) + ": " + command + " there.";
    const std::vector<PartSpec> parts = head_first(spec);
    const std::string others = parts.size() == 2 ? part_in_words(parts.back())
                                                 : std::to_string(parts.size() - 1) + " more parts";
    return name + " runs as " + part_in_words(parts.front()) + " and " + others + ".";
  }
  const std::string host = spec.host.empty() ? "" : " on " + spec.host;
  if (!has_log(spec)) return name + " runs at " + to_string(spec.address) + host + ".";
  return "The log" + host + ": " + command + ".";
}

std::string ending_sentence(const State& state, const Incident& incident) {
  const std::string& node = incident.node;
  const bool is_renamed = is_only_node(state, node) && incident.ended.starts_with(node + " ");
  return as_sentence(is_renamed ? incident.service + incident.ended.substr(node.size())
                                : incident.ended);
}

}  // namespace fettle::core
