// Briefs: the facts of a node, an incident and a run that every entry of the log asks for, of all
// of them (core/state/table.h). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

struct NodeState;
struct Incident;
struct Run;

struct NodeBrief {
  std::string service;
  std::optional<IncidentId> last_incident;
  Index traffic_index;
  std::uint32_t place = 0;
  NodeRole role = NodeRole::Active;
  Verdict verdict = Verdict::Unknown;
  Admin admin = Admin::InService;
  bool isolation_in_doubt = false;
  bool stands_in = false;  // for another node
  bool pending = false;    // a director missed an act
  bool stalled = false;    // is_stalled()
  bool calm = false;       // it asks for no decision, whatever happens to other nodes
  bool timed = false;      // false: nothing of it falls due, and no person keeps it out
  friend bool operator==(const NodeBrief&, const NodeBrief&) = default;
};
NodeBrief brief_of(const NodeState& node);

struct IncidentBrief {
  std::string service;
  Time since;
  Time relapse_until;
  bool resolved = false;
  bool paged = false;
  bool crash_loop = false;
  friend bool operator==(const IncidentBrief&, const IncidentBrief&) = default;
};
IncidentBrief brief_of(const Incident& incident);

struct RunBrief {
  std::string takes_out;           // its own node, while that takes capacity; else empty
  std::optional<Time> acts_until;  // an attempt is open, and nothing falls due before this
  Time repaired_at;                // it has repaired a node, and succeeded then; zero: it has not
  bool open = false;
  bool takes_capacity = false;
  friend bool operator==(const RunBrief&, const RunBrief&) = default;
};
RunBrief brief_of(const Run& run);

}  // namespace fettle::core
