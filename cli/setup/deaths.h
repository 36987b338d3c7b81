// Deaths: what Fettle would do if a node died and stayed dead. The real engine plays each case
// under virtual time, as in `fettle test`. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

struct Step {
  core::Duration after{0};
  std::string text;
};

struct Death {
  std::string node;
  std::vector<Step> steps;  // empty: not played, because the fleet is too large
};

/// Bounds the time: the cases that are played, times the nodes that each case simulates.
inline constexpr std::size_t kSimulatedNodesMax = 1024;

/// One case for each proposed node. The first nodes of all services come first.
std::vector<Death> play_deaths(const Plan& plan);

}  // namespace fettle::cli::setup
