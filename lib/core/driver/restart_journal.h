// RestartJournal: the restarts that a host has made without a leader. The cluster may have seen the
// same fault, so the journal decides whether an order would restart a node for it a second time.
// Plain data that OwnRepair saves. Times are of the host's clock. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/sample.h"
#include "core/model/task.h"
#include "core/state/state.h"

namespace fettle::core {

struct RestartJournal {
  /// The cluster's verdict, or a canary's, may be about the old process for so long.
  static constexpr Duration kVerdictLags = std::chrono::minutes(1);

  /// The newest restart of one unit.
  struct Entry {
    std::string node;
    std::uint64_t replaces = 0;  // HostReport::life; 0: the host has seen no process
    std::string reason;
    WallTime at;
    Time starts_until;  // the new process may be starting until then; zero: it has served
    std::uint32_t count = 0;
    OwnRestarts in_vain{};  // of the private engine, until the node serves
    bool acting = false;    // not saved
  };

  /// Call it before the restart begins. `until` is the task's deadline.
  void begin(const Task& restart, WallTime at, Time until);
  void end(const Task& restart, const TaskResult& result);
  /// Takes the host's own opinions, to see whether the new processes serve.
  void follow(Time now, const std::vector<Opinion>& opinions);

  /// These two carry the counts of failed restarts from one private engine to the next, so a leader
  /// that comes and goes resets no limit. `ahead`: engine time less the host's.
  void note_counts(const State& own, Duration ahead);
  void restore_counts(State& own, Duration ahead) const;

  [[nodiscard]] bool is_acting_on(const std::string& unit) const;
  /// Whether an own restart has done what the leader's `restart` is for. `led_for`: how long the
  /// host has had a leader again.
  [[nodiscard]] bool covers(const Task& restart, Time now, Duration led_for,
                            const std::vector<Opinion>& opinions) const;
  /// For MemberReport::own_restarts.
  [[nodiscard]] Texts report(const std::string& host) const;

  std::map<std::string, Entry> units;
};

template <typename Archive>
void fields(Archive& ar, RestartJournal::Entry& v) {
  ar(v.node, v.replaces, v.reason, v.at, v.starts_until, v.count, v.in_vain);
}

}  // namespace fettle::core
