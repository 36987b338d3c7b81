// Copies the declarations of each kind into the spec, where the engine reads them. Voters of
// different versions then go by the same declarations. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/model/kind.h"
#include "core/model/model.h"

namespace fettle::core {

/// What the kind uses on a host with these options; empty: nothing.
std::string used_on_host(const KindSpec& kind, const Options& options);

/// What `pass` and `warn` of a probe can name: what its kind reads, and what its options add.
std::vector<ValueSpec> readings_of(const KindSpec& kind, const Options& options);

/// Fills in what the steps' actions declare. Of the actions that do the same, Fettle itself uses
/// the first one.
void declare(Spec& spec, const std::vector<KindSpec>& actions);

}  // namespace fettle::core
