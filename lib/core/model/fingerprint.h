// Fingerprint: what a node computed for the fixed questions of the agreement check, and how far two
// such results are apart. The replicated engine compares them too, so all numbers are integers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "core/model/gates.h"
#include "core/model/request_kind.h"

namespace fettle::core {

/// 0: the same. kDistanceMax: nothing in common.
using Distance = std::uint16_t;
inline constexpr Distance kDistanceMax = 10'000;
/// Above the rounding of GPUs in bf16, and a little below the effect of a 4-bit quantisation.
inline constexpr Distance kToleranceMin = 800;
inline constexpr Distance kToleranceMax = 2'000;
/// No usual quantisation of one model is so far from another.
inline constexpr Distance kAnotherModel = 4'000;

struct Candidate {
  std::uint16_t token = 0;        // a hash of its text
  std::uint16_t probability = 0;  // in 1/65,535
  friend bool operator==(const Candidate&, const Candidate&) = default;
};

/// One generated token, and the likeliest ones at its place.
struct TokenChoice {
  std::uint16_t token = 0;
  std::vector<Candidate> candidates;
  friend bool operator==(const TokenChoice&, const TokenChoice&) = default;
};

/// Of one question.
struct ModelOutput {
  static constexpr std::size_t kTextBytesMax = 32;
  static constexpr std::size_t kTokensMax = 3;
  static constexpr std::size_t kCandidatesMax = 5;
  static constexpr std::size_t kDimensions = 32;
  static constexpr std::int64_t kUnitLength = 16'384;

  std::string text;
  std::vector<TokenChoice> tokens;      // none: the engine gives no log-probabilities
  std::vector<std::int16_t> direction;  // an embedding, projected and scaled to kUnitLength
  bool unsteady = false;                // two requests in a row gave different texts
  friend bool operator==(const ModelOutput&, const ModelOutput&) = default;
};

struct Fingerprint {
  std::string model;
  RequestKind kind = RequestKind::Completions;
  std::vector<ModelOutput> outputs;
  friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};

/// Only such results can be compared.
inline bool is_same_request(const Fingerprint& one, const Fingerprint& other) {
  return one.model == other.model && one.kind == other.kind;
}

/// The mean over the questions. For log-probabilities it is the share of the probability that has
/// moved, as far as both chose the same tokens. For embeddings it is the sine of half the angle.
/// Text alone gives kDistanceMax if nearly all steady questions differ, and else 0.
Distance distance_between(const Fingerprint& one, const Fingerprint& other);

/// For healthy results that are up to `spread` apart.
Distance tolerance_for(Distance spread);

/// `0.052`.
std::string distance_text(Distance distance);

/// A node's own past.
struct Baseline {
  Fingerprint result;
  Distance noise = 0;          // the greatest between two results in a row
  std::uint32_t recalled = 0;  // tokens of the longest prompt whose fact it has recalled
  /// It was near its peers once, or an operator accepted it. Their later changes do not touch it.
  bool vetted = false;
  friend bool operator==(const Baseline&, const Baseline&) = default;
};

/// What the results of one model at one node are compared with.
struct Reference {
  std::optional<Fingerprint> own;    // the node's accepted past
  std::optional<Fingerprint> peers;  // what most nodes of the service computed
  Distance spread = 0;               // between healthy results
  std::uint32_t recalled = 0;        // tokens of a prompt whose fact healthy nodes recall
  friend bool operator==(const Reference&, const Reference&) = default;
};

/// What the group tells the canary of one node.
struct AgreementHints {
  bool enabled = false;
  bool depth = true;  // long prompts may be sent
  /// The node waits at the gate: its canary does not pass without a comparison.
  bool required = false;
  /// Any difference fails the canary. Otherwise only a change without a restart does.
  bool enforced = false;
  /// A new number: the node's past was dropped, so all that was found before is void.
  std::uint32_t generation = 0;
  /// A new number calls for a comparison, or for a depth check, with the next canary.
  std::uint32_t round = 0;
  std::uint32_t depth_round = 0;
  std::vector<Reference> references;  // one for each model
  bool only_warns = false;            // no difference fails the canary
  /// The node tries new lengths of the long prompt for its service.
  bool goes_first = false;
  /// Any other node gets no longer prompt.
  std::uint32_t cleared_tokens = std::numeric_limits<std::uint32_t>::max();
  friend bool operator==(const AgreementHints&, const AgreementHints&) = default;
};

/// The two checks that follow a canary.
enum class ResultTest : std::uint8_t { None, Questions, Depth };
constexpr ResultTest enum_last(ResultTest /*any*/) { return ResultTest::Depth; }

/// A check that got no response, or a server's error.
struct UnansweredCheck {
  ResultTest check = ResultTest::None;
  std::uint32_t tokens = 0;  // of the long prompt
  friend bool operator==(const UnansweredCheck&, const UnansweredCheck&) = default;
};

/// What an observer has to tell the group. It is empty while a node agrees with its reference.
struct AgreementReport {
  /// To be kept as the node's past; or, with `differs`, the result that differs.
  std::optional<Fingerprint> result;
  Distance noise = 0;            // between two results in a row
  std::uint32_t recalled = 0;    // above Reference::recalled
  std::uint32_t generation = 0;  // of the hints
  bool differs = false;          // also if the canary passes: then it is a warning
  bool at_depth = false;         // the depth check failed
  /// In a sample: this check lost its connection, or got a server's error. In an opinion: the node
  /// died right after that.
  ResultTest broke = ResultTest::None;
  std::string text;  // the difference, with both results
  /// In an opinion it stands until the node has responded to a canary.
  UnansweredCheck unanswered{};
  /// The longest prompt that the node has responded to, if that is above `cleared_tokens`.
  std::uint32_t tried_tokens = 0;
  friend bool operator==(const AgreementReport&, const AgreementReport&) = default;
};

/// The report within its bounds, with printable texts.
AgreementReport bounded(AgreementReport report);

template <typename Archive>
void fields(Archive& ar, Candidate& v) {
  ar(v.token, v.probability);
}
template <typename Archive>
void fields(Archive& ar, TokenChoice& v) {
  ar(v.token, v.candidates);
}
template <typename Archive>
void fields(Archive& ar, ModelOutput& v) {
  ar(v.text, v.tokens, v.direction, v.unsteady);
}
template <typename Archive>
void fields(Archive& ar, Fingerprint& v) {
  ar(v.model, v.kind, v.outputs);
}
template <typename Archive>
void fields(Archive& ar, Baseline& v) {
  ar(v.result, v.noise, v.recalled, v.vetted);
}
template <typename Archive>
void fields(Archive& ar, Reference& v) {
  ar(v.own, v.peers, v.spread, v.recalled);
}
template <typename Archive>
void fields(Archive& ar, AgreementHints& v) {
  ar(v.enabled, v.depth, v.required, v.enforced, v.generation, v.round, v.depth_round,
     v.references);
  since(ar, kGateSafeChecks, v.only_warns, v.goes_first, v.cleared_tokens);
}
template <typename Archive>
void fields(Archive& ar, AgreementReport& v) {
  ar(v.result, v.noise, v.recalled, v.generation, v.differs, v.at_depth, v.broke);
  prose(ar, v.text);
  since(ar, kGateSafeChecks, v.unanswered.check, v.unanswered.tokens, v.tried_tokens);
}

}  // namespace fettle::core
