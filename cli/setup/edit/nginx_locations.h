// NginxLocations: which locations pass requests to which upstreams, also through a variable. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "directors/nginx/advice.h"

namespace fettle::cli::setup {

struct NginxLocation {
  directors::nginx::Route route;  // its blocks begin with `http`, and end with the location
  std::set<std::string> upstreams;

  [[nodiscard]] const directors::nginx::Directive& block() const { return *route.blocks.back(); }
};

/// Those that may reach an upstream. They point into `config`.
std::vector<NginxLocation> locations_in(const directors::nginx::Directives& config);

}  // namespace fettle::cli::setup
