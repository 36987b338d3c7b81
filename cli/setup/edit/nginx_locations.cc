#include "cli/setup/edit/nginx_locations.h"

#include <map>
#include <utility>

namespace fettle::cli::setup {

namespace nginx = directors::nginx;

std::vector<NginxLocation> locations_in(const nginx::Directives& config) {
  std::vector<NginxLocation> locations;
  std::map<const nginx::Directive*, std::size_t> known;
  for (const nginx::Directive* upstream : nginx::upstreams_in(config)) {
    for (nginx::Route& route : nginx::possible_routes_to(config, upstream->first())) {
      auto& blocks = route.blocks;  // without an `if` around the proxy_pass
      while (!blocks.empty() && blocks.back()->name != "location") blocks.pop_back();
      if (blocks.empty()) continue;
      const auto [at, fresh] = known.emplace(blocks.back(), locations.size());
      if (fresh) locations.push_back({.route = std::move(route), .upstreams = {}});
      locations.at(at->second).upstreams.insert(upstream->first());
    }
  }
  return locations;
}

}  // namespace fettle::cli::setup
