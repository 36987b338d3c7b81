// Task: one step's act on one host, as the leader sends it and a host's executor does it.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// Who may act: (generation, term of the dispatcher, index of the entry that started the attempt).
struct Fence {
  std::uint64_t generation = 1;
  Term term;
  Index index;
  friend auto operator<=>(const Fence&, const Fence&) = default;
};

/// At most one act per key; a further attempt is a further key.
struct TaskKey {
  std::uint64_t generation = 1;
  RunId run;
  std::uint32_t step = 0;     // position in the run's playbook
  std::uint32_t attempt = 1;  // from 1
  std::string host;           // the member that owns the resource
  friend auto operator<=>(const TaskKey&, const TaskKey&) = default;
};
/// `1/17/0/2@gpu1`: generation/run/step/attempt@host.
std::string to_string(const TaskKey& key);

/// What a host is asked to do. `input` is complete: field references resolved, secrets still by
/// name.
struct Task {
  TaskKey key;
  Fence fence;           // the term is filled in by whoever dispatches
  std::string action;    // `traffic.isolate`
  std::string resource;  // what it touches; one at a time per resource
  Options input;
  Time deadline;  // engine time; the host does not begin after it, and ends what it began
  bool idempotent = false;
  std::string reason;  // the sentence that led here
};

/// How it ended. Only Done, Failed, InDoubt, Refused and Cancelled are answers of a host.
struct TaskResult {
  TaskState state = TaskState::Failed;
  std::string text;  // bounded by kTaskTextBytesMax; what the resource said, or why not
  Options output;    // e.g. {"found": "ready"}: the state found, to undo only what we set
};
inline constexpr std::size_t kTaskTextBytesMax = 1024;

/// Flags in the output of a failed start: its process has ended, and it was killed for memory.
inline constexpr const char* kStartEnded = "ended";
inline constexpr const char* kStartOutOfMemory = "out_of_memory";
/// One more: no process has begun, so the unit is still as its last stop left it.
inline constexpr const char* kNeverRan = "never_ran";
/// A flag in the input of a part's start: it fails at its first end, since other parts must start.
inline constexpr const char* kOnlyOneTry = "only_one_try";

/// A flag in the input of a restart: only the hung runner is to be replaced.
inline constexpr const char* kOnlyRunner = "only_runner";

/// Refused for now, and nothing was begun: the host is busy, or the order came late.
inline constexpr const char* kLater = "later";
inline TaskResult not_now(std::string why) {
  return {TaskState::Refused, std::move(why), {{kLater, true}}};
}

template <typename Archive>
void fields(Archive& ar, Fence& v) {
  ar(v.generation, v.term, v.index);
}
template <typename Archive>
void fields(Archive& ar, TaskKey& v) {
  ar(v.generation, v.run, v.step, v.attempt, v.host);
}
template <typename Archive>
void fields(Archive& ar, Task& v) {
  ar(v.key, v.fence, v.action, v.resource);
  prose(ar, v.input);
  ar(v.deadline, v.idempotent);
  prose(ar, v.reason);
}
template <typename Archive>
void fields(Archive& ar, TaskResult& v) {
  ar(v.state, v.text, v.output);
}

/// Bounds a host's answer to an order, as bytes.
inline constexpr std::size_t kAnswerBytesMax = std::size_t{16} * 1024;

/// In the output of a program or a request: its exit code or status, and its text as one line. A
/// task has them if its input has the flag kWantsOutput.
inline constexpr const char* kOutputCode = "code";
inline constexpr const char* kOutputText = "printed";
inline constexpr const char* kWantsOutput = "wants_output";

}  // namespace fettle::core
