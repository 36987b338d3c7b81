#include <algorithm>
#include <format>
#include <utility>

#include "core/health/agreement.h"
#include "core/health/diagnoses.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/observed.h"
#include "core/health/planned_stops.h"
#include "core/health/serving.h"
#include "core/health/starts.h"
#include "core/health/symptom.h"
#include "core/health/verdicts.h"
#include "core/paging/alert_text.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/situation/situation.h"
#include "core/repair/diversions.h"
#include "core/repair/menders.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/observe_mode.h"
#include "core/repair/refusals.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/stops/operator_stop.h"
#include "core/repair/weigh.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace node_situation {
namespace {

constexpr const char* kCheckLoad = "check its load and its log";
constexpr const char* kChecksAgain = "Fettle checks it again once it can.";

/// What both readers need of a node.
struct Subject {
  Subject(const State& whole, const std::string& node_name)
      : state(whole),
        name(node_name),
        node(whole.nodes.at(name)),
        spec(*spec_of(whole, name)),
        service(*find_service(whole.spec, node.service)),
        incident(node.incident && whole.incidents.contains(*node.incident)
                     ? &whole.incidents.at(*node.incident)
                     : nullptr) {}

  [[nodiscard]] bool is_in_crash_loop() const {
    return incident != nullptr && crash_loop(*incident);
  }
  [[nodiscard]] bool has_failed_start() const {
    return incident != nullptr && incident->diagnosis.source == Diagnosis::Source::StartLog;
  }
  [[nodiscard]] std::string time_of(Time at) const {
    return clock_time(wall_time_of(state, at), state.wall);
  }
  [[nodiscard]] std::string never_healthy() const {
    return "It has never been healthy at " + to_string(spec.address) + ".";
  }
  [[nodiscard]] std::string read_log() const {
    if (spec.unit.empty()) return "Read its log.";
    return "Its log: fettle logs " + name + (has_failed_start() ? " --previous" : "");
  }

  const State& state;
  const std::string& name;
  const NodeState& node;
  const NodeSpec& spec;
  const ServiceSpec& service;
  const Incident* incident;  // null: it has none
};

/// Reads a node with a bad verdict.
class FaultReader : Subject {
 public:
  using Subject::Subject;

  [[nodiscard]] Situation read() const {
    Situation found{.condition = condition(), .symptom = symptom(), .next = next_act(state, name)};
    if (node.cause == Outcome::Asleep) {
      found.next.text = "Fettle leaves it alone until it wakes.";
      if (service.engine == "vllm")
        found.next.advice = "To wake it, send it POST /wake_up, or POST /resume after a pause.";
      return found;
    }
    if (incident != nullptr) found.diagnosed = {incident};
    if (!node.proven) found.cause = never_healthy();
    if (is_in_crash_loop()) {
      found.cause = std::format("It has failed {} times in {}.", incident->falls,
                                in_words(state.now - incident->opened));
    }
    if (!kept_out_by_person(node)) add_task(found);
    if (needs_more_than_restart(node))
      found.next.advice = as_sentence(std::string(advice_on(node.fault.remedy)));
    if (is_left_to_operator(found.next)) found.search = "Find and correct the cause. " + read_log();
    return found;
  }

 private:
  [[nodiscard]] Condition condition() const {
    if (node.cause == Outcome::Asleep) return Condition::Asleep;
    const bool is_silent = is_stalled(node) || node.cause == Outcome::NoProgress;
    if (node.verdict != Verdict::Down) {
      if (is_silent) return Condition::Stalled;
      if (node.busy) return Condition::Busy;
      const bool is_slow = node.cause == Outcome::Slow || node.cause == Outcome::Crawls;
      return is_slow ? Condition::Slow : Condition::Degraded;
    }
    if (has_failed_start()) return Condition::DoesNotStart;
    if (is_in_crash_loop()) return condition_of_loop(*incident);
    if (is_loading(node)) return Condition::StartsAgain;
    return is_silent || is_hung(state, service, name) ? Condition::Frozen : Condition::Down;
  }

  /// Fettle's restart changes what the probes find, but not what the fault was.
  [[nodiscard]] std::string symptom() const {
    const Run* run = incident == nullptr ? nullptr : newest_repair(state, *incident);
    const bool restarts = run != nullptr && !is_over(run->state) && run->origin == Origin::Repair;
    return restarts && node.cause != incident->cause ? symptom_of(*incident)
                                                     : symptom_of(state, name);
  }

  void add_task(Situation& found) const {
    const bool asks = incident != nullptr && asking_run(state, *incident) != nullptr;
    if (found.next.what == NextAct::What::Operator && !asks && !next_repair(state, name)) {
      found.task = remedy();
      if (needs_more_than_restart(node)) found.next.text = "Fettle does not restart it.";
    } else if (found.next.text.empty()) {
      add_outlook_without_repair(found);
    }
    if (node.cause == Outcome::Differs) {
      found.task = std::format(
          "check the weights and the GPUs. If the model was changed on purpose, run `fettle accept "
          "{}`",
          name);
    }
    if (found.next.what == NextAct::What::Operator && !asks && !found.task.empty())
      found.next.advice.clear();
    const bool is_in_vain = incident != nullptr && mender_of(state, *incident) == Mender::Both;
    if (is_in_vain && found.task.empty() && cause_text(state, *incident).empty())
      found.task = "find the cause";
  }

