// Weigh: triggers are levels, not edges. Every node of a touched service is weighed anew: what
// should be done with its traffic, which playbook would repair it, what holds either back, and
// until when.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/repair/limits.h"
#include "core/state/applying.h"
#include "core/state/hold.h"

namespace fettle::core {

/// A playbook that wants to act on a node, and what holds it back; no holds: it starts.
struct Intent {
  PlaybookSpec playbook;
  std::string reason;
  std::vector<std::string> hosts{};  // only these director hosts; empty: all of them
  std::vector<Hold> holds{};
  /// Its service is in observe mode, so its run is only recorded, for the incident `record_for`.
  bool observed = false;
  std::optional<IncidentId> record_for{};  // nothing: it is recorded already, or there is no fault

  [[nodiscard]] Mode mode() const { return observed ? Mode::Observe : playbook.mode; }
  [[nodiscard]] bool starts() const { return holds.empty() && (!observed || record_for); }
};
/// What is to be done with a node now. Taking a node out of traffic or putting it back waits for no
/// repair, so both can be wanted at once.
struct Plan {
  std::optional<Intent> traffic;
  std::optional<Intent> repair;
  std::vector<std::string> others;  // playbooks that match too and were not chosen
  std::vector<std::string> unmet;   // playbooks that would match, and which condition does not hold
};
Plan plan_for(const State& state, const std::string& node, const TakeCensus& census = nullptr);

/// The repair that is to follow once no run is at the node; nothing: Fettle knows none.
std::optional<Intent> next_repair(const State& state, const std::string& node);

/// Weighs one node: starts the runs that its plan wants, or writes on its incident what holds them.
void weigh(Applying& ap, const std::string& node);

}  // namespace fettle::core
