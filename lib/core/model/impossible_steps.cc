#include "core/model/impossible_steps.h"

#include <algorithm>

#include "base/text.h"
#include "core/model/playbook_traits.h"

namespace fettle::core {
namespace impossible {
namespace {

/// What the service lacks for the step; empty: nothing. Discovery may bring a standby.
std::string lack_of(const ServiceSpec& service, const StepSpec& step) {
  const Declared& declared = step.declared;
  if (moves_traffic(declared.means.does) && service.traffic.kind.empty()) return "`traffic`";
  if (service.discover != DiscoverSpec{}) return "";
  const bool has_standby =
      std::ranges::count(service.nodes, NodeRole::Standby, &NodeSpec::role) > 0;
  return declared.means.does == Does::Promote && !has_standby ? "node with `role: standby`" : "";
}

/// Empty: the step can work at some service, or the spec has none for it.
std::string why_impossible(const Spec& spec, const PlaybookSpec& playbook, const StepSpec& step) {
  std::vector<std::string> services;
  std::string lack;
  for (const ServiceSpec& service : spec.services) {
    const bool is_meant = step.node.empty()
                              ? is_for_service(playbook, service.name)
                              : std::ranges::count(service.nodes, step.node, &NodeSpec::name) > 0;
    if (!is_meant) continue;
    lack = lack_of(service, step);
    if (lack.empty()) return "";
    services.push_back(service.name);
  }
  if (services.empty()) return "";
  return step.action + " can never work: " + few(services) +
         (services.size() == 1 ? " has no " : " have no ") + lack;
}

}  // namespace
}  // namespace impossible

std::vector<ImpossibleStep> impossible_steps(const Spec& spec) {
  std::vector<ImpossibleStep> found;
  for (std::size_t p = 0; p < spec.playbooks.size(); ++p) {
    const PlaybookSpec& playbook = spec.playbooks[p];
    for (std::size_t s = 0; s < playbook.steps.size(); ++s) {
      const StepSpec& step = playbook.steps[s];
      // A condition may spare the step where it cannot work.
      if (!step.when.empty()) continue;
      std::string why = impossible::why_impossible(spec, playbook, step);
      if (!why.empty())
        found.push_back({p, s, "playbooks." + playbook.name + "." + step.id, std::move(why)});
    }
  }
  return found;
}

}  // namespace fettle::core
