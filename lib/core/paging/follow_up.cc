#include "core/paging/follow_up.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "core/health/incidents.h"
#include "core/health/outages.h"
#include "core/health/quiet.h"
#include "core/health/troubles.h"
#include "core/paging/alert_subject.h"
#include "core/paging/outbox.h"
#include "core/paging/page_needs.h"
#include "core/paging/page_severity.h"
#include "core/paging/pages.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace {

using Page = std::pair<const IncidentId, std::set<IncidentId>>;

/// It stands as people were told, and nobody said that they are at it.
bool waits_for_somebody(const State& state, IncidentId id) {
  const Incident& incident = state.incidents.at(id);
  if (incident.resolved_at || need_of(state, incident).at == kNever) return false;
  return !is_acknowledged(state, incident);
}

/// Of a node that only crashes again and again people hear when it has served for long enough.
bool is_repeated(const State& state, IncidentId id) {
  const Incident& incident = state.incidents.at(id);
  const bool loop = !incident.node.empty() && crash_loop(incident);
  return !loop && waits_for_somebody(state, id);
}

bool waits_for_somebody(const State& state, const Page& page) {
  return std::ranges::any_of(page.second,
                             [&](IncidentId id) { return waits_for_somebody(state, id); });
}

const std::string& service_of(const State& state, IncidentId page) {
  return state.incidents.at(page).service;
}

Time repeat_at(const State& state, const Page& page) {
  const Duration interval = state.spec.route.repeat_interval;
  if (interval.count() == 0) return kNever;
  const bool any =
      std::ranges::any_of(page.second, [&](IncidentId id) { return is_repeated(state, id); });
  return any ? state.incidents.at(page.first).told_at + interval : kNever;
}

/// Null: the page has no outage that lasts and waits for somebody.
const Incident* lasting_outage(const State& state, IncidentId page) {
  for (const auto& [service, id] : state.outages) {
    if (!state.pages.at(page).contains(id)) continue;
    const Incident& outage = state.incidents.at(id);
    if (outage.verdict == Verdict::Down && !crash_loop(outage) && waits_for_somebody(state, id))
      return &outage;
  }
  return nullptr;
}

Time update_due_at(const State& state, IncidentId page) {
  const Time at = state.incidents.at(page).update_at;
  return at.ns == 0 ? kNever : at;
}

void update_if_overdue(Applying& ap, IncidentId page) {
  if (update_due_at(ap.state, page) > ap.state.now) return;
  ap.state.incidents.at(page).update_at = {};
  if (const Incident* outage = lasting_outage(ap.state, page)) {
    send_page(ap, page, AlertStatus::Firing,
              "Still down after " + in_words(ap.state.now - outage->since) + ".");
  }
}

/// Others hear of one page of a service at a time.
Time escalate_at(const State& state, const Page& page) {
  const EscalationSpec& escalate = state.spec.route.escalate;
  const Incident& first = state.incidents.at(page.first);
  const bool done = first.escalated_at >= first.calls_since;
  if (escalate.receiver.empty() || first.calls_since.ns == 0 || done) return kNever;
  if (!waits_for_somebody(state, page)) return kNever;  // a short calm
  if (severity_of(state, page.second) != Severity::Critical) return kNever;
  const bool known = std::ranges::any_of(state.pages, [&](const Page& other) {
    const Incident& known_of = state.incidents.at(other.first);
    return other.first != page.first && known_of.escalated_at.ns != 0 &&
           known_of.calls_since.ns != 0 && service_of(state, other.first) == first.service;
  });
  return known ? kNever : first.calls_since + escalate.after;
}

/// It was sent as critical, and now a person is at it or silenced it: it calls for nobody until it
/// is news again.
void note_calls(State& state, const Page& page) {
  Incident& first = state.incidents.at(page.first);
  if (first.calls_since.ns == 0 || waits_for_somebody(state, page)) return;
  const bool known = std::ranges::any_of(page.second, [&](IncidentId id) {
    const Incident& incident = state.incidents.at(id);
    return !incident.resolved_at &&
           (is_acknowledged(state, incident) || is_hushed(state, incident));
  });
  if (known) first.calls_since = Time{};
}

