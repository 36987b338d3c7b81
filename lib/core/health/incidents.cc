#include "core/health/incidents.h"

#include <algorithm>
#include <utility>

#include "core/health/agreement.h"
#include "core/health/assignment.h"
#include "core/health/at_directors.h"
#include "core/health/diagnoses.h"
#include "core/health/hangs.h"
#include "core/health/history.h"
#include "core/health/host_reports.h"
#include "core/health/ledger.h"
#include "core/health/measurements.h"
#include "core/health/observed.h"
#include "core/health/outage_reports.h"
#include "core/health/outages.h"
#include "core/health/panic.h"
#include "core/health/part_reports.h"
#include "core/health/planned_stops.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/starts.h"
#include "core/health/symptom.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/health/votes.h"
#include "core/model/words.h"
#include "core/state/in_place.h"
#include "core/state/planned_facts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// Forgets the oldest resolved incidents beyond the bound, but none that a page tells of or that a
/// fault would continue.
void drop_old_incidents(Applying& ap) {
  State& state = ap.state;
  while (state.incidents.size() > ap.bounds.incidents) {
    const auto rows = state.incidents.rows();
    const auto over = std::ranges::find_if(rows, [&](const IncidentRow& incident) {
      const bool read = incident.relapse_until > state.now;
      return incident.resolved && !incident.paged && !read;
    });
    if (over == rows.end()) return;
    state.incidents.erase(over->key);
  }
}

/// Another reason is about to replace the incident's present one.
void keep_earlier_fault(const State& state, Incident& incident) {
  if (state.level < kGateShortAlerts) return;
  auto& faults = incident.earlier_faults;
  const bool keeps_times = state.level >= kGateTrueReports;
  if (faults.size() >= (keeps_times ? kEarlierFaultsMax : kEarlierFaultsMaxBelowLevel8))
    faults.erase(faults.begin() + 1);
  faults.push_back({incident.fault_class, incident.reason,
                    incident.reason_since.value_or(incident.fault_at),
                    incident.resolved_at.value_or(state.wall)});
  if (keeps_times && incident.resolved_at) {
    faults.back().times = {incident.verdict, incident.fault_at, incident.detected_at,
                           incident.mttr_ms.value_or(0)};
  }
  incident.reason_since = state.wall;
  incident.cause = Outcome::Pass;
}

/// A refused connection and the exit that the host reports after it are one fault.
bool is_other_fault(Outcome before, Outcome now) {
  return before != Outcome::Pass && before != now && !(is_death(before) && is_death(now));
}

/// The node shows the death that its restart brings, or what the probes remember as it comes back.
bool follows_from_restart(const State& state, const Incident& incident, const NodeState& node) {
  const bool is_ended =
      state.level >= kGateOneStory && is_death(node.cause) && !is_death(incident.cause);
  const bool comes_back = state.level >= kGateNewProcess && node.verdict != Verdict::Down;
  return incident.verdict == Verdict::Down && (is_ended || comes_back) &&
         is_being_restarted(state, incident.node);
}

void describe(Applying& ap, Incident& incident, const NodeState& node) {
  // What follows from a GPU's fault, or from its repair, does not take its place.
  const bool of_gpu =
      incident.verdict == Verdict::Down && incident.fault_class == FaultClass::Hardware;
  if (ap.state.level >= kGateHostReports && of_gpu &&
      node.cause_of.fault_class != FaultClass::Hardware)
    return;
  if (follows_from_restart(ap.state, incident, node)) return;
  if (is_other_fault(incident.cause, node.cause)) keep_earlier_fault(ap.state, incident);
  if (ap.state.level >= kGateShortAlerts) incident.cause = node.cause;
  incident.verdict = std::max(incident.verdict, node.verdict);
  incident.fault_class = node.cause_of.fault_class;
  incident.reason = node.reason;
  if (ap.state.level >= kGateTrueReports) incident.symptom = symptom_of(ap.state, incident.node);
  incident.votes = votes_of(ap.state, node);
}

/// Whoever has silenced a service is at work on it, as in the trial of a new command. What fails
/// meanwhile must not be alerted later as "keeps going down".
bool counts_falls(const State& state, const std::string& service) {
  return state.level < kGateOrdinaryStarts || !is_silenced(state, service);
}

