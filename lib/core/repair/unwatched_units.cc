#include "core/repair/unwatched_units.h"

#include "core/repair/maintenance.h"

namespace fettle::core {

const std::string* why_unwatched(const State& state, const NodeSpec& node) {
  const auto host = state.members.find(node.host);
  if (state.level < kGateUnwatchedUnits || host == state.members.end()) return nullptr;
  return find_entry(host->second.report.problems, {HostProblem::Kind::Unwatched, node.unit});
}

void follow_unwatched_units(Applying& ap) {
  const State& state = ap.state;
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (!state.nodes.contains(node.name)) continue;
      const std::optional<PlannedWork>& work = state.nodes.at(node.name).work;
      const bool is_unwatched = why_unwatched(state, node) != nullptr;
      if (is_unwatched && !work) {
        maintain(ap, {.node = node.name,
                      .by = "Fettle",
                      .reason = "its unit runs without Fettle",
                      .until_restored = true});
        ap.state.nodes.at(node.name).work.value().of_unwatched = true;
      } else if (work && work->of_unwatched) {
        ap.state.nodes.at(node.name).work.value().until = is_unwatched ? kNever : state.now;
      }
    }
  }
}

}  // namespace fettle::core
