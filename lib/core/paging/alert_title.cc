#include "core/paging/alert_title.h"

#include "core/health/outage_reports.h"
#include "core/health/outages.h"
#include "core/paging/alert_subject.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/state/in_place.h"

namespace fettle::core {
namespace {

bool is_left_to_fettle(const State& state, const Incident& incident) {
  if (incident.diagnosis.source == Diagnosis::Source::StartLog || crash_loop(incident))
    return false;
  if (is_slowness(incident.cause) && !reported_outage_advice(state, incident.service).empty())
    return false;
  if (mender_of(state, incident) == Mender::Fettle) return true;
  const NextAct next = next_act(state, incident.node);
  return next.restarts && restarts_in_vain(incident) == 0;
}

}  // namespace

std::string title_of(const State& state, const Alert& alert) {
  const auto first = alert.incidents.empty() ? state.incidents.end()
                                             : state.incidents.find(alert.incidents.front());
  const bool of_service = first != state.incidents.end() && first->second.service != kOwnService;
  const std::string name = of_service ? first->second.service : "Fettle";
  if (alert.status == AlertStatus::Resolved) return name + ": resolved";
  if (alert.severity == Severity::Info) return name + ": for your information";
  if (alert.page && state.pages.contains(*alert.page)) {
    const AlertSubject subject = subject_of(state, state.pages.at(*alert.page));
    const auto is_repaired = [&](const Incident* one) { return is_left_to_fettle(state, *one); };
    if (subject.nodes.empty()
            ? is_gap_planned(state, name) && state.now < planned_gap_ends(state, name)
            : subject.troubles.empty() && std::ranges::all_of(subject.nodes, is_repaired))
      return name + ": Fettle is repairing it";
  }
  return name + (alert.severity == Severity::Critical ? ": action needed" : ": warning");
}

}  // namespace fettle::core
