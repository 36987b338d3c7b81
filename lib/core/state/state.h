// State: everything the replicated engine knows, as plain data. Two engines that applied the same
// log hold equal bytes of it. api/ turns it into JSON.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "core/model/director_view.h"
#include "core/model/losses.h"
#include "core/model/member_report.h"
#include "core/model/model.h"
#include "core/model/sample.h"
#include "core/model/server_view.h"
#include "core/model/tally.h"
#include "core/model/task.h"
#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"
#include "core/state/agreement_state.h"
#include "core/state/briefs.h"
#include "core/state/diversion_state.h"
#include "core/state/drill.h"
#include "core/state/end_order.h"
#include "core/state/incident.h"
#include "core/state/node_state.h"
#include "core/state/revision.h"
#include "core/state/rights.h"
#include "core/state/rollout.h"
#include "core/state/run.h"
#include "core/state/table.h"
#include "core/state/telling.h"

namespace fettle::core {

/// What a member says of itself in its hello; the engine decides only by committed facts.
struct MemberFacts {
  std::string name;
  std::string zone;
  std::string incarnation;
  std::string version;
  std::uint32_t level = 1;
  MemberRole role = MemberRole::Voter;
  /// Its allow-list by word (`haproxy`, `nginx`, ...): patterns that any leader may use here.
  std::map<std::string, std::vector<std::string>> allow;
  std::uint64_t files = 0;  // digest_of() its spec files; 0: it has none
  std::string files_in;     // the folder that they are in
  std::string problem;      // why what its files say is not in force, as a sentence; empty: it is
  bool edited = false;      // its files are not what it read last
  MemberReport report;
  std::string key;  // of its certificate, as its link shows; empty: it has none
  WallTime certified_until;
  friend bool operator==(const MemberFacts&, const MemberFacts&) = default;
};

inline constexpr const char* kOwnService = "fettle";
/// What an incident of Fettle's own is about: one is open at a time for each
/// (core/health/troubles.h).
enum class Trouble : std::uint8_t {
  Address,     // a director sends a node's requests elsewhere than the spec says
  Blind,       // the probes of a node cannot look
  Director,    // a service's director on that host missed an act
  Restarted,   // one was restarted, with a node in its traffic that is to be out
  Files,       // a member's files are not in force
  Steer,       // a service's traffic could not be steered
  Lacks,       // a thing that will be needed is missing
  TwoMasters,  // a director's own check undoes what Fettle does
  Member,      // it is lost
  Unsent,      // a director sends nothing to a healthy node
  Budget,      // a service loses more requests than its `slo` allows
  State,       // the state of that member is not the others'
  Canary,      // nodes of a service died of its canary, which is stopped
  Diverted,    // a node has been diverted for long, and has no incident of its own
  Host,        // a node's host reports a warning sign, or most hosts of a service do
  Differs,     // a node's results differ, or those of most nodes of a service do
  Slow,        // a node has always been far slower than its peers, or all nodes have become slow
  Discovery,   // a service's nodes are not found, or one has vanished after it failed
  GivenUp,     // a playbook has used up its attempts or did not help, and its trigger still fires
  Losses,      // a model or a path of a service fails, or a share of its requests
};
constexpr Trouble enum_last(Trouble) { return Trouble::Losses; }
std::string to_string(Trouble trouble);
struct Concern {
  Trouble trouble = Trouble::Member;
  std::string host{};  // the member, or where the director is
  std::string service{};
  std::string node{};
  std::string thing{};
  friend auto operator<=>(const Concern&, const Concern&) = default;
};

/// One message, from its making until it is delivered or given up (core/paging/outbox.h).
struct Alert {
  std::string key;  // the delivery id: stable over retries and members
  std::string receiver;
  AlertStatus status = AlertStatus::Firing;
  Severity severity = Severity::Critical;
  std::optional<IncidentId> page;  // whose message it is; nullopt: of none
  std::vector<IncidentId> incidents;
  std::string text;
  std::string title;  // from the same moment as the text; empty: title_of() makes one
  std::vector<RunId> runs;
  WallTime at;

