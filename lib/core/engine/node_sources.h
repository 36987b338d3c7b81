// The nodes that the source of a service with `discover` lists now, by the reports in the state.
// Pure queries; discovery.h decides what follows.
#pragma once

#include <map>
#include <string>

#include "core/state/state.h"

namespace fettle::core {

struct FoundNodes {
  std::map<std::string, NodeSpec> nodes;  // by name
  bool complete = false;                  // false: the source could not be read, or only in part
  std::string problem;                    // that an operator must solve; empty: none
};
FoundNodes find_nodes(const State& state, const ServiceSpec& service);

/// `Compose`, or `nginx's list`.
std::string source_in_words(const ServiceSpec& service);

}  // namespace fettle::core
