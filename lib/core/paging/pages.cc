#include "core/paging/pages.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "core/health/diagnoses.h"
#include "core/health/history.h"
#include "core/health/incidents.h"
#include "core/health/outages.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/shared_gpus.h"
#include "core/health/standing.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/health/votes.h"
#include "core/paging/alert_title.h"
#include "core/paging/bridged.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/follow_up.h"
#include "core/paging/outbox.h"
#include "core/paging/page_needs.h"
#include "core/paging/page_severity.h"
#include "core/paging/page_text.h"
#include "core/paging/planned_grace.h"
#include "core/paging/run_notices.h"
#include "core/paging/tales.h"
#include "core/paging/unsaid.h"
#include "core/repair/menders.h"
#include "core/repair/parts.h"

namespace fettle::core {
namespace {

/// The page of such a cause (`host`, `service`) takes the place of its nodes' own.
bool inhibits(const State& state, std::string_view cause) {
  const std::vector<std::string>& causes = state.spec.route.inhibit;
  return std::ranges::find(causes, cause) != causes.end();
}

/// By lost host: its own incident, then those of its nodes that failed no earlier than it may have.
std::vector<std::vector<IncidentId>> incidents_by_host(const State& state) {
  std::map<std::string, std::vector<IncidentId>> hosts;
  for (const auto& [host, lost] : state.lost) {
    const auto trouble = state.troubles.find(about_member(host));
    if (trouble != state.troubles.end()) hosts[host].push_back(trouble->second);
  }
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      auto host = hosts.find(node.host);
      for (const PartSpec& part : node.parts) {
        if (host == hosts.end()) host = hosts.find(part.host);
      }
      if (host == hosts.end()) continue;
      const NodeState& known = state.nodes.at(node.name);
      if (!known.incident || kept_out_by_person(known) || is_quiet(state, node.name)) continue;
      const Time since = state.incidents.at(*known.incident).since;
      if (since + kSameCause >= state.lost.at(host->first).since) {
        host->second.push_back(*known.incident);
      }
    }
  }
  std::vector<std::vector<IncidentId>> found;
  for (auto& [host, ids] : hosts) found.push_back(std::move(ids));
  return found;
}

void put_on_page(State& state, IncidentId page, IncidentId id) {
  Incident& incident = state.incidents.at(id);
  if (incident.page) return;
  incident.page = page;
  incident.told = need_of(state, incident).worst;
  state.pages[page].insert(id);
}

/// A dead host is one cause: who tells of a part of it tells of all.
void add_dead_hosts(State& state, IncidentId page) {
  if (state.lost.empty()) return;
  for (const auto& ids : incidents_by_host(state)) {
    const auto on_page = [&](IncidentId id) { return state.incidents.at(id).page == page; };
    if (std::ranges::none_of(ids, on_page)) continue;
    for (const IncidentId id : ids) put_on_page(state, page, id);
  }
}

/// A host's broken GPU is one cause: who tells of one engine there tells of all that it has taken
/// down, and of their services' outages.
void add_engines_on_broken_gpus(State& state, IncidentId page) {
  std::set<std::string> hosts;
  for (const IncidentId id : state.pages.at(page)) {
    const std::string& node = std::as_const(state.incidents).at(id).node;
    if (state.nodes.contains(node) && has_gpu_fault(state, node))
      hosts.insert(spec_of(state, node)->host);
  }
  hosts.erase("");
  if (hosts.empty()) return;
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (!hosts.contains(node.host) || !has_gpu_fault(state, node.name)) continue;
      const IncidentId id = state.nodes.at(node.name).incident.value();
      if (is_hushed(state, state.incidents.at(id))) continue;
      put_on_page(state, page, id);
      const Incident* outage = open_outage(state, service.name);
      if (outage != nullptr && inhibits(state, "service")) put_on_page(state, page, outage->id);
    }
  }
}

/// An outage and the faults of its nodes are one alert, whichever was known first.
IncidentId page_for(State& state, IncidentId fresh) {
  const Incident* outage = open_outage(state, state.incidents.at(fresh).service);
  if (state.level < kGateOneStory || !inhibits(state, "service") || outage == nullptr ||
      outage->verdict != Verdict::Down)
    return fresh;
  if (outage->page) return *outage->page;
  const bool is_alone = serving_of(state, outage->service).active == 1;
  for (const auto& [name, node] : state.nodes) {
    if (is_alone && node.service == outage->service && node.incident)
      return state.incidents.at(*node.incident).page.value_or(fresh);
  }
  return fresh;
}

