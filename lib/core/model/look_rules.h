// LookRules: what a look means by the `pass` and `warn` of its probe, which name what it read.
// They judge answers only: a look that got none has failed, whatever they say. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/model/expression.h"
#include "core/model/sample.h"

namespace fettle::core {

/// What every look reads: the time from its begin to its answer.
inline constexpr const char* kTotal = "total";

class LookRules {
 public:
  explicit LookRules(const ProbeSpec& spec);

  /// `pass` that holds passes what its kind would not; one that does not hold fails what its kind
  /// would pass, and one that is not known tells nothing. Then `warn` may degrade what passed.
  /// Where a kind found only a part of what it was to read (Nothing), they decide if that is
  /// enough.
  Outcome outcome(const Sample& sample) const;
  /// For people: what was read of what the rule names that gave this outcome, and the rule:
  /// `state is "loading"; pass: state == "ready"`. Empty if no rule did.
  std::string why(const Sample& sample, Outcome outcome) const;

 private:
  std::string pass_text_;
  std::string warn_text_;
  std::optional<Expression> pass_;
  std::optional<Expression> warn_;
};

}  // namespace fettle::core