  /// The task for a fault that a restart by hand would not end either. Empty: it may.
  [[nodiscard]] std::string remedy() const {
    if (std::string wrong = correction(); !wrong.empty()) return wrong;
    if (needs_more_than_restart(node)) return "";
    if (node.cause == Outcome::WrongModel) return advice_on_model(state, name);
    if (!node.proven) return "check that it is started, and that its address is right";
    return is_in_crash_loop() && spec.unit.empty()
               ? "read its log, since a restart alone does not help"
               : "";
  }

  /// What must be corrected in the playbook that has failed; empty: nothing.
  [[nodiscard]] std::string correction() const {
    const Run* run = incident == nullptr ? nullptr : repaired_in_vain(state, *incident);
    if (run == nullptr) return "";
    const auto& all = state.spec.playbooks;
    const auto playbook = std::ranges::find(all, run->playbook, &PlaybookSpec::name);
    return playbook == all.end() ? "" : correction_of(state, name, *playbook);
  }

  /// For a node that stays in traffic.
  void add_outlook_without_repair(Situation& found) const {
    found.task = node.cause == Outcome::WrongModel ? remedy() : kCheckLoad;
    if (may_be_slow()) {
      const SlowOutlook outlook = slow_restart_outlook(state, name);
      found.next.text = outlook.text;
      if (!outlook.is_left_to_operator) found.task.clear();
    } else if (standing_outage(state, node.service) != nullptr) {
      found.next.text = "No repair is due yet.";
    } else {
      const bool may_restart =
          !only_observes(state, node.service) && !why_no_own_restart(state, name);
      found.next.text = may_restart ? "No repair is due while it serves."
                                    : "Fettle does not repair a node that still serves.";
    }
  }

  /// Its fault is of a kind that `restart_slow` is for.
  [[nodiscard]] bool may_be_slow() const {
    const bool on_cpu =
        node.cause == Outcome::Warned && is_canary(node.cause_of) && !node.fault.text.empty();
    return on_cpu || node.cause == Outcome::Full || node.cause == Outcome::Slow ||
           node.cause == Outcome::Crawls;
  }

  [[nodiscard]] bool is_left_to_operator(const NextAct& next) const {
    return next.what == NextAct::What::Operator || has_failed_start() || is_in_crash_loop() ||
           (incident != nullptr && repaired_in_vain(state, *incident) != nullptr);
  }
};

/// Reads any node. What an operator has ordered comes before the verdict.
class NodeReader : Subject {
 public:
  using Subject::Subject;

  [[nodiscard]] Situation read() const {
    if (node.stop) {
      return {.condition = Condition::Stopped,
              .cause = "It is " + operator_stop_in_words(state, node) + ".",
              .next = next_act(state, name)};
    }
    if (node.work) return maintained(*node.work);
    if (is_restarting_in_place(state, name) ||
        (!node.incident && is_in_planned_restart(state, name) && !node.intended_stop)) {
      return {.condition = Condition::RestartsAsPlanned,
              .next = {.text = "It gets traffic again once it is healthy. You get an alert if its "
                               "start fails."}};
    }
    if (node.intended_stop && !node.incident) {
      return {.condition = Condition::Stopped,
              .cause = "A playbook has stopped it.",
              .next = {.text = "Nobody is alerted, unless its next start fails."}};
    }
    if (is_planned_stop(node)) return stopped_by_owner();
    if (kept_out_by_person(node)) return kept_out();
    if (node.verdict == Verdict::Unknown) return unchecked();
    if (!is_bad(node.verdict)) return healthy();
    if (node.proven || !is_starting(state, node) || has_failed_start())
      return FaultReader(state, name).read();
    return {.condition = Condition::NotUpYet,
            .symptom = symptom_of(state, name),
            .cause = never_healthy(),
            .next = {.text = "It may be starting, so Fettle waits until " +
                             time_of(node.start_until) + "."}};
  }

 private:
  [[nodiscard]] Situation maintained(const PlannedWork& work) const {
    Situation found{.condition = Condition::Paused,
                    .cause = as_statement(work.reason),
                    .next = {.text = "No automatic restart and no alert during maintenance."}};
    NextAct& next = found.next;
    if (service.traffic.kind.empty()) {
      found.condition = Condition::InMaintenance;
    } else if (node.admin == Admin::InService) {
      found.condition = Condition::AboutToPause;
      next.text = "It leaves traffic as soon as the limits allow that.";
    }
    if (work.until != kNever) {
      found.detail = " until " + time_of(work.until);
      next.text += " At " + time_of(work.until) + ", repairs and alerts resume.";
    }
    if (work.of_host) {
      const auto host = std::ranges::find_if(
          state.maintained, [&](const auto& one) { return one.second.nodes.contains(name); });
      if (host != state.maintained.end() && !host->second.ended)
        next.advice = "When the work is done: fettle restore --host " + host->first;
      return found;
    }
    if (!work.until_restored)
      next.text += " If you restart it, the maintenance ends once it responds.";
    next.advice = "When the work is done: fettle restore " + name;
    return found;
  }

