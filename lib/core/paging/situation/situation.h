// Situation: how a node or a service is, why, what users experience, what Fettle does next, and
// what an operator should do. Alerts, `status`, `why`, `doctor`, incidents, `fettle up` and the web
// UI all render it through narrator.h, so they cannot disagree. It decides only what is said. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/repair/next/next_act.h"
#include "core/state/state.h"

namespace fettle::core {

/// In rising order.
enum class Urgency : std::uint8_t { Healthy, Paused, Unknown, Starting, Impaired, Down };

/// narrator.cc has the words and the urgency of each.
enum class Condition : std::uint8_t {
  // Of a node without a fault
  Healthy,
  StandsBy,
  Stopped,
  InMaintenance,  // of a service whose traffic Fettle does not steer
  AboutToPause,
  Paused,
  KeptOut,
  Asleep,
  Unchecked,
  Uncheckable,
  Stale,
  NotRunning,
  Starting,
  NotUpYet,
  RestartsAsPlanned,
  AwaitsTraffic,
  GetsNoTraffic,
  Diverted,
  Relapses,
  // Of a node with a bad verdict
  Busy,
  Slow,
  Degraded,
  Stalled,
  Frozen,
  StartsAgain,
  DoesNotStart,
  KeepsCrashing,
  KeepsFailing,
  Down,
  // Of a service alone
  HasNoNode,
  Unwatched,
  MayBeUnreachable,
  Unproven,
  FailsSome,
  OnlyIsolated
};

/// What the users of a service experience.
struct UserEffect {
  enum class Is : std::uint8_t {
    Unknown,
    Direct,  // they do not pass Fettle
    Served,
    LessCapacity,
    Slow,
    SomeMayFail,
    SlowAt,     // at `nodes`
    MovedFrom,  // the gateway moves the requests that fail at `nodes`
    FailAt,     // at `nodes`
    OnlyAt,     // the gateway uses the isolated `nodes` as a last resort
    SomeFail,
    SomeGetNothing,
    FailOrStall,
    MostFail,
    OnlyBackup,
    // No node serves, and requests:
    Held,
    FailAfterWait,
    Refused,
    Bypass,
    Unanswered,
    Fail
  };
  Is is = Is::Served;
  std::vector<std::string> nodes;
  std::string outage;  // a clause with a host's count of failed requests; empty: none reports one
};

struct Situation {
  Condition condition = Condition::Healthy;
  std::string detail;   // follows the condition's words: ` until 11:00 UTC`
  std::string symptom;  // a clause: `connection refused`; empty: the node has no fault
  std::string cause;    // sentences that follow the symptom
  /// Those whose diagnoses explain it: a node's incident, and its service's outage.
  std::vector<const Incident*> diagnosed;
  NextAct next;
  std::string task;  // a clause that follows "To do:"; empty: none
  /// Where to look if nothing else gives the operator a task. An alert always names the log.
  std::string search;
};

/// A service's situation is that of its only node, or of its most urgent one, unless its users fail
/// although no node does.
struct ServiceSituation {
  Situation about;
  UserEffect effect;
  /// Set if the service has several nodes, and `about` is of them.
  struct Replicas {
    std::size_t serving = 0;
    std::size_t all = 0;
    bool are_unchecked = false;
    std::string node;  // the most urgent one; empty: all are healthy
  };
  std::optional<Replicas> replicas;
};

/// The results point into the state. Their sentences call the node "it".
Situation situation_of_node(const State& state, const std::string& name);
/// For an incident: a bad verdict comes before planned work, and any other has only its next act.
Situation situation_of_fault(const State& state, const std::string& name);
ServiceSituation situation_of_service(const State& state, const ServiceSpec& service);

/// For a service whose users fail although no node has an incident.
NextAct next_act_without_fault(const State& state, const ServiceSpec& service);
/// KeepsCrashing or KeepsFailing, for an incident that is a crash loop.
Condition condition_of_loop(const Incident& incident);

/// The node has a fault, and users' requests still go there.
bool fails_users(const State& state, const std::string& name);

}  // namespace fettle::core
