// Soundness: finds playbooks that are wrong as a whole though each key of them is right: their
// steps would be held back for ever, never be done, or never end. It looks once all files are read
// and have no other error.
#include <algorithm>
#include <set>

#include "base/text.h"
#include "core/model/expression.h"
#include "core/model/host_probes.h"
#include "core/model/playbook_traits.h"
#include "core/repair/waits.h"
#include "core/state/state.h"
#include "spec/sections.h"

namespace fettle::spec {
namespace {

using core::Does;
using core::PlaybookSpec;
using core::ServiceSpec;
using core::StepSpec;

/// False whatever happens: `1 == 2`, `false && node.name == 'a'`.
bool is_never_true(const std::string& condition) {
  const auto read = core::Expression::read(condition);
  const auto value = read ? read->value([](const std::string&) { return std::nullopt; })
                          : std::optional<core::Value>();
  return value == core::Value(false);
}

/// Checks one playbook, and tells what is wrong at the place of the part that is.
class Checker {
 public:
  Checker(const core::Spec& spec, const PlaybookSpec& playbook, const PlacedPlaybook& placed,
          std::vector<Diagnostic>& diagnostics)
      : spec_(spec), playbook_(playbook), placed_(placed), diagnostics_(diagnostics) {}

  void check() {
    check_trigger();
    check_reachable();
    check_bounded();
    check_returns();
    check_answers();
    check_room();
    check_rollback();
    check_verify();
  }

 private:
  void tell(Place at, const std::string& path, const std::string& what, const std::string& then) {
    if (diagnostics_.size() >= kDiagnosticsMax) return;
    diagnostics_.push_back({placed_.file, at.line, at.column, path, what, then, ""});
  }
  void tell_step(std::size_t step, const std::string& what, const std::string& then) {
    tell(placed_.steps[step].place, placed_.steps[step].path, what, then);
  }

  /// The probes that start it are probes of a service that it takes.
  void check_trigger() {
    if (playbook_.trigger.probes.empty()) return;
    std::set<std::string> known;
    for (const ServiceSpec& service : spec_.services) {
      if (!is_for_service(playbook_, service.name)) continue;
      for (const core::ProbeSpec& probe : core::with_host_probes(service)) {
        if (probe.affects != core::Affects::None) known.insert(probe.name);
      }
    }
    for (const std::string& probe : playbook_.trigger.probes) {
      if (known.empty() || known.contains(probe)) continue;
      tell(
          placed_.place, placed_.path + ".trigger.probe",
          "no service of the playbook has a probe '" + probe + "' that affects its nodes' verdicts",
          "one of " + joined({known.begin(), known.end()}));
    }
  }

  void check_reachable() {
    for (const std::string& condition : playbook_.conditions) {
      if (!is_never_true(condition)) continue;
      tell(placed_.place, placed_.path + ".conditions",
           "`" + condition + "` never holds: the playbook never runs",
           "a condition that can hold, or none");
    }
    for (std::size_t i = 0; i < playbook_.steps.size(); ++i) {
      const std::string& when = playbook_.steps[i].when;
      if (when.empty() || !is_never_true(when)) continue;
      tell_step(i, "`" + when + "` never holds: the step is never done",
                "a condition that can hold, or no such step");
    }
  }

  /// Nothing ends a repair that does not help but its `limits`.
  void check_bounded() {
    const bool by_itself =
        playbook_.mode == core::Mode::Enforce && playbook_.trigger.verdict != core::Trigger::Manual;
    const core::Trigger trigger = playbook_.trigger.verdict;
    if (trigger == core::Trigger::Log && playbook_.limits.max_attempts == 0 &&
        playbook_.throttle.once_within == core::Duration{0}) {
      return tell(placed_.place, placed_.path,
                  "a user can write a line of the log, and nothing limits how often this runs",
                  "`limits: {max_attempts: 3}`, or `throttle: {once_within: 10m}`");
    }
    if (trigger == core::Trigger::Schedule) return;
    if (!by_itself || playbook_.limits.max_attempts > 0) return;
    const auto harms = [](const StepSpec& step) { return step.declared.means.destructive; };
    const auto step = std::ranges::find_if(playbook_.steps, harms);
    if (step == playbook_.steps.end()) return;
    tell_step(static_cast<std::size_t>(step - playbook_.steps.begin()),
              step->action + " may do harm, and nothing limits how often it is tried",
              "`limits: {max_attempts: 3}` at the playbook, or another number");
  }

