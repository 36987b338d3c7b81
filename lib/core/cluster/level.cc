#include "core/cluster/level.h"

#include <algorithm>

#include "base/check.h"
#include "core/health/liveness.h"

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
    if (FETTLE_MUTANT(core_level_raised_early)) continue;
    if (facts.level < level) return needs + name + " supports " + std::to_string(facts.level);
  }
  return std::nullopt;
}

std::optional<std::string> why_no_raise(const State& state, std::uint32_t level) {
  if (state.members.empty()) return "the group is not founded yet";
  for (const auto& [name, facts] : state.members) {
    const bool voter = facts.role == MemberRole::Voter;
    if (!is_live(state, name)) {
      // A voter may be away in order to go back. An old agent that returns later still works.
      if (voter) return name + " is lost: start it, or remove it from the group";
    } else if (facts.incarnation.empty()) {
      return name + " has not said yet what it supports";
    } else if (facts.level < level && !FETTLE_MUTANT(core_level_raised_early)) {
      return name + " supports only level " + std::to_string(facts.level) + ": upgrade it";
    }
  }
  if (!state.kv.values.contains(std::string(kHoldLevelKey))) return std::nullopt;
  return "an operator holds it back. To raise it for good: fettle kv delete " +
         std::string(kHoldLevelKey);
}

std::optional<std::uint32_t> level_to_raise(const State& state, std::uint32_t known) {
  for (std::uint32_t level = known; level > state.level; --level) {
    if (!why_no_raise(state, level)) return level;
  }
  return std::nullopt;
}

Status check_level(const State& state, const Spec& spec) {
  for (const ServiceSpec& service : spec.services) {
    if (state.level >= kGateProofOfHang || service.hang_after == Duration{0}) continue;
    return fail(
        Code::Refused,
        "`hang_after` of " + service.name + " needs engine level " +
            std::to_string(kGateProofOfHang) + "; " +
            why_no_raise(state, kGateProofOfHang).value_or("the group reaches it in a moment"));
  }
  return {};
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