  std::string sender;            // the member that sends it now; empty: nobody does
  std::string last_sender;       // who tried last
  Time due;                      // of the next try, or of the sender's answer; kNever: it waits
  std::uint32_t attempt = 0;     // of all
  std::uint32_t not_sent = 0;    // tries at this receiver that surely did not arrive
  std::uint32_t refused = 0;     // the newest of these, one after the other, that it refused
  std::uint32_t unanswered = 0;  // tries at this receiver that may have arrived
  std::uint32_t receivers = 1;   // asked so far
  std::uint32_t alarm = 1;       // the newest alarm of its page when it was made
  Purpose purpose = Purpose::Tell;
};

struct FreezeState {
  std::string service;  // empty: everything
  Time until;
  WallTime wall_until;
  std::string by;
  std::string reason;
};

/// The kept answer to a client's command, so that asking again with its key repeats nothing.
struct ClientAnswer {
  bool ok = true;
  Code code = Code::Invalid;
  std::string text;
  std::uint64_t number = 0;  // a revision, an index or a run, by command
  Time at;
  std::uint64_t command = 0;  // what was asked (ClientTable::digest_of)
};
/// The answer to a command that changes nothing.
inline ClientAnswer refused(Code code, std::string text) {
  return {.ok = false, .code = code, .text = std::move(text)};
}
inline ClientAnswer refused(const Error& error) { return refused(error.code, error.what); }

/// A run of a playbook that began, or failed.
struct RunMark {
  Time at;
  std::string node;
};

/// Of a service with many sick nodes, which are weighed in turns (core/engine/settle.h).
struct Queue {
  std::set<std::string> told;  // nodes of which something is new
  std::string last_told;       // of them, the one that was weighed last
  std::uint32_t left = 0;      // nodes that wait for others, since something changed last
  std::string last;            // likewise
};

/// The many incidents of a service are looked through in rounds (core/paging/tales.h).
struct Tale {
  Time next;                         // no round begins before
  bool owed = false;                 // something has happened since the last one began
  std::optional<IncidentId> looked;  // up to this one; nothing: no round is under way
  std::set<std::string> few;         // services of which too few nodes served when it began
  bool due = false;                  // it has found a message that waits for others
};

/// What a playbook would have done (core/health/observed.h).
struct Observed {
  WallTime since;
  std::uint64_t times = 0;
  std::uint64_t in_vain = 0;         // the node was soon well without it
  std::map<std::string, Time> sick;  // since it would have acted there: not healthy yet
};

/// Which nodes of a service are down, and whether they are a panic (core/health/panic.h).
struct PanicWatch {
  std::map<std::string, Time> downs;  // by node: since when
  Time newest;                        // failure
  bool on = false;
  bool careful = false;  // there was one: until no node is down, one at a time is repaired
  std::string reason;
};

struct KvValue {
  std::string value;  // canonical JSON text
  std::uint64_t revision = 0;
  friend bool operator==(const KvValue&, const KvValue&) = default;
};
/// core/cluster/kv.h
struct KvStore {
  std::uint64_t revision = 0;  // of the last change
  std::uint64_t bytes = 0;     // of all keys and values
  std::map<std::string, KvValue> values;
};

/// core/cluster/lease.h
struct Lease {
  std::string holder;
  Duration duration{0};
  Time renewed;             // engine time of the entry that granted or renewed it last
  std::uint64_t token = 0;  // the index of the grant
};

/// A member that the leader could not reach.
struct LostMember {
  Time since;
  WallTime at;
  std::string reason;
};

/// `fettle maintain --host` (repair/host_maintenance.h).
struct HostMaintenance {
  std::string by;
  std::string reason;
  WallTime since;
  WallTime until;      // wall time, because engine time stands still while no voter runs
  bool ended = false;  // by `fettle restore --host`, and the host has not returned yet
  std::set<std::string>
      nodes;  // with a part there; once it has ended, those that are still awaited
};
template <typename Archive>
void fields(Archive& ar, HostMaintenance& v) {
  prose(ar, v.by, v.reason);
  ar(v.since, v.until, v.ended, v.nodes);
}

/// Marks the private state by which a host decides without a leader (driver/host_extract.h).
struct OnItsOwn {
  std::string host;
  Time repairs_from;
  Texts left_alone;  // by node: why the host must not restart it, as a clause
};
template <typename Archive>
void fields(Archive& ar, OnItsOwn& v) {
  ar(v.host, v.repairs_from, v.left_alone);
}

struct State {
  Time now;
  WallTime wall;
  Index applied;
  std::uint32_t level = 1;
  std::uint64_t generation = 1;
  std::string cluster;
  std::uint64_t next_run = 1;
  std::uint64_t next_incident = 1;
  std::uint64_t revision = 0;  // of the spec; 0: none yet
  Spec spec;
  std::map<std::string, MemberFacts> members;  // configured voters first; facts as committed
  Table<std::string, NodeState> nodes;
  Table<IncidentId, Incident> incidents;  // open ones and the newest of the others
  Table<RunId, Run> runs;                 // open ones and the newest of the others
  std::set<RunId> open;                   // runs that are not over
  /// Of these, by node: those that are of it, or have a step for it.
  std::map<std::string, std::set<RunId>> open_at;
  std::set<RunId> orphans;  // of these, those whose node left the spec: they wait to be closed
  /// The playbooks of these runs, as each stood when a run began with it; by a digest of it.
  std::map<std::uint64_t, PlaybookSpec> playbooks;
  std::map<std::string, Alert> outbox;  // not yet delivered, by key
  std::vector<FreezeState> freezes;
  std::map<std::string, ClientAnswer> clients;  // by idempotency key (core/cluster/client_table.h)
  std::map<std::string, std::vector<RunMark>> failures;  // by playbook, within kBreakerWindow
  std::map<std::string, std::vector<RunMark>> starts;    // by playbook (core/repair/rungs.h)
  std::map<std::string, PanicWatch> panics;              // by service
  std::map<std::string, Canaries> canaries;              // by service
  std::map<std::string, std::map<std::string, DirectorView>> directors;  // by host, service
  std::map<Concern, IncidentId> troubles;                                // open ones
  std::map<std::string, IncidentId> outages;  // by service: the newest time that nobody answered
  /// Open pages, by the first incident of each: what they tell of.
  std::map<IncidentId, std::set<IncidentId>> pages;
  std::map<std::string, Time> unsaid;        // by service: since when there is something to tell
  std::map<std::string, DeafReceiver> deaf;  // by receiver

