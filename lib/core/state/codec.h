// The bytes of commands and of the whole engine state: one fields() per struct (base/bytes.h).
// A new field needs a gate (model/gates.h). A state and an entry are written at their own level.
#pragma once

#include "base/bytes.h"
#include "core/state/command.h"
#include "core/state/report_codec.h"
#include "core/state/state.h"

namespace fettle::core {

/// What a voter says that meets an entry of a level it lacks.
std::string beyond_level(std::uint32_t level, std::uint32_t supported);

template <typename Archive>
void fields(Archive& ar, MemberFacts& v) {
  Texts report = encode_report(v.report, v.name);
  ar(v.name, v.zone, v.incarnation, v.version, v.level, v.role, v.allow, v.files, v.files_in,
     v.problem, v.edited, report, v.key, v.certified_until);
  if constexpr (Archive::kReading) v.report = decode_report(std::move(report), v.name);
}
template <typename Archive>
void fields(Archive& ar, HeldOpinion& v) {
  ar(v.incarnation, v.sequence, v.classes, v.at, v.wall_at);
  since(ar, kGateCauses, v.diagnosis);
  since(ar, kGateTriggers, v.firings);
  since(ar, kGateTrueReports, v.waited);
}
template <typename Archive>
void fields(Archive& ar, Vote& v) {
  ar(v.observer, v.opinion, v.outcome, v.age_ms);
}
template <typename Archive>
void fields(Archive& ar, ServerHold& v) {
  ar(v.process, v.found, v.set);
}
template <typename Archive>
void fields(Archive& ar, GivenShare& v) {
  ar(v.process, v.percent);
}
template <typename Archive>
void fields(Archive& ar, Concern& v) {
  ar(v.trouble, v.host, v.service, v.node, v.thing);
}
template <typename Archive>
void fields(Archive& ar, HungRequests& v) {
  ar(v.ticket, v.count, v.finished, v.problem);
}
template <typename Archive>
void fields(Archive& ar, DeathReport& v) {
  ar(v.id, v.count, v.text);
  since(ar, kGateGateway, v.attempts, v.fatal);
}
template <typename Archive>
void fields(Archive& ar, DirectorView& v) {
  ar(v.process, v.servers, v.problem, v.seen, v.since, v.at, v.backup, v.lost, v.compared, v.asked);
  since(ar, kGateCanaryHints, v.kind);
  since(ar, kGateEndRequests, v.hung, v.deaths);
  since(ar, kGateDiscovery, v.others);
  since(ar, kGateGateway, v.saved, v.saved_at);
  since(ar, kGateTypedCauses, v.down);
  since(ar, kGateGatewayDowntime, v.downtime);
  since(ar, kGateSharedWork, v.losses);
  since(ar, kGateHostMaintenance, v.left_until);
}
template <typename Archive>
void fields(Archive& ar, PlannedWork& v) {
  prose(ar, v.by, v.reason);
  ar(v.until, v.run);
  prose(ar, v.kept_out);
  ar(v.left, v.was_down, v.well_since);
  since(ar, kGateSafeChecks, v.slept);
  since(ar, kGateWhatIsLeft, v.life);
  since(ar, kGateStopTable, v.until_restored);
  since(ar, kGateHostMaintenance, v.of_host, v.at_once);
  since(ar, kGateUnwatchedUnits, v.of_unwatched);
}
template <typename Archive>
void fields(Archive& ar, CanaryStand& v) {
  ar(v.how, v.answers);
}
template <typename Archive>
void fields(Archive& ar, Canaries& v) {
  ar(v.passes, v.called, v.fails, v.silent, v.answers);
}
template <typename Archive>
void fields(Archive& ar, HeldAnswer& v) {
  ar(v.verdict, v.cause);
}
template <typename Archive>
void fields(Archive& ar, NodeState& v) {
  ar(v.service, v.place, v.role, v.stands_for, v.version, v.drilled, v.watch_revision, v.observers,
     v.on_site, v.in_turn, v.opinions, v.answers, v.verdict, v.cause, v.cause_of);
  prose(ar, v.reason);
  ar(v.since, v.verdict_at, v.verdict_index, v.start_until, v.proven, v.canary, v.canary_passed,
     v.busy, v.mute, v.mute_at, v.watched_since, v.admin, v.owner, v.admin_since, v.out_until,
     v.out_by, v.halted, v.wanted_back, v.holds, v.shares, v.pending_hosts, v.traffic_index,
     v.incident, v.last_incident, v.reminded, v.isolation_in_doubt, v.restoration_in_doubt,
     v.relapses, v.isolated_time, v.cut_short, v.cut_short_by, v.blind_since, v.unsent_since,
     v.undone, v.work, v.waits, v.weigh_at, v.from_copy);
  since(ar, kGateProofOfHang, v.stalled_at, v.hung_at, v.waits_until);
  since(ar, kGateCanaryHints, v.death_counted);
  since(ar, kGateDivert, v.convicted);
  since(ar, kGateHostReports, v.fault);
  since(ar, kGateNoDeadEnd, v.unfit_since, v.restarts);
  since(ar, kGatePlannedStops, v.planned_stop);
  since(ar, kGateRestartInPlace, v.slow_restart, v.slow_restart_at);
  since(ar, kGateKeepTrying, v.start);
  since(ar, kGateTriggers, v.stopped_by, v.triggers);
  since(ar, kGateStopTable, v.intended_stop, v.owed_return);
  since(ar, kGateOperatorStop, v.stop);
  since(ar, kGateParts, v.parts);
  since(ar, kGateAssessment, v.backlog_until, v.wrong_result);
}
template <typename Archive>
void fields(Archive& ar, TimelineEntry& v) {
  ar(v.at, v.index, v.what, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Told& v) {
  ar(v.severity, v.verdict, v.again_and_again);
}
template <typename Archive>
void fields(Archive& ar, Acknowledged& v) {
  prose(ar, v.by);
  ar(v.at, v.worst);
}
template <typename Archive>
void fields(Archive& ar, Tried& v) {
  ar(v.newest);
  prose(ar, v.stopped);
  ar(v.in_doubt, v.succeeded, v.left);
}
template <typename Archive>
void fields(Archive& ar, EarlierFault::Times& v) {
  ar(v.verdict, v.fault_at, v.detected_at, v.mttr_ms);
}
template <typename Archive>
void fields(Archive& ar, EarlierFault& v) {
  ar(v.fault_class, v.began, v.ended);
  prose(ar, v.reason);
  since(ar, kGateTrueReports, v.times);
}
template <typename Archive>
void fields(Archive& ar, Incident& v) {
  ar(v.id, v.service, v.node, v.fault_class, v.verdict);
  prose(ar, v.reason, v.blocked_by);
  ar(v.votes, v.fault_at, v.detected_at, v.isolated_at, v.resolved_at, v.mttd_ms, v.mttr_ms,
     v.restarts, v.tried, v.isolation, v.runs, v.earlier_runs);
  prose(ar, v.timeline);
  ar(v.opened, v.since);
  prose(ar, v.ended);
  ar(v.relapse_until, v.falls, v.fallen, v.lost, v.work, v.planned, v.evidence, v.severity, v.page,
     v.told, v.mender, v.firing, v.resolved, v.alarms, v.acknowledged, v.answered, v.told_at,
     v.calls_since, v.escalated_at, v.told_critical, v.turned, v.observed);
  since(ar, kGateNoDeadEnd, v.own_restarts);
  since(ar, kGateShortAlerts, v.cause, v.reason_since, v.earlier_faults, v.crashes, v.diverted_at);
  since(ar, kGateCauses, v.diagnosis, v.told_causes);
  if (ar.level >= kGateTriggers) prose(ar, v.trace);
  since(ar, kGateGateway, v.saved);
  since(ar, kGateOutageWatch, v.update_at);
  if (ar.level >= kGateTrueReports) prose(ar, v.symptom);
}
template <typename Archive>
void fields(Archive& ar, TaskProgress& v) {
  ar(v.host, v.state);
  prose(ar, v.result);
  ar(v.task);
}
template <typename Archive>
void fields(Archive& ar, PartAct& v) {
  ar(v.host, v.unit, v.gpus, v.round);
}
template <typename Archive>
void fields(Archive& ar, StepProgress& v) {
  ar(v.id, v.action, v.means, v.node, v.timeout, v.state, v.attempt, v.tasks, v.index, v.began,
     v.deadline, v.next_attempt, v.queued_until, v.started_at, v.finished_at);
  prose(ar, v.reason);
  ar(v.told, v.acts, v.act, v.fresh, v.halted_until);
  since(ar, kGateKeepTrying, v.abandoned);
  since(ar, kGateSlowStops, v.slow_stop_at);
}
template <typename Archive>
void fields(Archive& ar, Run& v) {
  ar(v.id, v.playbook, v.origin, v.steps_of, v.revision, v.incident, v.service, v.node, v.mode,
     v.deliberate, v.planned, v.waivers.force, v.hosts, v.out_for, v.cancelled_by_person, v.state,
     v.awaits, v.ends_by, v.step, v.cancelling);
  prose(ar, v.cancel_reason, v.reason);
  ar(v.steps, v.fence, v.started_at, v.finished_at, v.finished);
  prose(ar, v.bound);
  ar(v.undo_from);
  since(ar, kGateTriggers, v.beside);
  since(ar, kGateStopTable, v.initiator, v.waivers.cut_requests);
}
template <typename Archive>
void fields(Archive& ar, Alert& v) {
  ar(v.key, v.receiver, v.status, v.severity, v.page, v.incidents);
  prose(ar, v.text);
  ar(v.runs, v.at, v.sender, v.last_sender, v.due, v.attempt, v.not_sent, v.refused, v.unanswered,
     v.receivers, v.alarm, v.purpose);
  if (ar.level >= kGatePlainAlerts) prose(ar, v.title);
}
template <typename Archive>
void fields(Archive& ar, DeafReceiver& v) {
  ar(v.since);
  prose(ar, v.reason);
}
template <typename Archive>
void fields(Archive& ar, QuietTime& v) {
  ar(v.until, v.wall_until);
  prose(ar, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, FreezeState& v) {
  ar(v.service, v.until, v.wall_until, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, ClientAnswer& v) {
  ar(v.ok, v.code);
  prose(ar, v.text);
  ar(v.number, v.at, v.command);
}
template <typename Archive>
void fields(Archive& ar, RunMark& v) {
  ar(v.at, v.node);
}
template <typename Archive>
void fields(Archive& ar, Queue& v) {
  ar(v.told, v.last_told, v.left, v.last);
}
template <typename Archive>
void fields(Archive& ar, Tale& v) {
  ar(v.next, v.owed, v.looked, v.few, v.due);
}
template <typename Archive>
void fields(Archive& ar, Observed& v) {
  ar(v.since, v.times, v.in_vain, v.sick);
}
template <typename Archive>
void fields(Archive& ar, PanicWatch& v) {
  ar(v.downs, v.newest, v.on, v.careful);
  prose(ar, v.reason);
}
template <typename Archive>
void fields(Archive& ar, KvValue& v) {
  ar(v.value, v.revision);
}
template <typename Archive>
void fields(Archive& ar, KvStore& v) {
  ar(v.revision, v.bytes, v.values);
}
template <typename Archive>
void fields(Archive& ar, Lease& v) {
  ar(v.holder, v.duration, v.renewed, v.token);
}
template <typename Archive>
void fields(Archive& ar, LostMember& v) {
  ar(v.since, v.at, v.reason);
}
template <typename Archive>
void fields(Archive& ar, State& v) {
  ar(v.now, v.wall, v.applied, v.level);
  ar.level = v.level;
  ar(v.generation, v.cluster, v.next_run, v.next_incident, v.revision, v.spec, v.members, v.nodes,
     v.incidents, v.runs, v.open, v.open_at, v.orphans, v.playbooks, v.outbox, v.freezes, v.clients,
     v.failures, v.starts, v.panics, v.canaries, v.directors, v.troubles, v.outages, v.pages,
     v.unsaid, v.deaf, v.kv, v.leases, v.leases_from, v.lost, v.joined, v.observed, v.silences,
     v.windows, v.queues, v.tales, v.heartbeat, v.hashes, v.rollouts, v.histories, v.drills,
     v.doubts, v.revisions, v.learners, v.overdue, v.rights, v.former_keys, v.audit, v.had_peers);
  since(ar, kGateCanaryHints, v.canary_deaths);
  since(ar, kGateDivert, v.diversions);
  since(ar, kGateAgreement, v.agreements);
  since(ar, kGateEndRequests, v.end_orders);
  since(ar, kGatePlannedStops, v.planned_stops);
  since(ar, kGateDiscovery, v.replicas, v.newcomers);
  since(ar, kGateOwnRepair, v.on_its_own);
  since(ar, kGateHostMaintenance, v.maintained);
}
template <typename Archive>
void fields(Archive& ar, Event& v) {
  ar(v.index, v.n, v.at, v.kind, v.service, v.node, v.incident, v.run, v.step, v.value, v.reason);
  since(ar, kGateMeasurements, v.measurement);
}

template <typename Archive>
void fields(Archive& ar, CanaryHints& v) {
  ar(v.kind, v.must_prove, v.stopped, v.in_doubt);
  since(ar, kGateHostReports, v.has_work);
  since(ar, kGateSafeChecks, v.paused);
  since(ar, kGateFootprint, v.may_skip, v.users);
  since(ar, kGateDiagnosis, v.in_outage);
}
/// Watches are only in frames, and in an agent's file of level 4 or later (group/wire.h).
template <typename Archive>
void fields(Archive& ar, Watch& v) {
  ar(v.service, v.node, v.address, v.model, v.access, v.revision, v.confirm_gap, v.probes, v.turn,
     v.hints, v.parts, v.agreement, v.version);
  since(ar, kGateCauses, v.errors);
  since(ar, kGateTriggers, v.triggers);
  ar(v.follows_container);
  since(ar, kGateActivity, v.hangs);
  since(ar, kGateSharedWork, v.elsewhere);
  since(ar, kGateParts, v.other_parts);
  since(ar, kGateDiagnosis, v.has_fault, v.outage_at);
}
template <typename Archive>
void fields(Archive& ar, Outlier& v) {
  ar(v.latency, v.errors);
  since(ar, kGateRequestJudge, v.pause, v.failures);
}
template <typename Archive>
void fields(Archive& ar, DirectorWatch& v) {
  ar(v.service, v.kind, v.options, v.servers, v.bad, v.late, v.outlier, v.closely, v.fresh,
     v.compare, v.unfit, v.hang_after, v.diverts, v.diverted, v.drain_timeout, v.versions, v.hung,
     v.given_up_after, v.restarts, v.followed, v.compose, v.gateway);
  since(ar, kGateStopTable, v.paused);
  since(ar, kGateSharedWork, v.preparing, v.stuck, v.losses_elsewhere);
}

namespace command {
template <typename Archive>
void fields(Archive& ar, Found& v) {
  ar(v.cluster, v.voters);
}
template <typename Archive>
void fields(Archive& ar, ApplySpec& v) {
  ar(v.spec, v.base, v.any_base, v.removal, v.by);
}
template <typename Archive>
void fields(Archive& ar, Rollback& v) {
  ar(v.revision, v.base, v.removal, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, ReportOpinions& v) {
  ar(v.observer, v.incarnation, v.opinions);
}
template <typename Archive>
void fields(Archive& ar, TaskFinished& v) {
  ar(v.key, v.result);
}
template <typename Archive>
void fields(Archive& ar, Heard& v) {
  ar(v.answers, v.directors, v.opinions);
}
template <typename Archive>
void fields(Archive&, Wake&) {}
template <typename Archive>
void fields(Archive& ar, Isolate& v) {
  ar(v.node, v.by, v.reason, v.force, v.length);
}
template <typename Archive>
void fields(Archive& ar, Restore& v) {
  ar(v.node, v.by, v.reason, v.force);
}
template <typename Archive>
void fields(Archive& ar, Maintain& v) {
  ar(v.node, v.length, v.by, v.reason);
  since(ar, kGateStopTable, v.until_restored);
}
template <typename Archive>
void fields(Archive& ar, Freeze& v) {
  ar(v.service, v.length, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Unfreeze& v) {
  ar(v.service, v.by);
}
template <typename Archive>
void fields(Archive& ar, AlertBegun& v) {
  ar(v.key, v.by);
}
template <typename Archive>
void fields(Archive& ar, AlertFinished& v) {
  ar(v.key, v.by, v.attempt, v.result, v.reason);
}
template <typename Archive>
void fields(Archive& ar, ReportDirectors& v) {
  ar(v.host, v.views, v.asked);
  since(ar, kGateDiscovery, v.replicas);
}
template <typename Archive>
void fields(Archive& ar, Cancel& v) {
  ar(v.run, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Retry& v) {
  ar(v.run, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Proceed& v) {
  ar(v.run, v.awaited, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Restart& v) {
  ar(v.names, v.force, v.by, v.reason);
  since(ar, kGateStopTable, v.cut_requests);
}
template <typename Archive>
void fields(Archive& ar, RunPlaybook& v) {
  ar(v.playbook, v.node, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, SteerRollout& v) {
  ar(v.rollout, v.order, v.force, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, SteerDrill& v) {
  ar(v.drill, v.stops, v.node, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, DrillDue& v) {
  ar(v.drill, v.at, v.last);
}
template <typename Archive>
void fields(Archive& ar, PlaybookAsks& v) {
  ar(v.playbook);
}
template <typename Archive>
void fields(Archive& ar, RaiseLevel& v) {
  ar(v.level);
}
template <typename Archive>
void fields(Archive& ar, KvPut& v) {
  ar(v.key, v.value, v.expect);
}
template <typename Archive>
void fields(Archive& ar, KvDelete& v) {
  ar(v.key, v.expect);
}
template <typename Archive>
void fields(Archive& ar, LeaseGrant& v) {
  ar(v.name, v.holder, v.duration);
}
template <typename Archive>
void fields(Archive& ar, LeaseRenew& v) {
  ar(v.name, v.holder, v.token);
}
template <typename Archive>
void fields(Archive& ar, LeaseRelease& v) {
  ar(v.name, v.holder, v.token);
}
template <typename Archive>
void fields(Archive& ar, MemberLost& v) {
  ar(v.name, v.reason);
}
template <typename Archive>
void fields(Archive& ar, StateHash& v) {
  ar(v.voter, v.index, v.hash);
}
template <typename Archive>
void fields(Archive& ar, UpdateMembers& v) {
  ar(v.facts, v.lost, v.back);
}
template <typename Archive>
void fields(Archive& ar, RemoveAgent& v) {
  ar(v.name);
}
template <typename Archive>
void fields(Archive& ar, Acknowledge& v) {
  ar(v.incident, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Resolve& v) {
  ar(v.incident, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Silence& v) {
  ar(v.name, v.length, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, EndSilence& v) {
  ar(v.name, v.by);
}
template <typename Archive>
void fields(Archive& ar, WindowOpened& v) {
  ar(v.name, v.length);
}
template <typename Archive>
void fields(Archive& ar, WindowClosed& v) {
  ar(v.name);
}
template <typename Archive>
void fields(Archive& ar, CreateToken& v) {
  ar(v.name, v.hash, v.role, v.joins, v.length, v.by);
}
template <typename Archive>
void fields(Archive& ar, RevokeToken& v) {
  ar(v.name);
}
template <typename Archive>
void fields(Archive& ar, Join& v) {
  ar(v.invitation, v.key);
}
template <typename Archive>
void fields(Archive& ar, RenewCertificate& v) {
  ar(v.member, v.key);
}
template <typename Archive>
void fields(Archive& ar, RevokeKeys& v) {
  ar(v.member, v.former, v.key, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Note& v) {
  ar(v.what);
}
template <typename Archive>
void fields(Archive& ar, Accept& v) {
  ar(v.name, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Stop& v) {
  ar(v.name, v.length, v.force, v.cut_requests, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Start& v) {
  ar(v.name, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, MaintainHost& v) {
  ar(v.host, v.length, v.force, v.by, v.reason);
}
template <typename Archive>
void fields(Archive& ar, RestoreHost& v) {
  ar(v.host, v.by, v.reason);
}
}  // namespace command

template <typename Archive>
void fields(Archive& ar, LogEntry& v) {
  ar(v.level);
  ar.level = v.level;
  ar(v.stamp, v.wall, v.client, v.command, v.caller);
}

// These take seconds to compile, so only codec.cc does it.
extern template void fields(Reader&, Spec&);
extern template void fields(Writer&, Spec&);
extern template void fields(Reader&, State&);
extern template void fields(Writer&, State&);
extern template void fields(Reader&, LogEntry&);
extern template void fields(Writer&, LogEntry&);
extern template void fields(Reader&, Watch&);
extern template void fields(Writer&, Watch&);
extern template void fields(Reader&, DirectorWatch&);
extern template void fields(Writer&, DirectorWatch&);

}  // namespace fettle::core
