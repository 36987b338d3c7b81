#include "api/views/unknown_servers.h"

#include <set>
#include <vector>

#include "base/text.h"
#include "core/health/at_directors.h"
#include "core/repair/spec_files.h"

namespace fettle::api {

std::string unknown_servers_of(const core::State& state, const core::ServiceSpec& service) {
  if (service.discover.from == core::NodeSource::LoadBalancer) return "";
  std::set<std::string> unknown;
  for (const auto& [host, views] : state.directors) {
    const core::DirectorView* view = core::readable_view(state, host, service.name);
    if (view == nullptr) continue;
    for (const auto& [server, address] : view->others) unknown.insert(printable(server));
  }
  if (unknown.empty()) return "";
  // Several services may share a backend.
  for (const core::ServiceSpec& other : state.spec.services) {
    if (other.traffic.place != service.traffic.place) continue;
    for (const core::NodeSpec& node : other.nodes) unknown.erase(core::server_of(node));
  }
  if (unknown.empty()) return "";
  return service.traffic.title + " also lists " + few({unknown.begin(), unknown.end()}) + " for " +
         service.name + ", which Fettle does not watch. Add " +
         (unknown.size() == 1 ? "it" : "them") + " to `nodes` or `discover`";
}

}  // namespace fettle::api