  /// A node that leaves traffic only to help another one must return.
  void check_returns() {
    const auto& steps = playbook_.steps;
    for (std::size_t i = 0; i < steps.size(); ++i) {
      const std::string& node = steps[i].node;
      if (node.empty() || steps[i].declared.means.does != Does::TakeOut) continue;
      const auto later = steps.begin() + static_cast<std::ptrdiff_t>(i);
      const bool returns = std::any_of(later, steps.end(), [&](const StepSpec& step) {
        return step.node == node && step.declared.means.does == Does::PutBack;
      });
      if (returns) continue;
      tell_step(i, "'" + node + "' leaves traffic here, and no later step puts it back",
                "a later step {action: traffic.restore, node: " + node + "}");
    }
  }

  /// What may still answer leaves traffic before its unit is stopped.
  void check_answers() {
    const auto leaves = [](const StepSpec& step) {
      return step.declared.means.does == Does::TakeOut;
    };
    if (can_be_planned(playbook_) && std::ranges::none_of(playbook_.steps, leaves)) return;
    std::set<std::string> out;
    for (std::size_t i = 0; i < playbook_.steps.size(); ++i) {
      const StepSpec& step = playbook_.steps[i];
      const core::Meaning& means = step.declared.means;
      if (means.does == Does::TakeOut) out.insert(step.node);
      if (means.does == Does::PutBack) out.erase(step.node);
      const bool stops = means.lowers && step.declared.what == core::Uses::Unit;
      const bool down = step.node.empty() && playbook_.trigger.verdict == core::Trigger::Down;
      if (!stops || down || out.contains(step.node) || !is_steered(step.node)) continue;
      const std::string node = step.node.empty() ? "" : ", node: " + step.node;
      tell_step(i, step.action + " would cut off responses: the node may still be in traffic",
                "a step {action: traffic.isolate" + node + "} before it");
    }
  }
  /// Fettle can take the node out of traffic; of no node: one that the playbook takes.
  bool is_steered(const std::string& node) const {
    const ServiceSpec* own = node.empty() ? nullptr : service_of(spec_, node);
    return std::ranges::any_of(spec_.services, [&](const ServiceSpec& service) {
      const bool meant = own == nullptr ? is_for_service(playbook_, service.name) : own == &service;
      return meant && !service.traffic.kind.empty();
    });
  }

  /// What the steps surely take out at once: not those with an `if`, which may exclude each other.
  void check_room() {
    std::set<std::string> out;
    for (std::size_t i = 0; i < playbook_.steps.size(); ++i) {
      const StepSpec& step = playbook_.steps[i];
      const Does does = step.declared.means.does;
      if (does == Does::PutBack) out.erase(step.node);
      if (does != Does::TakeOut || step.node.empty() || !step.when.empty()) continue;
      out.insert(step.node);
      check_room(i, out);
    }
  }
  void check_room(std::size_t step, const std::set<std::string>& out) {
    const ServiceSpec* service = service_of(spec_, playbook_.steps[step].node);
    if (service == nullptr) return;
    std::vector<std::string> away;
    for (const core::NodeSpec& node : service->nodes) {
      if (out.contains(node.name)) away.push_back(node.name);
    }
    const bool too_many = away.size() > service->max_isolated;
    const bool too_few = away.size() + service->min_healthy > service->nodes.size();
    if (!too_many && !too_few) return;
    const std::string limit = too_many
                                  ? "`max_isolated` is " + std::to_string(service->max_isolated)
                                  : "`min_healthy` is " + std::to_string(service->min_healthy) +
                                        " of " + std::to_string(service->nodes.size());
    tell_step(
        step,
        joined(away) + " would be out of traffic at once, and " + limit + " in " + service->name,
        "a traffic.restore of one before the next one leaves, or another limit");
  }

