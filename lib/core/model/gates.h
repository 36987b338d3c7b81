// Gates: the one table of engine levels. Each release has one level, and all changes of its rules
// and bytes stand behind that level's gates. A rule asks `state.level >= kGate`; a field is written
// by `since(archive, kGate, field)` (base/bytes.h). Below its gate a field must keep its default,
// because a snapshot of that level leaves it out. A released level never changes, and its code
// stays, because the stored log of every release must replay. A gated key of the spec also needs a
// `gate` in its description, or a check in check_level() (driver/level_policy.h).
#pragma once

#include <cstdint>

namespace fettle::core {

/// The highest engine level that this version supports (cluster/level.h).
inline constexpr std::uint32_t kEngineLevel = 8;

/// Every member of a cluster supports this level at least; an older one is refused. The cluster's
/// own level may be lower, by its stored data or by an operator's hold.
inline constexpr std::uint32_t kOldestMemberLevel = 7;

// Level 1: the release at commit d0984e1. It has no gates.

// Level 2: release 0.2.0, at commit c504ccb.
/// A restart needs proof that no response can still come (health/hangs.h).
inline constexpr std::uint32_t kGateProofOfHang = 2;
/// A canary asks what users ask, and stops if nodes die of it (health/canary_hints.h).
inline constexpr std::uint32_t kGateCanaryHints = 2;
/// Opinions carry findings, and verdicts use them (model/findings.h).
inline constexpr std::uint32_t kGateFindings = 2;
/// No rule depends on the words of the fields that `prose()` marks, so a sentence can be reworded
/// without a new level. Voters compare the hashes of their states from this level on.
inline constexpr std::uint32_t kGateFreeWording = 2;
/// Nodes are diverted on a suspicion, and users' requests alone can make a node down
/// (repair/diversions.h).
inline constexpr std::uint32_t kGateDivert = 2;
/// A load balancer may be unable to count running requests (detect/requests/pending.h).
inline constexpr std::uint32_t kGateAnyBalancer = 2;
/// A node or a step may name a container (model/container_name.h), and an operator's stop does not
/// use up the built-in restart (repair/run_history.h).
inline constexpr std::uint32_t kGateContainers = 2;
/// A playbook's message is retried for longer than its receiver's `retry` (paging/outbox.cc).
inline constexpr std::uint32_t kGateLateRounds = 2;
/// A node's host reports on its process, its GPUs and its disks (health/host_reports.h).
inline constexpr std::uint32_t kGateHostReports = 2;
/// The results of a service's nodes are compared (health/agreement.h).
inline constexpr std::uint32_t kGateAgreement = 2;

// Level 3: release 0.3.0, at commit 5de0f476.
/// A service is down while most of its requests fail or stand still (health/outage_reports.h).
inline constexpr std::uint32_t kGateOutage = 3;
/// A service in `mode: observe` reports what Fettle would do, and Fettle changes nothing.
inline constexpr std::uint32_t kGateObserve = 3;
/// Slowness is judged against a node's own past, and load or a blocked health path is no fault
/// (detect/requests/request_judge.h).
inline constexpr std::uint32_t kGateRequestJudge = 3;

/// A node that does not serve has a next act, or an operator is alerted (repair/next/next_act.h).
inline constexpr std::uint32_t kGateNoDeadEnd = 3;

/// An incident keeps its earlier faults and when its node was diverted, and counts its crashes
/// (health/incidents.h).
inline constexpr std::uint32_t kGateShortAlerts = 3;

/// An optional check goes to one node first, and rests once a node hangs or dies of it.
inline constexpr std::uint32_t kGateSafeChecks = 3;

/// A proven hang ends the node's requests at its load balancers (repair/ends/end_orders.h), and an
/// incident lists the requests that ran at a death (repair/ends/death_evidence.h).
inline constexpr std::uint32_t kGateEndRequests = 3;

/// A node's address may be that of its container, and a service may take its nodes from Compose or
/// from its load balancer (engine/discovery.h).
inline constexpr std::uint32_t kGateDiscovery = 3;

/// What an operator stops, restarts or deploys is no fault (health/planned_stops.h).
inline constexpr std::uint32_t kGatePlannedStops = 3;

/// A service's load balancer may be Fettle's own gateway (model/spec/gateway_watch.h), and
/// incidents count the requests that it saved.
inline constexpr std::uint32_t kGateGateway = 3;

// Level 4: release 0.4.0, at commit 61a8f4ba.
/// Silence alone makes no node down and restarts none (health/hangs.h).
inline constexpr std::uint32_t kGateNoHarm = 4;
/// The group decides by typed causes, and no longer by the words of a member's report.
inline constexpr std::uint32_t kGateTypedCauses = 4;
/// Limits protect only capacity that exists, and a lost member has no vote (repair/limits.h).
inline constexpr std::uint32_t kGateWhatIsLeft = 4;
/// A change of the spec, a planned restart and a model's new name open no incident.
inline constexpr std::uint32_t kGateQuietChanges = 4;
/// The gateway's own downtime counts against availability (health/gateway_downtime.h).
inline constexpr std::uint32_t kGateGatewayDowntime = 4;
/// Opinions and suspicions carry the figures behind them (model/evidence/measurement.h).
inline constexpr std::uint32_t kGateMeasurements = 4;
/// A verdict's reason, which playbooks can match, says "respond" (health/verdicts.cc).
inline constexpr std::uint32_t kGateVocabulary = 4;

// Level 5: release 0.5.0, at commit b09fa649.
/// Counters confirm a hang sooner where the time of a step is known (model/hang_limits.h).
inline constexpr std::uint32_t kGateStepTimes = 5;

/// Restarts go on after two that did not help, and a start can hang (repair/next/restart_policy.h).
inline constexpr std::uint32_t kGateKeepTrying = 5;

/// Nodes that share a GPU start one at a time.
inline constexpr std::uint32_t kGateGpuTurns = 5;

/// A slow node gets one planned restart, and a service's only node is restarted in place.
inline constexpr std::uint32_t kGateRestartInPlace = 5;

/// No planned restart or drill begins while the node's host knows that it could not start again.
inline constexpr std::uint32_t kGateStartObstacles = 5;

/// Observers learn whether a node has users, and may get fewer canaries (model/request_kind.h).
inline constexpr std::uint32_t kGateFootprint = 5;

/// Members report a fault's cause (model/diagnosis.h), and there are more kinds of receivers.
inline constexpr std::uint32_t kGateCauses = 5;
/// A fault has one alert, which is updated only with news (paging/pages.h, paging/bridged.h).
inline constexpr std::uint32_t kGateOneStory = 5;

/// Playbooks have triggers beside the verdict, and may run beside a repair (repair/triggers.h).
inline constexpr std::uint32_t kGateTriggers = 5;

/// A host restarts its own nodes while it has no leader (driver/own_repair.h).
inline constexpr std::uint32_t kGateOwnRepair = 5;
/// A lost host is one alert, and the downtime of one gateway counts (health/gateway_traffic.h).
inline constexpr std::uint32_t kGateLostHost = 5;
/// A restart waits no longer for the port of a node that is healthy (repair/next/start_steps.h).
inline constexpr std::uint32_t kGateHealthEndsWait = 5;
/// An agent can become a voter, or take over from its only voter.
inline constexpr std::uint32_t kGateRoleChanges = 5;

// Level 6: release 0.6.0, at commit feeea63f.
/// `keep_alive`. Alerts have the usual time of a start, and name a request that was banned. The
/// timeline says that the gateway takes a hung node's requests back.
inline constexpr std::uint32_t kGateLongStarts = 6;
/// A node's host reports its activity, which holds back restarts of a node that works, and ends a
/// start that spins (model/activity.h).
inline constexpr std::uint32_t kGateActivity = 6;
/// Every guard is checked for every stop, also at its dispatch (repair/stops/stop_table.h). An only
/// node can be maintained, and a firing counts only from its own member (repair/firings.h).
inline constexpr std::uint32_t kGateStopTable = 6;
/// A planned gap is bounded, partial losses are a warning, and an outage has users' error and gets
/// updates (health/outages.h).
inline constexpr std::uint32_t kGateOutageWatch = 6;
/// The built-in restart first ends only a hung runner (repair/next/runner_repair.h).
inline constexpr std::uint32_t kGateRunners = 6;
/// The reason of a planned start names a script probe that fails (health/planned_stops.h).
inline constexpr std::uint32_t kGateScriptsInStarts = 6;
/// `judge_by_work`, and a probe's `queue`. An `http` probe that posts is a canary.
inline constexpr std::uint32_t kGateAnyServer = 6;

// Level 7: release 0.7.0, at commit 63582a00.
/// A node's activity can say that only some of its GPUs work (model/activity.h).
inline constexpr std::uint32_t kGateSomeGpusWork = 7;
/// A canary whose stream fails degrades a node, also if it has never passed (health/canaries.h).
inline constexpr std::uint32_t kGateBrokenStreams = 7;
/// A `when` that outlasts its repair is a warning (repair/lasting_conditions.h).
inline constexpr std::uint32_t kGateLastingConditions = 7;
/// The usual rates of a service's gateways cover one period (health/gateway_traffic.h).
inline constexpr std::uint32_t kGateMovedTraffic = 7;
/// A host may shorten the time of a good start after it has reported that (health/starts.h).
inline constexpr std::uint32_t kGateShownStarts = 7;
/// A node's own host is one of its observers, and its watch says whether `hang_after` was set.
inline constexpr std::uint32_t kGateOwnObserver = 7;
/// The hosts of load balancers tell the others of users' work at a node (health/shared_work.h).
inline constexpr std::uint32_t kGateSharedWork = 7;
/// The downtime of an outage that has lapsed ends at its last failure (health/outage_reports.h).
inline constexpr std::uint32_t kGateLapsedOutages = 7;
/// A node that works behind a 503 stays stalled until its last observer sees that end.
inline constexpr std::uint32_t kGateEndingStalls = 7;
/// A standby takes over from a node that has not failed, and gives it back (repair/standby.h).
inline constexpr std::uint32_t kGateSwitch = 7;
/// A new process's own fault ends the wait for its health, and approval is requested at once.
inline constexpr std::uint32_t kGatePromptPlaybooks = 7;
/// Probes that an ended process had passed do not make its successor healthy.
inline constexpr std::uint32_t kGateNewProcess = 7;
/// A node that timed out stays faulty until its probe passes or it serves a request.
inline constexpr std::uint32_t kGateLateProbes = 7;
/// An agent's `allow.exec` is checked before a step needs it (repair/refusals.h).
inline constexpr std::uint32_t kGateAgentPrograms = 7;
/// A model on several hosts is one node (health/part_reports.h, repair/parts.h).
inline constexpr std::uint32_t kGateParts = 7;
/// `fettle stop` and `fettle start` (repair/stops/operator_stop.h).
inline constexpr std::uint32_t kGateOperatorStop = 7;
/// An ordinary start of an only node opens no incident (health/outages.h).
inline constexpr std::uint32_t kGateOrdinaryStarts = 7;
/// `fettle maintain --host` (repair/host_maintenance.h).
inline constexpr std::uint32_t kGateHostMaintenance = 7;
/// A diagnosis precedes the first alert of a fault or an outage (health/diagnoses.h).
inline constexpr std::uint32_t kGateDiagnosis = 7;
/// An alert has a title, and the forecast of a restart allows for the observers' vote.
inline constexpr std::uint32_t kGatePlainAlerts = 7;

// Level 8: not released yet.
/// Voters share the addresses of their agents (wire::AgentSources), and a host that cannot close a
/// moved engine's port alerts.
inline constexpr std::uint32_t kGateClosedPorts = 8;
/// A node whose unit runs without Fettle is in maintenance (repair/unwatched_units.h).
inline constexpr std::uint32_t kGateUnwatchedUnits = 8;
/// A gateway's crash is an incident (paging/gateway_crashes.h), and a gateway knows which nodes may
/// serve without fettled (GatewayNode::last_resort).
inline constexpr std::uint32_t kGateLoneGateway = 8;
/// A stop gets its unit's own timeout, and a slow one alerts (repair/stops/slow_stop.h).
inline constexpr std::uint32_t kGateSlowStops = 8;
/// No timer makes a hang of a node that awaits another server's reply (health/hangs.h).
inline constexpr std::uint32_t kGateAwaitedReply = 8;
/// A node's own host assesses its progress, and the cluster derives no hang beside that
/// (model/assessment.h).
inline constexpr std::uint32_t kGateAssessment = 8;
/// Each fault of an incident keeps its own times (EarlierFault::times). A playbook's text is always
/// sent, and its failure alerts (paging/run_notices.h). The ledger (health/ledger.h) has faults,
/// waits and planned stops. A broken GPU is one alert, and the all-clear of a lasting cause waits.
inline constexpr std::uint32_t kGateTrueReports = 8;

}  // namespace fettle::core
