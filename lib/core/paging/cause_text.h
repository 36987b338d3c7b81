// What alerts and views say of the error behind a node's fault. Pure.
#pragma once

#include "core/state/state.h"

namespace fettle::core {

/// `Cause: GPU memory ran out. To do: … Error: "…"`; empty: nothing is known that anybody may read.
std::string cause_text(const State& state, const Incident& incident);
std::string cause_text(const Diagnosis& found);

/// An error that may hold a user's text, to append to the alert. Empty without `quote_logs`.
std::string private_quotation(const State& state, const Alert& alert);

/// The incident has a diagnosis to show that no alert has named.
bool has_untold_cause(const Incident& incident);

}  // namespace fettle::core
