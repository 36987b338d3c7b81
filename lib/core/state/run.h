// Run: what a playbook does for one node, from its start to its end, with all of its steps. Plain
// data; runs.h has what becomes of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "core/model/task.h"
#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"
#include "core/state/initiator.h"

namespace fettle::core {

struct TaskProgress {
  std::string host;
  TaskState state = TaskState::Open;
  std::string result;
  Task task;  // as decided: what a new leader dispatches again
};

/// What a step does to one part of its node (core/repair/parts.h).
struct PartAct {
  std::string host;
  std::string unit;
  std::vector<std::string> gpus;
  Round round = Round::Whole;
};

struct StepProgress {
  std::string id;
  std::string action;
  Meaning means;
  std::string node;     // whom it is for
  Duration timeout{0};  // of an attempt
  StepState state = StepState::Pending;
  std::uint32_t attempt = 0;
  std::vector<TaskProgress> tasks;  // of the current attempt
  Index index;                      // the entry that started the attempt
  Time began;                       // of the step, engine time
  Time deadline;                    // of the attempt
  Time next_attempt;                // while Waiting: for this, or kNever for a condition
  Time queued_until = kNever;       // of a step for another node that waits for other runs there
  std::optional<WallTime> started_at, finished_at;
  std::string reason;
  bool told = false;          // its text went out: on the page of the fault, or by itself
  std::vector<PartAct> acts;  // of a node with parts, one after the other
  std::uint32_t act = 0;      // so many of them are done
  std::uint32_t fresh = 0;    // parts that run anew without it
  Time halted_until;          // it owes the start of parts, and does not give up before; 0: of none
  bool abandoned = false;  // its open task is cancelled, for `reason` (repair/next/start_steps.h)
  Time slow_stop_at = kNever;  // kGateSlowStops: the open attempt alerts then, if it still stops
};

struct Run {
  RunId id;
  std::string playbook;  // its name
  Origin origin = Origin::File;
  std::uint64_t steps_of = 0;  // what stood in it then: a key of State::playbooks
  std::uint64_t revision = 0;  // of the spec it was taken from
  std::optional<IncidentId> incident;
  std::string service;
  std::string node;
  Mode mode = Mode::Enforce;
  std::optional<Initiator> initiator;  // see initiator_of() in repair/stops/may_stop.h
  /// It is an order or planned work, and no repair: no reflex puts back what it takes out.
  bool deliberate = false;
  bool planned = false;  // it has Fettle's drain and return, and waits for them without a timeout
  Waivers waivers;
  std::vector<std::string> hosts;  // only these director hosts; empty: all of them
  Duration out_for{0};             // it takes the node out for so long; 0: without an end
  bool cancelled_by_person = false;
  RunState state = RunState::Running;
  Awaits awaits = Awaits::Nothing;  // it goes on with a person's word
  Time ends_by = kNever;            // it has failed then
  std::uint32_t step = 0;
  bool cancelling = false;  // waits for its open tasks to be closed
  std::string cancel_reason;
  std::string reason;  // why it started; then why it ended
  std::vector<StepProgress> steps;
  Fence fence;  // of its newest attempt (term as of that entry)
  WallTime started_at;
  std::optional<WallTime> finished_at;
  Time finished;
  Values bound;                 // what its texts can name, as it was when it started
  std::uint32_t undo_from = 0;  // its steps from here on take back those before; 0: none does
  bool beside = false;          // it neither waits for other runs nor holds one up
};

/// An order such as `fettle isolate`, which was checked when it was given.
inline bool acts_at_once(const Run& run) { return run.deliberate && !run.planned; }

}  // namespace fettle::core
