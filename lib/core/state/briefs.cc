#include "core/state/briefs.h"

#include "core/state/run_facts.h"
#include "core/state/state.h"

namespace fettle::core {

NodeBrief brief_of(const NodeState& node) {
  const bool doubt = node.isolation_in_doubt || node.restoration_in_doubt;
  const bool in_place = node.role == NodeRole::Active && node.stands_for.empty();
  const bool owed = node.undone > 0 || !node.pending_hosts.empty() || !node.shares.empty();
  const bool counts = node.start_until.ns != 0 || node.reminded.ns != 0 ||
                      node.blind_since.ns != 0 || node.unsent_since.ns != 0;
  const bool ends = node.weigh_at != kNever || node.mute_at != kNever || is_stalled(node) ||
                    node.waits_until.ns != 0 || node.start.hangs_at != kNever ||
                    backlog_due(node) != kNever;
  const bool planned =
      is_planned_stop(node) || node.planned_stop.until != kNever || node.intended_stop || node.stop;
  // Whether it may serve depends on how many of its peers do.
  const bool differs = is_bad(node.verdict) && node.cause == Outcome::Differs;
  return {
      .service = node.service,
      .last_incident = node.last_incident,
      .traffic_index = node.traffic_index,
      .place = node.place,
      .role = node.role,
      .verdict = node.verdict,
      .admin = node.admin,
      .isolation_in_doubt = node.isolation_in_doubt,
      .stands_in = !node.stands_for.empty(),
      .pending = !node.pending_hosts.empty(),
      .stalled = is_stalled(node),
      .calm = in_place && !node.waits && !node.work && !node.stop && !doubt && !owed && !differs,
      .timed = counts || ends || planned || node.work || kept_out_by_person(node)};
}

IncidentBrief brief_of(const Incident& incident) {
  return {.service = incident.service,
          .since = incident.since,
          .relapse_until = incident.relapse_until,
          .resolved = incident.resolved_at.has_value(),
          .paged = incident.page.has_value(),
          .crash_loop = crash_loop(incident)};
}

RunBrief brief_of(const Run& run) {
  if (is_over(run.state)) return {.repaired_at = repaired_at(run)};
  const bool takes = takes_capacity(run);
  const StepProgress* step = step_of(run);
  const bool own = takes && step->means.does == Does::TakeOut && step->node == run.node;
  return {.takes_out = own ? run.node : "",
          .acts_until = acts_until(run),
          .open = true,
          .takes_capacity = takes};
}

}  // namespace fettle::core