/// Keeps since when the fault is as bad as it is, and how often the node went down by itself.
void count_fall(const State& state, Incident& incident, const NodeState& node, Verdict before) {
  if (node.verdict == Verdict::Healthy) incident.fallen = false;
  if (!is_bad(node.verdict)) return;
  if (!is_bad(before) || node.verdict > before) {
    incident.turned = state.now;
    if (!incident.fallen) incident.since = state.now;  // or a node that swings is never told
  }
  if (node.verdict != Verdict::Down || incident.fallen) return;
  incident.fallen = true;
  const bool meant = kept_out_by_person(node) || is_planned_work(state, incident);
  if (meant || is_on_trial(state, incident.node) || !counts_falls(state, node.service)) return;
  ++incident.falls;
  if (state.level < kGateShortAlerts || !is_death(node.cause)) return;
  const bool killed = is_bad(before) && is_being_restarted(state, incident.node);
  if (!killed) ++incident.crashes;
}

/// For how long work has waited at a node that hangs or stalls. Only an observer that suspects the
/// node or sees it without progress counts, since the others report no end of a wait.
Duration hangs_for(const State& state, const NodeState& node) {
  Duration longest{0};
  if (node.cause != Outcome::NoProgress && node.cause != Outcome::Timeout) return longest;
  const auto suspects = [](const ClassOpinion& said) {
    return is_bad(said.grade) || said.late || said.findings.activity.is > Activity::Progress;
  };
  for (const auto& [observer, held] : node.opinions) {
    if (held.waited > Duration{0} && std::ranges::any_of(held.classes, suspects))
      longest = std::max(longest, held.waited + (state.now - held.at));
  }
  return longest;
}

/// It is detected now; it began as long ago as an observer sees it.
void date(const State& state, Incident& incident, const NodeState& node) {
  const WallTime now = state.wall;
  incident.mttd_ms = to_ms(std::max(users_waited(state, node), hangs_for(state, node)));
  for (const Vote& vote : incident.votes) {
    if (is_bad(vote.opinion)) incident.mttd_ms = std::max(incident.mttd_ms, vote.age_ms);
  }
  incident.detected_at = now;
  incident.reason_since.reset();
  incident.fault_at = WallTime{now.ms - incident.mttd_ms};
}

/// A stall has proven to be a hang. Its host knows when that began; probes may have seen it late.
void date_back(const State& state, Incident& incident, const NodeState& node) {
  if (state.level < kGateTrueReports || node.cause != Outcome::NoProgress) return;
  incident.fault_at =
      std::min(incident.fault_at, WallTime{state.wall.ms - to_ms(hangs_for(state, node))});
  for (const Vote& vote : incident.votes) {
    if (vote.opinion == Verdict::Down)
      incident.fault_at = std::min(incident.fault_at, WallTime{state.wall.ms - vote.age_ms});
  }
  incident.mttd_ms = incident.detected_at.ms - incident.fault_at.ms;
}

/// The incident that a fault now continues, or null. What somebody does on purpose is no part of a
/// real fault, nor the other way round.
Incident* to_continue(State& state, std::optional<IncidentId> last, bool planned) {
  if (!last) return nullptr;
  const auto found = state.incidents.find(*last);
  if (found == state.incidents.end() || state.now >= found->second.relapse_until) return nullptr;
  return found->second.planned == planned ? &found->second : nullptr;
}

/// Its runs were for the fault before: what is to be done is decided anew.
void reopen(const Applying& ap, Incident& incident) {
  // An outage that had ended in part has kept its cause then, but not its times.
  if (!incident.node.empty() || incident.verdict == Verdict::Down ||
      ap.state.level >= kGateTrueReports) {
    keep_earlier_fault(ap.state, incident);
  }
  auto& earlier = incident.earlier_runs;
  earlier.insert(earlier.end(), incident.runs.begin(), incident.runs.end());
  while (earlier.size() > ap.bounds.incident_runs) earlier.erase(earlier.begin());
  incident.runs.clear();
  incident.tried.clear();
  incident.diagnosis = {};
  // Nothing repairs a node in observe mode, so it may fall for days: one record is enough.
  if (!only_observes(ap.state, incident.service)) incident.observed.clear();
  incident.isolation = {};
  incident.blocked_by.clear();
  incident.isolated_at.reset();
  incident.resolved_at.reset();
  incident.mttr_ms.reset();
  incident.ended.clear();
  incident.verdict = Verdict::Unknown;
  incident.acknowledged.reset();
  incident.answered.reset();
}

