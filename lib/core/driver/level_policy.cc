#include "core/driver/level_policy.h"

#include <algorithm>

#include "core/health/liveness.h"
#include "core/model/host_probes.h"
#include "core/model/spec/versioned_keys.h"
#include "core/model/unit_name.h"
#include "core/repair/parts.h"
#include "core/repair/run_steps.h"
#include "core/repair/standby.h"

namespace fettle::core {
namespace {

/// The name of a node, playbook or rollout that names a container.
std::optional<std::string> first_with_container(const Spec& spec) {
  const auto in = [](const Options& input) {
    return input.contains("container") || is_container(text_option(input, "unit"));
  };
  const auto names_one = [&](const StepSpec& step) {
    return in(step.input) || in(step.compensate.input);
  };
  for (const ServiceSpec& service : spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (std::ranges::any_of(parts_of(node), is_container, &PartSpec::unit)) return node.name;
    }
  }
  for (const PlaybookSpec& playbook : spec.playbooks) {
    if (std::ranges::any_of(playbook.steps, names_one)) return playbook.name;
  }
  for (const RolloutSpec& rollout : spec.rollouts) {
    if (names_one(rollout.change.step)) return rollout.name;
  }
  return std::nullopt;
}

bool is_host_kind(const std::string& kind) {
  return std::ranges::count(default_host_probes(), kind, &ProbeSpec::kind) > 0;
}

std::unexpected<Error> needs_level(const State& state, const std::string& what,
                                   std::uint32_t gate) {
  return fail(Code::Refused,
              what + " needs engine level " + std::to_string(gate) + "; " +
                  why_no_raise(state, gate).value_or("the cluster reaches it in a moment"));
}

Status check_gateway_level(const State& state, const ServiceSpec& service) {
  if (state.level >= kGateGateway || service.traffic.kind != kGatewayKind) return {};
  return needs_level(state, "`kind: gateway` of " + service.name, kGateGateway);
}

Status check_rename_level(const State& state, const ServiceSpec& service) {
  if (state.level >= kGateQuietChanges || service.model.previous.empty()) return {};
  return needs_level(state, "`model.previous` of " + service.name, kGateQuietChanges);
}

Status check_version_level(const State& state, const ServiceSpec& service) {
  for (const VersionedKey& key : kVersionedKeys) {
    if (state.level >= key.gate || !service.chosen_keys.contains(key.name)) continue;
    return needs_level(state, "`version: 2` or `" + (key.name + ("` of " + service.name)),
                       key.gate);
  }
  return {};
}

Status check_discovery_level(const State& state, const ServiceSpec& service) {
  if (state.level >= kGateDiscovery) return {};
  if (service.discover != DiscoverSpec{}) {
    return needs_level(state, "`discover` of " + service.name, kGateDiscovery);
  }
  const auto node = std::ranges::find(service.nodes, true, &NodeSpec::follows_container);
  if (node == service.nodes.end()) return {};
  return needs_level(state, "`port` of " + node->name, kGateDiscovery);
}

Status check_container_level(const State& state, const Spec& spec) {
  if (state.level >= kGateContainers) return {};
  const auto user = first_with_container(spec);
  if (!user) return {};
  return needs_level(state, "`container` of " + *user, kGateContainers);
}

}  // namespace

std::optional<std::string> why_no_raise(const State& state, std::uint32_t level) {
  if (state.members.empty()) return "the cluster is not founded yet";
  for (const auto& [name, facts] : state.members) {
    const bool voter = facts.role == MemberRole::Voter;
    if (!is_live(state, name)) {
      // A voter may be away in order to go back. An old agent that returns later still works.
      if (voter) return name + " is lost: start it, or remove it from the cluster";
    } else if (facts.incarnation.empty()) {
      return name + " has not said yet what it supports";
    } else if (facts.level < level) {
      return name + " supports only level " + std::to_string(facts.level) + ": upgrade it";
    }
  }
  if (!state.kv.values.contains(std::string(kHoldLevelKey))) return std::nullopt;
  return "an operator holds it back. To raise it permanently: fettle kv delete " +
         std::string(kHoldLevelKey);
}

std::optional<std::uint32_t> level_to_raise(const State& state, std::uint32_t known) {
  for (std::uint32_t level = known; level > state.level; --level) {
    if (!why_no_raise(state, level)) return level;
  }
  return std::nullopt;
}

