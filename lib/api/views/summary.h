// Summary: a service or a node in a few sentences: what users experience, why, what Fettle does
// next, and what an operator should do. `status`, `why`, `doctor`, `up` and the web UI begin with
// it, so they cannot disagree. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/state/state.h"

namespace fettle::api {

/// In the order of urgency.
enum class Condition : std::uint8_t { Healthy, Paused, Unknown, Starting, Impaired, Down };

/// The sentences call the node "it". An empty text says nothing.
struct NodeSummary {
  Condition condition = Condition::Healthy;
  std::string is;  // follows a name: `is frozen`
  std::string cause;
  std::string next;
  std::string to_do;  // empty: nothing
};
NodeSummary summary_of_node(const core::State& state, const std::string& name);

/// The `summary` of docs/reference/api.md.
nlohmann::ordered_json service_summary_view(const core::State& state,
                                            const core::ServiceSpec& service);
/// An only node has that of its service.
nlohmann::ordered_json node_summary_view(const core::State& state, const std::string& name);

/// Puts the incident's diagnosis into `cause`, and its advice into `to_do`.
void add_diagnosis(const core::State& state, const core::Incident& incident, NodeSummary& summary);
/// Appends a sentence.
void add_sentence(std::string& text, const std::string& sentence);

}  // namespace fettle::api
