#include <algorithm>
#include <array>
#include <utility>

#include "api/views/summary.h"
#include "base/text.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/observed.h"
#include "core/health/planned_stops.h"
#include "core/health/serving.h"
#include "core/health/starts.h"
#include "core/health/verdicts.h"
#include "core/paging/alert_text.h"
#include "core/paging/cause_text.h"
#include "core/repair/diversions.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/stops/operator_stop.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/time_words.h"

namespace fettle::api {
namespace {

/// Adds a text of the core, whose last sentences may address the operator.
void add_outlook(const std::string& text, NodeSummary& summary) {
  constexpr std::array kRequests{"Check ", "Correct ",     "End ",     "If that lasts",
                                 "Read ",  "Repair ",      "Restart ", "Run ",
                                 "See ",   "Then restart", "To "};
  std::size_t at = text.size();
  for (const char* start : kRequests) at = std::min(at, text.find(std::string(". ") + start));
  add_sentence(summary.next, text.substr(0, at + 1));
  if (at == text.size()) return;
  std::string request = text.substr(at + 2);
  constexpr std::string_view kLabel = "To do: ";
  if (request.starts_with(kLabel)) request = core::as_statement(request.substr(kLabel.size()));
  add_sentence(summary.to_do, request);
}

/// A verdict's reason without its votes and the node's address, which are details.
std::string plain_reason(std::string reason, const core::NodeSpec& spec) {
  for (std::size_t at = reason.find(" ("); at != std::string::npos;
       at = reason.find(" (", at + 1)) {
    const std::string inside = reason.substr(at + 2, reason.find(')', at) - at - 2);
    if (inside.ends_with(" observers") || inside.starts_with("seen from ") ||
        inside.starts_with("reported by ")) {
      reason.erase(at, inside.size() + 3);
      break;
    }
  }
  reason.resize(std::min(reason.size(), reason.find("; now: ")));
  const std::string address = " at " + to_string(spec.address);
  if (const auto at = reason.find(address); at != std::string::npos && !reason.starts_with("never"))
    reason.erase(at, address.size());
  for (const std::string_view label : {"stalled: ", "busy: "}) {
    if (reason.starts_with(label)) reason.erase(0, label.size());
  }
  // These clauses have the node as their subject.
  constexpr std::array kVerbs{"responds", "gives ", "serves ", "takes ",   "writes ",
                              "is ",      "has ",   "does ",   "computes "};
  const auto begins = [&](const char* verb) { return reason.starts_with(verb); };
  return core::as_statement(std::ranges::any_of(kVerbs, begins) ? "it " + reason : reason);
}

class NodeReader {
 public:
  NodeReader(const core::State& state, const std::string& name)
      : state_(state),
        name_(name),
        node_(state.nodes.at(name)),
        spec_(*core::spec_of(state, name)),
        service_(*core::find_service(state.spec, node_.service)),
        next_(core::next_act(state, name)) {}

  [[nodiscard]] NodeSummary summary() const {
    if (node_.stop) return stopped();
    if (node_.work) return maintained(*node_.work);
    if (core::is_restarting_in_place(state_, name_) ||
        (!node_.incident && core::is_in_planned_restart(state_, name_) && !node_.intended_stop)) {
      return {Condition::Starting, "is restarting as planned", "",
              "It gets traffic again once it is healthy. You get an alert if its start fails."};
    }
    if (node_.intended_stop && !node_.incident) {
      return {Condition::Paused, "is stopped on purpose", "A playbook has stopped it.",
              "Nobody is alerted, unless its next start fails."};
    }
    if (core::is_planned_stop(node_)) return stopped_by_owner();
    if (core::kept_out_by_person(node_)) return kept_out();
    if (node_.verdict == core::Verdict::Unknown) return unchecked();
    return core::is_bad(node_.verdict) ? faulty() : healthy();
  }

 private:
  [[nodiscard]] std::string time_of(core::Time at) const {
    return core::clock_time(core::wall_time_of(state_, at), state_.wall);
  }
  [[nodiscard]] const core::Incident* incident() const {
    const bool is_kept = node_.incident && state_.incidents.contains(*node_.incident);
    return is_kept ? &state_.incidents.at(*node_.incident) : nullptr;
  }
  [[nodiscard]] NodeSummary with_next_act(NodeSummary summary) const {
    add_outlook(next_.text, summary);
    return summary;
  }

  [[nodiscard]] NodeSummary stopped() const {
    NodeSummary summary =
        with_next_act({Condition::Paused, "is stopped on purpose",
                       "It is " + core::operator_stop_in_words(state_, node_) + "."});
    if (summary.to_do.starts_with("To start")) summary.to_do.insert(0, "Nothing. ");
    return summary;
  }

