#include "cli/setup/deaths.h"

#include "core/driver/rehearsal.h"
#include "core/model/container_name.h"

namespace fettle::cli::setup {
namespace {

/// Empty: not worth a line.
std::string text_of(const core::Happening& one) {
  using What = core::Happening::What;
  if (one.what == What::Verdict) return one.node + " is " + one.value;
  if (one.what == What::Told) return one.value + " is notified";
  if (one.what == What::Blocked) return "held back: " + one.reason;
  if (one.what == What::Result && one.value == "skipped" && one.action == "traffic.isolate") {
    return one.node + " stays in traffic: " + one.reason;
  }
  if (one.what != What::Act || one.action == "evidence.collect") return "";
  if (one.action == "traffic.isolate") return one.node + " is taken out of traffic";
  if (one.action == "unit.restart") return one.node + " is restarted";
  return one.action + " of " + one.node;
}

std::vector<Step> play_death(const core::Spec& spec, const std::string& node) {
  core::PlaybookTest test;
  test.sees[core::Duration{0}][node].fault = core::Outcome::Refused;
  std::vector<Step> steps;
  for (const core::Happening& one : core::rehearse(spec, test).timeline) {
    std::string text = text_of(one);
    if (text.empty() || std::ranges::count(steps, text, &Step::text) > 0) continue;
    steps.push_back({one.at, std::move(text)});
  }
  return steps;
}

/// Gives a service with `discover` the replicas of now as its nodes.
void list_replicas(const Plan& plan, core::ServiceSpec& spec) {
  const auto service = std::ranges::find(plan.services, spec.name, &Service::name);
  if (service == plan.services.end() || service->discover.empty()) return;
  spec.discover = {};
  for (const Node& node : service->nodes) {
    spec.nodes.push_back({.name = node.name,
                          .address = node.address,
                          .host = plan.member.name,
                          .server = node.name,
                          .unit = core::unit_of_container(node.asked.container)});
  }
}

}  // namespace

std::vector<Death> play_deaths(const Plan& plan) {
  if (!plan.spec) return {};
  core::Spec spec = *plan.spec;
  // A rehearsal would arm the playbooks that only observe. The daemon does not.
  std::erase_if(spec.playbooks, [](const auto& one) { return one.mode == core::Mode::Observe; });
  std::size_t nodes = 0;
  for (core::ServiceSpec& service : spec.services) {
    if (!service.traffic.kind.empty()) service.traffic.hosts = {plan.member.name};
    list_replicas(plan, service);
    nodes += service.nodes.size();
  }
  std::multimap<std::size_t, std::string> by_place;
  for (const Service& service : plan.services) {
    for (std::size_t i = 0; i < service.nodes.size(); ++i) {
      // The simulation begins with a node whose probes pass. Of a generic one, that is a guess.
      const Identity& is = service.nodes[i].asked.identity;
      if (service.identity.engine != "generic" || (is.answers && !is.starting))
        by_place.emplace(i, service.nodes[i].name);
    }
  }
  std::vector<Death> deaths;
  for (const auto& [place, node] : by_place) {
    deaths.push_back({node, {}});
    if (deaths.size() * nodes <= kSimulatedNodesMax) deaths.back().steps = play_death(spec, node);
  }
  return deaths;
}

}  // namespace fettle::cli::setup
