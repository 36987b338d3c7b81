#include "core/health/backlog.h"

#include <algorithm>

#include "core/health/agreement.h"
#include "core/health/canary_hints.h"
#include "core/health/standing.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

bool is_sign_of_queue(Outcome outcome) {
  return outcome == Outcome::Timeout || outcome == Outcome::Full;
}

/// An observer's canary has failed in another way than by waiting, if only once.
bool a_canary_fails_otherwise(const NodeState& node) {
  return std::ranges::any_of(node.observers, [&](const std::string& observer) {
    const ClassOpinion* said = said_by(node, observer, kCanary);
    if (said == nullptr) return false;
    return is_bad(said->grade) ? !is_sign_of_queue(said->outcome) : said->calls && !said->late;
  });
}

}  // namespace

void follow_backlog(const State& state, NodeState& node) {
  if (state.level < kGateAssessment) return;
  if (is_unfit(node)) node.backlog_until = state.now + kBacklogFor;
  if (node.backlog_until <= state.now) node.backlog_until = Time{};
}

void follow_wrong_result(const State& state, const ServiceSpec& service, NodeState& node) {
  if (state.level < kGateAssessment) return;
  const auto [verdict, cause] = answer_to(node, kCanary);
  if (verdict == Verdict::Healthy || !has_canary(service)) node.wrong_result = false;
  if (is_bad(verdict) && (computes_wrongly(cause) || cause == Outcome::BadBody))
    node.wrong_result = true;
}

bool responses_outweigh(const State& state, const std::string& name, const Question& question,
                        const Answer& answer) {
  const NodeState& node = state.nodes.at(name);
  if (node.backlog_until == Time{} || node.wrong_result || node.admin != Admin::InService)
    return false;
  const bool timed_out = is_bad(answer.verdict) && is_sign_of_queue(answer.cause);
  const bool is_awaited = is_canary(question) && answer.verdict == Verdict::Unknown;
  const bool may_queue = is_canary(question) || question.from == From::Each;
  if (!may_queue || (!timed_out && !is_awaited) || is_on_trial(state, name)) return false;
  // Load balancers report their evidence only while a probe fails, and this one still waits.
  if (is_awaited && node.verdict == Verdict::Healthy) return true;
  return witness_of(state, name).queue_moves && !a_canary_fails_otherwise(node);
}

}  // namespace fettle::core
