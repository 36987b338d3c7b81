// Counts: how often a seed met what the simulator says it tries, so that its output can show it.
// Added up over seeds; plain bytes, so that a worker can hand them to its parent.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace fettle::sim {

enum class Count : std::uint8_t {
  Events,
  Entries,
  Acts,
  LedRestarts,
  OwnRestarts,
  OrdersDeclined,
  KvOperations,  // of clients
  Leases,        // granted
  Crashes,
  MembersLost,
  SpecChanges,
  SpecRefusals,
  LateAnswers,
  LevelsRaised,
  Upgrades,
  Downgrades,
  Halts,           // of members that met a level beyond their version's
  Flips,           // of a bit in a member's memory
  OddOnesStopped,  // members that stopped because of it
  RunsForgotten,
  Foundings,
  HellosRefused,
  LostDisks,
  Recoveries,
  WallJumps,
  FullDisks,
  TornWrites,    // crashes with a write under way
  TornKept,      // of them, the write was there after all
  DamagedDisks,  // a bit flipped in what was durable
  Refusals,      // of a damaged store, to start
  Pruned,        // executors' journals
  KilledBeforeBegun,
  KilledBeforeAct,
  KilledDuringAct,
  KilledBeforeDone,
  KilledBeforeAnswer,
  Leaders,  // terms that somebody led
  MessagesLost,
  MessagesCopied,
  MessagesLate,  // so that newer ones overtook them
  Cuts,          // of one member, or of the network in two
  CutsOneWay,
  Pauses,
  SlowDisks,
  NodeFaults,
  DeadForEver,
  SnapshotsTaken,
  SnapshotsInstalled,
  MembersAdded,
  MembersPromoted,
  MembersRemoved,
  LeadersRemoved,  // of them, by themselves
  Transfers,       // done
  Resets,          // of one connection, in one direction
  AgentsHeard,     // words of agents that reached the leader
  // Of users' requests in a cluster (user_traffic.h, request_checks.h):
  FalseSuspicions,
  Hangs,  // that only a restart ends
  LongResponses,
  UserErrors,  // faults that no probe sees
  DiversionsBegun,
  DiversionsHeld,       // by a limit or a freeze
  DiversionsOverruled,  // by an operator
  WeightsZeroed,        // at a load balancer
  Convictions,
  ConvictionsDenied,  // the node serves another load balancer
  Stalls,
  HangsProven,
  Drains,  // restarts that waited for requests
  Restarts,
  HangsRestarted,
  HangsLeftToOperator,
  // Of busy fleets (noise/):
  NodeMinutes,
  Requests,
  Refused,  // with 429
  GivenUp,  // by their clients
  Looks,
  LateCanaries,
  BadPort,  // a probe began to find something, at one observer
  BadLive,
  BadTraffic,
  BadProgress,
  BadCanary,
  Degraded,  // verdicts
  Diversions,
  DivertedMs,
  FalseDowns,
  Misled,   // requests that went to a server after its fault
  FoundMs,  // until a faulty server was first out of traffic
  FalseActs,
  Alerts,
  HealthyCritical,  // critical alerts of fleets without a fault
  RequestMs,        // the sum of the requests' times
  Outages,          // days that ended so: no user got any answer for a minute
};

inline constexpr std::array kCountNames = std::to_array<std::string_view>({"events",
                                                                           "entries",
                                                                           "acts",
                                                                           "led_restarts",
                                                                           "own_restarts",
                                                                           "orders_declined",
                                                                           "kv_operations",
                                                                           "leases",
                                                                           "crashes",
                                                                           "members_lost",
                                                                           "spec_changes",
                                                                           "spec_refusals",
                                                                           "late_answers",
                                                                           "levels_raised",
                                                                           "upgrades",
                                                                           "downgrades",
                                                                           "halts",
                                                                           "flips",
                                                                           "odd_ones_stopped",
                                                                           "runs_forgotten",
                                                                           "foundings",
                                                                           "hellos_refused",
                                                                           "lost_disks",
                                                                           "recoveries",
                                                                           "wall_jumps",
                                                                           "full_disks",
                                                                           "torn_writes",
                                                                           "torn_kept",
                                                                           "damaged_disks",
                                                                           "refusals",
                                                                           "pruned",
                                                                           "killed_before_begun",
                                                                           "killed_before_act",
                                                                           "killed_during_act",
                                                                           "killed_before_done",
                                                                           "killed_before_answer",
                                                                           "leaders",
                                                                           "messages_lost",
                                                                           "messages_copied",
                                                                           "messages_late",
                                                                           "cuts",
                                                                           "cuts_one_way",
                                                                           "pauses",
                                                                           "slow_disks",
                                                                           "node_faults",
                                                                           "dead_for_ever",
                                                                           "snapshots_taken",
                                                                           "snapshots_installed",
                                                                           "members_added",
                                                                           "members_promoted",
                                                                           "members_removed",
                                                                           "leaders_removed",
                                                                           "transfers",
                                                                           "resets",
                                                                           "agents_heard",
                                                                           "false_suspicions",
                                                                           "hangs",
                                                                           "long_responses",
                                                                           "user_errors",
                                                                           "diversions_begun",
                                                                           "diversions_held",
                                                                           "diversions_overruled",
                                                                           "weights_zeroed",
                                                                           "convictions",
                                                                           "convictions_denied",
                                                                           "stalls",
                                                                           "hangs_proven",
                                                                           "drains",
                                                                           "restarts",
                                                                           "hangs_restarted",
                                                                           "hangs_left_to_operator",
                                                                           "node_minutes",
                                                                           "requests",
                                                                           "refused",
                                                                           "given_up",
                                                                           "looks",
                                                                           "late_canaries",
                                                                           "bad_port",
                                                                           "bad_live",
                                                                           "bad_traffic",
                                                                           "bad_progress",
                                                                           "bad_canary",
                                                                           "degraded",
                                                                           "diversions",
                                                                           "diverted_ms",
                                                                           "false_downs",
                                                                           "misled",
                                                                           "found_ms",
                                                                           "false_acts",
                                                                           "alerts",
                                                                           "healthy_critical",
                                                                           "request_ms",
                                                                           "outages"});

class Counts {
 public:
  std::uint64_t& operator[](Count what) { return all_[static_cast<std::size_t>(what)]; }
  std::uint64_t operator[](Count what) const { return all_[static_cast<std::size_t>(what)]; }
  std::uint64_t at(std::size_t place) const { return all_.at(place); }
  Counts& operator+=(const Counts& other) {
    for (std::size_t i = 0; i < all_.size(); ++i) all_[i] += other.all_[i];
    return *this;
  }

 private:
  std::array<std::uint64_t, kCountNames.size()> all_{};
};
static_assert(static_cast<std::size_t>(Count::Outages) + 1 == kCountNames.size());

/// What became of a seed.
struct Outcome {
  std::string violation;  // empty: all held
  std::uint64_t trace_hash = 0;
  Counts counts;
};

}  // namespace fettle::sim
