// The healthy cases of `./dev bench traffic`, with its figures: tests/bench/traffic/cases.js and
// shapes.json, which llm_cases.js translates.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/noise/batching_server.h"

namespace fettle::sim::noise {

/// Quantile tables fitted to a public trace, all at `shares`. tests/bench/traffic/fit.js explains
/// them.
struct Shape {
  using Table = std::vector<double>;
  double requests_per_s = 0;  // of the trace
  Table shares;
  Table gap_ms;
  Table prompt_tokens;
  std::vector<Table> output_tokens;  // for each equal part of the prompts, from the shortest
};

struct LlmCase {
  struct Pace {
    double from_s = 0;  // of the cycle
    double times = 1;   // the shape's rate
  };
  std::string name;
  Shape shape;
  Machine machine;
  std::vector<double> speeds;  // one for each server
  std::vector<Pace> paces;     // in order; the first is from 0
  double cycle_s = 0;          // then the paces repeat
  double whole = 0;            // share of the requests that are not streamed
  double unfit = 0;            // share of the requests that get 500 at every server
};

/// Defined by the output of llm_cases.js.
const std::vector<LlmCase>& llm_cases();
/// There must be one of that name.
const LlmCase& llm_case(std::string_view name);

}  // namespace fettle::sim::noise
