#include "core/health/symptom.h"

#include "core/health/agreement_hints.h"
#include "core/health/hangs.h"
#include "core/health/votes.h"

namespace fettle::core {
namespace symptoms {
namespace {

/// The probe that led to the verdict; empty if no observer names it any more.
std::string failed_probe(const NodeState& node) {
  for (const auto& [observer, held] : node.opinions) {
    const ClassOpinion* said = find_answer(held, node.cause_of);
    if (said != nullptr && is_bad(said->grade) && said->outcome == node.cause) return said->probe;
  }
  return "";
}

std::string outcome_clause(Outcome cause) {
  const bool has_subject = is_death(cause) || cause == Outcome::Timeout;
  return (has_subject ? "" : "it ") + std::string(in_plain_words(cause));
}

}  // namespace
}  // namespace symptoms

std::string symptom_of(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (is_stalled(node)) return "it hangs, or writes a long response";
  if (node.busy) return "its probes time out, but it responds to requests";
  const ClassOpinion* differs = reported_difference(state, name);
  if (node.cause == Outcome::Differs && differs != nullptr) return differs->agreement.text;
  if (!node.fault.text.empty()) {
    const bool names_model = node.cause == Outcome::WrongModel && node.fault.remedy == Remedy::None;
    return (names_model ? symptoms::outcome_clause(node.cause) + ": " : "") + node.fault.text;
  }
  if (is_convicted(node)) {
    return node.convicted == Conviction::Stalled ? "users' requests stall there"
                                                 : "users' requests fail there";
  }
  if (node.cause == Outcome::Asleep) return "its engine was put to sleep";
  const std::string clause = symptoms::outcome_clause(node.cause);
  if (node.verdict == Verdict::Down && is_slowness(node.cause)) {
    const std::string proof = proof_of_hang(state, *find_service(state.spec, node.service), name);
    if (!proof.empty()) return clause + "; " + proof;
  }
  const std::string probe = symptoms::failed_probe(node);
  return probe.empty() ? clause : clause + " (probe `" + probe + "`)";
}

const std::string& symptom_of(const Incident& incident) {
  return incident.symptom.empty() ? incident.reason : incident.symptom;
}

}  // namespace fettle::core
