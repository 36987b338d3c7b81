#include "api/views/explanations.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "core/health/hang_limit.h"
#include "core/health/host_reports.h"
#include "core/health/part_reports.h"
#include "core/model/unit_name.h"
#include "core/repair/next/next_act.h"
#include "core/repair/stops/may_stop.h"
#include "core/state/hold.h"
#include "spec/advised_commands.h"

namespace fettle::api {
namespace {

struct RuleMeaning {
  std::string_view rule;  // as to_string(Rule) names it
  std::string_view text;
};

constexpr auto kRuleMeanings = std::to_array<RuleMeaning>({
    {"approval", "an operator must approve the run"},
    {"back_off", "Fettle waits longer before each further restart"},
    {"no_leader", "without a leader, a host only restarts its own exited or hung nodes"},
    {"gpu_turn", "nodes that share a GPU start one at a time"},
    {"obstacle", "a serving node that might not start again is not stopped"},
    {"breaker", "a playbook that fails on several nodes is suspended"},
    {"busy", "a node that may only be busy is not repaired"},
    {"concurrency", "`concurrency` limits a playbook's simultaneous runs"},
    {"crashed_together", "no standby takes over while a request may be crashing nodes"},
    {"failback", "with `failback: manual`, an operator restores a repaired node"},
    {"failed_before", "a playbook that failed backs off before it retries"},
    {"freeze", "a freeze stops all actions"},
    {"hold_down", "a node that failed again must first stay healthy for a while"},
    {"in_doubt", "only an operator repeats a program that may already have run"},
    {"last_answers", "running requests get time to finish before a restart"},
    {"last_node", "the last node of a service stays in traffic"},
    {"maintenance", "nothing is repaired in a maintenance window"},
    {"max_isolated", "`max_isolated` limits how many nodes are out of traffic"},
    {"min_healthy", "`min_healthy` nodes stay in traffic"},
    {"most_are_late", "while most nodes time out, Fettle waits for all their verdicts"},
    {"never_answered", "a node that was never healthy may be misconfigured"},
    {"no_director", "responding nodes are left alone while no load balancer is reachable"},
    {"no_service", "the node's service is not in the spec"},
    {"one_at_a_time", "after a mass failure, nodes are repaired one at a time"},
    {"one_silent_node", "beyond the limits, unresponsive nodes leave traffic one by one"},
    {"only_healthy", "only a healthy node returns to traffic"},
    {"panic", "repairs pause when most nodes of a service fail at once"},
    {"person", "Fettle does not overrule an operator"},
    {"stale", "an outdated verdict allows no action"},
    {"standby_first", "a node that still responds leaves once its standby serves"},
    {"throttle", "`throttle` limits how often a playbook runs"},
    {"divert_limit", "only a part of a service may be diverted"},
});

/// An incident keeps a hold as `to_string(Hold)`, which begins with the rule's name.
bool was_blocked_by(const core::Incident& incident, std::string_view rule) {
  const std::string start = std::string(rule) + ": ";
  const auto names_it = [&](const std::string& hold) { return hold.starts_with(start); };
  return std::ranges::any_of(incident.blocked_by, names_it) ||
         std::ranges::any_of(incident.timeline, names_it, &core::TimelineEntry::reason);
}

}  // namespace

void add_parts(nlohmann::ordered_json& view, const core::State& state, const core::NodeSpec& spec) {
  for (const core::PartSpec& part : spec.parts) {
    auto& one = view["parts"].emplace_back(nlohmann::ordered_json{{"host", part.host}});
    add_unit(one, part.unit);
    one["gpus"] = part.gpus;
    one["failed"] = &part == core::failed_part(state, spec);
  }
}

void add_unit(nlohmann::ordered_json& view, const std::string& unit) {
  const core::RestartCommand command = core::restart_command_of(unit);
  view["unit"] = core::is_container(unit) || !command.argv.empty() ? "" : unit;
  view["container"] = core::container_of(unit);
  if (!command.argv.empty()) view["restart_program"] = command.argv.front();
}

nlohmann::ordered_json wall_time_view(const core::State& state, core::Time at) {
  if (at == core::kNever) return nullptr;
  return to_string(
      core::WallTime{state.wall.ms + ((at - state.now) / std::chrono::milliseconds(1))});
}

nlohmann::ordered_json next_act_view(const core::State& state, const std::string& node) {
  const core::NextAct next = core::next_act(state, node);
  return {{"what", to_string(next.what)},
          {"at", wall_time_view(state, next.at)},
          {"text", spec::with_engine_names(state.spec, next.in_full())},
          {"key", next.key}};
}

nlohmann::ordered_json hang_limit_view(const core::State& state, const std::string& node) {
  const core::AppliedLimit limit = core::hang_limit_of(state, node);
  const core::HangLimitRow& row = core::row_of(limit.row);
  // A long limit may come from a measured response, whose microseconds tell a reader nothing.
  const core::Duration shown = limit.length > std::chrono::minutes(1)
                                   ? std::chrono::ceil<std::chrono::seconds>(limit.length)
                                   : limit.length;
  std::string text = std::string(row.evidence) + ", for " + core::to_string(shown);
  if (limit == core::AppliedLimit{core::HangLimit::Steps, row.length}) text += " and five steps";
  return {{"name", row.name},
          {"seconds", limit.length / std::chrono::seconds(1)},
          {"text", text},
          {"key", row.key}};
}

nlohmann::ordered_json activity_view(const core::State& state, const std::string& node) {
  const core::ActivityReport activity = core::activity_of(state, state.nodes.at(node));
  if (activity == core::ActivityReport{}) return nullptr;
  auto signs = nlohmann::ordered_json::array();
  for (const core::ActivitySign sign : activity.signs) signs.push_back(to_string(sign));
  const bool is_assessed =
      state.level >= core::kGateAssessment && activity.is != core::Activity::None;
  return {{"state", is_assessed ? nlohmann::ordered_json(to_string(activity.state)) : nullptr},
          {"is", to_string(activity.is)},
          {"signs", signs},
          {"text", to_string(activity)}};
}

nlohmann::ordered_json stop_guards_view(const core::State& state, const std::string& node) {
  auto list = nlohmann::ordered_json::array();
  for (const core::Objection& one : core::guards_in_force(state, node)) {
    const core::GuardRow& row = core::row_of(one.guard);
    list.push_back({{"guard", row.name},
                    {"condition", row.condition},
                    {"reason", one.hold.reason},
                    {"responses", core::responses_in_words(row)},
                    {"operator", to_string(one.response)},
                    {"waiver", to_string(row.waiver)}});
  }
  return list;
}

std::string meaning_of(core::Rule rule) {
  const std::string name = to_string(rule);
  const auto* found = std::ranges::find(kRuleMeanings, std::string_view(name), &RuleMeaning::rule);
  return found == kRuleMeanings.end() ? "" : std::string(found->text);
}

void add_explanations(nlohmann::ordered_json& view, const core::State& state,
                      const core::Incident& incident) {
  view["rules"] = nlohmann::ordered_json::object();
  for (const auto& [rule, text] : kRuleMeanings) {
    if (was_blocked_by(incident, rule)) view["rules"][std::string(rule)] = text;
  }
  view["single_host"] = is_single_host(state);
  if (!state.nodes.contains(incident.node)) return;
  const core::NodeSpec* spec = core::spec_of(state, incident.node);
  if (spec == nullptr) return;
  view["host"] = spec->host;
  add_unit(view, spec->unit);
  add_parts(view, state, *spec);
  if (incident.resolved_at) return;
  view["next_act"] = next_act_view(state, incident.node);
  view["activity"] = activity_view(state, incident.node);
}

bool is_single_host(const core::State& state) { return state.members.size() == 1; }

}  // namespace fettle::api
