// What the loss of one host would take from the cluster, for `fettle doctor`: its majority, or the
// key of its CA.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::api {

struct ClusterFinding {
  std::string cause;
  std::string text;
  bool warns = true;  // else it is only worth knowing
};

std::vector<ClusterFinding> cluster_findings(const core::State& state);

}  // namespace fettle::api