void tell_opened(Applying& ap, const Incident& incident, const std::string& text) {
  const auto figures =
      incident.node.empty() ? std::nullopt : verdict_measurement(ap.state, incident.node);
  note(ap, incident.id, "incident.opened", with_measurement(text, figures));
  ap.happened({.kind = "incident.opened",
               .service = incident.service,
               .node = incident.node,
               .incident = incident.id,
               .value = std::string(to_string(incident.verdict)),
               .reason = text,
               .measurement = figures});
}

std::string times(std::uint32_t falls) {
  return falls < 2 ? "" : " (went down " + std::to_string(falls) + " times)";
}

/// Since when the node is diverted, if it is. That often begins before its incident opens.
std::optional<WallTime> diverted_since(const State& state, const std::string& name) {
  const auto found = state.diversions.find(name);
  if (found == state.diversions.end() || !found->second.active) return std::nullopt;
  return found->second.since;
}

/// The node fails in the same way soon after its incident was resolved. From kGateTrueReports on
/// that is a fault of its own too, since the node has served in between.
bool only_seemed_over(const State& state, const Incident& last, const NodeState& node) {
  constexpr std::int64_t kSameFaultMs = 60'000;
  return state.level < kGateTrueReports && last.resolved_at &&
         state.wall.ms - last.resolved_at->ms < kSameFaultMs &&
         !is_other_fault(last.cause, node.cause);
}

void open(Applying& ap, const std::string& name, NodeState& node, Verdict before) {
  const RunId work = planned_work_at(ap.state, name);
  const bool planned = work.value != 0 || kept_out_by_person(node);
  Incident* last = to_continue(ap.state, node.last_incident, planned);
  const bool same = last != nullptr && only_seemed_over(ap.state, *last, node);
  if (same) note_unmended(ap.state, *last);
  if (last != nullptr) reopen(ap, *last);
  Incident& incident = last != nullptr ? *last : new_incident(ap, node.service, name);
  describe(ap, incident, node);
  if (!same) date(ap.state, incident, node);
  if (ap.state.level >= kGateShortAlerts && !(same && incident.diverted_at)) {
    incident.diverted_at = diverted_since(ap.state, name);
  }
  node.incident = node.last_incident = incident.id;
  update_diagnosis(ap, name);
  incident.work = work;
  incident.planned = planned;
  count_fall(ap.state, incident, node, before);
  record_fault(ap, incident);
  tell_opened(ap, incident,
              name + " is " + std::string(to_string(node.verdict)) + ": " + node.reason +
                  times(incident.falls));
}

/// How long the node must serve until its next fault is another incident.
Duration calm_of(const State& state, const Incident& incident, const NodeState& node) {
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (service == nullptr) return kCalm;
  const Duration start = std::min(node.verdict_at - incident.turned, start_period_of(*service));
  return std::max<Duration>(kCalm, 2 * start);
}

void resolve(Applying& ap, NodeState& node, const std::string& why, Duration calm) {
  Incident& incident = ap.state.incidents.at(*node.incident);
  node.incident.reset();
  node.waits_until = Time{};
  end_incident(ap, incident, why, calm, passes_for(ap.state, node));
}

/// A director does not send to a healthy server yet: it may only wait for a check of its own, as
/// after a start of the whole site.
bool may_be_sent_soon(const State& state, const std::string& service) {
  return std::ranges::any_of(state.nodes, [&](const auto& entry) {
    const NodeState& node = entry.second;
    return node.service == service && node.role == NodeRole::Active &&
           node.verdict == Verdict::Healthy && node.admin == Admin::InService &&
           node.unsent_since.ns != 0 && state.now < node.unsent_since + kUnsentAfter;
  });
}

/// `: chat-a is stopped by an operator`; empty: no node of the service has a planned stop.
std::string planned_cause(const State& state, const std::string& service) {
  if (!state.planned_stops.contains(service)) return "";
  const auto planned = std::ranges::find_if(state.nodes, [&](const auto& entry) {
    return entry.second.service == service && is_planned_stop(entry.second);
  });
  if (planned == state.nodes.end()) return "";
  return ": " + planned->first + " is " + planned_stop_in_words(planned->second) +
         failing_script_in_words(planned->second, state.level);
}

