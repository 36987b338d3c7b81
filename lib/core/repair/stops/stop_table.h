// The table of who may stop a node, and when: a row for each guard, and a column for each
// initiator. may_stop() decides by it. `fettle why`, the web UI and the manual take their words
// from it.
#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/state/initiator.h"

namespace fettle::core {

enum class Guard : std::uint8_t {
  Freeze,
  Observe,
  Maintenance,
  Window,
  Taken,
  Rollout,
  NotServing,
  Obstacle,
  NoTraffic,
  Drain,
  Needed,
  Capacity,
  Requests,
  Panic,
  GpuTurn,
};

/// What a guard that is in force does to a stop.
enum class Response : std::uint8_t {
  Go,
  Wait,
  Pause,  // the run waits before it takes a node out, but finishes one that is out
  Skip,   // the run does not begin, or is cancelled
  Fail,   // the command is refused, or the run fails
};

/// The least that an operator must waive to pass a guard.
enum class Waiver : std::uint8_t { None, Force, CutRequests };

inline constexpr std::size_t kInitiators = std::to_underlying(enum_last(Initiator{})) + 1;

struct GuardRow {
  Guard guard;
  std::array<Response, kInitiators> responses;
  Waiver waiver;
  std::string_view name;
  std::string_view condition;

  [[nodiscard]] Response response_to(Initiator initiator) const {
    return responses.at(std::to_underlying(initiator));
  }
};

/// In the order of Guard.
std::span<const GuardRow> stop_table();
const GuardRow& row_of(Guard guard);

std::string_view to_string(Initiator initiator);
std::string_view to_string(Response response);
/// The flag of `fettle restart`; empty for None.
std::string_view to_string(Waiver waiver);
/// `wait: repair, protective; skip: trigger`.
std::string responses_in_words(const GuardRow& row);

namespace stops {

/// One guard, with what it does to the stop in question.
struct Cell {
  Guard guard;
  Response response;
};
using Cells = std::vector<Cell>;

}  // namespace stops

}  // namespace fettle::core
