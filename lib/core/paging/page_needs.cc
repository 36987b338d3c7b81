#include "core/paging/page_needs.h"

#include <algorithm>

#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/outages.h"
#include "core/health/quiet.h"
#include "core/health/serving.h"
#include "core/health/shared_gpus.h"
#include "core/health/verdicts.h"
#include "core/model/spec/gateway_watch.h"
#include "core/paging/planned_grace.h"
#include "core/paging/run_notices.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/restarts.h"

namespace fettle::core {
namespace {

/// Nothing would end it within `warn_after`.
bool hangs_for_good(const State& state, const std::string& name) {
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(name).service);
  return state.level >= kGateNoDeadEnd && service != nullptr && is_hung(state, *service, name) &&
         why_no_restart(state, name) && next_act(state, name).what == NextAct::What::Operator;
}

bool awaits_approval(const State& state, const Incident& incident) {
  return std::ranges::any_of(runs_at(state, incident.node), [&](const Run& run) {
    return run.incident == incident.id && run.awaits == Awaits::Approval;
  });
}

Need need_of_node(const State& state, const Incident& incident) {
  const auto found = state.nodes.find(incident.node);
  if (found == state.nodes.end()) return {};
  const NodeState& node = found->second;
  const bool loop = crash_loop(incident);
  const bool traffic = gets_traffic(state, incident.node);
  const bool down = node.verdict == Verdict::Down;
  const bool stands_by = node.role == NodeRole::Standby;
  const bool well = (traffic || stands_by) && !down && node.verdict != Verdict::Degraded;
  if (well && !loop) return {};
  const bool hurts = traffic && down;
  Need need{.worst = {hurts ? Severity::Critical : Severity::Warning, incident.verdict, loop},
            .at = incident.since + state.spec.route.warn_after};
  need.at = std::max(need.at, quiet_until(node, incident));
  if (state.level >= kGateNoDeadEnd && node.verdict == Verdict::Degraded &&
      fails_users_in_traffic(state, incident.node)) {
    need.at = std::min(need.at, incident.since + kTimeToLeaveTraffic);
  }
  if (down && hangs_for_good(state, incident.node)) need.at = std::min(need.at, state.now);
  const bool lasts = down && needs_more_than_restart(node);
  if (hurts || lasts) need.at = incident.since + kTimeToAct;
  if (loop) need.at = state.now;
  const bool in_vain =
      down && state.level >= kGateKeepTrying && failed_restarts(incident) >= kRestartsInVainMax;
  if (in_vain) need.at = std::min(need.at, state.now);
  need.starting = is_starting(state, node) && !lasts && !in_vain;
  if (need.starting) need.at = std::max(need.at, node.start_until);
  if (state.level >= kGatePromptPlaybooks && is_bad(node.verdict) &&
      awaits_approval(state, incident))
    need.at = std::min(need.at, state.now);
  if (state.level >= kGateTrueReports && has_new_text(state, incident))
    need.at = std::min(need.at, state.now);
  return need;
}

/// The incident says that a load balancer has missed an action, and its whole host is lost.
bool follows_from_lost_host(const State& state, const Incident& incident) {
  if (state.level < kGateLostHost || state.lost.empty() ||
      std::ranges::count(state.spec.route.inhibit, "host") == 0)
    return false;
  for (auto one = state.troubles.lower_bound({.trouble = Trouble::Director});
       one != state.troubles.end() && one->first.trouble == Trouble::Director; ++one) {
    if (one->second == incident.id) return state.lost.contains(one->first.host);
  }
  return false;
}

/// The outage's alert waits as long as that of its node, and so for the other engines on that GPU.
bool follows_from_gpu(const State& state, const Incident& outage) {
  const ServiceSpec* service = find_service(state.spec, outage.service);
  return service != nullptr && std::ranges::any_of(service->nodes, [&](const NodeSpec& node) {
           return has_gpu_fault(state, node.name);
         });
}

/// The newest word to people was that nobody of the service answers, or that it keeps going down.
bool outage_is_known(const State& state, const std::string& service) {
  const auto id = state.outages.find(service);
  if (id == state.outages.end() || !state.incidents.contains(id->second)) return false;
  const Told& told = state.incidents.at(id->second).told;
  return told.verdict == Verdict::Down || told.again_and_again;
}

}  // namespace

bool awaits_request(const State& state, const Incident& incident) {
  if (state.level < kGateTrueReports || !incident.resolved_at || !incident.diagnosis.is_lasting ||
      !state.nodes.contains(incident.node))
    return false;
  // Only the gateway is sure to count each request.
  const ServiceSpec* service = find_service(state.spec, incident.service);
  return service != nullptr && service->traffic.kind == kGatewayKind &&
         !state.nodes.at(incident.node).canary_passed;
}

bool is_over(const State& state, IncidentId id) {
  const Incident& incident = state.incidents.at(id);
  if (!incident.resolved_at || awaits_request(state, incident)) return false;
  return !crash_loop(incident) || state.now >= incident.relapse_until;
}

Need need_of(const State& state, const Incident& incident) {
  if (is_over(state, incident.id) || is_hushed(state, incident)) return {};
  if (!incident.node.empty()) return need_of_node(state, incident);
  if (follows_from_lost_host(state, incident)) return {};
  const bool loop = crash_loop(incident);
  Need need{.worst = {incident.severity, incident.verdict, loop},
            .at = incident.since + state.spec.route.warn_after};
  if (incident.severity == Severity::Critical || is_loss_warning(state, incident))
    need.at = state.now;
  if (follows_from_gpu(state, incident)) need.at = std::max(need.at, incident.since + kTimeToAct);
  // People know that it goes down again and again; that it stays down is news.
  if (loop && incident.told.again_and_again) need.at = incident.since + kCalm;
  const Time grace = end_of_grace(state, incident);
  if (grace == kNever) return {};
  need.at = std::max(need.at, grace);
  return need;
}

bool is_worse_than_told(const State& state, const Incident& incident, Told now) {
  const bool in_outage = state.level >= kGateShortAlerts && !incident.node.empty() &&
                         incident.told_critical && outage_is_known(state, incident.service);
  if (in_outage) now.severity = incident.told.severity;
  // The confirmation of a hang is no news, since the outage's alert has announced the restart.
  if (in_outage && state.level >= kGateOneStory && incident.told.verdict == Verdict::Degraded &&
      mender_of(state, incident) == Mender::Fettle)
    now.verdict = incident.told.verdict;
  return now > incident.told;
}

bool fell_untold(const State& state, const Incident& incident) {
  if (!incident.page || incident.resolved_at || !state.nodes.contains(incident.node)) return false;
  if (incident.since <= state.incidents.at(*incident.page).told_at) return false;
  if (crash_loop(incident) && incident.told_critical) return false;
  return !outage_is_known(state, incident.service) && !serves(state, incident.node);
}

bool is_acknowledged(const State& state, const Incident& incident) {
  if (!incident.acknowledged) return false;
  return need_of(state, incident).worst <= incident.acknowledged->worst;
}

}  // namespace fettle::core
