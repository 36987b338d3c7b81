// Whether a condition can hold, for any values that its names can have. Internal to the parsers.
#pragma once

#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "core/model/expression.h"

namespace fettle::spec {

/// The values that a name can have. By default, any.
struct Domain {
  double least = -std::numeric_limits<double>::infinity();
  double most = std::numeric_limits<double>::infinity();
  bool is_whole = false;
  std::vector<std::string> words;  // none: any text
};
Domain domain_of(core::Measure measure);

/// False only if no values make all of the conditions true at once. It tries a bounded number of
/// combinations, and gives true for what it cannot decide.
bool can_hold(const std::vector<core::Expression>& conditions,
              const std::function<Domain(const std::string& name)>& domain);

}  // namespace fettle::spec