  KvStore kv;
  std::map<std::string, Lease> leases;     // by name; one that is free may still stand here
  Time leases_from;                        // none is granted before (engine time)
  std::map<std::string, LostMember> lost;  // members that are not live
  /// By node, observer: the index at which the observer joined the others; its opinions count under
  /// this revision instead of the node's watch_revision.
  std::map<std::string, std::map<std::string, std::uint64_t>> joined;
  std::map<std::string, Observed> observed;   // by playbook in mode `observe`
  std::map<std::string, QuietTime> silences;  // by node or service
  std::map<std::string, QuietTime> windows;   // open ones, by their name in the spec
  std::map<std::string, Queue> queues;        // by service
  std::map<std::string, Tale> tales;          // by service, of those with many incidents
  Time heartbeat;                             // of the newest one
  /// By entry, voter: what its state hashed to (core/cluster/state_hashes.h).
  std::map<Index, std::map<std::string, std::uint64_t>> hashes;
  std::map<std::string, Rollout> rollouts;   // by service: the newest one
  std::map<std::string, History> histories;  // by service
  std::map<std::string, DrillBook> drills;   // by name
  std::map<std::string, Doubt> doubts;       // by playbook
  std::vector<Revision> revisions;           // as people applied them, the newest last
  std::set<std::string> learners;            // members that hold the log and do not vote yet
  /// Something fell due that no entry has looked at: a repeated command only moves the time.
  bool overdue = false;
  Rights rights;
  std::vector<KnownKey> former_keys;  // the newest last (core/cluster/member_keys.h)
  Audit audit;
  /// The group has had a second voter or learner: no member's files are the spec ever again.
  bool had_peers = false;
  /// By service: nodes that died right after a canary that has never passed
  /// (core/health/canary_hints.h).
  std::map<std::string, std::uint32_t> canary_deaths;
  std::map<std::string, Diversion> diversions;  // by node (repair/diversions.h)
  Agreements agreements;
  std::map<std::string, EndOrder> end_orders;  // by service: the newest
  /// By service: when a planned stop of a node last began, went on to its start, or ended. Zero:
  /// none has, but a host may have been booting.
  std::map<std::string, Time> planned_stops;
  std::map<std::string, Replicas> replicas;  // by service, as last reported
  std::set<std::string> newcomers;     // discovered replicas that have not been admitted to traffic
  std::optional<OnItsOwn> on_its_own;  // never set in the replicated state
  std::map<std::string, HostMaintenance> maintained;  // by host
};
inline constexpr std::size_t kOutboxMax = 4096;
using NodeRow = Table<std::string, NodeState>::Row;
using IncidentRow = Table<IncidentId, Incident>::Row;
using RunRow = Table<RunId, Run>::Row;

/// A person took the node out of traffic, and it still is.
inline bool kept_out_by_person(const NodeState& node) {
  return node.owner == Owner::Person && node.admin != Admin::InService;
}
/// Its canary times out while users' requests may run there: a hang, or one long response.
inline bool is_stalled(const NodeState& node) { return node.stalled_at.ns != 0; }
/// Its verdict rests on users' requests alone.
inline bool is_convicted(const NodeState& node) {
  return node.convicted != Conviction::None && node.cause_of == kUsers;
}
/// Its verdict is bad only because an operator stopped, paused, restarted or deployed it.
inline bool is_planned_stop(const NodeState& node) {
  return node.planned_stop.cause != StopSign::None;
}
/// It should get no new requests.
inline bool is_unfit(const NodeState& node) {
  return node.verdict == Verdict::Down || is_stalled(node);
}
/// It is to serve: it neither stands by nor leaves the spec.
template <typename NodeOrBrief>
bool is_active(const NodeSpec& spec, const NodeOrBrief& node) {
  return spec.role != NodeRole::Leaving && node.role == NodeRole::Active;
}
/// Who gave an order, and why: `anna: a new disk`.
std::string who_said(const std::string& by, const std::string& reason = "");
/// The service called `name` in `spec`, or null.
const ServiceSpec* find_service(const Spec& spec, const std::string& name);
/// The node called `name`, or null.
const NodeSpec* find_node(const Spec& spec, const std::string& name);
/// The same of the spec that is in force, without a search.
const NodeSpec* spec_of(const State& state, const std::string& name);
/// These runs, the oldest first.
inline auto runs_of(const State& state, const std::set<RunId>& ids) {
  return ids |
         std::views::transform([&state](RunId id) -> const Run& { return state.runs.at(id); });
}
/// All open runs.
inline auto open_runs(const State& state) { return runs_of(state, state.open); }
/// Open runs that are of the node, or have a step for it. Few of them concern it (concerns()).
const std::set<RunId>& ids_at(const State& state, const std::string& node);
inline auto runs_at(const State& state, const std::string& node) {
  return runs_of(state, ids_at(state, node));
}
/// The step that an open run is at, or null.
const StepProgress* step_of(const Run& run);
/// An open run that is of the node, or has an act on it under way. A planned restart is only of the
/// node that it is at.
bool concerns(const Run& run, const std::string& node);
/// What the run goes by, whatever the spec says by now.
const PlaybookSpec& playbook_of(const State& state, const Run& run);
/// The revision under which the observer's opinions of the node count.
std::uint64_t watch_revision_of(const State& state, const std::string& node,
                                const std::string& observer);
/// A service's health from its nodes': healthy (all), down (none healthy, some down), degraded (in
/// between), unknown (nothing known of any).
Verdict service_verdict(const State& state, const std::string& service);

/// One thing that happened, for the event stream and the log; a pure function of the log.
struct Event {
  Index index;
  std::uint32_t n = 0;  // within the entry
  WallTime at;
  std::string kind;  // `verdict.changed`, `step.started`, ...
  std::string service, node;
  std::optional<IncidentId> incident;
  std::optional<RunId> run;
  std::string step;
  std::string value;  // the new verdict, state, ...
  std::string reason;
  std::optional<Measurement> measurement{};
};

}  // namespace fettle::core
