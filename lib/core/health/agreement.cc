#include "core/health/agreement.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "core/health/agreement_hints.h"
#include "core/health/check_deaths.h"
#include "core/health/check_trials.h"
#include "core/health/serving.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace {

Concern difference_at(const std::string& node) {
  return {.trouble = Trouble::Differs, .node = node};
}

/// One warning for each node, or one for the service if most of its nodes differ.
void update_warnings(Applying& ap, const ServiceSpec& service) {
  std::vector<std::string> warned;
  for (const NodeSpec& node : service.nodes) {
    if (agreement_of(ap.state, node.name).warned) warned.push_back(node.name);
  }
  const auto text_of = [&](const std::string& node) {
    return node + ": " + agreement_of(ap.state, node).warning + ". ";
  };
  const Concern common{.trouble = Trouble::Differs, .service = service.name};
  if (warned.size() < 2 || 2 * warned.size() <= service.nodes.size()) {
    close_trouble(ap, common, "most nodes of " + service.name + " do not differ any more");
    for (const std::string& node : warned) {
      keep_warning(ap, difference_at(node), text_of(node) + advice_on_difference(node));
    }
    return;
  }
  keep_warning(ap, common,
               std::to_string(warned.size()) + " of " + std::to_string(service.nodes.size()) +
                   " nodes of " + service.name + " differ. One of them is " +
                   text_of(warned.front()) + advice_on_difference(service.name));
  for (const std::string& node : warned) {
    close_trouble(ap, difference_at(node), node + " is now one of several nodes that differ");
  }
}

void end_warning(Applying& ap, const std::string& name, const std::string& why) {
  NodeAgreement& own = ap.state.agreements.nodes.at(name);
  own.warning.clear();
  own.warned = false;
  close_trouble(ap, difference_at(name), why);
}

/// The warning outlasts a restart of the node: it ends when all its observers pass it.
void update_warning(Applying& ap, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  const bool warned = agreement_of(ap.state, name).warned;
  const bool is_nonsense = ap.state.level >= kGateOutageWatch && node.cause == Outcome::Nonsense;
  const bool has_incident = is_bad(node.verdict) && (node.cause == Outcome::Differs || is_nonsense);
  const ClassOpinion* said = reported_difference(ap.state, name);
  const bool agrees =
      node.in_turn && node.canary.how == CanaryStand::How::Passes && said == nullptr;
  if (warned && (has_incident || agrees)) {
    end_warning(ap, name,
                name + (agrees ? " agrees again" : " still differs, and has its own incident now"));
    return update_warnings(ap, service);
  }
  // While the observer calls the others, their quorum is about to decide.
  if (warned || has_incident || said == nullptr || said->calls) return;
  NodeAgreement& own = ap.state.agreements.nodes[name];
  own.warned = true;
  own.warning = said->agreement.text;
  update_warnings(ap, service);
}

void drop_past(Applying& ap, const std::string& name, const std::string& why) {
  NodeAgreement& own = ap.state.agreements.nodes[name];
  own.baselines.clear();
  own.accepted = false;
  ++own.generation;
  end_warning(ap, name, why);
  ap.watches_changed = true;
}

/// The node's other observers and two peers must compare now, or a common cause would not be seen.
/// A peer that differs too calls the next two.
void call_for_comparison(Applying& ap, const ServiceSpec& service, const NodeState& node,
                         bool at_depth) {
  ap.watches_changed = true;
  for (std::size_t i = 0; i < std::min<std::size_t>(3, service.nodes.size()); ++i) {
    const NodeSpec& spec = service.nodes[(node.place + i) % service.nodes.size()];
    NodeAgreement& called = ap.state.agreements.nodes[spec.name];
    ++(at_depth ? called.depth_round : called.round);
  }
}

/// Whatever they say of the checks themselves.
bool is_repeated(AgreementReport before, const AgreementReport& report) {
  before.unanswered = report.unanswered;
  before.tried_tokens = report.tried_tokens;
  return before == report;
}

void keep_result(NodeAgreement& own, const AgreementReport& report) {
  Baseline* known = baseline_for(own, *report.result);
  if (known == nullptr) {
    if (own.baselines.size() == NodeAgreement::kModelsMax)
      own.baselines.erase(own.baselines.begin());
    known = &own.baselines.emplace_back();
  } else if (distance_between(known->result, *report.result) > kToleranceMin) {
    *known = {};
  }
  known->result = *report.result;
  known->noise = std::max(known->noise, report.noise);
  known->recalled = std::max(known->recalled, report.recalled);
  known->vetted = known->vetted || own.accepted;
}

