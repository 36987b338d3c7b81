// The one check before every stop of a node. It is asked before a run begins, during the drain, and
// again when the stop is dispatched. It decides by stop_table.h. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/repair/limits.h"
#include "core/repair/stops/stop_table.h"

namespace fettle::core {

enum class Moment : std::uint8_t {
  Admission,  // no run has begun yet
  Review,     // the run is on its way to the stop, and may be cancelled
  Step,       // the run's current step is about to be carried out
};

struct StopRequest {
  Initiator initiator = Initiator::Repair;
  Waivers waivers{};
  std::string node;
  const PlaybookSpec* playbook = nullptr;  // null: a plain restart, or a drill
  Moment moment = Moment::Admission;
  const Run* run = nullptr;  // null at admission
  std::string only;          // asks for this node of the unit alone; empty: for all of them
  TakeCensus census;
  bool lasts = false;  // `fettle stop`, for which a capacity that forbids it now may never return
};

struct Objection {
  Guard guard;
  Response response;
  Hold hold;
};

/// No objections: the stop may go ahead.
struct Ruling {
  std::vector<Objection> objections;

  /// Each returns null if there is no such objection.
  [[nodiscard]] const Objection* first() const;
  [[nodiscard]] const Objection* ends() const;  // Skip or Fail
  [[nodiscard]] const Objection* waits() const;
  [[nodiscard]] const Objection* of(Guard guard) const;
};

Ruling may_stop(const State& state, const StopRequest& request);

/// The request for the run's current step. A step that stops nothing meets only some of the guards.
StopRequest request_of(const State& state, const Run& run, Moment moment, TakeCensus census = {});

/// A run that began below kGateStopTable has recorded none, so its other fields tell.
Initiator initiator_of(const State& state, const Run& run);

/// A host has guards that only it can see: its own freeze, and a stop by the unit's owner. True:
/// the run passes those.
bool passes_host_guards(const State& state, const Run& run);

/// The guards that would hold somebody's restart of the node now. Each response is an operator's.
std::vector<Objection> guards_in_force(const State& state, const std::string& node);

}  // namespace fettle::core
