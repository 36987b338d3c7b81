// ProbeCauses: the likely cause of a probe that does not pass, and the operator's next step. It
// goes by the values of the probe's newest result, never by its text. Only `fettle doctor` uses it:
// no verdict depends on it. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/model/model.h"
#include "core/model/sample.h"
#include "core/model/words.h"

namespace fettle::api {

struct ProbeResult {
  core::Outcome outcome = core::Outcome::Nothing;
  std::string detail;  // empty: the result is another member's, which tells only the outcome
  std::optional<core::ProbeCause> cause;  // absent: only the outcome is known
};

struct Cause {
  /// `auth`, `tls`, `metrics`, `request`, `model`, `loading` or `resting`; empty: not known.
  std::string name;
  std::string advice;  // whole sentences
};

Cause cause_of(const core::ServiceSpec& service, const core::ProbeSpec& probe,
               const ProbeResult& result);

}  // namespace fettle::api
