// Engine: the replicated machine. apply(index, entry) → effects; nothing else changes it, and it
// reads no clock, socket or file. Every voter applies the same entries and holds equal state; only
// the leader carries out Perform, Cancel and Deliver. One file per concern: verdicts.cc,
// incidents.cc, pages.cc, outbox.cc, weigh.cc, limits.cc, runs.cc, attempts.cc, apply_spec.cc,
// kv.cc, level.cc; all are steps of apply().
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "core/cluster/client_table.h"
#include "core/engine/members.h"
#include "core/state/bounds.h"
#include "core/state/command.h"
#include "core/state/effect.h"
#include "core/state/ring.h"
#include "core/state/state.h"

namespace fettle::core {

struct Applying;

class Engine {
 public:
  /// `supported` is the highest level it takes part in. `bounds`: the same on every voter.
  explicit Engine(std::uint32_t supported = kEngineLevel, const Bounds& bounds = {})
      : supported_(supported), bounds_(bounds) {}

  /// Applied::halt is set if the entry's level is beyond what is supported, or if most voters hold
  /// another state than this one (core/cluster/state_hashes.h).
  Applied apply(Index index, const LogEntry& entry);

  /// The entry at `index` changed who holds the group's log: `servers`, by name. As apply(), on
  /// every voter and in the log's order; before the group is founded nothing happens.
  /// `learners`: those of `servers` that do not vote.
  Applied configure(Index index, const std::vector<std::string>& servers,
                    const std::vector<std::string>& learners = {});

  /// One member alone is the group, by the deliberate act of a person (core/engine/members.h).
  /// `last`: the newest entry of the copy. Answers the one from which on the group goes on.
  Index keep_only(Index last, const Survival& said);

  /// Every task that is open: what a new leader goes on with. Messages fall due by themselves.
  std::vector<Effect> outstanding() const;

  /// When (engine time) something falls due; the leader then proposes a Wake. kNever: nothing.
  Time next_wake() const;

  /// What `member` watches now.
  std::vector<Watch> watches(const std::string& member) const;
  /// The same of many members in one walk; who watches nothing is left out.
  std::map<std::string, std::vector<Watch>> watches(const std::set<std::string>& members) const;

  /// The directors that `member` owns, to be looked at now and then.
  std::vector<DirectorWatch> director_watches(const std::string& member) const;

  const State& state() const { return state_; }
  std::uint32_t supported() const { return supported_; }

  /// The newest entry after which this voter hashed its own state.
  std::optional<effect::HashDue> newest_hash() const;
  /// This voter hashed its state after that entry, and most voters are known to agree.
  bool is_agreed(Index index) const;
  std::uint64_t hash_every() const { return bounds_.hash_every; }

  /// Invalid: apply() would refuse the command, whatever the state is (core/engine/usable.h).
  Status check(const Command& command, const std::string& client) const;
  /// What a client asks for may make the state this large. The rest of what one snapshot may hold
  /// is for what the engine notes down by itself.
  static constexpr std::size_t kRoomBytes = kDecodeBytesMax / 4 * 3;
  /// Busy: it is larger, and the command would add to it.
  Status check_room(const Command& command) const;
  /// Less room, for a test.
  void set_room(std::size_t bytes) { room_ = bytes; }

  /// A stable hash of the state; equal on every voter at the same index. It leaves out sentences
  /// for people.
  std::uint64_t digest() const;

  /// The whole state as bytes, for a snapshot.
  std::string save() const;
  /// Replaces the state by one that save() made; on an error nothing changed. Refused: it is of a
  /// level beyond what is supported.
  Status load(std::string_view bytes);

 private:
  ClientAnswer carry_out(Applying& ap, const Command& command);
  std::optional<std::string> why_halt(Index index, const LogEntry& entry) const;
  void hash_if_due(Index before, Applied& applied);
  Time falls_due() const;
  Time find_due() const;

  static constexpr std::size_t kHashesKept = 16;
  State state_;
  RingCache ring_;
  std::uint32_t supported_;
  Bounds bounds_;
  ClientTable client_table_;  // of state_.clients
  /// When something falls due by the state as it is; found by a walk over every node, once an
  /// entry.
  mutable std::optional<Time> due_;
  std::size_t room_ = kRoomBytes;
  mutable std::optional<std::size_t> bytes_;  // of the state, as it was measured last
  std::map<Index, std::uint64_t> hashes_;     // of this voter's own state, the newest kHashesKept
};

}  // namespace fettle::core
