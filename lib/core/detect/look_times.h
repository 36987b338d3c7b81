// LookTimes: when an observer looks at its nodes, and with which probe. Each (node, probe) has a
// fixed phase within its interval, on slots of 10 ms, and at most one look in flight. Observers
// that are asked in turn look at their own times; once one of them finds something, all look at
// once. What a look means is the judge's; it says whether to look again after confirm_gap, ahead of
// the slot. A kept connection that the node closed makes all probes of the node look, after
// kSettle. If they pass, the node just closes its connections, and until their next slots they look
// no more than usual.
//
// A canary is a request like a user's, so it is sent only to a node whose health path passes, and
// at once when it passes again. An engine that was told to rest gets none, and neither does a node
// under maintenance. A slower probe that failed while the node was away, such as a script that runs
// each minute, also looks at once then, as often as it must pass.
//
// Pure: it never looks itself, and has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/detect/judge.h"
#include "core/model/sample.h"
#include "core/model/time.h"

namespace fettle::core {

class LookTimes {
 public:
  static constexpr Duration kSlot = std::chrono::milliseconds(10);
  /// From an alarm to the look that it asks for. The kernel closes a dead process's sockets one by
  /// one, its connections often before its listener: a look at once would still find the port open.
  static constexpr Duration kSettle = std::chrono::milliseconds(2);
  /// From a canary that failed to the next: what is over by then was a hiccup.
  static constexpr Duration kCanaryGap = std::chrono::seconds(1);
  /// Canaries that this member sends to a node in an hour, those of its turn included. Beyond them
  /// it sends only those of its turn.
  static constexpr std::uint32_t kCanariesMax = 600;
  /// The host of a director asks about every node behind it, while observers share the nodes. It
  /// does that at most so often in a second, or no time would be left to act. With very many nodes
  /// a quick probe therefore looks less often than its interval says.
  static constexpr std::uint32_t kDirectorLooksMax = 5000;

  struct Now {
    Time at;
    Duration wall{0};  // how far the wall clock is ahead of that: members take turns by it
  };
  /// One probe of one node.
  struct Target {
    std::uint32_t id = 0;  // small, and unique among the targets
    std::string node;
    ProbeSpec spec;

   private:
    friend class LookTimes;
    /// An alarm, from when a connection closed until the next slot after the look that it led to.
    enum class Alarm : std::uint8_t { None, Due, Looking, Passed };

    std::uint64_t revision = 0;
    Duration confirm_gap{0};
    Duration interval{0};  // of this member's own looks
    Duration phase{0};
    Duration turn{0};  // from the first observer's look to this one's
    Time due;
    Time began;
    bool in_flight = false;
    bool again = false;  // an alarm or a call came while it was looking
    Alarm alarm = Alarm::None;
    bool called = false;
    std::optional<Outcome> last;  // what its newest look counted as
    std::uint32_t rechecks = 0;   // looks ahead of its slots that are left, while they pass
    // Of a canary:
    bool paused = false;       // CanaryHints::paused
    bool hurried = false;      // the next one is beyond kCanariesMax
    bool follows = false;      // the look that tells whether the engine sleeps
    bool awake = false;        // that look has just ended, and did not find it asleep
    Time hour;                 // since when they are counted
    std::uint32_t sent = 0;    // since then
    Duration gauges_every{0};  // SpeedCheck's
  };

  struct Added {
    const Target* target;
    const Watch* watch;
  };
  struct Changes {
    std::vector<std::uint32_t> gone;  // a new target may have the same number: these first
    std::vector<Added> added;
  };
  /// Replaces what is watched; a (node, revision) that stays keeps its times.
  Changes watch(const std::vector<Watch>& watches, const Now& now);
  /// Forgets a target whose probe could not be made.
  void drop(const Target& target);

  /// When the next look is due; kNever: there is none.
  Time due() const { return due_.empty() ? kNever : due_.begin()->first; }
  struct Look {
    const Target* target;
    Duration late;
  };
  struct Looks {
    std::vector<Look> begin;
    std::uint64_t missed = 0;  // slots, for the look before was still in flight
  };
  /// Begins the looks that are due. Each ends with one finished().
  Looks begin(const Now& now);
  void finished(const Target& target, const Judgement& judgement, const Now& now);
  /// A kept connection to the node was closed.
  void alarm(const std::string& node, const Now& now);
  /// The node's traffic calls for a canary or for the engine's counters, at least `gap` after the
  /// start of the last such probe. One in flight will do. RequestJudge bounds how often it calls.
  void hurry(const std::string& node, Duration gap, const Now& now, Question which = kCanary);

 private:
  using Key = std::pair<std::string, std::string>;  // node, probe

  const Target& add(const Watch& watch, const ProbeSpec& spec, const Now& now);
  void remove(std::map<Key, Target>::iterator target);
  void set_pace(Target& target, const Watch& watch, const Now& now);
  void set_due(Target& target, Time due);
  void forget_due(Target& target);
  static Time next_slot(const Target& target, Time after, const Now& now);
  std::optional<Duration> begin(Target& target, const Now& now);
  auto of_node(const std::string& node);
  bool is_ready(const std::string& node);
  bool may_ask(Target& canary, Time now);
  bool awaits_wakefulness(Target& canary, Time now);
  void send_canaries(const std::string& node, bool following, Time now);
  void recheck_slower_probes(const Target& health, Time now);
  void read_activity_first(const std::string& node, Time now);
  void read_gauges_beside_canary(const std::string& node, const Now& now);

  std::map<Key, Target> targets_;
  std::vector<Target*> by_id_;
  std::vector<std::uint32_t> free_;           // numbers
  std::map<Time, std::vector<Target*>> due_;  // who is due together is one entry
  Duration director_round_{0};                // no probe at a director looks more often
};

}  // namespace fettle::core
