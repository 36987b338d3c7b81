// Votes: what those who look at a node hold of one question, and whether that is a quorum. What the
// questions mean together is decided in core/health/verdicts.h. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// What the member said last about it, or null.
const ClassOpinion* find_answer(const HeldOpinion& held, const Question& question);
const ClassOpinion* said_by(const NodeState& node, const std::string& member,
                            const Question& question);

/// What a quorum held of the question last; Unknown if none has.
HeldAnswer answer_to(const NodeState& node, const Question& question);

/// Those who look from there, less those for whom there is nothing to see. Where not every observer
/// looks by itself, one that could not look has no vote either.
std::vector<std::string> voters_on(const NodeState& node, const Question& question);

/// How many of them make a quorum: floor(n/2)+1 of all n, silent ones included. Of observers never
/// below 2, unless the group has one live member or the service asks for one observer. Of the
/// node's own hosts one is enough.
std::size_t quorum_of(const State& state, const ServiceSpec& service, const NodeState& node,
                      const Question& question);

/// The answer to a question, and how many gave it.
struct Answer {
  Verdict verdict = Verdict::Unknown;
  Outcome cause = Outcome::Pass;
  std::size_t votes = 0;
};

/// What a quorum holds; without a quorum for anything the answer stays as it was: absence changes
/// no verdict. `waits`: requests wait there, so one look that timed out is enough for an observer's
/// word.
Answer count_votes(const NodeState& node, const Question& question, std::size_t quorum, bool waits);

/// How many of those who vote on the question report this finding.
std::size_t count_finding(const NodeState& node, const Question& question, bool Findings::* which);
/// A quorum does.
bool quorum_finds(const State& state, const ServiceSpec& service, const NodeState& node,
                  const Question& question, bool Findings::* which);

}  // namespace fettle::core
