#include "probes/host/node_processes.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "probes/host/host_context.h"
#include "probes/host/part_processes.h"
#include "probes/probe.h"

namespace fettle::probes {
namespace {

constexpr core::Duration kFormerPidsFor = std::chrono::minutes(1);

std::vector<std::string> local_units(const HostContext& host, const Target& target) {
  std::vector<std::string> units;
  for (const core::PartSpec& part : target.parts) {
    if (part.host == host.settings().member && !part.unit.empty()) units.push_back(part.unit);
  }
  return units;
}

NodeProcesses::Start start_at(core::Time boot) {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  const auto monotonic = std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
  return {boot, monotonic - (io::Loop::now() - boot)};
}

}  // namespace

struct NodeProcesses::Registry {
  explicit Registry(HostContext& /*host*/) {}
  /// By the node's name and its local units.
  std::map<std::pair<std::string, std::vector<std::string>>, std::weak_ptr<NodeProcesses>> nodes;
};

std::shared_ptr<NodeProcesses> NodeProcesses::of(HostContext& host, const Target& target) {
  const auto registry = host.shared<Registry>();
  std::pair key(target.node, local_units(host, target));
  if (!key.second.empty() && core::unit_kind(key.second.front()) == core::UnitKind::ByCommand)
    key.second.push_back(to_string(target.address));  // its processes are found by that
  if (auto known = registry->nodes[key].lock()) return known;
  std::erase_if(registry->nodes, [](const auto& entry) { return entry.second.expired(); });
  auto made = std::make_shared<NodeProcesses>(host, target);
  registry->nodes[key] = made;
  return made;
}

NodeProcesses::NodeProcesses(HostContext& host, const Target& target)
    : registry_(host.shared<Registry>()) {
  for (const std::string& unit : local_units(host, target)) {
    parts_.push_back(std::make_unique<PartProcesses>(
        host, unit, target.address, target.start_period, [this] { part_changed(); }));
  }
}

NodeProcesses::~NodeProcesses() = default;

bool NodeProcesses::is_settled() const {
  return std::ranges::all_of(parts_, [](const auto& part) { return part->state().settled; });
}

bool NodeProcesses::had(pid_t pid) const {
  const auto left = left_.find(pid);
  return std::ranges::binary_search(pids_, pid) ||
         (left != left_.end() && io::Loop::now() - left->second <= kFormerPidsFor);
}

std::string NodeProcesses::why_unknown() const {
  if (parts_.empty()) return "the node has no `unit` or `container` on this host";
  if (!pids_.empty()) return "";
  const std::string& why = parts_.front()->state().why_unknown;
  return why.empty() ? "its processes are ending" : why;
}

std::shared_ptr<void> NodeProcesses::subscribe(std::function<void()> changed) {
  return listeners_.add(std::move(changed));
}

std::shared_ptr<void> NodeProcesses::subscribe_to_parts(std::function<void()> changed) {
  return part_listeners_.add(std::move(changed));
}

void NodeProcesses::part_changed() {
  const core::Time now = io::Loop::now();
  const std::vector<pid_t> before = std::exchange(pids_, {});
  bool changed = false;
  for (const auto& part : parts_) {
    const PartProcesses::State& state = part->state();
    pids_.insert(pids_.end(), state.usage.pids.begin(), state.usage.pids.end());
    if (!state.main || (start_ && start_->boot >= state.main->began)) continue;
    start_ = start_at(state.main->began);
    changed = true;
  }
  std::ranges::sort(pids_);
  std::erase_if(left_, [&](const auto& left) { return now - left.second > kFormerPidsFor; });
  for (const pid_t pid : before) {
    if (!std::ranges::binary_search(pids_, pid)) left_[pid] = now;
  }
  changed = changed || pids_ != before || why_unknown_ != why_unknown() || settled_ != is_settled();
  why_unknown_ = why_unknown();
  settled_ = is_settled();
  part_listeners_.call();
  if (changed) listeners_.call();
}

}  // namespace fettle::probes
