#include "core/repair/refusals.h"

#include "core/model/allow.h"
#include "core/model/expression.h"
#include "core/model/unit_name.h"
#include "core/repair/playbook_values.h"

namespace fettle::core {
namespace {

/// It ends the run if its host refuses it.
bool matters(const State& state, const std::string& node, const StepSpec& step) {
  if (step.on_failure == OnFailure::Continue) return false;
  return step.when.empty() || holds(step.when, look_up(state, node, nullptr));
}

/// The same for one step; it goes by what the host last told of itself.
std::string correction_of(const State& state, const NodeSpec& node, const StepSpec& step) {
  const Declared& act = step.declared;
  const std::string& uses = act.what == Uses::Unit && act.uses.empty() ? node.unit : act.uses;
  const auto host = state.members.find(step.on.empty() ? node.host : step.on);
  const bool listed = act.what == Uses::Program || act.what == Uses::Unit;
  if (!listed || uses.empty() || host == state.members.end()) return "";
  if (const auto missing = missing_entry(host->second.allow, act.allow, uses)) {
    const auto& [word, value] = *missing;
    return ", or add " + value + " to allow." + word + " on " + host->first;
  }
  const auto lack = host->second.lacks.find("program" + uses);
  return lack == host->second.lacks.end() ? "" : " (" + host->first + " " + lack->second + ")";
}

}  // namespace

std::string correction_of(const State& state, const std::string& name,
                          const PlaybookSpec& playbook) {
  if (is_builtin(playbook.origin)) return "";
  for (const StepSpec& step : playbook.steps) {
    const NodeSpec* node = spec_of(state, step.node.empty() ? name : step.node);
    if (node == nullptr || !matters(state, name, step)) continue;
    const std::string how = correction_of(state, *node, step);
    if (how.empty()) continue;
    return "correct step `" + step.id + "` of the playbook `" + playbook.name + "`" + how;
  }
  return "";
}

}  // namespace fettle::core