/// The rollout whose run has begun to change the node, and does not wait for its canary yet; or
/// null.
const Rollout* changed_by(const State& state, const std::string& name) {
  for (const Run& run : runs_at(state, name)) {
    bool changing = false;
    for (std::size_t i = 0; i <= run.step && i < run.steps.size(); ++i) {
      const Meaning& means = run.steps[i].means;
      changing = (changing || means.changes_version) && means.does != Does::AwaitPasses &&
                 means.does != Does::PutBack;
    }
    const auto rollout = state.rollouts.find(run.service);
    if (changing && rollout != state.rollouts.end()) return &rollout->second;
  }
  return nullptr;
}

void follow_rollout(Applying& ap, const ServiceSpec& service, const std::string& name) {
  const Rollout* rollout = changed_by(ap.state, name);
  if ((rollout != nullptr) == agreement_of(ap.state, name).changing) return;
  NodeAgreement& own = ap.state.agreements.nodes[name];
  own.changing = rollout != nullptr;
  ++own.generation;
  ap.watches_changed = true;
  if (rollout == nullptr || !rollout->spec.new_model) return;
  own.new_model_of = rollout->returning ? 0 : rollout->number;
  drop_past(ap, name, "the rollout " + rollout->spec.name + " changes the model of " + name);
  update_warnings(ap, service);
}

bool is_needed(const State& state, const ServiceSpec& service, const std::string& name) {
  Serving others = serving_of(state, service.name);
  if (serves(state, name) && others.serving > 0) --others.serving;
  return others.few() || others.serving < service.min_healthy;
}

}  // namespace

bool computes_wrongly(Outcome cause) {
  return cause == Outcome::Differs || cause == Outcome::Nonsense || cause == Outcome::WrongModel;
}

bool take_agreement(Applying& ap, const std::string& observer, const Opinion& opinion) {
  const auto said = std::ranges::find(opinion.classes, kCanary, &ClassOpinion::question);
  if (said == opinion.classes.end()) return false;
  const AgreementReport& report = said->agreement;
  if (!report.differs && !report.result) return false;
  const NodeState& node = ap.state.nodes.at(opinion.node);
  const ServiceSpec* service = ap.service(node.service);
  if (service == nullptr || !compares_results(ap.state, *service)) return false;
  NodeAgreement& own = ap.state.agreements.nodes[opinion.node];
  if (report.generation != own.generation) return false;
  if (report.differs) {
    const bool called = std::ranges::any_of(node.observers, [&](const std::string& member) {
      const ClassOpinion* held = said_by(node, member, kCanary);
      return held != nullptr && held->agreement.differs &&
             (held->calls || is_bad(held->grade) || report.at_depth);
    });
    if ((said->calls || report.at_depth) && !called) {
      call_for_comparison(ap, *service, node, report.at_depth);
    }
    return false;
  }
  // An opinion repeats its report when something else in it changes.
  const ClassOpinion* held = said_by(node, observer, kCanary);
  if (held != nullptr && !held->agreement.differs && is_repeated(held->agreement, report))
    return false;
  keep_result(own, report);
  if (ap.state.level < kGateSafeChecks) ap.state.agreements.services[service->name].tried = true;
  ap.watches_changed = true;
  return true;
}

void vet_baselines(Applying& ap, const std::string& name) {
  const ServiceSpec& service = *ap.service(name);
  ServiceResults results(ap.state, service);
  for (const NodeSpec& node : service.nodes) {
    const auto own = ap.state.agreements.nodes.find(node.name);
    if (own == ap.state.agreements.nodes.end()) continue;
    for (Baseline& baseline : own->second.baselines) {
      if (baseline.vetted) continue;
      const auto& peers = results.consensus(node.name, baseline.result);
      baseline.vetted = peers && distance_between(peers->result, baseline.result) <= kAnotherModel;
    }
  }
}

bool update_agreement(Applying& ap, const std::string& name) {
  const NodeState& node = ap.state.nodes.at(name);
  const ServiceSpec* service = ap.service(node.service);
  if (service == nullptr || !compares_results(ap.state, *service)) return false;
  follow_rollout(ap, *service, name);
  update_warning(ap, *service, name);
  const bool must_agree =
      (node.verdict == Verdict::Down && computes_wrongly(node.cause)) ||
      (agreement_of(ap.state, name).must_agree && node.canary.how != CanaryStand::How::Passes);
  count_check_death(ap, *service, name, must_agree);
  follow_check_trial(ap, *service, name);

  const NodeAgreement& before = agreement_of(ap.state, name);
  const bool needed = must_agree && is_needed(ap.state, *service, name);
  if (must_agree == before.must_agree && needed == before.needed) {
    return needed && node.verdict == Verdict::Healthy && node.admin == Admin::InService;
  }
  NodeAgreement& own = ap.state.agreements.nodes[name];
  own.must_agree = must_agree;
  ap.watches_changed = true;
  return std::exchange(own.needed, needed) != needed;
}

