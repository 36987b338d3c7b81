// NodeState: what the replicated engine knows of one node, as plain data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "core/model/diversion.h"
#include "core/model/model.h"
#include "core/model/sample.h"
#include "core/model/time.h"
#include "core/model/words.h"
#include "core/state/node_start.h"

namespace fettle::core {

/// One observer's opinion as the engine keeps it; `since` is engine time.
struct HeldOpinion {
  std::string incarnation;
  std::uint64_t sequence = 0;
  std::vector<ClassOpinion> classes;
  Time at;  // when it was committed
  WallTime wall_at;
  Diagnosis diagnosis{};
  Firings firings;
  Duration waited{0};  // Opinion::waited
};

/// What a quorum held of a question; it stands until another one does.
struct HeldAnswer {
  Verdict verdict = Verdict::Unknown;
  Outcome cause = Outcome::Pass;
  friend bool operator==(const HeldAnswer&, const HeldAnswer&) = default;
};

/// Who decided an admin state, so that Fettle undoes only what it set.
enum class Owner : std::uint8_t { Nobody, Fettle, Person };
constexpr Owner enum_last(Owner) { return Owner::Person; }
constexpr std::string_view to_string(Owner owner) {
  return owner == Owner::Fettle ? "fettle" : owner == Owner::Person ? "person" : "nobody";
}

/// A node's usual share of the requests, in percent.
inline constexpr std::uint32_t kWholeShare = 100;

/// What one director host holds of a node's server: under which process of the director, the state
/// found before Fettle acted there, the state set since.
struct ServerHold {
  std::string process;
  ServerAdmin found = ServerAdmin::Ready;
  ServerAdmin set = ServerAdmin::Ready;
};
/// A node gets less than its usual share of requests there.
struct GivenShare {
  std::string process;        // another one may have forgotten it
  std::uint32_t percent = 0;  // 0: not known
};

/// Planned work on a node (core/repair/maintenance.h).
struct PlannedWork {
  std::string by;
  std::string reason;
  Time until = kNever;
  std::optional<RunId> run;     // that takes the node out
  std::string kept_out;         // why a person held it out before; empty: nobody did
  bool left = false;            // the node is out of traffic for it
  bool was_down = false;        // since then
  Time well_since;              // healthy since; zero: it is not
  bool slept = false;           // its engine has reported sleep since it left
  std::uint64_t life = 0;       // of the node, as its hosts reported it last (HostReport::life)
  bool until_restored = false;  // a restart of the node does not end it
  bool of_host = false;         // it ends with the maintenance of the node's hosts
  bool at_once = false;         // the order has checked the capacity, so it waits for no limit
  bool of_unwatched = false;    // it ends once the node's unit runs with Fettle again
};

/// An operator's stop, restart or deploy of a node (health/planned_stops.h).
struct PlannedStop {
  StopSign sign = StopSign::None;   // the newest of its hosts
  bool spent = false;               // that sign explains no fault any more
  StopSign cause = StopSign::None;  // of the planned stop; None: there is none
  bool starting = false;            // a new process runs
  WallTime since;
  /// Then it becomes a fault. After its end: then the node should be in traffic again.
  Time until = kNever;
};
template <typename Archive>
void fields(Archive& ar, PlannedStop& v) {
  ar(v.sign, v.spent, v.cause, v.starting, v.since, v.until);
}

/// `fettle stop` (repair/stops/operator_stop.h).
struct OperatorStop {
  std::string by;
  std::string reason;
  WallTime since;
  /// Of `--for`. It is wall time, because engine time stands still while no voter runs.
  std::optional<WallTime> until;
  RunId run{0};                    // of the newest order
  std::optional<Time> stopped_at;  // nothing: the node is still being drained or stopped
  bool holds_out = false;          // the stop has taken it out of traffic
  bool rebooted = false;           // its host has booted since, which may have started it
};
template <typename Archive>
void fields(Archive& ar, OperatorStop& v) {
  prose(ar, v.by, v.reason);
  ar(v.since, v.until, v.run, v.stopped_at, v.holds_out, v.rebooted);
}

/// Of a node with `parts` (health/part_reports.h, repair/parts.h). Parts are named by part_key().
struct PartsState {
  std::set<std::string> stopped;  // by Fettle, and no process of theirs has begun since
  std::string failed;             // the part that NodeState::fault is about; empty: not known
  Time back_at;                   // when a part's lost host returned; kNever: one is still lost
};
template <typename Archive>
void fields(Archive& ar, PartsState& v) {
  ar(v.stopped, v.failed, v.back_at);
}

/// How the canary of a node stands (core/health/canaries.h).
struct CanaryStand {
  enum class How : std::uint8_t {
    Unknown,
    Passes,  // at a quorum
    Called,  // somebody saw it fail just now, and the others are asked
    Fails,   // at a quorum, with an answer that is none
    Silent   // at a quorum: no answer in time
  };
  How how = How::Unknown;
  bool answers = false;  // it is silent, but users get answers
  friend bool operator==(const CanaryStand&, const CanaryStand&) = default;
};
constexpr CanaryStand::How enum_last(CanaryStand::How) { return CanaryStand::How::Silent; }
/// How many of a service's nodes stand like that.
struct Canaries {
  std::uint32_t passes = 0, called = 0, fails = 0, silent = 0, answers = 0;
  friend bool operator==(const Canaries&, const Canaries&) = default;
};

/// What a playbook with an event trigger has done at a node (repair/triggers.h).
struct TriggerState {
  std::uint64_t digest = 0;  // of the trigger; another one begins anew
  WallTime handled;          // the newest Firing::at that needs no further run
  std::uint64_t life = 0;    // of `started`: the newest process; of `log`: the one given up on
  bool due = false;          // of `schedule` and `started`: it waits for its turn
  RunId run{0};              // the newest
  std::string outcome;       // of the newest firing
};

template <typename Archive>
void fields(Archive& ar, TriggerState& v) {
  ar(v.digest, v.handled, v.life, v.due, v.run);
  prose(ar, v.outcome);
}

struct NodeState {
  std::string service;
  std::uint32_t place = 0;           // among the nodes of its service, as the spec has them
  NodeRole role = NodeRole::Active;  // now: it may have taken another one's place, or lost its own
  std::string stands_for;            // until that node is well again; empty: it does not
  std::uint64_t version = 0;  // the rollout (its number) that brought what runs there; 0: none did
  std::uint64_t drilled = 0;  // the log index at which a drill broke it last
  std::uint64_t watch_revision = 0;
  std::vector<std::string> observers;
  /// Who looks where nobody else can: the member on its host, those at its directors. An empty
  /// list: only a lost member could.
  std::map<From, std::vector<std::string>> on_site;
  bool in_turn = false;  // all is well: a probe that is asked in turn is asked by one at a time
  std::map<std::string, HeldOpinion> opinions;  // by member
  std::map<Question, HeldAnswer> answers;
  Verdict verdict = Verdict::Unknown;
  Outcome cause = Outcome::Pass;  // of the verdict
  Question cause_of;              // whose answer it is
  std::string reason;             // `connection refused at 10.0.0.11:8000 (2 of 3 observers)`
  WallTime since;                 // of the verdict
  Time verdict_at;
  Index verdict_index;
  Time start_until;     // until then people are not told that it does not answer (engine time)
  bool proven = false;  // it was healthy once at its present address, port and paths
  CanaryStand canary;
  bool canary_passed = false;  // the same, of the canary that it is asked now
  bool busy = false;           // its health checks time out, but it answers requests
  /// Its canary gets no answer, and those of its peers do. For a minute its users' answers outweigh
  /// that, until `mute_at`; then nothing speaks for it.
  bool mute = false;
  Time mute_at = kNever;
  WallTime watched_since;  // at this address, port and paths
  Admin admin = Admin::InService;
  Owner owner = Owner::Nobody;
  WallTime admin_since;
  Time out_until = kNever;   // a person's word that it stays out ends then
  RunId out_by{0};           // the planned restart that has it out; 0: none
  bool halted = false;       // Fettle has stopped parts of it, and not started all of them
  bool wanted_back = false;  // a person wants it back in traffic once it is healthy
  /// What each director host is expected to hold, by our last act or by adoption of a person's.
  std::map<std::string, ServerHold> holds;
  std::map<std::string, GivenShare> shares;  // by director host; where it is not there, as usual
  /// Director hosts that missed an act or lost it in a restart: brought to the wanted state first.
  std::set<std::string> pending_hosts;
  Index traffic_index;  // of the last entry that decided or closed a traffic act, or adopted one
  std::optional<IncidentId> incident;
  std::optional<IncidentId> last_incident;  // the open one, or the newest that is resolved
  Time reminded;                            // of a node that a person keeps out; zero: it is not
  bool isolation_in_doubt = false;          // an isolate may have been done: limits count it
  bool restoration_in_doubt = false;        // a restore may have been done: re-assert
  std::uint32_t relapses = 0;               // within kRelapseWindow of the last isolation
  Time isolated_time;
  Time cut_short;            // a restart of it was stopped half-way then
  Index cut_short_by;        // the entry that had begun that restart
  Time blind_since;          // a quorum could not look since then; zero: it could
  Time unsent_since;         // a director sends it nothing though it is healthy; zero: all do
  std::uint32_t undone = 0;  // times that an agent check put it back while it is to be out
  std::optional<PlannedWork> work;
  bool waits = false;      // for others: limits or a condition hold back what it needs
  Time weigh_at = kNever;  // something that holds an act on it back ends then
  bool from_copy = false;  // no director has shown it since the group was recovered from a copy
  /// Since when it would be down if waiting were proof of a hang (core/health/hangs.h); zero: it is
  /// not.
  Time stalled_at;
  Time hung_at = kNever;  // then it has waited long enough, unless a load balancer knows better
  /// Its canary has timed out. Until then slowness alone notifies nobody; zero: it has not.
  Time waits_until;
  Time unfit_since;  // when the fault began for which it is stalled or down; zero: it is neither
  std::uint32_t restarts = 0;               // that Fettle has completed
  bool death_counted = false;               // it is down, and State::canary_deaths counts that
  Conviction convicted = Conviction::None;  // at one of its load balancers
  RunId slow_restart{0};                    // its newest one (repair/slow_restart.h)
  std::optional<Time> slow_restart_at;      // when that began, unless Fettle withdrew it
  /// What the verdict rests on, if a host reported it. It outlasts that host's loss, as by a
  /// reboot.
  HostReport fault{};
  PlannedStop planned_stop;
  NodeStart start;
  std::string stopped_by;  // with `halted`: the cooperative playbook whose stop holds
  std::map<std::string, TriggerState> triggers;  // by playbook
  std::optional<Time> intended_stop;             // when it began (repair/stops/intended_stop.h)
  bool owed_return = false;  // a freeze has cut its drain short, and does not hold back its return
  std::optional<OperatorStop> stop;
  PartsState parts;
  /// Until then its responses count in the place of probes that wait (health/backlog.h). Zero: it
  /// has had no recent fault.
  Time backlog_until;
  bool wrong_result = false;  // its canary has had one, and has not passed since
};

/// When a node that is healthy only by its responses must be weighed again; kNever: it is not.
inline Time backlog_due(const NodeState& node) {
  if (node.backlog_until == Time{} || node.verdict != Verdict::Healthy) return kNever;
  const auto fails = [](const auto& answer) { return is_bad(answer.second.verdict); };
  return std::ranges::any_of(node.answers, fails) ? node.backlog_until : kNever;
}

inline bool is_held_stopped(const NodeState& node) {
  return node.halted && !node.stopped_by.empty();
}

}  // namespace fettle::core
