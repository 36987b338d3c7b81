#include "core/repair/stops/intended_stop.h"

#include <algorithm>

#include "core/health/incidents.h"
#include "core/health/starts.h"
#include "core/model/playbook_traits.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/stops/run_phases.h"

namespace fettle::core {
namespace {

Time end_of_intended_stop(const State& state, const std::string& name, Time stopped_at) {
  constexpr Duration kNewProcessShowsWithin = std::chrono::seconds(30);
  constexpr Duration kBeyondUsualStart = std::chrono::minutes(1);
  const NodeState& node = state.nodes.at(name);
  if (node.stop) return kNever;
  const NodeStart& start = node.start;
  const Time began = start.ordered_at > stopped_at ? start.ordered_at : start.began;
  if (began <= stopped_at) {
    const auto continues = [&](const Run& run) {
      return has_tried_stop(run, name) || run.playbook == kOperatorStart;
    };
    return node.halted || std::ranges::any_of(runs_at(state, name), continues) ? kNever : state.now;
  }
  if (node.verdict == Verdict::Healthy && !node.halted) return state.now;
  if (has_no_process(node)) return began + kNewProcessShowsWithin;
  if (start.longest.count() > 0) return began + start.longest + kBeyondUsualStart;
  return began +
         std::max(start_period_of(*find_service(state.spec, node.service)), kBeyondUsualStart);
}

}  // namespace

void note_intended_stop(Applying& ap, const Run& run) {
  if (run.playbook == kOperatorStop) {
    for (const StepProgress& step : run.steps) {
      if (!ap.state.nodes.contains(step.node)) continue;
      NodeState& node = ap.state.nodes.at(step.node);
      if (node.stop) node.intended_stop = ap.state.now;
    }
    ap.watches_changed = true;
    return;
  }
  const PlaybookSpec& playbook = playbook_of(ap.state, run);
  const StepSpec& step = playbook.steps.at(run.step);
  if (!playbook.intended_stop || !stops_node(step) || starts_node(step)) return;
  ap.state.nodes.at(run.node).intended_stop = ap.state.now;
  ap.watches_changed = true;
}

void continue_intended_stop(Applying& ap, const std::string& name) {
  const std::optional<Time> stopped_at = std::as_const(ap.state).nodes.at(name).intended_stop;
  if (!stopped_at || spec_of(ap.state, name) == nullptr) return;
  const Time end = end_of_intended_stop(ap.state, name, *stopped_at);
  NodeState& node = ap.state.nodes.at(name);
  if (end > ap.state.now) {
    node.weigh_at = std::min(node.weigh_at, end);
    return;
  }
  node.intended_stop.reset();
  ap.watches_changed = true;
  open_after_restart(ap, name, false);
  ap.news.nodes.insert(name);
  ap.touched.insert(node.service);
}

}  // namespace fettle::core