/// The page is named after its first incident, which may be resolved and then takes no `ack`.
IncidentId to_acknowledge(const State& state, IncidentId page) {
  const std::set<IncidentId>& ids = state.pages.at(page);
  const auto open =
      std::ranges::find_if(ids, [&](IncidentId id) { return !state.incidents.at(id).resolved_at; });
  return open == ids.end() || !state.incidents.at(page).resolved_at ? page : *open;
}

std::string nobody_for(const State& state, Duration time, IncidentId page, std::size_t others = 0) {
  return "Nobody has acknowledged this for " + in_words(time) + " (fettle ack " +
         std::to_string(to_acknowledge(state, page).value) + ")" +
         (others == 0 ? "" : ", nor " + std::to_string(others) + " more (fettle incidents)") + ".";
}

void escalate(Applying& ap, const Page& page) {
  if (escalate_at(ap.state, page) > ap.state.now) return;
  Incident& first = ap.state.incidents.at(page.first);
  Alert alert = message_of(ap.state, page.first, AlertStatus::Firing, Purpose::Escalate,
                           nobody_for(ap.state, ap.state.now - first.calls_since, page.first));
  first.escalated_at = ap.state.now;
  queue_alert(ap, std::move(alert));
}

/// One message for all pages of a service that wait: the worst, with the number of the others.
void repeat(Applying& ap, const std::vector<IncidentId>& pages) {
  const auto worst = std::ranges::max_element(
      pages, {}, [&](IncidentId page) { return severity_of(ap.state, ap.state.pages.at(page)); });
  const Duration time = ap.state.now - ap.state.incidents.at(*worst).since;
  for (const IncidentId page : pages) ap.state.incidents.at(page).told_at = ap.state.now;
  send_page(ap, *worst, AlertStatus::Firing, nobody_for(ap.state, time, *worst, pages.size() - 1));
}

/// Such a trouble is something that happened. The others are looked at all the time, and would be
/// opened again at once.
bool person_may_close(Trouble trouble) {
  return trouble == Trouble::Director || trouble == Trouble::Restarted ||
         trouble == Trouble::TwoMasters || trouble == Trouble::Member;
}

ClientAnswer closes_itself(IncidentId id, const std::string& why) {
  return refused(Code::Conflict, why +
                                     ". The incident closes by itself when that is over. If you "
                                     "are at it: fettle ack " +
                                     std::to_string(id.value));
}

ClientAnswer resolve_of_node(Applying& ap, const Incident& incident, const std::string& why) {
  const std::string name = incident.node;
  const NodeState& node = ap.state.nodes.at(name);
  if (is_bad(node.verdict)) {
    return closes_itself(incident.id, name + " is " + std::string(to_string(node.verdict)));
  }
  if (node.admin != Admin::InService && node.owner == Owner::Fettle) {
    return closes_itself(incident.id, name + " is still out of traffic");
  }
  resolve_at_once(ap, name, why);
  return {.text = "closed"};
}

ClientAnswer resolve_of_own(Applying& ap, IncidentId id, const std::string& why) {
  const auto open =
      std::ranges::find(ap.state.troubles, id, [](const auto& one) { return one.second; });
  if (open == ap.state.troubles.end()) return closes_itself(id, "this is watched all the time");
  const Concern about = open->first;
  if (!person_may_close(about.trouble)) {
    return closes_itself(id, "Fettle still finds: " + ap.state.incidents.at(id).reason);
  }
  close_trouble(ap, about, why);
  return {.text = "closed"};
}

