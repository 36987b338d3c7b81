#include "core/paging/released/to_do.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/host_reports.h"
#include "core/health/panic.h"
#include "core/health/standing.h"
#include "core/paging/page_needs.h"
#include "core/repair/limits.h"
#include "core/repair/menders.h"
#include "core/repair/refusals.h"
#include "core/repair/standby.h"
#include "core/repair/weigh.h"

namespace fettle::core::released {
namespace {

/// The command that lets the run go on.
std::string word_for(const Run& run) {
  const std::string number = std::to_string(run.id.value);
  const std::string name = "the playbook `" + run.playbook + "`";
  if (run.awaits == Awaits::Approval) {
    return " To do: let " + name + " begin at " + run.node + ": fettle approve " + number + ".";
  }
  return " To do: let " + name + " go on, which waits for you (" + run.reason +
         "): fettle resume " + number + ".";
}

/// Of nodes that are down: `restart chat-a, which hangs`.
std::string remedy(const State& state, const std::vector<std::string>& down) {
  const auto all = [&](auto holds) {
    return std::ranges::all_of(
        down, [&](const std::string& name) { return holds(state.nodes.at(name)); });
  };
  const bool one = down.size() == 1;
  const std::string them = one ? down.front() : "them";
  if (all([&](const NodeState& node) {
        return node.incident && crash_loop(state.incidents.at(*node.incident));
      })) {
    return "look at the log of " + them + ": a start alone does not help";
  }
  if (all([](const NodeState& node) { return node.cause == Outcome::WrongModel; })) {
    return "let " + them + " serve the model that the spec names";
  }
  if (all([](const NodeState& node) { return node.cause == Outcome::Differs; })) {
    return "check the weights and the GPUs of " + them + "; if the model was changed on purpose, " +
           "run `fettle accept " + (one ? them : state.nodes.at(down.front()).service) + "`";
  }
  if (all([](const NodeState& node) {
        return standing_of(node) == Standing::Silent || has_idle_processes(node);
      })) {
    return "restart " + them + (one ? ", which hangs" : ": they hang");
  }
  return "start " + them + " again";
}

/// What follows once they answer.
std::string sequel(const State& state, const std::vector<std::string>& down) {
  const bool one = down.size() == 1;
  const std::string& service = state.nodes.at(down.front()).service;
  const ServiceSpec* spec = find_service(state.spec, service);
  const bool steered = spec != nullptr && !spec->traffic.kind.empty();
  if (!steered || freeze_hold(state, service)) return ".";
  const bool stand_by = std::ranges::all_of(down, [&](const std::string& name) {
    return state.nodes.at(name).role == NodeRole::Standby;
  });
  if (stand_by) return one ? "; then it stands by." : "; then they stand by.";
  return std::string("; Fettle gives ") + (one ? "it" : "them") + " traffic as soon as " +
         (one ? "it answers." : "they answer.");
}

/// Standbys serve in the place of all of them.
bool are_replaced(const State& state, const std::vector<std::string>& down) {
  return std::ranges::all_of(down, [&](const std::string& name) {
    const NodeSpec* spec = spec_of(state, name);
    const bool swapped = spec != nullptr && spec->role == NodeRole::Active &&
                         state.nodes.at(name).role == NodeRole::Standby;
    return swapped || stands_in_for(state, name).has_value();
  });
}

/// What must be corrected before the node's playbook can help it; empty: nothing.
std::string correction(const State& state, const Incident& incident) {
  if (const auto next = next_repair(state, incident.node)) {
    return correction_of(state, incident.node, next->playbook);
  }
  const Run* run = repaired_in_vain(state, incident);
  if (run == nullptr) return "";
  const auto& all = state.spec.playbooks;
  const auto playbook = std::ranges::find(all, run->playbook, &PlaybookSpec::name);
  return playbook == all.end() ? "" : correction_of(state, incident.node, *playbook);
}

}  // namespace

std::string what_to_do(const State& state, const std::vector<std::string>& nodes) {
  std::vector<std::string> down;    // and nobody mends them
  std::vector<std::string> mended;  // how the others are
  std::string asked;
  std::string held;   // the first panic that holds a repair back
  std::string wrong;  // the first one: the same playbook fails for others in the same way
  for (const std::string& name : nodes) {
    const NodeState& node = state.nodes.at(name);
    if (!node.incident) continue;
    const Incident& incident = state.incidents.at(*node.incident);
    const Run* run = asking_run(state, incident);
    std::string work = run == nullptr && is_bad(node.verdict) ? mended_by(state, incident) : "";
    if (run != nullptr) {
      asked += word_for(*run);
    } else if (!work.empty() && state.level >= kGateFreeWording &&
               waits_for_calm(state, incident)) {
      if (held.empty()) held = state.panics.at(incident.service).reason;
    } else if (!work.empty()) {
      mended.push_back(std::move(work));
    } else if (is_bad(node.verdict)) {
      // The sentences on its fault name the remedy.
      if (node.verdict == Verdict::Down && !needs_more_than_restart(node)) down.push_back(name);
      if (wrong.empty()) wrong = correction(state, incident);
    }
  }
  std::string text;
  if (!down.empty()) {
    const bool replaced = are_replaced(state, down);
    text = replaced ? " There is no hurry: a standby has taken over." : "";
    text += " To do: " + remedy(state, down) + sequel(state, down);
  }
  if (!wrong.empty()) text += " To do: " + wrong + ".";
  text += asked;
  if (!held.empty()) {
    text += " Fettle holds back its repairs until no further node has failed for " +
            to_string(kPanicCalm) + ", because " + held + ".";
  }
  if (mended.empty()) return text;
  return text + (text.empty() ? " Nothing to do now: " : " Meanwhile ") + few(mended) +
         ". You are paged again if that fails.";
}

}  // namespace fettle::core::released
