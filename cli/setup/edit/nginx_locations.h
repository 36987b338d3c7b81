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

/// Those that may reach an upstream, in the order of the files. They point into `config`. A
/// variable that `set` and `map` do not decide may name any upstream that takes HTTP.
std::vector<NginxLocation> locations_in(const directors::nginx::Directives& config);

}  // namespace fettle::cli::setup
