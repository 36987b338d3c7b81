#include "core/repair/start_obstacles.h"

#include <algorithm>
#include <map>
#include <vector>

#include "base/text.h"
#include "core/repair/parts.h"

namespace fettle::core {

std::optional<std::string> start_obstacle(const State& state, const std::string& node) {
  const NodeSpec* spec = state.level >= kGateStartObstacles ? spec_of(state, node) : nullptr;
  if (spec == nullptr || state.nodes.at(node).verdict == Verdict::Down) return std::nullopt;
  for (const PartSpec& part : parts_of(*spec)) {
    const auto host = state.members.find(part.host);
    if (host == state.members.end()) continue;
    for (const std::string& key : {start_obstacle_key(node), full_disk_key(part.host)}) {
      const auto found = host->second.lacks.find(key);
      if (found == host->second.lacks.end()) continue;
      return node + " might not start again: " + found->second;
    }
  }
  return std::nullopt;
}

std::optional<std::string> start_obstacle(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  const bool stops = step.means.does == Does::TakeOut || step.means.does == Does::Restart;
  const auto changes = [](const StepProgress& one) { return one.means.changes_version; };
  if (!stops || step.attempt > 0 || std::ranges::any_of(run.steps, changes)) return std::nullopt;
  return start_obstacle(state, step.node);
}

std::string start_obstacle_alert(const State& state, const MemberFacts& member) {
  constexpr std::size_t kObstaclesShownMax = 3;
  const std::string prefix = start_obstacle_key("");
  std::map<std::string, std::vector<std::string>> nodes;  // by obstacle
  for (const auto& [key, obstacle] : member.lacks) {
    if (!key.starts_with(prefix)) continue;
    const NodeSpec* node = spec_of(state, key.substr(prefix.size()));
    if (node != nullptr && runs_on(*node, member.name)) nodes[obstacle].push_back(node->name);
  }
  if (nodes.empty()) return "";
  std::vector<std::string> sentences;
  for (const auto& [obstacle, names] : nodes) {
    if (sentences.size() == kObstaclesShownMax) break;
    sentences.push_back(few(names) + " might not start again: " + obstacle);
  }
  return joined(sentences, ". ") + ". Fettle refuses planned restarts and drills meanwhile";
}

}  // namespace fettle::core