Status check_level(const State& state, const Spec& spec) {
  const auto refusal = [&](const std::string& key, const std::string& of, std::uint32_t gate) {
    return needs_level(state, "`" + key + "` of " + of, gate);
  };
  for (const auto& [word, gate] : spec.gates) {
    if (state.level < gate) return needs_level(state, "`" + word + "`", gate);
  }
  FETTLE_CHECK(check_container_level(state, spec));
  for (const PlaybookSpec& playbook : spec.playbooks) {
    const auto step = std::ranges::find_if(playbook.steps, stops_host);
    if (state.level < kGateHostReports && step != playbook.steps.end()) {
      return refusal(step->action, playbook.name, kGateHostReports);
    }
  }
  for (const RolloutSpec& rollout : spec.rollouts) {
    if (state.level < kGateHostReports && stops_host(rollout.change.step)) {
      return refusal(rollout.change.step.action, rollout.name, kGateHostReports);
    }
    if (state.level < kGateAgreement && rollout.new_model) {
      return refusal("new_model", rollout.name, kGateAgreement);
    }
  }
  for (const ServiceSpec& service : spec.services) {
    if (state.level < kGateProofOfHang && service.hang_after != Duration{0}) {
      return refusal("hang_after", service.name, kGateProofOfHang);
    }
    for (const ProbeSpec& probe : service.probes) {
      if (state.level < kGateHostReports && is_host_kind(probe.kind)) {
        return refusal("kind: " + probe.kind, service.name, kGateHostReports);
      }
      for (const char* key : {"outlier.failures", "outlier.pause"}) {
        if (state.level < kGateRequestJudge && probe.options.contains(key)) {
          return refusal(key, service.name, kGateRequestJudge);
        }
      }
    }
    for (const NodeSpec& node : service.nodes) {
      if (state.level < kGateHostReports && !node.gpus.empty()) {
        return refusal("gpus", node.name, kGateHostReports);
      }
    }
    FETTLE_CHECK(check_gateway_level(state, service));
    FETTLE_CHECK(check_version_level(state, service));
    FETTLE_CHECK(check_rename_level(state, service));
    FETTLE_CHECK(check_discovery_level(state, service));
    if (state.level < kGateEndRequests && !service.traffic.end_hung_requests) {
      return refusal("end_hung_requests", service.name, kGateEndRequests);
    }
    if (state.level < kGateDiscovery && service.traffic.options.contains("container")) {
      return refusal("traffic.container", service.name, kGateDiscovery);
    }
    if (state.level < kGateKeepTrying && !service.keep_trying) {
      return refusal("keep_trying", service.name, kGateKeepTrying);
    }
    if (state.level < kGateDivert && service.divert != Divert::Auto) {
      return refusal("divert", service.name, kGateDivert);
    }
    if (state.level < kGateAgreement && service.agreement != Agreement::Warn) {
      return refusal("agreement", service.name, kGateAgreement);
    }
    if (state.level < kGateSafeChecks && service.agreement == Agreement::Observe) {
      return refusal("agreement: observe", service.name, kGateSafeChecks);
    }
    if (state.level < kGateObserve && service.observes) {
      return refusal("mode", service.name, kGateObserve);
    }
  }
  return {};
}

Status check_command_level(const State& state, const Command& command) {
  if (const auto* apply = std::get_if<command::ApplySpec>(&command)) {
    return check_level(state, apply->spec);
  }
  if (state.level < kGateAgreement && std::holds_alternative<command::Accept>(command)) {
    return needs_level(state, "`accept`", kGateAgreement);
  }
  if (state.level < kGateOperatorStop && (std::holds_alternative<command::Stop>(command) ||
                                          std::holds_alternative<command::Start>(command))) {
    return needs_level(state, "`stop` or `start`", kGateOperatorStop);
  }
  const bool is_for_host = std::holds_alternative<command::MaintainHost>(command) ||
                           std::holds_alternative<command::RestoreHost>(command);
  if (state.level < kGateHostMaintenance && is_for_host)
    return needs_level(state, "`--host`", kGateHostMaintenance);
  const auto* run = std::get_if<command::RunPlaybook>(&command);
  if (state.level < kGateSwitch && run != nullptr && run->playbook == kOperatorSwitch)
    return needs_level(state, "`switch`", kGateSwitch);
  return {};
}

}  // namespace fettle::core
