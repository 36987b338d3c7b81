#include "core/repair/firings.h"

#include <algorithm>

#include "core/health/assignment.h"
#include "core/model/expression.h"
#include "core/repair/playbook_values.h"

namespace fettle::core {
namespace {

/// Only members know time zones, so the engine cannot check a schedule's time by itself.
bool is_schedule_credible(const State& state, const NodeSpec& spec, const std::string& member,
                          const std::string& playbook, WallTime at) {
  constexpr std::int64_t kAheadMsMax = 600'000;
  if (at.ms > state.wall.ms + kAheadMsMax) return false;
  const auto facts = state.members.find(member);
  if (member == spec.host ||
      (facts != state.members.end() && facts->second.role == MemberRole::Voter))
    return true;
  const NodeState& node = state.nodes.at(spec.name);
  const auto agree = std::ranges::count_if(node.opinions, [&](const auto& held) {
    const auto found = held.second.firings.find(playbook);
    return found != held.second.firings.end() && found->second.at == at;
  });
  return agree * 2 > std::ssize(node.observers);
}

/// Keeps what the trigger itself names. Steps can use the reason too, so that is written anew.
Firing with_own_values(Firing firing, const TriggerSpec& trigger) {
  std::set<std::string> names;
  const auto condition = Expression::read(trigger.when);
  if (condition) condition->names(names);
  for (const ValueSpec& known : step_values()) names.erase(known.name);
  if (trigger.verdict == Trigger::Log) names.insert(kLogLine);
  std::erase_if(firing.values, [&](const auto& one) { return !names.contains(one.first); });
  firing.reason = condition ? "`" + trigger.when +
                                  "` holds: " + condition->values_in_words(lookup_in(firing.values))
                            : "a line of its log matches `" + trigger.log + "`";
  return firing;
}

}  // namespace

std::optional<Firing> newest_firing(const State& state, const std::string& name,
                                    const PlaybookSpec& playbook) {
  const bool checks = state.level >= kGateStopTable;
  const NodeSpec* spec = spec_of(state, name);
  const auto counts = [&](const std::string& member, const Firing& firing) {
    if (spec == nullptr) return false;
    return playbook.trigger.verdict == Trigger::Schedule
               ? is_schedule_credible(state, *spec, member, playbook.name, firing.at)
               : member == trigger_reader(state, *spec);
  };
  const Firing* newest = nullptr;
  for (const auto& [member, held] : state.nodes.at(name).opinions) {
    const auto found = held.firings.find(playbook.name);
    if (found == held.firings.end() || (checks && !counts(member, found->second))) continue;
    if (newest == nullptr || found->second.at > newest->at) newest = &found->second;
  }
  if (newest == nullptr) return std::nullopt;
  return checks ? with_own_values(*newest, playbook.trigger) : *newest;
}

}  // namespace fettle::core
