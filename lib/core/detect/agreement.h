// Agreement: the questions that every node gets, and whether a node's result differs from its own
// past or from its peers'. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/fingerprint.h"

namespace fettle::core {

/// Each text has many likely continuations, so its probabilities move when the model changes.
/// Stored fingerprints and members of other releases depend on these exact texts.
inline constexpr std::array<std::string_view, 6> kAgreementQuestions{
    "The old lighthouse keeper opened the door and saw",
    "Three unusual things to pack for a journey are",
    "The committee rejected the proposal because",
    "Am Morgen nach dem Sturm fand sie",
    "SELECT name, city FROM customers WHERE",
    "Pick any animal and any colour. Animal:",
};

/// Begins the detail of a canary that passes without a comparison. The cause follows.
inline constexpr std::string_view kNotCompared = "results are not compared: ";

struct TokenLogprob {
  std::string token;
  double logprob = 0;
};
/// Keeps the likeliest candidates. Tokens with the same text count as one.
TokenChoice token_choice(std::string_view chosen, std::span<const TokenLogprob> candidates);

/// A fixed projection to ModelOutput::kDimensions, which roughly keeps angles. All zeros if the
/// embedding has no direction.
std::vector<std::int16_t> direction_of(std::span<const double> embedding);

/// The reference for results of that model and form; an empty one if there is none.
const Reference& reference_for(const AgreementHints& hints, const Fingerprint& result);

/// False: the node must be asked a second time, and compare() decides.
bool agrees_at_once(const Reference& reference, const Fingerprint& result);

struct Comparison {
  enum class Finding : std::uint8_t {
    Agrees,
    Unsteady,  // the two results are too far apart to keep one, or to hold it against the node
    Differs
  };
  Finding finding = Finding::Agrees;
  AgreementReport report{};
};
/// Judges two results in a row. A node differs only if both do, and they agree with each other.
Comparison compare(const Reference& reference, const Fingerprint& first, Fingerprint second);

}  // namespace fettle::core
