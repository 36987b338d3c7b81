#include "core/replay/first_trial.h"

namespace fettle::core::replay {

std::string first_to_ask(const State& state, const ServiceSpec& service) {
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    const bool rests = !is_bad(node.verdict) && node.canary.how == CanaryStand::How::Unknown;
    if (node.canary_passed && !rests) return spec.name;
  }
  return "";
}

}  // namespace fettle::core::replay
