// Rewording a sentence of the replicated state. Level 1 hashes its sentences, and so keeps its old
// words (kGateFreeWording).
#pragma once

#include "core/model/gates.h"
#include "core/state/state.h"

namespace fettle::core {

inline const char* worded(const State& state, const char* at_level_1, const char* later) {
  return state.level < kGateFreeWording ? at_level_1 : later;
}

/// For a sentence that kGateVocabulary changed. Playbooks can read reasons, so all members must
/// change their words at the same entry.
inline const char* reworded(const State& state, const char* before, const char* since_gate) {
  return state.level < kGateVocabulary ? before : since_gate;
}

/// Names the one member that has the evidence.
inline std::string reported_by(const State& state, const std::string& member) {
  return reworded(state, "witness: ", "reported by ") + member;
}

/// What a sentence calls a load balancer.
inline std::string balancer_word(const State& state) {
  return worded(state, "director", "load balancer");
}

}  // namespace fettle::core
