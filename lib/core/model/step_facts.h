// StepFacts: what a reading of an engine's counters shows of the step that the engine is computing.
// The counters stand still until that step ends (detect/record/step_limit.h). It stays on its
// member.
#pragma once

#include <cstdint>
#include <optional>

namespace fettle::core {

struct StepFacts {
  /// The reading includes llama-server's /slots. Unlike a gauge, a busy slot is never out of date.
  bool from_slots = false;
  /// /slots has not responded since the previous reading, so the counters are those from before.
  bool silent = false;
  /// The most prompt tokens that the step may read. Zero: it only writes, or there are no slots.
  double prompt_tokens = 0;
  /// No slot has shown a prompt. `prompt_tokens` only allows for one that came while it was silent.
  bool assumes_prompt = false;
  /// The gateway's bytes of the prompts that may be unread. Nothing: it does not see all requests.
  std::optional<std::uint64_t> unread_bytes;
  /// The tokens of the longest context that the step may work on.
  double depth = 0;
  /// Changes with the loaded model. Nothing: there are several, and a canary may have timed
  /// another.
  std::optional<std::uint64_t> model = 0;
  /// The engine may be preparing a picture or a grammar, which no counter shows.
  bool may_prepare = false;
  /// One model's runner stands still, and another one does not.
  bool one_runner = false;
};

}  // namespace fettle::core
