// Calm: which nodes need no decision. A node that serves, or is out and waits for nothing but its
// own recovery, is left alone until something is told of it, so that a fault costs in a service of
// thousands what it costs in one of three. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// The nodes of the service of which something is new.
std::set<std::string> told_of(const State& state, const ServiceSpec& service, const News& news);

/// Those that whatever happens to others may set in motion, by name.
std::vector<std::string> waiting_nodes(const State& state, const ServiceSpec& service);

/// As the spec has them.
std::vector<std::string> in_order(const State& state, const std::set<std::string>& nodes);

}  // namespace fettle::core
