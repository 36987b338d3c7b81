#include "core/state/state.h"

#include "base/check.h"
#include "core/health/troubles.h"
#include "core/repair/census.h"
#include "core/state/applying.h"

namespace fettle::core {

const ServiceSpec* find_service(const Spec& spec, const std::string& name) {
  for (const ServiceSpec& service : spec.services) {
    if (service.name == name) return &service;
  }
  return nullptr;
}

const NodeSpec* find_node(const Spec& spec, const std::string& name) {
  for (const ServiceSpec& service : spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (node.name == name) return &node;
    }
  }
  return nullptr;
}

const std::set<RunId>& ids_at(const State& state, const std::string& node) {
  static const std::set<RunId> kNone;
  const auto found = state.open_at.find(node);
  return found == state.open_at.end() ? kNone : found->second;
}

std::string who_said(const std::string& by, const std::string& reason) {
  return (by.empty() ? "an operator" : by) + (reason.empty() ? "" : ": " + reason);
}

const StepProgress* step_of(const Run& run) {
  return is_over(run.state) || run.step >= run.steps.size() ? nullptr : &run.steps[run.step];
}

bool concerns(const Run& run, const std::string& node) {
  const StepProgress* step = step_of(run);
  if (run.awaits == Awaits::Approval) return false;                    // it does nothing yet
  if (step != nullptr && is_of_drill(step->means.does)) return false;  // it holds up no repair
  const bool at_it = step != nullptr && step->node == node;
  // Planned work that waits for the limits has done nothing there, and holds up no repair.
  if (run.planned) return at_it && (step->means.does != Does::TakeOut || step->attempt > 0);
  return !is_over(run.state) && (run.node == node || (at_it && step->state == StepState::Running));
}

const PlaybookSpec& playbook_of(const State& state, const Run& run) {
  return state.playbooks.at(run.steps_of);
}

std::uint64_t watch_revision_of(const State& state, const std::string& node,
                                const std::string& observer) {
  const auto joined = state.joined.find(node);
  if (joined != state.joined.end()) {
    const auto since = joined->second.find(observer);
    if (since != joined->second.end()) return since->second;
  }
  const auto found = state.nodes.find(node);
  return found == state.nodes.end() ? 0 : found->second.watch_revision;
}

Verdict service_verdict(const State& state, const std::string& service) {
  std::size_t total = 0;
  std::size_t healthy = 0;
  std::size_t bad = 0;
  std::size_t down = 0;
  for (const auto& [name, node] : state.nodes) {
    if (node.service != service) continue;
    ++total;
    if (node.verdict == Verdict::Healthy) ++healthy;
    if (node.verdict == Verdict::Degraded) ++bad;
    if (node.verdict == Verdict::Down) ++down;
  }
  if (healthy == total && total > 0) return Verdict::Healthy;
  if (healthy == 0 && down > 0) return Verdict::Down;
  if (bad + down > 0) return Verdict::Degraded;
  return Verdict::Unknown;
}

const NodeSpec* spec_of(const State& state, const std::string& name) {
  const auto node = state.nodes.find(name);
  const ServiceSpec* service =
      node == state.nodes.end() ? nullptr : find_service(state.spec, node->second.service);
  const std::uint32_t place = node == state.nodes.end() ? 0 : node->second.place;
  const bool there = service != nullptr && place < service->nodes.size();
  if (there && service->nodes[place].name == name) return &service->nodes[place];
  return find_node(state.spec, name);  // the spec is just changing
}

const Census& Applying::census_of(const ServiceSpec& service) {
  Counted& kept = counted[service.name];
  bool as_now = kept.census != nullptr;
  for (; as_now && kept.events < changed.size(); ++kept.events) {
    as_now = kept.census->update(changed[kept.events]);
  }
  if (!as_now) kept = {changed.size(), std::make_shared<Census>(state, service)};
  FETTLE_ASSERT_MSG(!bounds.proves || *kept.census == Census(state, service),
                    "what is counted step by step is what a whole count gives");
  return *kept.census;
}

void Applying::count_again(const std::string& node) {
  const auto kept = counted.find(state.nodes.row(node).service);
  if (kept != counted.end() && !kept->second.census->update(node)) counted.erase(kept);
}

const ServiceSpec* Applying::service(const std::string& name) const {
  return find_service(state.spec, name);
}

const NodeSpec* Applying::node_spec(const std::string& name) const { return spec_of(state, name); }

void renew_all(Applying& ap) {
  touch_all(ap);
  ap.news.services = ap.touched;
}

void touch_all(Applying& ap) {
  for (const ServiceSpec& service : ap.state.spec.services) ap.touched.insert(service.name);
  ap.touched.insert(kOwnService);
}

}  // namespace fettle::core
