// ProbeFindings: which probes of a service do not pass, why, and whether that fails `fettle
// doctor`. It goes by the probes' results, not by the verdict: a node is `healthy` also when its
// canary cannot probe. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/views/doctor.h"

namespace fettle::api {

/// One probe with one cause, at one or more nodes.
struct ProbeFinding {
  /// A required probe has never passed, or cannot probe, at nodes in use. False: a warning.
  bool fails = false;
  bool pending = false;  // the probe has no result yet, and should have one soon
  std::string probe;
  std::string cause;  // as in api/views/probe_causes.h
  std::vector<std::string> nodes;
  std::string text;
};

/// `results`: this member's newest results. Without one, the observers' opinions count.
std::vector<ProbeFinding> probe_findings(const core::State& state, const core::ServiceSpec& service,
                                         const LooksAt& results);

}  // namespace fettle::api
