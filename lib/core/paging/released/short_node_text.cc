// The sentences about an alert's one node, at levels 3 to 6. Frozen (short_text.h).
#include <algorithm>
#include <iterator>
#include <ranges>

#include "base/text.h"
#include "core/health/agreement.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/observed.h"
#include "core/health/serving.h"
#include "core/health/votes.h"
#include "core/model/unit_name.h"
#include "core/paging/cause_text.h"
#include "core/paging/node_text.h"
#include "core/paging/released/short_text.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/observe_mode.h"
#include "core/repair/refusals.h"
#include "core/repair/slow_restart.h"
#include "core/repair/standby.h"
#include "core/repair/weigh.h"
#include "core/state/time_words.h"
#include "core/state/wording.h"

namespace fettle::core::released {
namespace node_text {
namespace {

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
std::string cause_of(const State& state, const NodeState& node) {
  if (!node.fault.text.empty()) return node.fault.text;
  if (is_convicted(node)) {
    return node.convicted == Conviction::Stalled
               ? reworded(state, "users' requests stand still there", "users' requests stall there")
               : "users' requests fail there";
  }
  if (node.cause == Outcome::Asleep) return "its engine sleeps";
  const bool whole = is_death(node.cause) || node.cause == Outcome::Timeout;
  const std::string probe = failed_probe(node);
  return (whole ? "" : "it ") + std::string(in_plain_words(node.cause, state.level)) +
         (probe.empty() ? "" : " (probe `" + probe + "`)");
}

/// The same, unless the node is dead only because Fettle is restarting it for an earlier fault.
std::string first_cause_of(const State& state, const Incident& incident) {
  const NodeState& node = state.nodes.at(incident.node);
  const Run* run = newest_repair(state, incident);
  const bool restarting = run != nullptr && !is_over(run->state) && run->origin == Origin::Repair;
  if (restarting && state.level >= kGateOneStory && node.cause != incident.cause)
    return incident.reason;
  const bool follows = restarting && is_death(node.cause) && !is_death(incident.cause);
  return follows ? incident.reason : cause_of(state, node);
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
  // Earlier levels do not count crashes, and know the newest cause only.
  const auto died = [](const Vote& vote) { return is_death(vote.outcome); };
  const bool crashes = state.level >= kGateShortAlerts ? incident.crashes == incident.falls
                                                       : std::ranges::any_of(incident.votes, died);
  return incident.node + (crashes ? " keeps crashing: " : " keeps failing: ") +
         std::to_string(incident.falls) + " times in " + in_words(state.now - incident.opened) +
         (bad ? ". This time: " + first_cause_of(state, incident) + "." : ".");
}

/// `chat-a is down and out of traffic: connection refused.`
std::string state_sentence(const State& state, const std::string& name, const NodeState& node,
                           bool outage) {
  const bool traffic = gets_traffic(state, name);
  std::string out = traffic || outage ? "" : " and out of traffic";
  if (!outage && fails_users(state, name)) out = " and STILL GETS TRAFFIC";
  if (node.verdict == Verdict::Down) {
    if (outage &&
        state.incidents.at(node.incident.value()).diagnosis.source == Diagnosis::Source::StartLog)
      return name + " does not start.";
    return name + " is down" + out + ": " +
           as_sentence(first_cause_of(state, state.incidents.at(node.incident.value())));
  }
  if (is_stalled(node)) {
    return name + " is stalled" + out + ": it hangs, or writes a long response.";
  }
  if (node.busy)
    return name + reworded(state, " is busy: its probes time out, but it answers requests.",
                           " is busy: its probes time out, but it responds to requests.");
  if (node.verdict == Verdict::Degraded) {
    return name + " is degraded" + out + ": " + as_sentence(cause_of(state, node));
  }
  if (node.verdict == Verdict::Unknown) return name + " has no verdict yet.";
  return name + (traffic ? reworded(state, " answers again.", " responds again.")
                         : reworded(state, " answers again, but gets no traffic yet.",
                                    " responds again, but gets no traffic yet."));
}

/// The name that `journalctl -u` or `docker logs` needs, and the host to run it on.
std::string place_sentence(const NodeSpec& spec) {
  const std::string host = spec.host.empty() ? "" : " on " + spec.host;
  if (unit_kind(spec.unit) == UnitKind::Up) return spec.name + " runs under `fettle up`.";
  if (spec.unit.empty() || unit_kind(spec.unit) == UnitKind::Command)
    return spec.name + " runs at " + to_string(spec.address) + host + ".";
  const std::string parts =
      spec.parts.size() < 2 ? "" : ", the first of " + std::to_string(spec.parts.size()) + " parts";
  return spec.name + " runs as " + unit_in_words(spec.unit) + host + parts + ".";
}

std::string failed_repair(const State& state, const Incident& incident) {
  const Run* run = repaired_in_vain(state, incident);
  if (run == nullptr) return "";
  if (run->origin != Origin::File && incident.diagnosis.source == Diagnosis::Source::StartLog)
    return "";
  if (run->origin != Origin::File) return as_sentence("The restart failed: " + run->reason);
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
bool may_be_slow(const State& state, const NodeState& node) {
  const bool on_cpu =
      node.cause == Outcome::Warned && is_canary(node.cause_of) && !node.fault.text.empty();
  return state.level >= kGateRestartInPlace &&
         (on_cpu || node.cause == Outcome::Full || node.cause == Outcome::Slow ||
          node.cause == Outcome::Crawls);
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
  } else if (next.text.empty() && may_be_slow(state, node)) {
    advice = slow_restart_outlook(state, incident.node);
  } else if (next.text.empty() && node.cause != Outcome::Asleep) {
    const bool may_restart = state.level >= kGateOneStory && !only_observes(state, node.service) &&
                             !why_no_own_restart(state, incident.node);
    advice = std::string(may_restart ? "Fettle restarts it if it goes down or hangs."
                                     : "Fettle does not repair a node that still serves.") +
             " To do: check its load and its log.";
  }
  if (mender_of(state, incident) == Mender::Both) {
    return {{Needed, next.text},
            {Needed, advice.empty() && cause_text(state, incident).empty() ? "To do: read its log."
                                                                           : advice},
            {Needed, "Restarts go on until you set `keep_trying: false`."}};
  }
  if (stuck && (!advice.empty() || needs_more_than_restart(node))) return {{Needed, advice}};
  const bool paused = asks != nullptr && asks->awaits != Awaits::Approval;
  const bool keyed = !next.key.empty() && !next.text.contains("`" + next.key + "`");
  return {{Needed, next.text},
          {Useful, paused ? as_sentence("Why it paused: " + asks->reason) : ""},
          {Extra, keyed ? "The key `" + next.key + "` changes that." : ""},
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

std::vector<AlertPart> short_fault_parts(const State& state, const Incident& incident,
                                         bool outage) {
  using namespace node_text;
  const std::string& name = incident.node;
  const NodeState& node = state.nodes.at(name);
  const bool hurts = !outage && fails_users(state, name);
  const bool loop = crash_loop(incident) && !needs_more_than_restart(node);
  std::vector<AlertPart> parts{{Needed, loop ? loop_sentence(state, incident, node)
                                             : state_sentence(state, name, node, outage)}};
  parts.push_back({Cause, cause_text(state, incident)});
  if (hurts && loop) parts.push_back({Needed, "It STILL GETS TRAFFIC."});
  if (needs_more_than_restart(node)) {
    parts.push_back({Needed, std::string(advice_on(node.fault.remedy)) + "."});
  }
  const NodeSpec* spec = spec_of(state, name);
  if (!node.proven && is_bad(node.verdict) && spec != nullptr) {
    parts.push_back({Useful, "It has never been healthy at " + to_string(spec->address) + "."});
  } else if (hurts) {
    const std::string why = node_text::why_in_traffic(state, incident);
    parts.push_back({Useful, as_sentence("It was not taken out: " + why)});
  }
  return parts;
}

std::vector<AlertPart> short_next_parts(const State& state, const Incident& incident, bool alone) {
  using namespace node_text;
  const NodeSpec* spec = spec_of(state, incident.node);
  if (spec == nullptr) return {};
  const NodeState& node = state.nodes.at(incident.node);
  const NextAct next = next_act(state, incident.node);
  std::vector<AlertPart> parts{
      {Useful, is_replaced(state, *spec, node) ? "A standby has taken over." : ""},
      {Useful, failed_repair(state, incident)},
      {Useful, observed_sentence(state, incident)},
      {Needed, place_sentence(*spec)}};
  std::ranges::move(act_parts(state, incident, *spec, next), std::back_inserter(parts));
  parts.push_back({Extra, outlook(state, incident, next, alone)});
  return parts;
}

}  // namespace fettle::core::released