  void check_rollback() {
    const auto undoes = [](const StepSpec& step) { return !step.compensate.action.empty(); };
    const bool some = std::ranges::any_of(playbook_.steps, undoes);
    const auto asks =
        std::ranges::find(playbook_.steps, core::OnFailure::Rollback, &StepSpec::on_failure);
    const bool wanted = playbook_.on_failure.rollback || asks != playbook_.steps.end();
    if (wanted == some) return;
    if (some) {
      const auto step = std::ranges::find_if(playbook_.steps, undoes);
      return tell_step(static_cast<std::size_t>(step - playbook_.steps.begin()),
                       "`compensate` is never done: nothing here rolls back",
                       "`on_failure: {rollback: true}` at the playbook");
    }
    if (asks == playbook_.steps.end()) {
      return tell(placed_.place, placed_.path + ".on_failure", "no step says what takes it back",
                  "`compensate: {action: …}` at the steps that can be taken back");
    }
    tell_step(static_cast<std::size_t>(asks - playbook_.steps.begin()),
              "no step says what takes it back",
              "`compensate: {action: …}` at the steps that can be taken back");
  }

  void check_verify() {
    const core::VerifySpec& verify = playbook_.verify;
    if (verify.probe.empty()) return;
    for (const ServiceSpec& service : spec_.services) {
      if (!is_for_service(playbook_, service.name)) continue;
      const auto probe = std::ranges::find(service.probes, verify.probe, &core::ProbeSpec::name);
      if (probe == service.probes.end() || probe->affects == core::Affects::None) {
        const bool none = probe == service.probes.end();
        return tell(placed_.verify, placed_.path + ".verify",
                    "service '" + service.name + "' has no probe '" + verify.probe + "'" +
                        (none ? "" : " that affects its nodes' verdicts"),
                    "a probe of each service that the playbook takes, or `trigger: {services: …}`");
      }
      const core::Duration least = core::passes_take(*probe, verify.count);
      if (least <= verify.within) continue;
      return tell(placed_.verify, placed_.path + ".verify",
                  "that many passes of '" + verify.probe + "' take up to " + core::to_string(least),
                  "`within: " + core::to_string(least) + "` or more, or a smaller `count`");
    }
  }