/// All of it is one message, but for pages that stand already. Only another text of a playbook is
/// no new alarm.
void tell(Applying& ap, const Unsaid& unsaid) {
  State& state = ap.state;
  std::map<IncidentId, bool> pages;  // is it a new alarm?
  for (const IncidentId id : unsaid.worse) {
    Incident& incident = state.incidents.at(id);
    const Told worst = need_of(state, incident).worst;
    const bool turn = is_peoples_turn(state, incident);
    if (turn) incident.acknowledged.reset();
    bool& alarm = pages[*incident.page];
    alarm = alarm || turn || is_worse_than_told(state, incident, worst);
    incident.told = std::max(incident.told, worst);
  }
  for (const IncidentId id : unsaid.few) pages[*state.incidents.at(id).page] = true;
  if (!unsaid.fresh.empty()) {
    const IncidentId page =
        pages.empty() ? page_for(state, unsaid.fresh.front()) : pages.begin()->first;
    for (const IncidentId id : unsaid.fresh) put_on_page(state, page, id);
    if (inhibits(state, "host")) add_dead_hosts(state, page);
    if (inhibits(state, "host")) add_engines_on_broken_gpus(state, page);
    pages[page] = true;
  }
  for (const auto& [page, alarm] : pages) {
    if (alarm) ++state.incidents.at(page).alarms;
    send_page(ap, page, AlertStatus::Firing);
  }
}

/// Takes out that nobody of a service answers.
Unsaid take_outages(const State& state, Unsaid& unsaid) {
  Unsaid outages;
  const auto take = [&](std::vector<IncidentId>& from, std::vector<IncidentId>& to) {
    const auto others = std::ranges::stable_partition(
        from, [&](IncidentId id) { return is_outage(state, state.incidents.at(id)); });
    to.assign(from.begin(), others.begin());
    from.erase(from.begin(), others.begin());
  };
  take(unsaid.worse, outages.worse);
  take(unsaid.fresh, outages.fresh);
  return outages;
}

/// Messages of these services wait for each other.
void tell_together(Applying& ap, const std::vector<std::string>& services) {
  State& state = ap.state;
  Unsaid unsaid;
  for (const std::string& service : services) unsaid += unsaid_of(state, service);
  if (!unsaid.due) {
    state.unsaid.erase(services.front());
    return;
  }
  const bool waits = waits_for_others(state, services);
  if (waits && !unsaid.at_once) return;
  if (!inhibits(state, "service")) {
    tell(ap, take_outages(state, unsaid));
    if (waits) return;
  }
  state.unsaid.erase(services.front());
  tell(ap, unsaid);
}

/// Each of these services by itself, or all that there are together.
std::vector<std::vector<std::string>> groups_of(const State& state,
                                                const std::set<std::string>& services) {
  std::vector<std::vector<std::string>> groups;
  if (!state.spec.route.group_by.empty()) {
    for (const std::string& service : services) groups.push_back({service});
    return groups;
  }
  groups.push_back({std::string(kOwnService)});
  for (const ServiceSpec& service : state.spec.services) groups[0].push_back(service.name);
  return groups;
}

/// The loss of a host whose nodes a page already tells of is no news.
void join_told_hosts(State& state) {
  for (const auto& ids : incidents_by_host(state)) {
    if (state.incidents.at(ids.front()).page) continue;
    for (const IncidentId id : ids) {
      const auto page = state.incidents.at(id).page;
      if (page) put_on_page(state, *page, ids.front());  // the first page keeps it
    }
  }
}

/// "1 of 3 servers answers again", unless the service only goes down again and again.
void tell_answers_again(Applying& ap, const std::string& service) {
  const auto at = ap.state.outages.find(service);
  if (at == ap.state.outages.end() || !ap.state.incidents.contains(at->second)) return;
  Incident& outage = ap.state.incidents.at(at->second);
  const bool told_down = outage.page && outage.told.verdict == Verdict::Down;
  if (!told_down || outage.resolved_at || outage.verdict == Verdict::Down) return;
  if (crash_loop(outage) || ap.state.now < outage.since + kAnswersAgain) return;
  if (is_silenced(ap.state, service)) return;
  outage.told.verdict = outage.verdict;
  if (outage.acknowledged) outage.acknowledged->worst = outage.told;  // a relapse is news
  send_page(ap, *outage.page, AlertStatus::Firing);
}