  [[nodiscard]] NodeSummary maintained(const core::PlannedWork& work) const {
    NodeSummary summary{Condition::Paused, "is paused for maintenance",
                        core::as_statement(work.reason),
                        "No automatic restart and no alert during maintenance."};
    if (service_.traffic.kind.empty()) {
      summary.is = "is in maintenance";
    } else if (node_.admin == core::Admin::InService) {
      summary.is = "is about to pause for maintenance";
      summary.next = "It leaves traffic as soon as the limits allow that.";
    }
    if (work.until != core::kNever) {
      summary.is += " until " + time_of(work.until);
      summary.next += " At " + time_of(work.until) + ", repairs and alerts resume.";
    }
    if (work.of_host) {
      const auto host = std::ranges::find_if(
          state_.maintained, [&](const auto& one) { return one.second.nodes.contains(name_); });
      if (host != state_.maintained.end() && !host->second.ended)
        summary.to_do = "When the work is done: fettle restore --host " + host->first;
      return summary;
    }
    if (!work.until_restored)
      summary.next += " If you restart it, the maintenance ends once it responds.";
    summary.to_do = "When the work is done: fettle restore " + name_;
    return summary;
  }

  [[nodiscard]] NodeSummary stopped_by_owner() const {
    const core::PlannedStop& stop = node_.planned_stop;
    if (stop.starting) return with_next_act({Condition::Starting, "is starting"});
    if (stop.until != core::kNever) return with_next_act({Condition::Starting, "does not run yet"});
    NodeSummary summary = with_next_act({Condition::Paused, "is stopped on purpose"});
    summary.to_do = "Start it when you want it back.";
    return summary;
  }

  [[nodiscard]] NodeSummary kept_out() const {
    NodeSummary summary{Condition::Paused, "is out of traffic on purpose"};
    if (const core::Rollout* rollout = core::kept_out_by_rollout(state_, name_)) {
      summary.cause = "It has the new version of " + rollout->spec.name + ", which was worse.";
      summary.next = "It stays out.";
      summary.to_do = "To take that version back: fettle rollout abort " + rollout->spec.name;
    } else if (node_.out_by.value != 0) {
      summary.next = "Run " + std::to_string(node_.out_by.value) + " puts it back.";
    } else {
      summary.cause = "An operator took it out.";
      summary.next = node_.out_until == core::kNever
                         ? "It stays out, and Fettle does not repair it."
                         : "It gets traffic again at " + time_of(node_.out_until) + ".";
      summary.to_do = "To put it back: fettle restore " + name_;
    }
    if (core::is_bad(node_.verdict)) add_sentence(summary.cause, plain_reason(node_.reason, spec_));
    return summary;
  }

  [[nodiscard]] NodeSummary unchecked() const {
    if (node_.reason.empty() || node_.reason == core::kNoViewYet) {
      return {Condition::Unknown, "has not been checked yet", "", "Waiting for the first check."};
    }
    return {Condition::Unknown, "cannot be checked", core::as_statement(node_.reason),
            "Fettle checks it again once it can.", "Check its host."};
  }

  /// What Fettle would do about a fault.
  [[nodiscard]] std::string protection() const {
    if (service_.observes)
      return "Fettle only observes: it alerts on a fault, and changes nothing.";
    if (core::can_restart(state_, name_) && !spec_.unit.empty())
      return "Fettle restarts it if it fails.";
    return state_.spec.playbooks.empty() ? "Fettle does not restart it if it fails."
                                         : "If it fails, only your playbooks can repair it.";
  }

  /// Empty: none of the operator's playbooks runs at the node.
  [[nodiscard]] std::string running_playbook() const {
    for (const core::Run& run : core::runs_at(state_, name_)) {
      if (run.origin != core::Origin::File) continue;
      return "The playbook `" + run.playbook + "` has not ended yet: `fettle runs " +
             std::to_string(run.id.value) + "`.";
    }
    return "";
  }

  [[nodiscard]] NodeSummary healthy() const {
    if (core::is_stale(state_, node_)) {
      return {Condition::Unknown, "was healthy, and has no current check", "",
              "Fettle checks it again once it can."};
    }
    if (node_.role == core::NodeRole::Standby)
      return {Condition::Healthy, "is healthy, and stands by", "", protection()};
    if (core::is_diverted(state_, name_)) {
      return {Condition::Impaired, "gets no new requests for now",
              core::as_statement(std::string(in_plain_words(state_.diversions.at(name_).cause))),
              "It gets requests again once it works."};
    }
    if (node_.admin != core::Admin::InService) {
      return with_next_act(
          {Condition::Starting, "is healthy, and gets no traffic yet", running_playbook()});
    }
    if (!core::gets_traffic(state_, name_)) {
      return {Condition::Impaired, "is healthy, but gets no traffic",
              "The load balancer sends it nothing.", "", "Check the load balancer."};
    }
    NodeSummary summary = with_next_act({Condition::Healthy, "is healthy"});
    if (summary.next.empty()) summary.next = protection();
    if (const core::Incident* open = incident(); open != nullptr && core::crash_loop(*open)) {
      summary.condition = Condition::Impaired;
      summary.is = "responds again, but has failed " + std::to_string(open->falls) + " times";
      add_diagnosis(state_, *open, summary);
      if (summary.to_do.empty()) summary.to_do = read_log();
    }
    return summary;
  }