  const core::Spec& spec_;
  const PlaybookSpec& playbook_;
  const PlacedPlaybook& placed_;
  std::vector<Diagnostic>& diagnostics_;
};

/// The step of `one` that surely starts `other`, whatever node `one` was started for; or null. It
/// stops a node for a while. That one is down then, and those beside it carry its load.
const StepSpec* sets_off(const core::Spec& spec, const PlaybookSpec& one,
                         const PlaybookSpec& other) {
  const core::TriggerSpec& trigger = other.trigger;
  const auto has = [](const std::vector<std::string>& list, const char* word) {
    return list.empty() || std::ranges::find(list, word) != list.end();
  };
  const bool at_once =
      trigger.lasts == core::Duration{0} && trigger.probes.empty() && other.conditions.empty();
  const bool by_refusal = trigger.verdict == core::Trigger::Down &&
                          has(trigger.classes, "reachability") && has(trigger.reasons, "refused");
  const bool by_load = &one == &other && trigger.verdict == core::Trigger::Degraded &&
                       trigger.classes.empty() && trigger.reasons.empty();
  if (!at_once || (!by_refusal && !by_load)) return nullptr;
  for (const StepSpec& step : one.steps) {
    const ServiceSpec* service = step.node.empty() ? nullptr : service_of(spec, step.node);
    const bool stops = step.declared.means.lowers && step.when.empty();
    if (stops && service != nullptr && is_for_service(other, service->name)) return &step;
  }
  return nullptr;
}

/// It stops one node whenever another one fails, and takes the fall of the first for a new fault.
void check_circle(const core::Spec& spec, const PlaybookSpec& playbook,
                  const PlacedPlaybook& placed, std::vector<Diagnostic>& diagnostics) {
  std::size_t taken = 0;
  for (const ServiceSpec& service : spec.services) {
    if (is_for_service(playbook, service.name)) taken += service.nodes.size();
  }
  const bool acts = playbook.mode == core::Mode::Enforce && taken > 1;
  const StepSpec* step = acts ? sets_off(spec, playbook, playbook) : nullptr;
  if (step == nullptr || diagnostics.size() >= kDiagnosticsMax) return;
  diagnostics.push_back({placed.file, placed.place.line, placed.place.column, placed.path,
                         "'" + playbook.name + "' sets itself off: " + step->action + " of " +
                             step->node + " is the next fault that starts it",
                         "`conditions: [\"node.name != '" + step->node +
                             "'\"]`, or `trigger: {services: …}` without that node",
                         ""});
}

void check_pair(const core::Spec& spec, const PlaybookSpec& one, const PlaybookSpec& other,
                const PlacedPlaybook& placed, std::vector<Diagnostic>& diagnostics) {
  const bool both = one.mode == core::Mode::Enforce && other.mode == core::Mode::Enforce;
  const StepSpec* there = both ? sets_off(spec, one, other) : nullptr;
  const StepSpec* back = there == nullptr ? nullptr : sets_off(spec, other, one);
  if (back == nullptr || diagnostics.size() >= kDiagnosticsMax) return;
  diagnostics.push_back({placed.file, placed.place.line, placed.place.column, placed.path,
                         "'" + other.name + "' and '" + one.name +
                             "' set each other off: " + back->action + " of " + back->node +
                             " starts '" + one.name + "', and its " + there->action + " of " +
                             there->node + " starts '" + other.name + "'",
                         "`trigger: {services: …}` without the other's node, or `conditions`", ""});
}

}  // namespace

const ServiceSpec* service_of(const core::Spec& spec, const std::string& node) {
  const auto service = std::ranges::find_if(spec.services, [&](const ServiceSpec& one) {
    return std::ranges::find(one.nodes, node, &core::NodeSpec::name) != one.nodes.end();
  });
  return service == spec.services.end() ? nullptr : &*service;
}

static void check_kind_of_stop(const core::PlaybookSpec& playbook, const PlacedPlaybook& placed,
                               std::vector<Diagnostic>& diagnostics) {
  Report report{placed.file, Strictness::Apply, diagnostics};
  const auto refuse = [&](const char* key, const char* why) {
    report.add(placed.place, placed.path + "." + key, why);
  };
  const auto only_stops = [](const core::StepSpec& step) {
    return stops_node(step) && !starts_node(step);
  };
  if (playbook.protective && !is_event(playbook.trigger.verdict))
    refuse("protective", "needs a trigger such as `when` or `log`, and not a verdict");
  if (playbook.protective &&
      (!can_be_planned(playbook) || std::ranges::none_of(playbook.steps, core::stops_node)))
    refuse("protective",
           "needs a cooperative playbook that stops or restarts its own node, and no other");
  if (playbook.intended_stop &&
      (!playbook.cooperative || std::ranges::none_of(playbook.steps, only_stops)))
    refuse("intended_stop", "needs a cooperative playbook with a `unit.stop` of its own node");
}

void check_playbooks(const core::Spec& spec, const std::vector<PlacedPlaybook>& placed,
                     std::vector<Diagnostic>& diagnostics) {
  const auto stops_named_node = [](const StepSpec& step) {
    return step.declared.means.lowers && !step.node.empty();
  };
  std::vector<std::size_t> stoppers;  // only these can set each other off
  for (std::size_t i = 0; i < spec.playbooks.size() && diagnostics.size() < kDiagnosticsMax; ++i) {
    Checker(spec, spec.playbooks[i], placed[i], diagnostics).check();
    check_kind_of_stop(spec.playbooks[i], placed[i], diagnostics);
    if (std::ranges::none_of(spec.playbooks[i].steps, stops_named_node)) continue;
    check_circle(spec, spec.playbooks[i], placed[i], diagnostics);
    for (const std::size_t before : stoppers) {
      check_pair(spec, spec.playbooks[before], spec.playbooks[i], placed[i], diagnostics);
    }
    stoppers.push_back(i);
  }
}

}  // namespace fettle::spec
