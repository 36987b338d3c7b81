// The profile `fleets` as the simulator's main program sees it: a seed's score, and the pooled
// checks over many.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/counts.h"
#include "tests/sim/fleets/waits.h"

namespace fettle::sim::fleets {

/// How users fared in one play. Work is in seconds of the fleet's first machine.
struct Tally {
  double computed = 0;  // for users' requests, with cached tokens: see Node::discount_cached()
  double served = 0;    // the work of those that got their whole response, counted once
  std::uint64_t requests = 0;
  std::uint64_t lost = 0;      // after all of the client's tries
  std::uint64_t loads = 0;     // of models
  std::uint64_t repeated = 0;  // tokens of prompts that the turn before had too
  std::uint64_t cached = 0;    // of those, at the first engine that read them
  Waits<std::uint16_t> waits;
  Waits<std::uint16_t> later_waits;  // of those, the turns that continue a conversation
};

/// Plain bytes, so that a worker can hand it to its parent.
struct Score {
  std::uint64_t seed = 0;
  std::uint8_t engine = 0;
  std::uint8_t traffic = 0;
  std::uint8_t fault = 0;
  bool is_light = false;  // its load is at most 0.3
  bool is_vllm = false;
  bool has_one_model = true;
  Tally fettle;
  Tally plain;   // least connections
  Tally sticky;  // only without a fault
};

inline bool is_healthy(std::uint64_t seed) { return seed % 2 == 0; }
inline bool has_one_node(std::uint64_t seed) { return seed % 3 == 0; }

/// Plays the seed behind the plain proxies and behind Fettle. `in_parts`: the profile `parts`.
Outcome run_seed(std::uint64_t seed, bool in_parts, bool tracing, Score& score);

struct Pooled {
  std::string tables;
  std::vector<std::string> failures;
};
Pooled pool(std::vector<Score> scores);

}  // namespace fettle::sim::fleets
