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

}  // namespace fettle::cli
