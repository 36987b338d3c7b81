#include "tests/sim/noise/llm_cases.h"

#include <algorithm>

#include "base/check.h"

namespace fettle::sim::noise {

const LlmCase& llm_case(std::string_view name) {
  const auto found = std::ranges::find(llm_cases(), name, &LlmCase::name);
  FETTLE_ASSERT(found != llm_cases().end());
  return *found;
}

}  // namespace fettle::sim::noise
