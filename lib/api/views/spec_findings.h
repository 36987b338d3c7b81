// What a service names in vain, for `fettle doctor`: hosts that are no members, and nodes at the
// gateway's own address. `fettled --check` sees only one member's files, and not who has joined.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::api {

struct SpecFinding {
  bool fails = false;  // else it is a warning: the host may still join
  std::string text;
};

/// `self`: the member on this host.
std::vector<SpecFinding> spec_findings(const core::State& state, const core::ServiceSpec& service,
                                       const std::string& self);

/// False if the service's `traffic` names hosts, and none of them is a member.
bool has_traffic_host(const core::State& state, const core::ServiceSpec& service);

}  // namespace fettle::api
