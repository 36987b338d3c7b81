#include "core/state/applying.h"

#include <utility>

namespace fettle::core {

const ServiceSpec* Applying::service(const std::string& name) const {
  return find_service(state.spec, name);
}

const NodeSpec* Applying::node_spec(const std::string& name) const { return spec_of(state, name); }

void renew_all(Applying& ap) {
  touch_all(ap);
  ap.news.services = ap.touched;
}

void touch_all(Applying& ap) {
  for (const ServiceSpec& service : ap.state.spec.services) ap.touched.insert(service.name);
  ap.touched.insert(kOwnService);
}

void note(Applying& ap, IncidentId id, std::string what, std::string reason) {
  const auto found = ap.state.incidents.find(id);
  if (found == ap.state.incidents.end()) return;
  auto& timeline = found->second.timeline;
  if (timeline.size() >= kTimelineMax) timeline.erase(timeline.begin() + 1);
  timeline.push_back({ap.state.wall, ap.index, std::move(what), std::move(reason)});
}

}  // namespace fettle::core