/// Nobody answers, for the first time or once more.
Incident& begin_outage(Applying& ap, const std::string& service, const std::string& reason) {
  const bool planned = is_near_planned_stop(ap.state, service, ap.state.now);
  const auto last = ap.state.outages.find(service);
  Incident* before = nullptr;
  if (last != ap.state.outages.end()) before = to_continue(ap.state, last->second, planned);
  if (before != nullptr) reopen(ap, *before);
  Incident& incident = before != nullptr ? *before : new_incident(ap, service, "");
  ap.state.outages[service] = incident.id;
  incident.severity = Severity::Critical;
  incident.verdict = Verdict::Down;
  incident.since = ap.state.now;
  const bool dated = ap.state.level >= kGateNoDeadEnd;
  incident.mttd_ms = dated ? to_ms(unserved_for(ap.state, service)) : 0;
  incident.detected_at = ap.state.wall;
  incident.fault_at = WallTime{ap.state.wall.ms - incident.mttd_ms};
  incident.reason_since.reset();
  incident.planned = planned;
  if (!planned && counts_falls(ap.state, service)) ++incident.falls;
  incident.reason = reason;
  tell_opened(ap, incident, service + " is down: " + incident.reason + times(incident.falls));
  return incident;
}

/// An only node may have been down since its owner stopped it. The alert's grace counts from then.
void date_from_owners_gap(const State& state, Incident& outage) {
  const std::vector<NodeSpec>& nodes = find_service(state.spec, outage.service)->nodes;
  if (state.level < kGateOrdinaryStarts || nodes.size() != 1) return;
  const NodeState& node = state.nodes.at(nodes.front().name);
  if (node.verdict == Verdict::Down) outage.since = node.verdict_at;
}

}  // namespace

Incident& new_incident(Applying& ap, const std::string& service, const std::string& node) {
  drop_old_incidents(ap);
  Incident incident;
  incident.id = IncidentId{ap.state.next_incident++};
  incident.service = service;
  incident.node = node;
  incident.verdict = Verdict::Degraded;
  incident.opened = incident.since = incident.turned = ap.state.now;
  incident.fault_at = incident.detected_at = ap.state.wall;
  const IncidentId id = incident.id;
  return ap.state.incidents[id] = std::move(incident);
}

void end_incident(Applying& ap, Incident& incident, const std::string& why, Duration calm,
                  Duration ended_ago) {
  incident.resolved_at = ap.state.wall;
  incident.mttr_ms =
      std::max<std::int64_t>(ap.state.wall.ms - to_ms(ended_ago) - incident.fault_at.ms, 0);
  incident.blocked_by.clear();
  incident.ended = why;
  incident.relapse_until = ap.state.now + calm;
  note_mended(ap.state, incident);
  close_fault(ap.state, incident);
  ap.touched.insert(incident.service);
  note(ap, incident.id, "incident.resolved", why);
  ap.happened({.kind = "incident.resolved",
               .service = incident.service,
               .node = incident.node,
               .incident = incident.id,
               .reason = why});
}

void verdict_changed(Applying& ap, const std::string& name, Verdict before) {
  NodeState& node = ap.state.nodes.at(name);
  ap.touched.insert(node.service);
  watch_for_panic(ap.state, name);
  const bool fails = node.verdict == Verdict::Down && before != Verdict::Unknown;
  if (fails && !kept_out_by_person(node) && !is_being_restarted(ap.state, name))
    blame_starting_neighbours(ap, name);
  if (node.verdict == Verdict::Healthy) {
    settle_observed(ap.state, name);
    node.halted = false;
    node.stopped_by.clear();
    if (!is_being_restarted(ap.state, name)) node.parts.stopped.clear();
  }
  if (!node.incident) {
    if (is_bad(node.verdict) && !is_in_planned_restart(ap.state, name))
      open(ap, name, node, before);
    return;
  }
  Incident& incident = ap.state.incidents.at(*node.incident);
  if (is_bad(node.verdict)) describe(ap, incident, node);
  if (node.verdict == Verdict::Down) date_back(ap.state, incident, node);
  if (is_bad(node.verdict)) record_fault(ap, incident);
  count_fall(ap.state, incident, node, before);
  note(ap, incident.id, "verdict.changed",
       std::string(to_string(before)) + " to " + std::string(to_string(node.verdict)) +
           (node.reason.empty()
                ? ""
                : ": " + with_measurement(node.reason, verdict_measurement(ap.state, name))));
}