Answer weigh_difference(const State& state, const std::string& name, Answer canary) {
  if (canary.cause != Outcome::Differs || !agreement_of(state, name).needed) return canary;
  const NodeState& node = state.nodes.at(name);
  if (node.admin != Admin::InService) return {Verdict::Healthy, Outcome::Pass, canary.votes};
  if (node.verdict != Verdict::Down) canary.verdict = std::min(canary.verdict, Verdict::Degraded);
  return canary;
}

bool is_wrong_after_start(const State& state, Outcome cause) {
  return cause == Outcome::Differs ||
         (state.level >= kGateNoDeadEnd && cause == Outcome::WrongModel);
}

std::string advice_on_model(const State& state, const std::string& name) {
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(name).service);
  if (service == nullptr || (service->model.id.empty() && service->model.revision.empty())) {
    return "let " + name + " serve the model that users ask for";
  }
  const bool may_be_rename = state.level >= kGateQuietChanges && service->model.revision.empty() &&
                             service->model.previous.empty();
  return "let " + name + " serve the model that the spec names, or edit `model.id`" +
         (service->model.revision.empty() ? "" : " or `model.revision`") + " there" +
         (may_be_rename ? "; a rename needs `model.previous`" : "");
}

ClientAnswer accept(Applying& ap, const command::Accept& command) {
  // As for a restart, a node comes before a service of the same name.
  const auto node = ap.state.nodes.find(command.name);
  const bool one = node != ap.state.nodes.end();
  const ServiceSpec* service = ap.service(one ? node->second.service : command.name);
  if (service == nullptr)
    return refused(Code::NotFound, "no node or service named " + command.name);
  for (const NodeSpec& spec : service->nodes) {
    const NodeState& its = ap.state.nodes.at(spec.name);
    const bool wrong = is_bad(its.verdict) && its.cause == Outcome::WrongModel;
    if (ap.state.level < kGateNoDeadEnd || !wrong || (one && spec.name != command.name)) continue;
    return refused(Code::Conflict, "`fettle accept` takes new results, not another model. " +
                                       spec.name + ": " + its.reason +
                                       ". To do: " + advice_on_model(ap.state, spec.name));
  }
  if (service->observes) {
    return refused(Code::Invalid,
                   "the results of " + service->name + " are not compared in observe mode");
  }
  if (!compares_results(ap.state, *service)) {
    return refused(Code::Invalid, "the results of " + service->name +
                                      " are not compared: it has no canary, or `agreement: off`");
  }
  const std::string why = "accepted by " + who_said(command.by, command.reason);
  for (const NodeSpec& spec : service->nodes) {
    if (one && spec.name != command.name) continue;
    drop_past(ap, spec.name, "the results of " + spec.name + " were " + why);
    ap.state.agreements.nodes.at(spec.name).accepted = true;
  }
  update_warnings(ap, *service);
  ap.happened({.kind = "results.accepted",
               .service = service->name,
               .node = one ? command.name : "",
               .reason = why});
  return {.text = "what " + command.name + " computes now is accepted; later results are " +
                  "compared with it"};
}

void forget_results(Applying& ap, const Spec& next, bool new_revision) {
  State& state = ap.state;
  for (const ServiceSpec& service : state.spec.services) {
    if (!compares_results(state, service)) continue;
    if (new_revision) forget_check_deaths(ap, service);
    const ServiceSpec* after = find_service(next, service.name);
    const bool same =
        after != nullptr && compares_results(state, *after) && after->model == service.model;
    std::map<std::string, Address> addresses;
    for (std::size_t i = 0; after != nullptr && i < after->nodes.size(); ++i) {
      addresses[after->nodes[i].name] = after->nodes[i].address;
    }
    for (const NodeSpec& node : service.nodes) {
      const auto stays = addresses.find(node.name);
      if (same && stays != addresses.end() && stays->second == node.address) continue;
      drop_past(ap, node.name, "the spec of " + node.name + " has changed");
      NodeAgreement& own = state.agreements.nodes.at(node.name);
      own = {.baselines = {}, .generation = own.generation, .warning = {}};
      if (stays == addresses.end()) state.agreements.nodes.erase(node.name);
    }
    update_warnings(ap, service);
    if (!same) state.agreements.services.erase(service.name);
  }
}

std::string advice_on_difference(const std::string& name) {
  return "If the model was changed on purpose: fettle accept " + name;
}

}  // namespace fettle::core
