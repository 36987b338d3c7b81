#include "core/health/observed.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/health/history.h"
#include "core/health/incidents.h"

namespace fettle::core {
namespace {

/// Today's record of the service, which has room for one more diversion.
Incident& diversion_record(Applying& ap, const std::string& service) {
  std::vector<IncidentId> records;
  for (const auto& [id, one] : std::as_const(ap.state.incidents)) {
    if (!is_diversion_record(one)) continue;
    const bool today = one.resolved_at->ms / kDays.ms == ap.state.wall.ms / kDays.ms;
    if (today && one.service == service && one.timeline.size() < kTimelineMax) {
      return ap.state.incidents.at(id);
    }
    records.push_back(id);
  }
  if (records.size() >= std::max<std::size_t>(ap.bounds.incidents / 5, 1)) {
    ap.state.incidents.erase(records.front());
  }
  Incident& record = new_incident(ap, service, "");
  record.severity = Severity::Info;
  record.observed.insert(kWouldDivert);
  return record;
}

}  // namespace

bool only_observes(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  return spec != nullptr && spec->observes;
}

void record_diversion(Applying& ap, const std::string& node, const Diversion& one) {
  Incident& record = diversion_record(ap, one.service);
  Duration lasted =
      std::chrono::milliseconds(std::max<std::int64_t>(ap.state.wall.ms - one.since.ms, 0));
  if (lasted > std::chrono::seconds(2)) lasted = std::chrono::round<std::chrono::seconds>(lasted);
  const std::string what = node + " would have been diverted for " + to_string(lasted);
  const std::string why(in_plain_words(one.cause));
  record.fault_at = record.detected_at = std::min(record.fault_at, one.since);
  record.resolved_at = ap.state.wall;
  note(ap, record.id, "node.would_divert",
       what + ", from " + to_string(one.since) + " until " + to_string(ap.state.wall) + ": " + why);
  const std::size_t count = record.timeline.size();
  record.reason =
      "observe mode: " + (count == 1 ? "" : std::to_string(count) + " diversions; the last: ") +
      what + ": " + why;
}

bool is_diversion_record(const Incident& incident) {
  return incident.node.empty() && incident.observed.contains(kWouldDivert);
}

void note_observed(State& state, const Run& run) {
  Observed& seen = state.observed[run.playbook];
  if (seen.times == 0) seen.since = state.wall;
  ++seen.times;
  seen.sick[run.node] = state.now;
}

void settle_observed(State& state, const std::string& node) {
  for (auto& [playbook, seen] : state.observed) {
    const auto sick = seen.sick.find(node);
    if (sick == seen.sick.end()) continue;
    const Time late = sick->second + kWellAnyway;
    if (state.now <= late) ++seen.in_vain;
    seen.sick.erase(sick);
  }
}

void forget_observed(State& state) {
  // Any playbook may have been recorded for such a service, a built-in one too.
  const bool any_service = std::ranges::any_of(state.spec.services, &ServiceSpec::observes);
  std::erase_if(state.observed, [&](const auto& entry) {
    const auto& playbooks = state.spec.playbooks;
    const auto playbook = std::ranges::find(playbooks, entry.first, &PlaybookSpec::name);
    if (playbook == playbooks.end()) return !any_service || !entry.first.starts_with("builtin-");
    return !any_service && playbook->mode != Mode::Observe;
  });
  for (auto& [playbook, seen] : state.observed) {
    std::erase_if(seen.sick, [&](const auto& sick) { return !state.nodes.contains(sick.first); });
  }
}

}  // namespace fettle::core
