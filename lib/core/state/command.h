// Command: everything that may enter the log. Entry: a command with its stamps and its client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/model/gates.h"
#include "core/model/sample.h"
#include "core/model/task.h"
#include "core/model/time.h"
#include "core/state/state.h"

namespace fettle::core {

namespace command {
/// The configured voters and the cluster's name; the first command of a group.
struct Found {
  std::string cluster;
  std::vector<MemberFacts> voters;
};
/// What may leave with the files that no longer name it: nothing, all that Fettle does not hold out
/// of its traffic, or that too, whose directors then stay as they are. Keep: all may leave, but
/// what Fettle holds out stays until it is back in traffic (core/repair/spec_files.h). Restore: the
/// same, and a healthy one is given back at once.
enum class Removal : std::uint8_t { Refuse, Prune, Abandon, Keep, Restore };
constexpr Removal enum_last(Removal) { return Removal::Restore; }
/// `base` is the revision the caller saw (refused if it moved), unless `any_base`.
struct ApplySpec {
  Spec spec;
  std::uint64_t base = 0;
  bool any_base = true;
  Removal removal = Removal::Refuse;
  std::string by;
};
/// An earlier revision is applied again. `base`: the revision that the caller saw; 0: any.
struct Rollback {
  std::uint64_t revision = 0;
  std::uint64_t base = 0;
  Removal removal = Removal::Refuse;
  std::string by;
  std::string reason;
};
/// A host's answer to a task.
struct TaskFinished {
  TaskKey key;
  TaskResult result;
};
/// What a host saw at its directors, by service.
struct ReportDirectors {
  std::string host;
  std::map<std::string, DirectorView> views;
  std::map<std::string, Asked> asked{};        // how many requests came, if that is news
  std::map<std::string, Replicas> replicas{};  // of the services that discover them there
};
struct ReportOpinions {
  std::string observer;
  std::string incarnation;
  std::vector<Opinion> opinions;
};
/// What members told the leader in a moment: one entry, and one decision on all of it.
struct Heard {
  std::vector<TaskFinished> answers;
  std::vector<ReportDirectors> directors;
  std::vector<ReportOpinions> opinions;

