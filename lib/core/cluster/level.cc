#include "core/cluster/level.h"

#include <algorithm>

namespace fettle::core {

std::uint32_t level_needed(const State& state, const LogEntry& entry) {
  const auto* raise = std::get_if<command::RaiseLevel>(&entry.command);
  if (raise == nullptr || why_not_level(state, raise->level)) return entry.level;
  return std::max(entry.level, raise->level);
}

std::optional<std::string> why_not_level(const State& state, std::uint32_t level) {
  const std::string needs = "needs engine level " + std::to_string(level) + "; ";
  if (state.members.empty()) return needs + "the group is not founded yet";
  for (const auto& [name, facts] : state.members) {
    if (facts.role != MemberRole::Voter) continue;
    if (facts.incarnation.empty()) return needs + name + " has not said yet what it supports";
    if (facts.level < level) return needs + name + " supports " + std::to_string(facts.level);
  }
  return std::nullopt;
}

ClientAnswer raise_level(Applying& ap, const command::RaiseLevel& command) {
  if (command.level <= ap.state.level) return {.text = "already there", .number = ap.state.level};
  if (auto why = why_not_level(ap.state, command.level)) {
    return {.ok = false, .code = Code::Refused, .text = std::move(*why)};
  }
  ap.state.level = command.level;
  ap.happened({.kind = "level.raised",
               .value = std::to_string(command.level),
               .reason = "every voter supports engine level " + std::to_string(command.level)});
  return {.text = "level " + std::to_string(command.level), .number = command.level};
}

}  // namespace fettle::core
