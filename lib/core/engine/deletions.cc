#include "core/engine/deletions.h"

#include <algorithm>

#include "core/repair/spec_files.h"

namespace fettle::core {
namespace {

template <typename T>
void add_missing(const std::vector<T>& before, const std::vector<T>& after, const char* kind,
                 std::vector<std::string>& deleted) {
  for (const T& old : before) {
    const bool kept =
        std::ranges::any_of(after, [&](const T& now) { return now.name == old.name; });
    if (!kept) deleted.push_back(std::string(kind) + " " + old.name);
  }
}

}  // namespace

std::vector<std::string> deletions(const Spec& before, const Spec& after) {
  std::vector<std::string> deleted;
  for (const ServiceSpec& service : before.services) {
    const bool left = std::ranges::all_of(service.nodes, is_leaving) && !service.nodes.empty();
    if (!left && find_service(after, service.name) == nullptr) {
      deleted.push_back("service " + service.name);
    }
  }
  add_missing(before.playbooks, after.playbooks, "playbook", deleted);
  add_missing(before.receivers, after.receivers, "receiver", deleted);
  add_missing(before.rollouts, after.rollouts, "rollout", deleted);
  add_missing(before.drills, after.drills, "drill", deleted);
  const NodesByName named = nodes_by_name(after);
  for (const ServiceSpec& service : before.services) {
    const ServiceSpec* next = find_service(after, service.name);
    const NodeSource from = service.discover.from;
    if (from != NodeSource::Spec && next != nullptr && next->discover.from == from) continue;
    for (const NodeSpec& node : service.nodes) {
      const bool gone = !named.contains(node.name);
      if (gone && !is_leaving(node)) deleted.push_back("node " + node.name);
    }
  }
  return deleted;
}

}  // namespace fettle::core