  [[nodiscard]] Situation stopped_by_owner() const {
    const PlannedStop& stop = node.planned_stop;
    Situation found{.condition = stop.starting ? Condition::Starting : Condition::NotRunning,
                    .next = next_act(state, name)};
    if (stop.starting || stop.until != kNever) return found;
    found.condition = Condition::Stopped;
    found.next.advice = "Start it when you want it back.";
    return found;
  }

  [[nodiscard]] Situation kept_out() const {
    Situation found{.condition = Condition::KeptOut};
    if (is_bad(node.verdict)) found.symptom = symptom_of(state, name);
    if (const Rollout* rollout = kept_out_by_rollout(state, name)) {
      found.cause = "It has the new version of " + rollout->spec.name + ", which was worse.";
      found.next = {
          .text = "It stays out.",
          .advice = "To take that version back: fettle rollout abort " + rollout->spec.name};
    } else if (node.out_by.value != 0) {
      found.next.text = std::format("Run {} puts it back.", node.out_by.value);
    } else {
      found.cause = "An operator took it out.";
      found.next = {.text = node.out_until == kNever
                                ? "It stays out, and Fettle does not repair it."
                                : "It gets traffic again at " + time_of(node.out_until) + ".",
                    .advice = "To put it back: fettle restore " + name};
    }
    return found;
  }

  [[nodiscard]] Situation unchecked() const {
    if (!is_unobserved(state, node))
      return {.condition = Condition::Unchecked, .next = {.text = "Waiting for the first check."}};
    return {.condition = Condition::Uncheckable,
            .cause = as_statement(node.reason),
            .next = {.text = kChecksAgain},
            .task = "check its host"};
  }

  /// What Fettle would do about a fault.
  [[nodiscard]] std::string protection() const {
    if (service.observes) return "Fettle only observes: it alerts on a fault, and changes nothing.";
    if (!can_restart(state, name) || spec.unit.empty()) {
      return state.spec.playbooks.empty() ? "Fettle does not restart it if it fails."
                                          : "If it fails, only your playbooks can repair it.";
    }
    if (service.nodes.size() > 1) return "Fettle restarts it if it fails.";
    return std::format("Fettle restarts it if it fails. Requests {} meanwhile.",
                       service.traffic.kind == kGatewayKind ? "wait" : "fail");
  }

  /// Empty: none of the operator's playbooks runs at the node.
  [[nodiscard]] std::string running_playbook() const {
    for (const Run& run : runs_at(state, name)) {
      if (run.origin != Origin::File) continue;
      return std::format("The playbook `{}` has not ended yet: `fettle runs {}`.", run.playbook,
                         run.id.value);
    }
    return "";
  }

  [[nodiscard]] Situation healthy() const {
    if (is_stale(state, node))
      return {.condition = Condition::Stale, .next = {.text = kChecksAgain}};
    if (node.role == NodeRole::Standby)
      return {.condition = Condition::StandsBy, .next = {.text = protection()}};
    if (is_diverted(state, name)) {
      return {.condition = Condition::Diverted,
              .symptom = std::string(in_plain_words(state.diversions.at(name).cause)),
              .next = {.text = "It gets requests again once it works, or by `fettle restore " +
                               name + "`."}};
    }
    Situation found{.next = next_act(state, name)};
    if (node.admin != Admin::InService) {
      found.condition = Condition::AwaitsTraffic;
      found.cause = running_playbook();
      return found;
    }
    if (!gets_traffic(state, name)) {
      return {.condition = Condition::GetsNoTraffic,
              .cause = "The load balancer sends it nothing.",
              .task = "check the load balancer"};
    }
    if (found.next.text.empty()) found.next.text = protection();
    if (!is_in_crash_loop()) return found;
    found.condition = Condition::Relapses;
    found.detail = std::format(" {} times", incident->falls);
    found.diagnosed = {incident};
    found.search = read_log();
    return found;
  }
};

}  // namespace
}  // namespace node_situation

Situation situation_of_node(const State& state, const std::string& name) {
  return node_situation::NodeReader(state, name).read();
}

Situation situation_of_fault(const State& state, const std::string& name) {
  if (is_bad(state.nodes.at(name).verdict)) return node_situation::FaultReader(state, name).read();
  return {.next = next_act(state, name)};
}

Condition condition_of_loop(const Incident& incident) {
  return incident.crashes == incident.falls ? Condition::KeepsCrashing : Condition::KeepsFailing;
}

bool fails_users(const State& state, const std::string& name) {
  const Verdict verdict = state.nodes.at(name).verdict;
  if (verdict == Verdict::Degraded) return fails_users_in_traffic(state, name);
  return verdict == Verdict::Down && gets_traffic(state, name);
}

}  // namespace fettle::core
