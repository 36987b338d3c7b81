#include "core/health/check_deaths.h"

#include <utility>

#include "core/health/agreement_hints.h"
#include "core/health/troubles.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

Concern about(const ServiceSpec& service, ResultTest check) {
  return {.trouble = Trouble::Canary,
          .service = service.name,
          .thing = check == ResultTest::Depth ? "depth" : "agreement"};
}

UnansweredCheck died_after(const NodeState& node) {
  UnansweredCheck broke;
  for (const auto& [observer, held] : node.opinions) {
    for (const ClassOpinion& said : held.classes) {
      if (said.agreement.unanswered.check != ResultTest::None) return said.agreement.unanswered;
      if (broke.check == ResultTest::None) broke.check = said.agreement.broke;
    }
  }
  return broke;
}

/// A drill, an operator or a playbook has ended it, whatever question was under way then.
bool has_other_cause(const State& state, const std::string& name) {
  return is_drilled(state, name) || is_planned_stop(state.nodes.at(name)) ||
         is_stopped_by_plan(state, name);
}

std::string why_check_stopped(const std::string& service, const std::string& node,
                              const UnansweredCheck& after) {
  const std::string fault = node + " hung or died after ";
  if (after.check == ResultTest::Questions) {
    return fault + "Fettle's agreement questions. The results of " + service +
           " are not compared until the spec changes. If the fault had another cause, edit the " +
           "spec in any way. Otherwise update the engine, or set `agreement: off` at the service";
  }
  const std::string rests = ". " + service + " gets no depth check until the spec changes: ";
  if (after.tokens == 0) {
    return fault + "a long prompt of Fettle's" + rests +
           "lower `depth.tokens_per_hour` at the canary, or set it to 0";
  }
  // A prompt has at most an eighth of the budget, so this one allows half the length.
  const std::uint64_t budget = std::uint64_t{after.tokens} * 4;
  return fault + "Fettle's prompt of " + std::to_string(after.tokens) + " tokens" + rests +
         "set `depth.tokens_per_hour` at the canary to " + std::to_string(budget) + " or less";
}

}  // namespace

void count_check_death(Applying& ap, const ServiceSpec& service, const std::string& name,
                       bool is_wrong) {
  const NodeState& node = ap.state.nodes.at(name);
  const bool safe = ap.state.level >= kGateSafeChecks;
  const bool down = node.verdict == Verdict::Down;
  if (agreement_of(ap.state, name).death_counted) {
    ap.state.agreements.nodes.at(name).death_counted = safe ? is_bad(node.verdict) : down;
    return;
  }
  const UnansweredCheck after = down ? died_after(node) : UnansweredCheck{};
  if (after.check == ResultTest::None) return;
  const bool depth = after.check == ResultTest::Depth;
  NodeAgreement& own = ap.state.agreements.nodes[name];
  own.death_counted = true;
  if (safe && (is_wrong || has_other_cause(ap.state, name))) return;
  ServiceAgreement& all = ap.state.agreements.services[service.name];
  CheckDeaths& deaths = depth ? all.depth : all.questions;
  const std::optional<Time> before = std::exchange(deaths.latest, ap.state.now);
  // A long prompt is rare, so its second death may come hours later.
  const Duration within = std::chrono::hours(depth ? 24 : 1);
  const bool once_is_enough = safe && (depth || own.baselines.empty());
  if (!once_is_enough && (!before || ap.state.now - *before > within)) return;
  deaths.stopped = true;
  ap.watches_changed = true;
  open_trouble(ap, about(service, after.check), why_check_stopped(service.name, name, after));
}

void forget_check_deaths(Applying& ap, const ServiceSpec& service) {
  const auto all = ap.state.agreements.services.find(service.name);
  if (all == ap.state.agreements.services.end()) return;
  if (ap.state.level >= kGateSafeChecks) {
    if (all->second.questions.stopped) all->second.tried = false;
    if (all->second.depth.stopped) all->second.cleared_tokens = 0;
  }
  all->second.questions = all->second.depth = {};
  for (const ResultTest check : {ResultTest::Questions, ResultTest::Depth}) {
    close_trouble(ap, about(service, check), "the checks of " + service.name + " follow its spec");
  }
}

bool is_stopped_by_plan(const State& state, const std::string& name) {
  const auto stops = [&](const StepProgress& step) {
    return step.node == name && step.means.lowers && step.means.does != Does::TakeOut &&
           step.attempt > 0;
  };
  const auto has_stopped = [&](const Run& run) {
    const bool is_triggered =
        run.initiator == Initiator::Trigger || run.initiator == Initiator::Protective;
    return (run.planned || is_triggered) && std::ranges::any_of(run.steps, stops);
  };
  return state.level >= kGateTriggers && (is_held_stopped(state.nodes.at(name)) ||
                                          std::ranges::any_of(runs_at(state, name), has_stopped));
}

}  // namespace fettle::core