void fault_changed(Applying& ap, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  ap.touched.insert(node.service);
  if (!node.incident) return;
  Incident& incident = ap.state.incidents.at(*node.incident);
  // The restart of a hung node kills its process. The hang stays the incident's cause.
  if (node.cause != Outcome::Exited || !is_being_restarted(ap.state, name)) {
    describe(ap, incident, node);
    record_fault(ap, incident);
  }
  // People may have been told to restart it.
  if (needs_more_than_restart(node) || is_wrong_after_start(ap.state, node.cause)) {
    incident.told = {};
  }
  note(ap, incident.id, "verdict.changed", node.reason);
}

void open_after_restart(Applying& ap, const std::string& name, bool run_ends) {
  if (ap.state.level < kGateQuietChanges || !ap.state.nodes.contains(name)) return;
  NodeState& node = ap.state.nodes.at(name);
  if (node.incident || !is_bad(node.verdict) || is_planned_stop(node) || node.intended_stop) return;
  if (!run_ends && is_in_planned_restart(ap.state, name)) return;
  open(ap, name, node, Verdict::Unknown);
  ap.state.incidents.at(*node.incident).since = node.verdict_at;
}

void open_late_return(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  Incident& incident = new_incident(ap, node.service, name);
  incident.reason = "it has not returned to traffic after a planned stop";
  incident.isolated_at = node.admin_since;
  node.incident = node.last_incident = incident.id;
  tell_opened(ap, incident, name + " is healthy, but " + incident.reason);
}

void resolve_if_over(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  if (!node.incident || node.verdict != Verdict::Healthy) return;
  const bool stands_by = node.role == NodeRole::Standby;
  const bool kept_out = node.admin != Admin::InService && node.owner == Owner::Fettle && !stands_by;
  if (kept_out || node.isolation_in_doubt) return;
  for (const Run& run : runs_at(ap.state, name)) {
    if (concerns(run, name)) return;
  }
  const Incident& incident = ap.state.incidents.at(*node.incident);
  const std::string why = !incident.isolated_at ? name + " is healthy again"
                          : node.admin == Admin::InService
                              ? name + " is healthy and in service again"
                          : stands_by ? name + " is healthy again, and stands by"
                                      : name + " is healthy; kept out by an operator";
  resolve(ap, node, why, calm_of(ap.state, incident, node));
}

void keep_evidence(State& state, IncidentId id, const std::string& part, const Options& found) {
  const auto incident = state.incidents.find(id);
  if (incident == state.incidents.end()) return;
  const std::string of = part.empty() ? "" : " of " + part;
  for (const auto& [name, text] : found) {
    const auto* one = std::get_if<std::string>(&text);
    if (one != nullptr && is_name(name)) incident->second.evidence[name + of] = *one;
  }
  std::size_t kept = 0;
  for (auto at = state.incidents.rbegin(); at != state.incidents.rend(); ++at) {
    if (at->second.evidence.empty() || ++kept <= kEvidenceKept) continue;
    state.incidents.at(at->first).evidence.clear();
  }
}

void count_losses(Applying& ap, const std::string& name, const Losses& more) {
  const auto node = ap.state.nodes.find(name);
  if (node == ap.state.nodes.end() || !node->second.incident) return;
  ap.state.incidents.at(*node->second.incident).lost += more;
}

void resolve_at_once(Applying& ap, const std::string& name, const std::string& why) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.incident) resolve(ap, node, why, Duration{0});
}

void end_for_good(State& state, std::optional<IncidentId> id) {
  if (!id || !state.incidents.contains(*id)) return;
  Incident& incident = state.incidents.at(*id);
  if (incident.resolved_at) incident.relapse_until = Time{};
}

void move_incident(State& state, const NodeState& node, const std::string& service) {
  end_for_good(state, node.last_incident);
  if (!node.incident) return;
  Incident& incident = state.incidents.at(*node.incident);
  if (incident.service != service) close_fault(state, incident);
  incident.service = service;
}

Incident* open_outage(State& state, const std::string& service) {
  const auto last = state.outages.find(service);
  if (last == state.outages.end()) return nullptr;
  const auto found = state.incidents.find(last->second);
  const bool open = found != state.incidents.end() && !found->second.resolved_at;
  return open ? &found->second : nullptr;
}

