#include "spec/playbook_warnings.h"

#include <algorithm>

#include "base/text.h"
#include "core/model/activity.h"
#include "core/model/expression.h"
#include "core/model/host_report.h"
#include "core/model/impossible_steps.h"
#include "core/model/playbook_traits.h"
#include "core/model/spec_keys.h"
#include "spec/satisfiable.h"
#include "spec/text.h"

namespace fettle::spec {
namespace playbook_warnings {
namespace {

using core::Expression;
using Words = std::vector<std::string>;

/// Of a probe's reading in `when`; none: any text.
Words values_of_reading(const core::Spec& spec, const std::string& name) {
  const std::string probe = name.substr(0, name.find('.'));
  if (name == probe + ".result") return core::words_of<core::Outcome>();
  for (const core::ServiceSpec& service : spec.services) {
    for (const core::ProbeSpec& one : service.probes) {
      if (core::as_identifier(one.name) == probe && one.kind != "process") return {};
    }
  }
  if (name == "process.gpu") return {"busy", "idle", "none", "unknown"};
  if (name == "process.activity") return core::words_of<core::Activity>();
  return {};
}

/// All values that a variable can have; none: they are not known.
Words values_of(const core::Spec& spec, const core::PlaybookSpec& playbook,
                const std::string& name) {
  if (Words words = values_of_reading(spec, name); !words.empty()) return words;
  if (name == "node.verdict" || name == "service.verdict" || name == "standby.verdict" ||
      name == "incident.verdict")
    return core::words_of<core::Verdict>();
  if (name == "node.admin") return core::words_of<core::Admin>();
  if (name == "node.role") return {"active", "standby"};
  if (name == "incident.class") return core::words_of<core::FaultClass>();
  if (name == "fault.remedy") return core::words_of<core::Remedy>();
  Words words;
  for (const core::ServiceSpec& service : spec.services) {
    if (name == "node.service" || name == "service.name") words.push_back(service.name);
    if (name != "node.name" && name != "run.node") continue;
    if (service.discover != core::DiscoverSpec{} && is_for_service(playbook, service.name))
      return {};
    for (const core::NodeSpec& node : service.nodes) words.push_back(node.name);
  }
  return words;
}

std::string doubt_of(const core::Spec& spec, const core::PlaybookSpec& playbook,
                     const std::string& name, const std::string& text) {
  const std::string never = "`" + name + "` is never '" + shown(text) + "'";
  if ((name == "node.reason" || name == "incident.reason") && !text.empty() && !text.contains(' '))
    return never + ", for it is a sentence: use contains(), or `reason` at the trigger";
  const Words words = values_of(spec, playbook, name);
  if (words.empty() || std::ranges::count(words, text) > 0) return "";
  return never + ", only " + few(words) +
         (name.ends_with(".result") ? ". For any failure, write `!= 'pass'`" : "");
}

/// Empty: each text that the condition compares with can occur.
std::string doubt_of(const core::Spec& spec, const core::PlaybookSpec& playbook,
                     const std::string& condition) {
  using enum Expression::Op;
  std::string doubt;
  const auto read = Expression::read(condition);
  if (!read) return doubt;
  read->each([&](const Expression::Node& node) {
    const auto named = std::ranges::find(node.of, Name, &Expression::Node::op);
    if ((node.op != Equal && node.op != NotEqual && node.op != In) || named == node.of.end())
      return;
    for (const Expression::Node& other : node.of) {
      const auto* text = std::get_if<std::string>(&other.constant);
      if (text != nullptr && doubt.empty()) doubt = doubt_of(spec, playbook, named->name, *text);
    }
  });
  return doubt;
}

/// The trigger's own verdict makes the condition false.
bool contradicts_trigger(const core::PlaybookSpec& playbook, const std::string& condition) {
  const core::Values known{{"node.verdict", std::string(to_string(playbook.trigger.verdict))}};
  const auto read = Expression::read(condition);
  return playbook.trigger.verdict < core::Trigger::Manual && read &&
         read->value(core::lookup_in(known)) == core::Value(false);
}

Domain domain_in(const core::Spec& spec, const core::PlaybookSpec& playbook,
                 const std::string& name) {
  const bool counts_nodes =
      name == "service.healthy" || name == "service.down" || name == "service.total";
  Domain domain = domain_of(counts_nodes || name == "incident.restarts" ? core::Measure::Count
                                                                        : core::Measure::Unknown);
  domain.words = values_of(spec, playbook, name);
  return domain;
}

/// Empty: the conditions can hold at once, or slips_in_units() has warned of one of them.
std::string doubt_of_all(const core::Spec& spec, const core::PlaybookSpec& playbook,
                         const Words& conditions) {
  std::vector<Expression> all;
  for (const std::string& condition : conditions) {
    if (std::string doubt = doubt_of(spec, playbook, condition); !doubt.empty()) return doubt;
    const auto read = Expression::read(condition);
    if (!read || !can_hold({*read}, [](const std::string& /*name*/) { return Domain{}; }))
      return "";
    all.push_back(*read);
  }
  if (can_hold(all, std::bind_front(domain_in, std::cref(spec), std::cref(playbook)))) return "";
  return "`" + shown(joined(conditions, " && ")) + "` can never hold";
}

std::string trap_of(const core::PlaybookSpec& playbook, const core::ServiceSpec& service) {
  using enum core::Trigger;
  const core::Trigger trigger = playbook.trigger.verdict;
  const bool stops = std::ranges::any_of(playbook.steps, core::stops_node);
  const bool starts = std::ranges::any_of(playbook.steps, core::starts_node);
  if (service.nodes.size() == 1 && trigger == Healthy) return "never runs for an only node";
  if (service.nodes.size() == 1 && trigger == Degraded && stops)
    return "cannot restart an only node that still responds";
  if (service.builtin != core::BuiltIn::Restart ||
      std::ranges::all_of(service.nodes, &std::string::empty, &core::NodeSpec::unit))
    return "";
  if (stops && !starts) return "stops a node that Fettle then starts again";
  if (trigger != Down || starts || playbook.mode == core::Mode::Observe) return "";
  return is_passive(playbook) ? "repairs nothing, and yet turns the built-in restart off"
                              : "keeps the built-in restart away even if it fails";
}

void warn_of(const core::Spec& spec, const core::PlaybookSpec& playbook,
             const PlacedPlaybook& placed, Report& report) {
  for (const std::string& condition : playbook.conditions) {
    std::string doubt = doubt_of_all(spec, playbook, {condition});
    if (doubt.empty() && contradicts_trigger(playbook, condition))
      doubt = "`" + condition + "` cannot hold with this trigger";
    report.warn(placed.place, placed.path + ".conditions", doubt);
  }
  const auto is_sound = [&](const std::string& one) {
    return doubt_of_all(spec, playbook, {one}).empty();
  };
  if (std::ranges::all_of(playbook.conditions, is_sound))
    report.warn(placed.place, placed.path + ".conditions",
                doubt_of_all(spec, playbook, playbook.conditions));
  report.warn(placed.when.place, placed.path + ".trigger.when",
              doubt_of_all(spec, playbook, {playbook.trigger.when}));
  for (std::size_t i = 0; i < playbook.steps.size(); ++i) {
    const auto& [place, path] = placed.steps[i];
    report.warn(place, path + ".if", doubt_of_all(spec, playbook, {playbook.steps[i].when}));
  }
  for (const core::ServiceSpec& service : spec.services) {
    const std::string trap = placed.chose_cooperation || !is_for_service(playbook, service.name)
                                 ? ""
                                 : trap_of(playbook, service);
    if (!trap.empty())
      return report.warn(placed.place, placed.path,
                         "with `version: 1`, this playbook " + trap +
                             ": write `version: 2`, or `cooperative: false` to keep that");
  }
}

}  // namespace
}  // namespace playbook_warnings

void warn_of_playbooks(const core::Spec& spec, const std::vector<PlacedPlaybook>& placed,
                       std::vector<Diagnostic>& warnings) {
  for (std::size_t i = 0; i < spec.playbooks.size(); ++i) {
    Report report{placed[i].file, Strictness::Apply, warnings, &warnings};
    playbook_warnings::warn_of(spec, spec.playbooks[i], placed[i], report);
  }
  for (const core::ImpossibleStep& one : core::impossible_steps(spec)) {
    if (warnings.size() >= kDiagnosticsMax) return;
    const auto& [place, path] = placed[one.playbook].steps[one.step];
    warnings.push_back({.file = placed[one.playbook].file,
                        .line = place.line,
                        .column = place.column,
                        .path = path,
                        .message = one.why,
                        .kind = Diagnostic::Kind::ImpossibleStep});
  }
}

}  // namespace fettle::spec