  Heard() = default;
  explicit Heard(TaskFinished one) : answers{std::move(one)} {}
  explicit Heard(ReportDirectors one) : directors{std::move(one)} {}
  explicit Heard(ReportOpinions one) : opinions{std::move(one)} {}
};
/// Nothing but its stamp: something was due.
struct Wake {};
/// `length` 0: until a person restores it.
struct Isolate {
  std::string node;
  std::string by;
  std::string reason;
  bool force = false;
  Duration length{0};
};
struct Restore {
  std::string node;
  std::string by;
  std::string reason;
  bool force = false;  // also one that a rollout keeps out, because its version was worse
};
/// Planned work on a node: `length` 0 has no end of its own.
struct Maintain {
  std::string node;
  Duration length{0};
  std::string by;
  std::string reason;
  bool until_restored = false;  // a restart of the node does not end it
};
struct Freeze {
  std::string service;
  Duration length{0};
  std::string by;
  std::string reason;
};
struct Unfreeze {
  std::string service;
  std::string by;
};
/// The member `by` sends the message now. Should it die, nobody knows whether it did.
struct AlertBegun {
  std::string key;
  std::string by;
};
/// How that try ended.
struct AlertFinished {
  std::string key;
  std::string by;
  std::uint32_t attempt = 0;
  DeliveryResult result = DeliveryResult::Delivered;
  std::string reason;
};
/// A person stops an open run.
struct Cancel {
  RunId run;
  std::string by;
  std::string reason;
};
/// A person has a failed or cancelled run go on, as a new run from the step it ended at.
struct Retry {
  RunId run;
  std::string by;
  std::string reason;
};
/// A person lets a run go on that waits for this word of theirs.
struct Proceed {
  RunId run;
  Awaits awaited = Awaits::Approval;
  std::string by;
  std::string reason;
};
/// Nodes, or services for all of their nodes, are restarted one after another
/// (core/repair/restarts.h).
struct Restart {
  std::vector<std::string> names;
  bool force = false;  // also where that cuts answers
  std::string by;
  std::string reason;
  bool cut_requests = false;  // as in Waivers
};
/// A person starts a playbook for a node.
struct RunPlaybook {
  std::string playbook;
  std::string node;
  std::string by;
  std::string reason;
};
/// A person's word about a rollout of the spec. `force`: start it though it has no way back.
struct SteerRollout {
  std::string rollout;
  RolloutOrder order = RolloutOrder::Start;
  bool force = false;
  std::string by;
  std::string reason;
};
/// A person begins a drill of the spec, or ends one at once. `node`: which one is broken; empty:
/// the drill's own, or the next one.
struct SteerDrill {
  std::string drill;
  bool stops = false;
  std::string node;
  std::string by;
  std::string reason;
};
/// By the leader's calendar the drill was to begin at that time. `last`: nobody tries again.
struct DrillDue {
  std::string drill;
  WallTime at;
  bool last = false;
};
/// By the leader's calendar people had time to do something about a playbook that a drill has shown
/// to fail: from now on it asks.
struct PlaybookAsks {
  std::string playbook;
};
/// Every voter supports the level; from here on its commands, behaviour and bytes hold (level.h).
struct RaiseLevel {
  std::uint32_t level = 1;
};
/// `value` is canonical JSON text. `expect`: only if the key is at this revision; 0: only if it
/// does not exist.
struct KvPut {
  std::string key;
  std::string value;
  std::optional<std::uint64_t> expect;
};
struct KvDelete {
  std::string key;
  std::optional<std::uint64_t> expect;
};
/// Of the holder itself it is a renewal (core/cluster/lease.h).
struct LeaseGrant {
  std::string name;
  std::string holder;
  Duration duration{0};
};
/// `token` is the grant's.
struct LeaseRenew {
  std::string name;
  std::string holder;
  std::uint64_t token = 0;
};
struct LeaseRelease {
  std::string name;
  std::string holder;
  std::uint64_t token = 0;
};
/// A member that the leader has not reached for longer than a link may be down
/// (core/health/liveness.h).
struct MemberLost {
  std::string name;
  std::string reason;
};
/// All that the leader learnt of members in a moment: one entry, and one new assignment.
struct UpdateMembers {
  std::vector<MemberFacts> facts;
  std::vector<MemberLost> lost;
  std::vector<std::string> back;  // by name
};
/// A person removes an agent: its name is free again, under any incarnation.
struct RemoveAgent {
  std::string name;
};
/// What a voter's state hashed to once it had applied `index` (core/cluster/state_hashes.h).
struct StateHash {
  std::string voter;
  Index index;
  std::uint64_t hash = 0;
};
/// A person is at the incident, and at whatever else its page tells of.
struct Acknowledge {
  IncidentId incident;
  std::string by;
  std::string reason;
};
/// A person closes an incident that cannot close itself.
struct Resolve {
  IncidentId incident;
  std::string by;
  std::string reason;
};
/// Nobody is paged for the node or service `name` for so long.
struct Silence {
  std::string name;
  Duration length{0};
  std::string by;
  std::string reason;
};
struct EndSilence {
  std::string name;
  std::string by;
};
/// By the leader's calendar a maintenance window of the spec is open for so long.
struct WindowOpened {
  std::string name;
  Duration length{0};
};
struct WindowClosed {
  std::string name;
};
/// `length` 0: it does not end by itself.
struct CreateToken {
  std::string name;
  std::string hash;
  ApiRole role = ApiRole::None;
  std::optional<MemberRole> joins;
  Duration length{0};
  std::string by;
};
struct RevokeToken {
  std::string name;
};
/// A host with this key uses the invitation that has this hash.
struct Join {
  std::string invitation;
  std::string key;
};
/// Changes nothing: it is refused unless the member may have a new certificate for this key.
struct RenewCertificate {
  std::string member;
  std::string key;
};
/// All known keys of the member; or only `key`; or, with `former`, all but `key`.
struct RevokeKeys {
  std::string member;
  bool former = false;
  std::string key;
  std::string reason;
};
/// Only for the audit: a person asks for something that the engine does not do itself.
struct Note {
  std::string what;
};
/// An operator says that what the node, or each node of the service, computes now is right.
struct Accept {
  std::string name;
  std::string by;
  std::string reason;
};
/// Stops a node, or all nodes of a service (core/repair/stops/operator_stop.h).
struct Stop {
  std::string name;
  Duration length{0};  // then they are started; 0: only on an order
  bool force = false;  // as in Waivers
  bool cut_requests = false;
  std::string by;
  std::string reason;
};
struct Start {
  std::string name;
  std::string by;
  std::string reason;
};
/// Planned work on a member's host (core/repair/host_maintenance.h).
struct MaintainHost {
  std::string host;
  Duration length{0};  // 0: the default
  bool force = false;  // also if that costs the quorum, or a service its last node
  std::string by;
  std::string reason;
};
struct RestoreHost {
  std::string host;
  std::string by;
  std::string reason;
};
}  // namespace command

using Command = std::variant<
    command::Found, command::ApplySpec, command::Heard, command::Wake, command::Isolate,
    command::Restore, command::Freeze, command::Unfreeze, command::AlertFinished, command::Cancel,
    command::Retry, command::RaiseLevel, command::KvPut, command::KvDelete, command::LeaseGrant,
    command::LeaseRenew, command::LeaseRelease, command::StateHash, command::UpdateMembers,
    command::RemoveAgent, command::AlertBegun, command::Maintain, command::Proceed,
    command::Restart, command::RunPlaybook, command::Acknowledge, command::Resolve,
    command::Silence, command::EndSilence, command::WindowOpened, command::WindowClosed,
    command::SteerRollout, command::SteerDrill, command::DrillDue, command::PlaybookAsks,
    command::Rollback, command::CreateToken, command::RevokeToken, command::Join,
    command::RenewCertificate, command::RevokeKeys, command::Note, command::Accept, command::Stop,
    command::Start, command::MaintainHost, command::RestoreHost>;

/// What the log carries: the command and its stamps.
struct LogEntry {
  std::uint32_t level = 1;  // what a voter must support to read it
  Time stamp;
  WallTime wall;
  std::string client;  // empty: nobody waits for a kept answer
  Command command;
  Caller caller{};
};

std::string encode_entry(const LogEntry& entry);
/// Refused: the entry is of a higher level than `supported`, and the text says so; whoever reads it
/// must stop. Corrupt: no entry of ours.
Result<LogEntry> decode_entry(std::string_view bytes, std::uint32_t supported = kEngineLevel);

}  // namespace fettle::core
