// The GPUs and the results of a node, for `fettle nodes NAME`.
#pragma once

#include "cli/client/output.h"

namespace fettle::cli {

/// The table and a blank line; nothing for a node without GPUs.
void print_gpus(const ordered_json& node);
/// The same for its distance from its peers; nothing while no result is known.
void print_agreement(const ordered_json& node);

/// Why the node is suspected, and whether it is diverted.
void print_diversion(const ordered_json& node);
/// `container llm2 on gpu1`; empty if the spec names neither a unit nor a container.
std::string runs_as(const ordered_json& node);
/// The same for each of its parts, if it has any.
std::string runs_as_parts(const ordered_json& node);
/// What happens next, with the key that changes it. Empty if the node needs nothing.
std::string next_act_text(const ordered_json& node);
/// A line for each of these two that is not empty.
void print_unit_and_next_act(const ordered_json& node);

}  // namespace fettle::cli