  [[nodiscard]] bool is_slow() const {
    return node_.cause == core::Outcome::Slow || node_.cause == core::Outcome::Crawls;
  }
  [[nodiscard]] bool is_silent() const {
    return core::is_stalled(node_) || node_.cause == core::Outcome::NoProgress;
  }
  [[nodiscard]] bool has_failed_start() const {
    return incident() != nullptr &&
           incident()->diagnosis.source == core::Diagnosis::Source::StartLog;
  }

  [[nodiscard]] std::string fault_in_words() const {
    const core::Incident* open = incident();
    if (node_.verdict != core::Verdict::Down) {
      if (is_silent()) return "seems frozen";
      return node_.busy ? "is busy" : is_slow() ? "is slow" : "is degraded";
    }
    if (has_failed_start()) return "is down, and does not start";
    if (open != nullptr && core::crash_loop(*open))
      return open->crashes == open->falls ? "is down, and keeps crashing"
                                          : "is down, and keeps failing";
    if (core::is_loading(node_)) return "is down, and is starting again";
    return is_silent() || core::is_hung(state_, service_, name_) ? "is frozen" : "is down";
  }

  [[nodiscard]] std::string read_log() const {
    if (spec_.unit.empty()) return "Read its log.";
    return "Its log: fettle logs " + name_ + (has_failed_start() ? " --previous" : "");
  }

  /// A restart changes the verdict's reason, but not what the fault was.
  [[nodiscard]] std::string symptom() const {
    const core::Incident* open = incident();
    const core::Run* run = open == nullptr ? nullptr : core::newest_repair(state_, *open);
    const bool restarting = run != nullptr && !core::is_over(run->state);
    std::string text = plain_reason(restarting ? open->reason : node_.reason, spec_);
    if (open != nullptr && core::crash_loop(*open)) {
      text += " It has failed " + std::to_string(open->falls) + " times in " +
              core::in_words(state_.now - open->opened) + ".";
    }
    return text;
  }

  [[nodiscard]] NodeSummary faulty() const {
    if (node_.cause == core::Outcome::Asleep) {
      return {Condition::Paused, "sleeps", "Its engine was put to sleep.",
              "Fettle leaves it alone until it wakes."};
    }
    if (!node_.proven && core::is_starting(state_, node_) && !has_failed_start()) {
      return {Condition::Starting, "is not up yet", plain_reason(node_.reason, spec_),
              "It may be starting, so Fettle waits until " + time_of(node_.start_until) + "."};
    }
    const bool is_down = node_.verdict == core::Verdict::Down || is_silent();
    NodeSummary summary{is_down ? Condition::Down : Condition::Impaired, fault_in_words(),
                        has_failed_start() ? "" : symptom()};
    const core::Incident* open = incident();
    if (open != nullptr) add_diagnosis(state_, *open, summary);
    if (core::needs_more_than_restart(node_)) {
      summary.next = "Fettle does not restart it.";
      add_sentence(summary.to_do, core::as_sentence(std::string(advice_on(node_.fault.remedy))));
      return summary;
    }
    if (!next_.text.empty()) {
      add_outlook(next_.text, summary);
    } else if (is_slow() || node_.cause == core::Outcome::Full) {
      add_outlook(core::slow_restart_outlook(state_, name_), summary);
    } else {
      summary.next = "It stays in traffic. " + protection();
    }
    if (!summary.to_do.empty()) return summary;
    if (open != nullptr && core::asking_run(state_, *open) != nullptr) {
      summary.to_do = std::exchange(summary.next, "Fettle waits for you.");
    } else if (!is_down) {
      summary.to_do = node_.busy ? "" : "Check its load and its log.";
    } else if (next_.what == core::NextAct::What::Operator || has_failed_start() ||
               (open != nullptr &&
                (core::crash_loop(*open) || core::repaired_in_vain(state_, *open) != nullptr))) {
      summary.to_do = "Find and correct the cause. " + read_log();
    }
    return summary;
  }

  const core::State& state_;
  const std::string& name_;
  const core::NodeState& node_;
  const core::NodeSpec& spec_;
  const core::ServiceSpec& service_;
  core::NextAct next_;
};

}  // namespace

void add_sentence(std::string& text, const std::string& sentence) {
  if (sentence.empty() || text.contains(sentence)) return;
  text = text.empty() ? sentence : core::as_sentence(text) + " " + sentence;
}

void add_diagnosis(const core::State& state, const core::Incident& incident, NodeSummary& summary) {
  const std::string text = core::cause_text(state, incident);
  core::Diagnosis found = core::diagnosis_of(state, incident);
  if (text != core::cause_text(found)) return add_sentence(summary.cause, text);
  add_sentence(summary.to_do, core::as_statement(std::exchange(found.advice, "")));
  const bool is_withheld = !found.may_be_quoted() && !std::exchange(found.line, "").empty();
  add_sentence(summary.cause, core::cause_text(found));
  if (is_withheld) {
    add_sentence(summary.cause,
                 "The error is in `fettle incidents " + std::to_string(incident.id.value) + "`.");
  }
}

NodeSummary summary_of_node(const core::State& state, const std::string& name) {
  return NodeReader(state, name).summary();
}

}  // namespace fettle::api
