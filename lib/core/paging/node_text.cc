#include "core/paging/node_text.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "base/text.h"
#include "core/health/agreement.h"
#include "core/health/diagnoses.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/observed.h"
#include "core/health/part_reports.h"
#include "core/health/serving.h"
#include "core/health/votes.h"
#include "core/model/unit_name.h"
#include "core/paging/cause_text.h"
#include "core/paging/user_text.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/runner_repair.h"
#include "core/repair/observe_mode.h"
#include "core/repair/refusals.h"
#include "core/repair/slow_restart.h"
#include "core/repair/standby.h"
#include "core/repair/weigh.h"
#include "core/state/in_place.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace node_text {
namespace {

/// Most requests of its service fail, whatever its own verdict says.
bool has_outage(const State& state, const NodeState& node) {
  return standing_outage(state, node.service) != nullptr;
}

using enum AlertPart::Rank;

/// The probe that led to the verdict; empty if no observer names it any more.
std::string failed_probe(const NodeState& node) {
  for (const auto& [observer, held] : node.opinions) {
    const ClassOpinion* said = find_answer(held, node.cause_of);
    if (said != nullptr && is_bad(said->grade) && said->outcome == node.cause) return said->probe;
  }
  return "";
}

/// A clause that can follow a colon: `connection refused`, `it answers slowly`.
std::string cause_of(const NodeState& node) {
  if (!node.fault.text.empty()) return node.fault.text;
  if (is_convicted(node)) {
    return node.convicted == Conviction::Stalled ? "users' requests stall there"
                                                 : "users' requests fail there";
  }
  if (node.cause == Outcome::Asleep) return "its engine sleeps";
  const bool whole = is_death(node.cause) || node.cause == Outcome::Timeout;
  const std::string probe = failed_probe(node);
  return (whole ? "" : "it ") + std::string(in_plain_words(node.cause)) +
         (probe.empty() ? "" : " (probe `" + probe + "`)");
}

/// The same, unless the node is dead only because Fettle is restarting it for an earlier fault.
std::string first_cause_of(const State& state, const Incident& incident) {
  const NodeState& node = state.nodes.at(incident.node);
  const Run* run = newest_repair(state, incident);
  const bool restarting = run != nullptr && !is_over(run->state) && run->origin == Origin::Repair;
  if (restarting && node.cause != incident.cause) return without_observers(incident.reason);
  const bool follows = restarting && is_death(node.cause) && !is_death(incident.cause);
  return follows ? without_observers(incident.reason) : cause_of(node);
}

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
std::string loop_sentence(const State& state, const Incident& incident, const NodeState& node) {
  const bool bad = is_bad(node.verdict);
  const bool crashes = incident.crashes == incident.falls;
  return (is_only_node(state, incident.node) ? "It" : incident.node) +
         (crashes ? " keeps crashing: " : " keeps failing: ") + std::to_string(incident.falls) +
         " times in " + in_words(state.now - incident.opened) +
         (bad ? ". This time: " + first_cause_of(state, incident) + "." : ".");
}

/// The sentence before it has named the service, and said that it does not serve.
std::string only_fault_sentence(const State& state, const Incident& incident) {
  const std::string clause = first_cause_of(state, incident);
  if (incident.cause == Outcome::NoProgress && !clause.starts_with("it "))
    return as_sentence("It hangs: " + clause);
  const bool is_whole = clause.starts_with("it ") || clause.starts_with("its ");
  return is_whole ? as_statement(clause) : as_sentence("It has failed: " + clause);
}

/// `chat-a is down and out of traffic: connection refused.`
std::string state_sentence(const State& state, const Incident& incident, const NodeState& node,
                           bool outage) {
  const bool is_only = is_only_node(state, incident.node);
  const std::string name = is_only ? "It" : incident.node;
  const bool traffic = gets_traffic(state, incident.node);
  std::string out = traffic || outage ? "" : " and out of traffic";
  if (!outage && !is_only && fails_users(state, incident.node)) out = " and STILL GETS TRAFFIC";
  if (node.verdict == Verdict::Down) {
    if (outage && incident.diagnosis.source == Diagnosis::Source::StartLog)
      return name + " does not start.";
    if (is_only) return only_fault_sentence(state, incident);
    return name + " is down" + out + ": " + as_sentence(first_cause_of(state, incident));
  }
  if (is_stalled(node)) {
    return name + " is stalled" + out + ": it hangs, or writes a long response.";
  }
  if (node.busy && is_only && has_outage(state, node)) return "Its probes time out.";
  if (node.busy) return name + " is busy: its probes time out, but it responds to requests.";
  if (node.verdict == Verdict::Degraded) {
    return name + " is degraded" + out + ": " + as_sentence(cause_of(node));
  }
  if (node.verdict == Verdict::Unknown) return name + " has no verdict yet.";
  return name + (traffic ? " responds again." : " responds again, but gets no traffic yet.");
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

/// What must be corrected in the playbook that has failed; empty: nothing.
std::string correction(const State& state, const Incident& incident) {
  const Run* run = repaired_in_vain(state, incident);
  if (run == nullptr) return "";
  const auto& all = state.spec.playbooks;
  const auto playbook = std::ranges::find(all, run->playbook, &PlaybookSpec::name);
  return playbook == all.end() ? "" : correction_of(state, incident.node, *playbook);
}

/// For a fault that no repair will come for, if a restart by hand would not end it either.
std::string remedy(const State& state, const Incident& incident, const NodeSpec& spec) {
  const NodeState& node = state.nodes.at(incident.node);
  if (const std::string wrong = correction(state, incident); !wrong.empty()) {
    return "To do: " + wrong + ".";
  }
  if (needs_more_than_restart(node)) return "";
  if (node.cause == Outcome::WrongModel) {
    return "To do: " + advice_on_model(state, incident.node) + ".";
  }
  if (!node.proven) return "To do: check that it is started, and that its address is right.";
  const bool loop = crash_loop(incident) && spec.unit.empty();
  return loop ? "To do: read its log, since a restart alone does not help." : "";
}

/// Its fault is of a kind that `restart_slow` is for.
bool may_be_slow(const NodeState& node) {
  const bool on_cpu =
      node.cause == Outcome::Warned && is_canary(node.cause_of) && !node.fault.text.empty();
  return on_cpu || node.cause == Outcome::Full || node.cause == Outcome::Slow ||
         node.cause == Outcome::Crawls;
}

/// The next act, and what the kind of fault adds to it or says in its place.
std::vector<AlertPart> act_parts(const State& state, const Incident& incident, const NodeSpec& spec,
                                 const NextAct& next) {
  const NodeState& node = state.nodes.at(incident.node);
  if (!is_bad(node.verdict) || kept_out_by_person(node)) return {{Needed, next.text}};
  const Run* asks = asking_run(state, incident);
  const bool stuck =
      next.what == NextAct::What::Operator && asks == nullptr && !next_repair(state, incident.node);
  std::string advice = stuck ? remedy(state, incident, spec) : "";
  if (node.cause == Outcome::Differs) {
    advice =
        "To do: check the weights and the GPUs. If the model was changed on purpose, run "
        "`fettle accept " +
        incident.node + "`.";
  } else if (next.text.empty() && node.cause == Outcome::WrongModel) {
    advice = remedy(state, incident, spec);
  } else if (next.text.empty() && may_be_slow(node)) {
    advice = slow_restart_outlook(state, incident.node);
  } else if (next.text.empty() && node.cause != Outcome::Asleep && has_outage(state, node)) {
    advice = "No repair is due yet. To do: check its load and its log.";
  } else if (next.text.empty() && node.cause != Outcome::Asleep) {
    const bool may_restart =
        !only_observes(state, node.service) && !why_no_own_restart(state, incident.node);
    advice = std::string(may_restart ? "No repair is due while it serves."
                                     : "Fettle does not repair a node that still serves.") +
             " To do: check its load and its log.";
  }
  if (mender_of(state, incident) == Mender::Both) {
    return {
        {Needed, next.text},
        {Needed,
         advice.empty() && cause_text(state, incident).empty() ? "To do: find the cause." : advice},
        {Extra, "Restarts go on until you set `keep_trying: false`."}};
  }
  if (stuck && (!advice.empty() || needs_more_than_restart(node))) return {{Needed, advice}};
  const bool paused = asks != nullptr && asks->awaits != Awaits::Approval;
  const bool keyed = !next.key.empty() && !next.text.contains("`" + next.key + "`");
  return {{Needed, next.text},
          {Useful, paused ? as_sentence("Why it paused: " + asks->reason) : ""},
          {Extra, keyed ? "Related setting: `" + next.key + "`." : ""},
          {Needed, advice}};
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

bool fails_users(const State& state, const std::string& name) {
  const Verdict verdict = state.nodes.at(name).verdict;
  if (verdict == Verdict::Degraded) return fails_users_in_traffic(state, name);
  return verdict == Verdict::Down && gets_traffic(state, name);
}

std::vector<AlertPart> fault_parts(const State& state, const Incident& incident, bool outage) {
  using namespace node_text;
  const std::string& name = incident.node;
  const NodeState& node = state.nodes.at(name);
  const bool hurts = !outage && fails_users(state, name) && !is_only_node(state, name);
  const bool loop = crash_loop(incident) && !needs_more_than_restart(node);
  std::vector<AlertPart> parts{{Needed, loop ? loop_sentence(state, incident, node)
                                             : state_sentence(state, incident, node, outage)}};
  parts.push_back({Cause, cause_text(state, incident)});
  if (hurts && loop) parts.push_back({Needed, "It STILL GETS TRAFFIC."});
  if (needs_more_than_restart(node)) {
    parts.push_back({Needed, std::string(advice_on(node.fault.remedy)) + "."});
  }
  const NodeSpec* spec = spec_of(state, name);
  if (!node.proven && is_bad(node.verdict) && spec != nullptr) {
    parts.push_back({Useful, "It has never been healthy at " + to_string(spec->address) + "."});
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
  const NextAct next = next_act(state, incident.node);
  std::vector<AlertPart> parts{
      {Useful, is_replaced(state, *spec, node) ? "A standby has taken over." : ""},
      {Useful, failed_repair(state, incident)},
      {Useful, observed_sentence(state, incident)}};
  std::ranges::move(act_parts(state, incident, *spec, next), std::back_inserter(parts));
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
