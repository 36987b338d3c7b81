#include "core/paging/bridged.h"

#include "core/health/outage_reports.h"
#include "core/health/quiet.h"
#include "core/health/symptom.h"
#include "core/paging/alert_text.h"
#include "core/paging/outbox.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/user_text.h"
#include "core/repair/menders.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace {

bool may_be_bridged(const State& state, const Incident& outage) {
  const ServiceSpec* service = find_service(state.spec, outage.service);
  if (state.level >= kGateOutageWatch && !reported_bypass(state, outage.service).empty())
    return false;
  return state.level >= kGateOneStory && service != nullptr && service->quiet_crashes &&
         service->traffic.kind == kGatewayKind && !outage.page && !crash_loop(outage);
}

}  // namespace

Time bridged_until(const State& state, const std::string& service) {
  const auto id = state.outages.find(service);
  if (id == state.outages.end() || !state.incidents.contains(id->second)) return {};
  const Incident& outage = state.incidents.at(id->second);
  const Time until = outage.since + kBridgedFor;
  if (outage.resolved_at || until <= state.now || outage.planned ||
      !may_be_bridged(state, outage) || !shown_outage(state, service).empty())
    return {};
  bool any = false;
  for (const auto& [name, node] : state.nodes) {
    if (node.service != service || !node.incident) continue;
    const Incident& incident = state.incidents.at(*node.incident);
    if (incident.crashes != incident.falls || incident.lost.all() > 0 || incident.page ||
        incident.diagnosis.source == Diagnosis::Source::StartLog ||
        mender_of(state, incident) != Mender::Fettle)
      return {};
    any = true;
  }
  return any ? until : Time{};
}

void tell_if_bridged(Applying& ap, IncidentId outage) {
  const State& state = ap.state;
  const Incident& over = state.incidents.at(outage);
  if (!over.resolved_at || !may_be_bridged(state, over) || is_hushed(state, over)) return;
  if (over.planned && state.level < kGateTrueReports) return;
  for (const auto& [name, node] : state.nodes) {
    if (node.service != over.service || !node.last_incident ||
        !state.incidents.contains(*node.last_incident))
      continue;
    const Incident& crash = state.incidents.at(*node.last_incident);
    if (crash.crashes == 0 || crash.resolved_at.value_or(state.wall) < over.detected_at) continue;
    // An outage soon after a planned start counts as planned, though a real crash has caused it.
    if (over.planned && crash.planned) continue;
    using enum AlertPart::Rank;
    Alert notice{
        .receiver = state.spec.route.receiver, .severity = Severity::Info, .incidents = {crash.id}};
    notice.key = state.cluster + "/" + over.service + "-bridged/firing/" +
                 message_number(state, ap.index.value);
    std::string crashed = only_node_of(state, over.service) != nullptr ? over.service : name;
    crashed.append(" crashed").append(is_death(crash.cause) ? ": " + symptom_of(crash) : "");
    notice.text =
        fit_alert(
            {{Needed, as_sentence(crashed)},
             {Needed, over.service + " serves again after " +
                          in_words(std::chrono::milliseconds(over.mttr_ms.value_or(0))) + "."},
             {Needed, crash.saved.all() == 0 ? "" : "The gateway " + saved_text(crash.saved) + "."},
             {Cause, cause_text(state, crash)},
             {Needed, "More: fettle incidents " + std::to_string(crash.id.value)}})
            .text;
    return queue_alert(ap, std::move(notice));
  }
}

}  // namespace fettle::core