Result<IncidentId> open_incident(const State& state, IncidentId id) {
  const auto found = state.incidents.find(id);
  const std::string name = "incident " + std::to_string(id.value);
  if (found == state.incidents.end()) {
    return fail(Code::NotFound, "there is no " + name + ". Those that there are: fettle incidents");
  }
  if (found->second.resolved_at) return fail(Code::Conflict, name + " is over already");
  return id;
}

}  // namespace

ClientAnswer acknowledge(Applying& ap, const command::Acknowledge& command) {
  const auto open = open_incident(ap.state, command.incident);
  if (!open) return refused(open.error());
  const std::string who = who_said(command.by, command.reason);
  const auto page = ap.state.incidents.at(*open).page;
  const std::set<IncidentId> ids = page ? ap.state.pages.at(*page) : std::set<IncidentId>{*open};
  for (const IncidentId id : ids) {
    Incident& incident = ap.state.incidents.at(id);
    if (incident.resolved_at) continue;
    const Told worst = std::max(need_of(ap.state, incident).worst, incident.told);
    incident.acknowledged = {who_said(command.by), ap.state.wall, worst};
    if (!incident.answered) incident.answered = incident.acknowledged;
    note(ap, id, "incident.acknowledged", who);
    ap.happened({.kind = "incident.acknowledged",
                 .service = incident.service,
                 .node = incident.node,
                 .incident = id,
                 .reason = who});
    ap.touched.insert(incident.service);
  }
  return {.text = "incident " + std::to_string(open->value) +
                  " is yours: nobody is alerted for it again unless it gets worse"};
}

ClientAnswer resolve(Applying& ap, const command::Resolve& command) {
  const auto open = open_incident(ap.state, command.incident);
  if (!open) return refused(open.error());
  const Incident& incident = ap.state.incidents.at(*open);
  const std::string why = "closed by " + who_said(command.by, command.reason);
  if (!incident.node.empty()) return resolve_of_node(ap, incident, why);
  if (incident.service == kOwnService) return resolve_of_own(ap, *open, why);
  return closes_itself(*open, incident.service + " still has a fault: " + incident.reason);
}

/// Restarts that go on in vain are told once. Other updates come at growing intervals.
Time announcement_expires(const State& state, IncidentId page) {
  const Incident* outage = state.level < kGateOutageWatch ? nullptr : lasting_outage(state, page);
  if (outage == nullptr) return {};
  const std::vector<const Incident*> nodes = subject_of(state, {outage->id}).nodes;
  if (nodes.empty() || mender_of(state, *nodes.front()) == Mender::Both) return {};
  const std::string& name = nodes.front()->node;
  const NextAct next = next_act(state, name);
  if (next.at == kNever) return {};
  const Duration start = usual_start(state, name);
  Time over = next.restarts ? next.at + start : next.at;
  if (is_being_restarted(state, name)) over = std::min(next.at, state.now + start);
  return std::max(over, state.now + (3 * (state.now - outage->since))) + std::chrono::minutes(1);
}

void follow_up(Applying& ap) {
  if (ap.state.spec.route.receiver.empty()) return;
  std::map<std::string, std::vector<IncidentId>> waiting;  // by service
  std::set<std::string> due;
  for (const auto& page : ap.state.pages) {
    note_calls(ap.state, page);
    update_if_overdue(ap, page.first);
    const Time again = repeat_at(ap.state, page);
    const std::string& service = service_of(ap.state, page.first);
    if (again != kNever) waiting[service].push_back(page.first);
    if (again <= ap.state.now) due.insert(service);
  }
  for (const std::string& service : due) repeat(ap, waiting.at(service));
  for (const auto& page : ap.state.pages) escalate(ap, page);
}

Time follow_up_due(const State& state) {
  Time due = kNever;
  if (state.spec.route.receiver.empty()) return due;
  for (const auto& page : state.pages) {
    due = std::min(
        {due, repeat_at(state, page), escalate_at(state, page), update_due_at(state, page.first)});
  }
  return due;
}

}  // namespace fettle::core
