// Explanations: what an operator needs beside a node's verdict: where its server runs, what happens
// next, and what the names of the rules mean. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/state/hold.h"
#include "core/state/state.h"

namespace fettle::api {

/// Adds `unit` and `container`, of which at least one is empty. `unit` is as the spec keeps it.
void add_unit(nlohmann::ordered_json& view, const std::string& unit);
/// Adds `parts`, if the node has any.
void add_parts(nlohmann::ordered_json& view, const core::State& state, const core::NodeSpec& spec);

/// `{what, at, text, key}` of core::next_act(); `at` is a wall time, or null.
nlohmann::ordered_json next_act_view(const core::State& state, const std::string& node);
/// `{is, signs, text}` of the activity that the node's host reports, or null.
nlohmann::ordered_json activity_view(const core::State& state, const std::string& node);
/// The row of core::kHangLimits that applies to the node.
nlohmann::ordered_json hang_limit_view(const core::State& state, const std::string& node);
/// The rows of core::stop_table() that are in force at the node.
nlohmann::ordered_json stop_guards_view(const core::State& state, const std::string& node);

/// The wall time of an engine time; null for kNever.
nlohmann::ordered_json wall_time_view(const core::State& state, core::Time at);

/// What a rule demands, as a clause without a full stop.
std::string meaning_of(core::Rule rule);

/// For the view of one incident: adds `rules`, the meaning of each rule that has blocked an action,
/// and `single_host`. Of a node in the spec also `host`, `unit` and `container`, and `next_act`
/// while the incident is open.
void add_explanations(nlohmann::ordered_json& view, const core::State& state,
                      const core::Incident& incident);

/// The group has no other member, so votes and witnesses say nothing.
bool is_single_host(const core::State& state);

}  // namespace fettle::api
