// What alerts and views say of the cause of a fault or an outage. Pure.
#pragma once

#include <cstdint>

#include "core/state/state.h"

namespace fettle::core {

/// The incident's own, or else what the error of a failed repair shows.
Diagnosis diagnosis_of(const State& state, const Incident& incident);

/// While Fettle repairs a fault, and after that, the advice on its cause is no task.
enum class AdviceIs : std::uint8_t { Task, ForLater };

/// Sentences that hold no user's text: "The GPU ran out of memory (`torch.OutOfMemoryError`). …
/// To do: …". Empty: nothing is known.
std::string cause_text(const Diagnosis& found, AdviceIs advice = AdviceIs::Task);
/// The same for an alert. An outage in which no node serves has none, since its nodes have theirs.
std::string cause_text(const State& state, const Incident& incident,
                       AdviceIs advice = AdviceIs::Task);
/// That text is of diagnosis_of(). False: it is empty, or a host's advice on an outage.
bool shows_diagnosis(const State& state, const Incident& incident);
/// The second incident's diagnosis adds no error to that of the first.
bool have_same_error(const Incident& one, const Incident& other);
/// The text of its cause says what to do.
bool has_advice(const State& state, const Incident& incident);

/// An error that may hold a user's text, to append to the alert. Empty without `quote_logs`.
std::string private_quotation(const State& state, const Alert& alert);

/// The incident has a diagnosis to show that no alert has named.
bool has_untold_cause(const Incident& incident);

}  // namespace fettle::core
