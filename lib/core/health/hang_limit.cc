#include "core/health/hang_limit.h"

#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/health/votes.h"
#include "core/model/start_times.h"

namespace fettle::core {

std::optional<AppliedLimit> reported_limit(const NodeState& node) {
  std::optional<AppliedLimit> found;
  for (const std::string& observer : node.observers) {
    const ClassOpinion* said = said_by(node, observer, kProgress);
    if (said == nullptr || !said->findings.limit) continue;
    found = said->findings.limit;
    if (found->row == HangLimit::Steps) break;  // its own host needs no quorum
  }
  return found;
}

AppliedLimit hang_limit_of(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec& service = *find_service(state.spec, node.service);
  if (node.start.spins) return {HangLimit::IdleStart, spinning_start_limit(node.start)};
  if (start_may_hang(state, node)) {
    return {HangLimit::IdleStart, start_patience(kIdleStartFor, node.start.hung_restarts)};
  }
  const ActivityReport activity = activity_of(state, node);
  const bool overruled = activity.works && !is_working(state, service, node);
  if (activity.limit && !overruled) return *activity.limit;
  if (has_idle_processes(node) && count_finding(node, kProcess, &Findings::frozen) == 0) {
    return {HangLimit::Idle, row_of(HangLimit::Idle).length};
  }
  const AppliedLimit silence{HangLimit::Silence, hang_after_of(service)};
  if (is_working(state, service, node)) return silence;
  if (const auto reported = reported_limit(node)) {
    return reported->row == HangLimit::Silence || reported->length > silence.length ? silence
                                                                                    : *reported;
  }
  if (answer_to(node, kProgress).verdict != Verdict::Unknown) {
    return {HangLimit::Counters, longest_prefill_of(service).value_or(kHangsAfterNoProgress)};
  }
  if (pending_at(state, name) != Pending::None) return silence;
  return {HangLimit::NoClient, patience_with(state, service, node).length};
}

}  // namespace fettle::core