void update_outage(Applying& ap, const std::string& service) {
  Incident* outage = open_outage(ap.state, service);
  const std::string reported = reported_outage(ap.state, service);
  if (outage == nullptr && reported.empty() && somebody_serves(ap.state, service)) return;
  const Serving serving = serving_of(ap.state, service);
  const bool none_serves = serving.active > 0 && serving.serving == 0;
  const bool nobody = none_serves || !reported.empty();
  const std::string planned =
      none_serves && serving.down == 0 ? planned_cause(ap.state, service) : "";
  if (outage == nullptr) {
    const bool is_overdue = ap.state.now >= planned_gap_ends(ap.state, service);
    const bool is_expected = is_gap_planned(ap.state, service) || is_owners_gap(ap.state, service);
    // Nodes that were never seen to answer may still start: they alone are no outage.
    const bool is_total = none_serves && serving.gone > 0 && !may_be_sent_soon(ap.state, service) &&
                          (!reported.empty() || is_overdue || !is_expected);
    if ((!is_total && reported.empty()) || is_watch_off(ap.state, service, is_total)) return;
    if (is_total) {
      Incident& begun =
          begin_outage(ap, service,
                       serving.down > 0 || !planned.empty()
                           ? responding_in_words(serving, false) + planned
                           : share_in_words(serving, "gets traffic", "gets no traffic"));
      if (begun.planned) date_from_owners_gap(ap.state, begun);
    } else {
      Incident& begun = begin_outage(ap, service, reported);
      // Its grace counts from the first failures, and a host reports those only after half of it.
      if (begun.planned) begun.since = std::max(ap.state.now - kPlannedGrace / 2, Time{1});
    }
    return;
  }
  if (!nobody && serving.down == 0) {
    if (const Duration ago = reported_lapse(ap.state, service); ago > Duration{0}) {
      const std::string why = service +
                              " passes its probes, and no user has tried since its last "
                              "failure, 5 minutes ago";
      return end_incident(ap, *outage, why, kCalm, ago);
    }
    return end_incident(ap, *outage, service + " responds again", kCalm,
                        served_for(ap.state, service));
  }
  const Verdict now = nobody ? Verdict::Down : Verdict::Degraded;
  if (!nobody && now != outage->verdict) keep_earlier_fault(ap.state, *outage);
  outage->reason =
      nobody && !none_serves ? reported : responding_in_words(serving, !nobody) + planned;
  if (now == outage->verdict) return;
  if (ap.state.level >= kGateShortAlerts) outage->reason_since = ap.state.wall;
  if (nobody && ap.state.now - outage->since >= kCalm) {
    // Only a node that stays down kept the incident open: this outage is not a relapse.
    outage->falls = 0;
    outage->opened = ap.state.now;
    outage->told = {};
    outage->acknowledged.reset();
  }
  outage->verdict = now;
  outage->since = ap.state.now;
  if (nobody) outage->planned = is_near_planned_stop(ap.state, service, ap.state.now);
  if (nobody && !outage->planned && counts_falls(ap.state, service)) ++outage->falls;
  note(ap, outage->id, "verdict.changed", outage->reason);
}

bool is_outage(const State& state, const Incident& incident) {
  const auto newest = state.outages.find(incident.service);
  return newest != state.outages.end() && newest->second == incident.id;
}

void resolve_of_removed_services(Applying& ap) {
  std::erase_if(ap.state.unsaid, [&](const auto& one) {
    return one.first != kOwnService && !ap.service(one.first);
  });
  for (auto at = ap.state.outages.begin(); at != ap.state.outages.end();) {
    if (ap.service(at->first) != nullptr) {
      ++at;
      continue;
    }
    const auto incident = ap.state.incidents.find(at->second);
    if (incident != ap.state.incidents.end() && !incident->second.resolved_at) {
      end_incident(ap, incident->second, at->first + " was removed from the spec", Duration{0});
    }
    at = ap.state.outages.erase(at);
  }
  std::erase_if(ap.state.planned_stops,
                [&](const auto& stop) { return ap.service(stop.first) == nullptr; });
  std::erase_if(ap.state.panics,
                [&](const auto& panic) { return ap.service(panic.first) == nullptr; });
}

bool is_being_restarted(const State& state, const std::string& name) {
  return std::ranges::any_of(runs_at(state, name), [&](const Run& run) {
    return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
      return step.means.does == Does::Restart && step.node == name && step.attempt > 0;
    });
  });
}

}  // namespace fettle::core