/// That everybody serves again is told at once, though a node of theirs may only crash once more:
/// then the page stands silent until that node has served long enough. So it does if the service
/// itself goes down again and again.
void tell_outage_is_over(Applying& ap, IncidentId page) {
  const std::set<IncidentId>& ids = ap.state.pages.at(page);
  const Incident& first = ap.state.incidents.at(page);
  const auto resolved = [&](IncidentId id) {
    const Incident& incident = ap.state.incidents.at(id);
    return incident.resolved_at && !awaits_request(ap.state, incident);
  };
  const auto outage = [&](IncidentId id) { return is_outage(ap.state, ap.state.incidents.at(id)); };
  const bool told = first.resolved == first.firing;
  if (told || !std::ranges::all_of(ids, resolved) || std::ranges::none_of(ids, outage)) return;
  bool again_and_again = false;
  for (const IncidentId id : ids) {
    Incident& incident = ap.state.incidents.at(id);
    if (!outage(id) || !crash_loop(incident)) continue;
    incident.told = {.again_and_again = true};  // only one that stays is news
    again_and_again = true;
  }
  if (again_and_again) return;
  send_page(ap, page, AlertStatus::Resolved);
  ap.state.incidents.at(page).calls_since = Time{};
  for (const IncidentId id : ids) {
    Incident& incident = ap.state.incidents.at(id);
    if (!crash_loop(incident) || outage(id)) incident.told = {};  // the next time is news
    incident.told_critical = false;
  }
}

/// The node serves users, and only its canary still waits behind them.
bool is_only_full(const State& state, IncidentId id) {
  const std::string& name = state.incidents.at(id).node;
  if (!state.nodes.contains(name)) return false;
  const NodeState& node = state.nodes.at(name);
  // A recent response may have come just before another hang.
  if (answer_to(node, kProgress).cause == Outcome::NoProgress) return false;
  return node.verdict == Verdict::Degraded && (node.cause == Outcome::Full || node.busy) &&
         (witness_of(state, name).answers || answer_to(node, kUsers).verdict == Verdict::Healthy);
}

/// Served requests end an outage's alert. A node that stays full gets a warning of its own later.
bool has_ended(const State& state, const std::set<IncidentId>& page) {
  const auto is_the_outage = [&](IncidentId id) {
    return is_outage(state, state.incidents.at(id));
  };
  const auto is_done = [&](IncidentId id) {
    return is_over(state, id) || (state.level >= kGateOneStory && is_only_full(state, id) &&
                                  std::ranges::any_of(page, is_the_outage));
  };
  return std::ranges::all_of(page, is_done);
}

void close_pages(Applying& ap) {
  std::vector<IncidentId> over;
  const bool route = !ap.state.spec.route.receiver.empty();
  for (const auto& [page, ids] : ap.state.pages) {
    if (has_ended(ap.state, ids)) {
      over.push_back(page);
    } else if (route) {
      tell_outage_is_over(ap, page);
    }
  }
  for (const IncidentId page : over) {
    const Incident& first = ap.state.incidents.at(page);
    if (route && first.resolved != first.firing) send_page(ap, page, AlertStatus::Resolved);
    ap.state.incidents.at(page).calls_since = ap.state.incidents.at(page).escalated_at = Time{};
    for (const IncidentId id : ap.state.pages.at(page)) {
      if (!ap.state.incidents.at(id).resolved_at) ap.state.incidents.at(id).since = ap.state.now;
      ap.state.incidents.at(id).page.reset();
      ap.state.incidents.at(id).told = {};
      ap.state.incidents.at(id).told_critical = false;
      ap.state.incidents.at(id).acknowledged.reset();
    }
    ap.state.pages.erase(page);
  }
}

