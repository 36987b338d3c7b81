#include "core/repair/start_obstacles.h"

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
    const MemberReport& report = host->second.report;
    const std::string* obstacle = find_entry(report.start_obstacles, node);
    if (obstacle == nullptr && !report.full_disk.empty()) obstacle = &report.full_disk;
    if (obstacle != nullptr) return node + " might not start again: " + *obstacle;
  }
  return std::nullopt;
}

std::string start_obstacle_alert(const State& state, const MemberFacts& member) {
  constexpr std::size_t kObstaclesShownMax = 3;
  std::map<std::string, std::vector<std::string>> nodes;  // by obstacle
  for (const auto& [name, obstacle] : member.report.start_obstacles) {
    const NodeSpec* node = spec_of(state, name);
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
