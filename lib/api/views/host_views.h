// What the probes on a node's own host show: its GPUs, its fault, and what can be read there.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "api/views/probe_findings.h"

namespace fettle::api {

/// The probes that run for the node: its service's, and the default ones on its host.
std::vector<core::ProbeSpec> probes_for(const core::State& state, const core::NodeState& node);
/// By its name, a probe that runs on a node's host without being listed.
bool is_default_host_probe(const std::string& name);

/// Adds `gpus` and `fault` to the view of a node.
void add_host_report(nlohmann::ordered_json& view, const core::NodeState& node);
/// Adds this member's live numbers to the `gpus` of such a view.
std::string with_gpu_readings(std::string view, const std::vector<core::ProbeLooks>& probes);

/// Probes on the hosts of the service's nodes that cannot probe. They only warn.
std::vector<ProbeFinding> host_findings(const core::State& state, const core::ServiceSpec& service,
                                        const LooksAt& results);

struct HostCheck {
  std::optional<bool> well;
  std::string text;
  bool is_detail = false;  // as are all that pass
};
/// What the member `self` reads of the nodes on its own host, and why it reads nothing.
std::vector<HostCheck> host_checks(const core::State& state, const std::string& self,
                                   const LooksAt& results);
/// Adds to the view of `fettle doctor` what this daemon cannot see or do for the nodes on its own
/// host: read the kernel's log, confirm a hang by idle processes, or reset a GPU.
std::string with_host_limits(std::string view, const Backend& backend);

}  // namespace fettle::api