/// Nobody is paged for a node that a person took out or stopped; once a day all are reminded.
void remind(Applying& ap, const ServiceSpec& service) {
  std::vector<std::string> out;
  bool due = false;
  for (const NodeRow& row : ap.state.nodes.rows()) {
    if (!row.timed || row.service != service.name) continue;
    NodeState& node = ap.state.nodes.at(row.key);
    const bool ends = (node.work ? node.work->until : node.out_until) != kNever ||
                      (node.stop && node.stop->until) || (node.work && node.work->of_host);
    if ((!kept_out_by_person(node) && !is_planned_stop(node)) || ends) {
      node.reminded = Time{};
      continue;
    }
    if (node.reminded.ns == 0) node.reminded = ap.state.now;
    due = due || ap.state.now >= node.reminded + kReminder;
    out.push_back(row.key);
  }
  if (!due) return;
  for (const std::string& name : out) ap.state.nodes.at(name).reminded = ap.state.now;
  Alert alert{.receiver = ap.state.spec.route.receiver, .severity = Severity::Info};
  alert.key = ap.state.cluster + "/" + service.name + "-out/firing/" +
              message_number(ap.state, ap.index.value);
  alert.text = reminder_text(ap.state, out);
  queue_alert(ap, std::move(alert));
}

/// A message cannot show thousands of incidents, each with its timeline.
constexpr std::size_t kShownIncidentsMax = 20;
constexpr std::size_t kShownRunsMax = 20;

AlertText page_text_of(const State& state, IncidentId page, AlertStatus status,
                       const std::string& preface) {
  const std::set<IncidentId>& ids = state.pages.at(page);
  return status == AlertStatus::Firing
             ? firing_text(state, ids, preface)
             : resolved_text(state, ids, state.incidents.at(page).told_at);
}

Alert message_without_text(const State& state, IncidentId page, AlertStatus status,
                           Purpose purpose) {
  const std::set<IncidentId>& ids = state.pages.at(page);
  const Incident& first = state.incidents.at(page);
  const bool firing = status == AlertStatus::Firing;
  const bool others = purpose == Purpose::Escalate;
  const RouteSpec& route = state.spec.route;
  Alert alert{.receiver = others ? route.escalate.receiver : route.receiver,
              .status = status,
              .page = page};
  alert.purpose = purpose;
  alert.alarm = first.alarms;
  alert.key = state.cluster + "/" + std::to_string(page.value) + (others ? "-escalated/" : "/") +
              std::string(to_string(status)) + "/" + message_number(state, first.firing);
  alert.severity = firing ? severity_of(state, ids) : Severity::Info;
  for (const IncidentId id : ids) {
    if (alert.incidents.size() >= kShownIncidentsMax) break;
    alert.incidents.push_back(id);
    for (const RunId run : state.incidents.at(id).runs) {
      if (alert.runs.size() < kShownRunsMax) alert.runs.push_back(run);
    }
  }
  // The node may change before the alert is sent, and the title must not contradict the text.
  if (state.level >= kGatePlainAlerts) alert.title = title_of(state, alert);
  return alert;
}

}  // namespace

Alert message_of(const State& state, IncidentId page, AlertStatus status, Purpose purpose,
                 const std::string& preface) {
  Alert alert = message_without_text(state, page, status, purpose);
  alert.text = page_text_of(state, page, status, preface).text;
  return alert;
}

void send_page(Applying& ap, IncidentId page, AlertStatus status, const std::string& preface) {
  Incident& first = ap.state.incidents.at(page);
  const bool firing = status == AlertStatus::Firing;
  if (firing) ++first.firing;
  if (firing) first.told_at = ap.state.now;
  first.update_at = firing ? announcement_expires(ap.state, page) : Time{};
  if (!firing) first.resolved = first.firing;  // until it fires again, people know that it is over
  Alert alert = message_without_text(ap.state, page, status, Purpose::Tell);
  const AlertText words = page_text_of(ap.state, page, status, preface);
  alert.text = words.text;
  const bool critical = firing && alert.severity == Severity::Critical;
  for (const IncidentId id : ap.state.pages.at(page)) {
    Incident& incident = ap.state.incidents.at(id);
    if (firing) incident.mender = mender_of(ap.state, incident);
    if (firing) note_texts_told(ap.state, incident);
    if (firing && has_untold_cause(incident)) incident.told_causes.insert(incident.diagnosis.cause);
    if (!firing) incident.told_causes.clear();
    if (critical && !incident.resolved_at) incident.told_critical = true;
  }
  if (critical && first.calls_since.ns == 0) first.calls_since = ap.state.now;
  queue_alert(ap, std::move(alert), words.left_out);
  if (firing || first.escalated_at.ns == 0) return;
  queue_alert(ap, message_of(ap.state, page, status, Purpose::Escalate));
  first.escalated_at = Time{};
}

