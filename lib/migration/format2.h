// The replicated state as release 3e0b99c wrote it (format 2 of group.db). This layout is frozen:
// it shares no struct and no enum numbering with today's state, and it is only read.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "core/state/state.h"

namespace fettle::migration::format2 {

using core::Duration;
using core::Time;
using core::WallTime;
using Names = std::vector<std::string>;
using Option = std::variant<bool, std::int64_t, std::string, Duration, Names>;
using Options = std::map<std::string, Option>;

/// One byte that selects from these values of today's enum.
template <auto First, auto... Rest>
struct Enum {
  decltype(First) value = First;
  void read(Reader& in) {
    constexpr std::array kValues{First, Rest...};
    std::uint8_t number = 0;
    in(number);
    if (number >= kValues.size()) return in.refuse("an enum is out of range");
    value = kValues.at(number);
  }
};

template <typename T>
auto fields(Reader& in, T& value) -> decltype(value.read(in)) {
  value.read(in);
}

using Admin = Enum<core::Admin::InService, core::Admin::Draining, core::Admin::Isolated,
                   core::Admin::Maintenance>;
using Affects = Enum<core::Affects::None, core::Affects::Degraded, core::Affects::Down>;
using AlertStatus = Enum<core::AlertStatus::Firing, core::AlertStatus::Resolved>;
using FaultClass =
    Enum<core::FaultClass::Reachability, core::FaultClass::Service, core::FaultClass::Progress,
         core::FaultClass::Quality, core::FaultClass::Hardware>;
using MemberRole = Enum<core::MemberRole::Voter, core::MemberRole::Agent>;
using Mode = Enum<core::Mode::Observe, core::Mode::Approve, core::Mode::Enforce>;
using NodeRole = Enum<core::NodeRole::Active, core::NodeRole::Standby>;
using OnFailure = Enum<core::OnFailure::Continue, core::OnFailure::Rollback,
                       core::OnFailure::Escalate, core::OnFailure::Abort, core::OnFailure::Pause>;
using Outcome =
    Enum<core::Outcome::Pass, core::Outcome::Refused, core::Outcome::Reset, core::Outcome::Timeout,
         core::Outcome::BadStatus, core::Outcome::BadBody, core::Outcome::Slow,
         core::Outcome::WrongModel, core::Outcome::NoProgress, core::Outcome::CannotProbe>;
using Owner = Enum<core::Owner::Nobody, core::Owner::Fettle, core::Owner::Person>;
using RunState =
    Enum<core::RunState::Running, core::RunState::Waiting, core::RunState::Succeeded,
         core::RunState::Failed, core::RunState::RolledBack, core::RunState::Cancelled>;
using ServerAdmin = Enum<core::ServerAdmin::Ready, core::ServerAdmin::Drain,
                         core::ServerAdmin::Maint, core::ServerAdmin::Mixed>;
using Severity = Enum<core::Severity::Info, core::Severity::Warning, core::Severity::Critical>;
using StepState =
    Enum<core::StepState::Pending, core::StepState::Waiting, core::StepState::Running,
         core::StepState::Succeeded, core::StepState::Failed, core::StepState::Skipped,
         core::StepState::Would, core::StepState::Cancelled>;
using TaskState = Enum<core::TaskState::Open, core::TaskState::Done, core::TaskState::Failed,
                       core::TaskState::InDoubt, core::TaskState::Refused, core::TaskState::Expired,
                       core::TaskState::Cancelled, core::TaskState::Unreachable>;
/// A trigger was a verdict, and never `unknown`.
using Trigger = Enum<core::Trigger::Manual, core::Trigger::Healthy, core::Trigger::Degraded,
                     core::Trigger::Down>;
using Verdict = Enum<core::Verdict::Unknown, core::Verdict::Healthy, core::Verdict::Degraded,
                     core::Verdict::Down>;
using ErrorCode = Enum<Code::Invalid, Code::NotFound, Code::Conflict, Code::Timeout, Code::Refused,
                       Code::Unreachable, Code::NotLeader, Code::Busy, Code::Cancelled,
                       Code::Corrupt, Code::Io, Code::InDoubt>;

struct Retry {
  std::uint32_t count = 0;
  Duration delay{0};
  std::uint32_t backoff_permille = 0;
  void read(Reader& in) { in(count, delay, backoff_permille); }
};

struct Probe {
  std::string name, kind;
  FaultClass fault_class;
  Affects affects;
  Duration interval{0}, timeout{0};
  std::uint32_t fall = 0, rise = 0;
  Duration start_period{0};
  Options options;
  void read(Reader& in) {
    in(name, kind, fault_class, affects, interval, timeout, fall, rise, start_period, options);
  }
};

struct NodeSpec {
  std::string name, address;
  std::uint16_t port = 0;
  std::string host, zone, server, unit;
  NodeRole role;
  void read(Reader& in) { in(name, address, port, host, zone, server, unit, role); }
};

struct Traffic {
  std::string kind;
  Names hosts;
  Options options;
  void read(Reader& in) { in(kind, hosts, options); }
};

struct Service {
  std::string name, engine;
  std::vector<NodeSpec> nodes;
  std::vector<Probe> probes;
  Traffic traffic;
  std::uint32_t min_healthy = 0, max_isolated = 0, observers = 0;
  Duration confirm_gap{0};
  bool builtin = false;
  void read(Reader& in) {
    in(name, engine, nodes, probes, traffic, min_healthy, max_isolated, observers, confirm_gap,
       builtin);
  }
};

struct StepSpec {
  std::string id, action;
  Options input;
  std::string on;
  Duration timeout{0};
  Retry retry;
  OnFailure on_failure;
  void read(Reader& in) { in(id, action, input, on, timeout, retry, on_failure); }
};

struct Playbook {
  std::string name;
  Mode mode;
  std::int32_t priority = 0;
  Trigger trigger;
  Names services;
  std::vector<StepSpec> steps;
  std::string file;  // empty: a built-in playbook
  std::uint32_t position = 0;
  void read(Reader& in) { in(name, mode, priority, trigger, services, steps, file, position); }
};

struct Receiver {
  std::string name, kind;
  Options options;
  Retry retry;
  void read(Reader& in) { in(name, kind, options, retry); }
};

struct Spec {
  std::vector<std::pair<std::string, std::string>> sources;  // name and text
  std::vector<Service> services;
  std::vector<Playbook> playbooks;
  std::vector<Receiver> receivers;
  std::string route_receiver;
  void read(Reader& in) { in(sources, services, playbooks, receivers, route_receiver); }
};

struct Member {
  std::string name, zone, incarnation, version;
  std::uint32_t level = 0;
  MemberRole role;
  std::map<std::string, Names> allow;
  void read(Reader& in) { in(name, zone, incarnation, version, level, role, allow); }
};

struct ClassOpinion {
  FaultClass fault_class;
  Verdict grade;
  Outcome outcome;
  Duration age{0};
  bool ends_start = false, blind = false;
  void read(Reader& in) { in(fault_class, grade, outcome, age, ends_start, blind); }
};

struct Opinion {
  std::string incarnation;
  std::uint64_t sequence = 0;
  std::vector<ClassOpinion> classes;
  Time at;
  WallTime wall_at;
  void read(Reader& in) { in(incarnation, sequence, classes, at, wall_at); }
};

struct Hold {
  std::string process;
  ServerAdmin found, set;
  void read(Reader& in) { in(process, found, set); }
};

struct Node {
  std::string service;
  std::uint64_t watch_revision = 0;
  Names observers;
  std::map<std::string, Opinion> opinions;
  std::vector<std::pair<FaultClass, Verdict>> classes;
  Verdict verdict;
  Outcome cause;
  FaultClass cause_class;
  std::string reason;
  WallTime since;
  Time verdict_at;
  Index verdict_index;
  Time start_until;
  Admin admin;
  Owner owner;
  WallTime admin_since;
  std::map<std::string, Hold> holds;
  std::set<std::string> pending_hosts;
  Index traffic_index;
  std::optional<IncidentId> incident;
  bool isolation_in_doubt = false, restoration_in_doubt = false;
  std::uint32_t relapses = 0;
  Time isolated_time, blind_since;
  void read(Reader& in) {
    in(service, watch_revision, observers, opinions, classes, verdict, cause, cause_class, reason,
       since, verdict_at, verdict_index, start_until, admin, owner, admin_since, holds,
       pending_hosts, traffic_index, incident, isolation_in_doubt, restoration_in_doubt, relapses,
       isolated_time, blind_since);
  }
};

struct Vote {
  std::string observer;
  Verdict opinion;
  Outcome outcome;
  std::int64_t age_ms = 0;
  void read(Reader& in) { in(observer, opinion, outcome, age_ms); }
};

struct TimelineEntry {
  WallTime at;
  Index index;
  std::string what, reason;
  void read(Reader& in) { in(at, index, what, reason); }
};

struct Incident {
  IncidentId id;
  std::string service, node;
  FaultClass fault_class;
  Verdict verdict;
  std::string reason;
  Names blocked_by;
  std::vector<Vote> votes;
  WallTime fault_at, detected_at;
  std::optional<WallTime> isolated_at, resolved_at;
  std::int64_t mttd_ms = 0;
  std::optional<std::int64_t> mttr_ms;
  std::vector<RunId> runs;
  std::vector<TimelineEntry> timeline;
  Time opened;
  bool alerted = false;
  void read(Reader& in) {
    in(id, service, node, fault_class, verdict, reason, blocked_by, votes, fault_at, detected_at,
       isolated_at, resolved_at, mttd_ms, mttr_ms, runs, timeline, opened, alerted);
  }
};

struct Fence {
  std::uint64_t generation = 0;
  Term term;
  Index index;
  void read(Reader& in) { in(generation, term, index); }
};

struct TaskKey {
  std::uint64_t generation = 0;
  RunId run;
  std::uint32_t step = 0, attempt = 0;
  std::string host;
  void read(Reader& in) { in(generation, run, step, attempt, host); }
};

struct Task {
  std::string host;
  TaskState state;
  std::string result;
  TaskKey key;
  Fence fence;
  std::string action, resource;
  Options input;
  Duration remaining{0};
  bool idempotent = false;
  std::string reason;
  void read(Reader& in) {
    in(host, state, result, key, fence, action, resource, input, remaining, idempotent, reason);
  }
};

struct Step {
  std::string id, action;
  StepState state;
  std::uint32_t attempt = 0;
  std::vector<Task> tasks;
  Index index;
  Time began, deadline, next_attempt;
  std::optional<WallTime> started_at, finished_at;
  std::string reason;
  void read(Reader& in) {
    in(id, action, state, attempt, tasks, index, began, deadline, next_attempt, started_at,
       finished_at, reason);
  }
};

struct Run {
  RunId id;
  Playbook playbook;
  std::uint64_t revision = 0;
  std::optional<IncidentId> incident;
  std::string service, node;
  Mode mode;
  bool by_person = false, force = false;
  Names hosts;
  bool cancelled_by_person = false;
  RunState state;
  std::uint32_t step = 0;
  bool cancelling = false;
  std::string cancel_reason, reason;
  std::vector<Step> steps;
  Fence fence;
  WallTime started_at;
  std::optional<WallTime> finished_at;
  Time finished;
  std::map<std::string, std::string> bound;
  void read(Reader& in) {
    in(id, playbook, revision, incident, service, node, mode, by_person, force, hosts,
       cancelled_by_person, state, step, cancelling, cancel_reason, reason, steps, fence,
       started_at, finished_at, finished, bound);
  }
};

struct Alert {
  std::string key, receiver;
  AlertStatus status;
  Severity severity;
  IncidentId incident;
  std::string text;
  std::vector<RunId> runs;
  WallTime at;
  Index index;
  void read(Reader& in) { in(key, receiver, status, severity, incident, text, runs, at, index); }
};

struct Freeze {
  std::string service;
  Time until;
  WallTime wall_until;
  std::string by, reason;
  void read(Reader& in) { in(service, until, wall_until, by, reason); }
};

struct ClientAnswer {
  bool ok = false;
  ErrorCode code;
  std::string text;
  std::uint64_t number = 0;
  Time at;
  void read(Reader& in) { in(ok, code, text, number, at); }
};

struct Panic {
  std::map<std::string, Time> downs;
  std::optional<IncidentId> incident;
  void read(Reader& in) { in(downs, incident); }
};

struct DirectorView {
  std::string process;
  std::map<std::string, ServerAdmin> servers;
  std::string problem;
  Index seen;
  void read(Reader& in) { in(process, servers, problem, seen); }
};

struct KvStore {
  std::uint64_t revision = 0, bytes = 0;
  std::map<std::string, std::pair<std::string, std::uint64_t>> values;  // value and revision
  void read(Reader& in) { in(revision, bytes, values); }
};

struct Lease {
  std::string holder;
  Duration duration{0};
  Time renewed;
  std::uint64_t token = 0;
  void read(Reader& in) { in(holder, duration, renewed, token); }
};

struct LostMember {
  Time since;
  WallTime at;
  std::string reason;
  void read(Reader& in) { in(since, at, reason); }
};

struct State {
  Time now;
  WallTime wall;
  Index applied;
  std::uint32_t level = 0;  // that release counted its own levels, 1 and 2
  std::uint64_t generation = 0;
  std::string cluster;
  std::uint64_t next_run = 0, next_incident = 0, revision = 0;
  Spec spec;
  std::map<std::string, Member> members;
  std::map<std::string, Node> nodes;
  std::map<IncidentId, Incident> incidents;
  std::map<RunId, Run> runs;
  std::map<std::string, Alert> outbox;
  std::vector<Freeze> freezes;
  std::map<std::string, ClientAnswer> clients;
  std::map<std::string, std::vector<std::pair<Time, std::string>>> failures;  // when, which node
  std::map<std::string, Panic> panics;
  std::map<std::string, std::map<std::string, DirectorView>> directors;
  std::map<std::string, IncidentId> troubles;
  KvStore kv;
  std::map<std::string, Lease> leases;
  std::map<std::string, LostMember> lost;
  std::map<std::string, std::map<std::string, std::uint64_t>> joined;
  void read(Reader& in) {
    in(now, wall, applied, level, generation, cluster, next_run, next_incident, revision, spec,
       members, nodes, incidents, runs, outbox, freezes, clients, failures, panics, directors,
       troubles);
    if (level >= 2) in(kv, leases, lost, joined);
  }
};

}  // namespace fettle::migration::format2
