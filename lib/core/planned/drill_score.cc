#include "core/planned/drill_score.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/history.h"
#include "core/health/standing.h"
#include "core/repair/run_history.h"
#include "core/repair/run_steps.h"

namespace fettle::core {
namespace {

std::int64_t since_began(const Drill& drill, WallTime at) {
  return std::max<std::int64_t>(0, at.ms - drill.started_at.ms);
}

/// `what` after so long, if that was too late or never.
void compare(const char* what, Duration expected, const std::optional<std::int64_t>& ms,
             std::vector<std::string>& missed) {
  const std::string within = ", expected within " + to_string(expected);
  if (expected.count() == 0) return;
  if (!ms) {
    missed.push_back(std::string("never ") + what + within);
  } else if (std::chrono::milliseconds(*ms) > expected) {
    missed.push_back(std::string(what) + " after " +
                     to_string(Duration(std::chrono::milliseconds(*ms))) + within);
  }
}

void compare(const char* what, std::int64_t most, std::uint64_t found,
             std::vector<std::string>& missed) {
  if (most < 0 || found <= static_cast<std::uint64_t>(most)) return;
  missed.push_back(std::to_string(found) + " " + what + ", expected at most " +
                   std::to_string(most));
}

/// A step that repairs the node has begun, and has not failed.
bool has_repair_begun(const State& state, const Drill& drill) {
  if (!drill.incident || !state.incidents.contains(*drill.incident)) return false;
  const auto ends_it = [&](const StepProgress& step) {
    const bool acts = step.state == StepState::Running || step.state == StepState::Succeeded;
    return step.means.destructive && step.node == drill.node && acts;
  };
  return newest_run(state, state.incidents.at(*drill.incident), [&](const Run& run) {
           return run.mode != Mode::Observe && std::ranges::any_of(run.steps, ends_it);
         }) != nullptr;
}

}  // namespace

bool is_unrepaired(const State& state, const Drill& drill) {
  const DrillScore& score = drill.score;
  if (!score.detected_ms) return false;
  if (drill.spec.fault == Fault::Kill) return !score.healed_ms;
  if (drill.spec.fault != Fault::Freeze || state.level < kGateNoDeadEnd) return false;
  // While the group is away, the host's own timer ends the fault.
  const bool in_time = score.healed_ms && *score.healed_ms < to_ms(drill.spec.lasts);
  return !in_time && !has_repair_begun(state, drill);
}

bool is_well_again(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool stands_by = node.role == NodeRole::Standby;
  const bool serves = stands_by || node.admin == Admin::InService;
  return node.verdict == Verdict::Healthy && serves && !node.incident;
}

void take_score(State& state, Drill& drill) {
  DrillScore& score = drill.score;
  const NodeState& node = state.nodes.at(drill.node);
  if (!drill.incident) drill.incident = node.incident;
  const auto found = drill.incident ? state.incidents.find(*drill.incident) : state.incidents.end();
  if (found != state.incidents.end()) {
    const Incident& incident = found->second;
    if (!score.detected_ms) score.detected_ms = since_began(drill, incident.detected_at);
    if (score.found.empty()) score.found = incident.reason;
    if (incident.isolated_at && !score.out_ms) {
      score.out_ms = since_began(drill, *incident.isolated_at);
    }
    score.healed_ms.reset();  // it may have been well for a moment only
    const bool by_drill = score.helped && state.level >= kGateNoDeadEnd;
    if (incident.resolved_at && !by_drill) {
      score.healed_ms = since_began(drill, *incident.resolved_at);
    }
    score.requests_lost = incident.lost.all();
    const auto page = incident.page ? state.incidents.find(*incident.page) : state.incidents.end();
    if (page != state.incidents.end()) score.pages = std::max(score.pages, page->second.alarms);
  }
  for (const auto& [name, other] : state.nodes) {
    const bool left = other.admin != Admin::InService && other.owner == Owner::Fettle &&
                      other.role == NodeRole::Active && other.admin_since >= drill.started_at &&
                      !serves_nobody(standing_of(other));
    if (name == drill.node || other.service != drill.spec.service || !left) continue;
    if (std::ranges::find(score.wronged, name) == score.wronged.end()) {
      score.wronged.push_back(name);
    }
  }
}

std::vector<std::string> what_was_missed(const Drill& drill) {
  const ExpectSpec& expect = drill.spec.expect;
  const DrillScore& score = drill.score;
  std::vector<std::string> missed;
  if (drill.spec.fault == Fault::Load) {  // busy is told, never taken out
    if (score.out_ms) missed.push_back(drill.node + " was only busy, and was taken out of traffic");
  } else if (drill.spec.fault == Fault::Delay) {  // it may be too small to be seen
  } else if (!score.detected_ms) {
    missed.emplace_back("nobody saw the fault");
  }
  if (score.helped && drill.spec.fault == Fault::Freeze) {
    missed.push_back("nothing restarted " + drill.node + " within " + to_string(drill.spec.lasts) +
                     " (`lasts`), so the drill ended the hang itself");
  } else if (score.helped) {
    missed.push_back("nobody but the drill started " + drill.node + " again");
  }
  if (score.detected_ms) compare("detected", expect.detected, score.detected_ms, missed);
  compare("out of traffic", expect.out, score.out_ms, missed);
  compare("healed", expect.healed, score.healed_ms, missed);
  compare("requests were lost", expect.requests_lost, score.requests_lost, missed);
  compare("pages were sent", expect.pages, score.pages, missed);
  for (const std::string& other : score.wronged) {
    missed.push_back(other + " was taken out of traffic, too");
  }
  return missed;
}

std::vector<std::string> playbooks_of(const State& state, const Drill& drill) {
  std::vector<std::string> names;
  if (!drill.incident || !state.incidents.contains(*drill.incident)) return names;
  const Incident& incident = state.incidents.at(*drill.incident);
  for (const auto* runs : {&incident.earlier_runs, &incident.runs}) {
    for (const RunId id : *runs) {
      const auto run = state.runs.find(id);
      const bool acted = run != state.runs.end() && run->second.origin == Origin::File &&
                         has_begun(run->second) && run->second.started_at >= drill.started_at;
      if (acted) names.push_back(run->second.playbook);
    }
  }
  return names;
}

}  // namespace fettle::core