void tell_people(Applying& ap, const std::set<std::string>& services) {
  std::set<std::string> asked = in_a_round(ap.state);
  asked.insert(services.begin(), services.end());
  if (asked.empty()) return;
  for (const std::string& name : services) {
    if (ap.service(name) == nullptr) continue;
    const Incident* outage = open_outage(ap.state, name);
    const auto was_open = outage == nullptr ? std::nullopt : std::optional(outage->id);
    follow_planned_gap(ap.state, name);
    const WallTime began = outage_began(ap.state, name);
    update_outage(ap, name);
    if (outage_began(ap.state, name) != began) follow_outage(ap, name);
    update_losses(ap, name);
    if (was_open) tell_if_bridged(ap, *was_open);
    note_serving(ap, name);
  }
  if (ap.state.spec.route.receiver.empty()) return close_pages(ap);
  std::vector<std::vector<std::string>> groups;  // that are read whole
  std::set<std::string> read;
  std::set<std::string> done;
  for (auto& group : groups_of(ap.state, asked)) {
    const auto is_news = [&](const std::string& name) { return services.contains(name); };
    const LookedThrough looked = look_through(ap, group, std::ranges::any_of(group, is_news));
    if (looked != LookedThrough::NotYet) done.insert(group.begin(), group.end());
    if (looked != LookedThrough::ReadAll) continue;
    read.insert(group.begin(), group.end());
    groups.push_back(std::move(group));
  }
  if (done.empty()) return close_pages(ap);
  for (const IncidentRow& incident : ap.state.incidents.rows()) {
    if (incident.paged && read.contains(incident.service)) forget_if_hushed(ap.state, incident);
  }
  const bool hosts = done.contains(kOwnService) && !ap.state.lost.empty();
  if (hosts && inhibits(ap.state, "host")) join_told_hosts(ap.state);
  for (const auto& group : groups) tell_together(ap, group);
  for (const std::string& name : done) {
    const ServiceSpec* service = ap.service(name);
    if (service == nullptr) continue;
    tell_answers_again(ap, name);
    remind(ap, *service);
  }
  close_pages(ap);
}

Time reminder_due(const State& state, const NodeState& node) {
  const Time due = node.reminded + kReminder;
  return node.reminded.ns != 0 && due > state.now ? due : kNever;
}

Time pages_due(const State& state) {
  Time due = kNever;
  const auto at = [&](Time time) {
    if (time > state.now) due = std::min(due, time);
  };
  for (const auto& [service, since] : state.unsaid) at(since + state.spec.route.group_wait);
  for (const auto& [service, history] : state.histories) at(planned_gap_ends(state, service));
  for (const auto& [service, tale] : state.tales) {
    if (tale.owed) at(tale.next);
  }
  for (const IncidentRow& incident : state.incidents.rows()) {
    if (incident.resolved) continue;
    at(incident.since + kTimeToAct);
    const Time searched = incident.since + kDiagnosisWithin;
    if (searched > state.now && awaits_diagnosis(state, incident.value())) at(searched);
    if (state.level >= kGateNoDeadEnd) at(incident.since + kTimeToLeaveTraffic);
    at(incident.since + state.spec.route.warn_after);
    if (!state.planned_stops.empty()) at(end_of_grace(state, incident.value()));
  }
  for (const auto& [service, id] : state.outages) {
    const auto found = state.incidents.find(id);
    if (found == state.incidents.end()) continue;
    at(found->second.since + kAnswersAgain);
    at(bridged_until(state, service));
    if (found->second.told.again_and_again) at(found->second.since + kCalm);
  }
  const bool repaired = !state.pages.empty() && any_was_just_repaired(state);
  for (const auto& [page, ids] : state.pages) {
    Time over = state.now;
    for (const IncidentId id : ids) {
      const IncidentRow& incident = state.incidents.row(id);
      if (!incident.resolved || awaits_request(state, incident.value())) over = kNever;
      if (over == kNever && !repaired) break;
      if (!incident.resolved) at(worked_until(state, incident.value()));
      if (incident.crash_loop) over = std::max(over, incident.relapse_until);
    }
    due = std::min(due, over);
  }
  return due;
}

}  // namespace fettle::core
