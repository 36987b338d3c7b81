#include "core/health/outages.h"

#include <algorithm>
#include <utility>

#include "core/health/director_hosts.h"
#include "core/health/incidents.h"
#include "core/health/liveness.h"
#include "core/health/outage_reports.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/model/spec/gateway_watch.h"
#include "core/state/in_place.h"
#include "core/state/maintained_hosts.h"
#include "core/state/report_codec.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// The texts, by part. Only the host of a load balancer sees requests.
Texts reported_losses(const State& state, const ServiceSpec& service) {
  Texts found;
  for (const std::string& host : director_hosts(state, service)) {
    if (!state.members.contains(host) || !is_live(state, host) || is_host_quiet(state, host))
      continue;
    for (const auto& [losing, loss] : state.members.at(host).report.losses) {
      if (losing.service == service.name) found.emplace(losing.part, loss.text);
    }
  }
  return found;
}

/// An operator has an open alert about a node that users still reach.
bool has_alert_in_traffic(const State& state, const ServiceSpec& service) {
  return std::ranges::any_of(service.nodes, [&](const NodeSpec& spec) {
    const std::optional<IncidentId>& id = state.nodes.at(spec.name).incident;
    return id && state.incidents.at(*id).page && gets_traffic(state, spec.name);
  });
}

/// It is as private as a line of a serving node's log.
void keep_user_error(State& state, IncidentId id, const std::string& line) {
  if (line.empty() || std::as_const(state.incidents).at(id).diagnosis.line == line) return;
  state.incidents.at(id).diagnosis = {.source = Diagnosis::Source::ServingLog, .line = line};
  keep_evidence(state, id, "", {{"error", line + "\n"}});
}

}  // namespace

bool is_watch_off(const State& state, const std::string& service, bool none_serves) {
  if (is_service_paused(state, service)) return true;
  return !none_serves && std::ranges::all_of(state.nodes, [&](const auto& entry) {
    const auto& [name, node] = entry;
    if (node.service != service || node.role != NodeRole::Active) return true;
    const bool by_run = state.level >= kGateOutageWatch && is_restarting_in_place(state, name);
    return node.work || (kept_out_by_person(node) && !by_run) || is_quiet(state, name);
  });
}

Duration usual_start(const State& state, const std::string& node) {
  const NodeStart& start = state.nodes.at(node).start;
  const bool pauses = std::ranges::any_of(runs_at(state, node), [](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && step->means.does == Does::AwaitTime;
  });
  if (start.longest > Duration{0} || pauses) return start.longest;
  const Duration limit = start_period_of(*find_service(state.spec, state.nodes.at(node).service));
  return start.good_took > Duration{0} ? std::min(start.good_took, limit) : limit;
}

bool is_owners_gap(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (state.level < kGateOrdinaryStarts || spec == nullptr || spec->nodes.size() != 1) return false;
  const NodeState& node = state.nodes.at(spec->nodes.front().name);
  return is_planned_stop(node) && node.verdict == Verdict::Down;
}

void follow_planned_gap(State& state, const std::string& service) {
  if (state.level < kGateOutageWatch || !state.histories.contains(service)) return;
  const std::vector<NodeSpec>& nodes = find_service(state.spec, service)->nodes;
  std::optional<Time>& since = state.histories.at(service).gap_since;
  const bool is_gap = !nodes.empty() && (is_starting_in_place(state, nodes.front().name) ||
                                         is_owners_gap(state, service));
  since = is_gap ? std::optional(since.value_or(state.now)) : std::nullopt;
}

Time planned_gap_ends(const State& state, const std::string& service) {
  const auto history = state.histories.find(service);
  const auto since = history == state.histories.end() ? std::nullopt : history->second.gap_since;
  if (!since) return kNever;
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr || spec->nodes.empty()) return kNever;
  const std::string& node = spec->nodes.front().name;
  const bool awaits_start =
      !is_owners_gap(state, service) ||
      (state.nodes.at(node).planned_stop.starting && spec->traffic.kind == kGatewayKind);
  return *since + (awaits_start ? usual_start(state, node) : Duration{0}) + kPlannedGrace;
}

void update_losses(Applying& ap, const std::string& service) {
  State& state = ap.state;
  if (state.level < kGateOutageWatch) return;
  const Incident* outage = open_outage(state, service);
  const bool is_down = outage != nullptr && outage->verdict == Verdict::Down;
  if (is_down && state.level < kGateDiagnosis)
    keep_user_error(state, outage->id, reported_outage_error(state, service));
  const Texts reported = reported_losses(state, *ap.service(service));
  auto next = state.troubles.lower_bound({.trouble = Trouble::Losses, .service = service});
  while (next != state.troubles.end()) {
    const Concern about = (next++)->first;
    if (about.trouble != Trouble::Losses || about.service != service) break;
    const std::string part = service_part_of(about).part;
    if (reported.contains(part)) continue;
    close_trouble(ap, about,
                  service + " has stopped losing requests" + (part.empty() ? "" : " for " + part));
  }
  if (reported.empty() || is_down || is_watch_off(state, service, false) ||
      has_alert_in_traffic(state, *ap.service(service)))
    return;
  for (const auto& [part, text] : reported) {
    const Concern about = about_losses({service, part});
    open_trouble(ap, about, text);
    keep_user_error(state, state.troubles.at(about), reported_loss_error(state, {service, part}));
  }
}

bool is_loss_warning(const State& state, const Incident& incident) {
  return std::any_of(state.troubles.lower_bound({.trouble = Trouble::Losses}), state.troubles.end(),
                     [&](const auto& one) {
                       return one.first.trouble == Trouble::Losses && one.second == incident.id;
                     });
}

}  // namespace fettle::core
