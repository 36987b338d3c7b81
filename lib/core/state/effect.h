// Effect: what the engine wants done, or wants told, after an entry. Each carries its reason.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/model/task.h"
#include "core/state/state.h"

namespace fettle::core {

namespace effect {
/// The leader sends it to `task.key.host`, once a majority confirmed its term after this entry.
struct Perform {
  Task task;
};
/// The leader asks the host to stop and acknowledge.
struct Cancel {
  TaskKey key;
  Fence fence;
  std::string reason;
};
/// The message with this key is due: the leader commits who sends it (command::AlertBegun).
struct Deliver {
  std::string key;
};
/// The member `by`, leader or not, sends the message with this key now and answers with
/// command::AlertFinished.
struct Send {
  std::string key;
  std::string by;
  std::uint32_t attempt = 0;
};
/// For the event stream and the log, on every member.
struct Happened {
  Event event;
};
/// What members watch changed: ask Engine::watches().
struct WatchesChanged {};
/// State::rights changed.
struct RightsChanged {};
/// A key of the store changed, for those who watch it, on every member; without a value it is gone.
struct KvChanged {
  std::string key;
  std::uint64_t revision = 0;
  std::optional<std::string> value;
};
/// This voter's state hashes to that. It tells the leader, which commits it (command::StateHash).
struct HashDue {
  Index index;
  std::uint64_t hash = 0;
};
}  // namespace effect

using Effect =
    std::variant<effect::Perform, effect::Cancel, effect::Deliver, effect::Send, effect::Happened,
                 effect::WatchesChanged, effect::KvChanged, effect::HashDue, effect::RightsChanged>;

/// What apply() gives back: effects in order, and the answer to whoever proposed it.
struct Applied {
  std::vector<Effect> effects;
  ClientAnswer answer;
  /// Set: nothing was applied, this voter must stop, and why: it would go another way than the
  /// others.
  std::optional<std::string> halt;
};

}  // namespace fettle::core
