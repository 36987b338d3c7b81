#include "core/repair/matching.h"

#include <algorithm>

#include "core/health/host_reports.h"
#include "core/health/votes.h"
#include "core/model/expression.h"
#include "core/repair/playbook_values.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// `list` has the word, or takes any.
bool lists(const std::vector<std::string>& list, std::string_view word) {
  return list.empty() || std::ranges::find(list, word) != list.end();
}

/// Most of those who find the node's fault found it with one of these probes, if any are named.
bool found_by(const std::vector<std::string>& probes, const NodeState& node,
              const Question& question) {
  if (probes.empty()) return true;
  std::size_t bad = 0;
  std::size_t alike = 0;
  for (const std::string& member : voters_on(node, question)) {
    const ClassOpinion* said = said_by(node, member, question);
    if (said == nullptr || !is_bad(said->grade)) continue;
    ++bad;
    if (lists(probes, said->probe)) ++alike;
  }
  return alike * 2 > bad;
}

bool fits(const TriggerSpec& trigger, const NodeState& node, const Question& question,
          Outcome cause) {
  return lists(trigger.classes, to_string(question.fault_class)) &&
         lists(trigger.reasons, to_string(cause)) && found_by(trigger.probes, node, question);
}

/// The host reports an exit or a hang before the observers see what follows from it. A trigger that
/// names what they see still takes the node.
bool fits_effect(const TriggerSpec& trigger, const NodeState& node) {
  if (node.cause_of != kProcess || node.fault.remedy != Remedy::Restart) return false;
  if (node.cause == Outcome::Exited && trigger.probes.empty() &&
      fits(trigger, node, {FaultClass::Reachability, From::Each}, Outcome::Refused)) {
    return true;
  }
  if (node.cause == Outcome::NoProgress && trigger.probes.empty() &&
      (fits(trigger, node, kCanary, Outcome::Timeout) ||
       fits(trigger, node, kProgress, Outcome::NoProgress))) {
    return true;
  }
  return std::ranges::any_of(node.answers, [&](const auto& answer) {
    return answer.second.verdict == Verdict::Down &&
           fits(trigger, node, answer.first, answer.second.cause);
  });
}

/// It restarts its node, and was not written for faults of the hardware.
bool restarts_blindly(const PlaybookSpec& playbook) {
  const TriggerSpec& trigger = playbook.trigger;
  const auto names = [](const std::vector<std::string>& list, std::string_view word) {
    return !list.empty() && lists(list, word);
  };
  const bool meant = names(trigger.classes, to_string(FaultClass::Hardware)) ||
                     names(trigger.reasons, to_string(Outcome::GpuLost)) ||
                     names(trigger.reasons, to_string(Outcome::GpuFault));
  return !meant && std::ranges::any_of(playbook.steps, [](const StepSpec& step) {
    return step.declared.means.does == Does::Restart;
  });
}

}  // namespace

bool takes(const PlaybookSpec& playbook, const NodeState& node) {
  const TriggerSpec& trigger = playbook.trigger;
  if (needs_more_than_restart(node) && restarts_blindly(playbook)) return false;
  return to_string(trigger.verdict) == to_string(node.verdict) &&
         lists(trigger.services, node.service) &&
         (fits(trigger, node, node.cause_of, node.cause) || fits_effect(trigger, node));
}

bool isolates(const PlaybookSpec& playbook) {
  return std::ranges::any_of(playbook.steps, [](const StepSpec& step) {
    return step.declared.means.does == Does::TakeOut && step.node.empty();
  });
}

Time stands_at(const PlaybookSpec& playbook, const NodeState& node) {
  return node.verdict_at + playbook.trigger.lasts;
}

const std::string* unmet(const State& state, const std::string& name,
                         const PlaybookSpec& playbook) {
  const auto lacks = [&](const std::string& condition) {
    return !holds(condition, look_up(state, name, nullptr));
  };
  const auto found = std::ranges::find_if(playbook.conditions, lacks);
  return found == playbook.conditions.end() ? nullptr : &*found;
}

std::vector<const PlaybookSpec*> matching(const State& state, const std::string& name, bool acts) {
  const NodeState& node = state.nodes.at(name);
  std::vector<const PlaybookSpec*> found;
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    if ((playbook.mode != Mode::Observe) != acts || !takes(playbook, node)) continue;
    if (stands_at(playbook, node) > state.now) continue;
    if (unmet(state, name, playbook) == nullptr) found.push_back(&playbook);
  }
  std::ranges::stable_sort(found, [](const PlaybookSpec* a, const PlaybookSpec* b) {
    const bool ranked = a->priority != b->priority;
    if (ranked) return a->priority > b->priority;
    if (a->file != b->file) return a->file < b->file;
    return a->position < b->position;
  });
  return found;
}

PlaybookSpec as_trusted(const State& state, const PlaybookSpec& playbook, const std::string& node) {
  PlaybookSpec trusted = playbook;
  const auto doubt = state.doubts.find(playbook.name);
  if (doubt == state.doubts.end()) return trusted;
  const Drill* drill = open_drill(state);  // in which it can show that it is mended
  const bool proves =
      drill != nullptr && drill->node == node && drill->spec.name == doubt->second.drill;
  const bool asks = doubt->second.asks && !proves;
  if (asks && playbook.mode == Mode::Enforce) trusted.mode = Mode::Approve;
  return trusted;
}

}  // namespace fettle::core
