#include "core/repair/trigger_ladder.h"

#include <algorithm>

#include "core/health/troubles.h"
#include "core/model/playbook_traits.h"
#include "core/repair/firings.h"
#include "core/repair/rungs.h"
#include "core/repair/trace.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace ladder {
namespace {

bool acts(const PlaybookSpec& playbook) {
  return playbook.mode != Mode::Observe && !is_passive(playbook);
}

/// The playbook has fired for the same line, and has run for it or still may.
bool takes_line(const State& state, const std::string& name, const PlaybookSpec& playbook,
                const Firing& firing) {
  const NodeState& node = state.nodes.at(name);
  if (playbook.trigger.verdict != Trigger::Log || !acts(playbook) ||
      !node.triggers.contains(playbook.name))
    return false;
  constexpr std::int64_t kSameLineWithinMs = 1000;
  const auto own = newest_firing(state, name, playbook);
  if (!own || own->values != firing.values ||
      own->at.ms / kSameLineWithinMs + 1 < firing.at.ms / kSameLineWithinMs)
    return false;
  return node.triggers.at(playbook.name).handled == own->at ||
         !own_limits_hold(state, name, playbook);
}

Concern warning_about(const std::string& name, const std::string& playbook) {
  return {.trouble = Trouble::GivenUp, .node = name, .thing = playbook};
}

}  // namespace
}  // namespace ladder

bool is_outranked(const State& state, const std::string& name, const PlaybookSpec& playbook,
                  const Firing& firing) {
  if (state.level < kGateStopTable || !ladder::acts(playbook) || playbook.protective) return false;
  return std::ranges::any_of(state.spec.playbooks, [&](const PlaybookSpec& other) {
    return other.priority > playbook.priority && ladder::takes_line(state, name, other, firing);
  });
}

void update_given_up(Applying& ap, const std::string& name, const PlaybookSpec& playbook,
                     const std::optional<Firing>& pending) {
  const State& state = ap.state;
  const Trigger kind = playbook.trigger.verdict;
  if (state.level < kGateStopTable || (kind != Trigger::Log && kind != Trigger::When)) return;
  NodeState& node = ap.state.nodes.at(name);
  TriggerState& known = node.triggers.at(playbook.name);
  const Concern about = ladder::warning_about(name, playbook.name);
  const Time until = used_up_until(state, playbook, name);
  const auto follows = [&](const PlaybookSpec& other) {
    return other.priority < playbook.priority && ladder::takes_line(state, name, other, *pending);
  };
  if (pending && until > state.now && ladder::acts(playbook) && !state.open.contains(known.run) &&
      std::ranges::none_of(state.spec.playbooks, follows)) {
    known.life = node.start.life;
    open_trouble(ap, about,
                 "The playbook " + playbook.name + " has used up its " +
                     std::to_string(playbook.limits.max_attempts) + " attempts at " + name +
                     ", and still " + pending->reason + ". It does not run again before " +
                     to_string(wall_time_of(state, until)) +
                     ". To do: remove the cause, then `fettle run " + playbook.name + " --node " +
                     name + "`");
    return;
  }
  // A line such as "no usable GPU" is written once, and stays true for as long as its process
  // lives.
  const bool is_of_this_process = kind == Trigger::Log && known.life != 0 &&
                                  known.life == node.start.life &&
                                  std::ranges::any_of(playbook.steps, stops_node);
  if (!pending && !is_of_this_process)
    close_trouble(ap, about,
                  "the trigger of " + playbook.name + " no longer waits for a run at " + name);
}

bool has_given_up(const State& state, const std::string& name, const std::string& playbook) {
  return state.troubles.contains(ladder::warning_about(name, playbook));
}

void forget_given_up(Applying& ap, const std::string& name, const std::string& playbook) {
  close_trouble(ap, ladder::warning_about(name, playbook),
                "the playbook " + playbook + " no longer applies to " + name);
}

}  // namespace fettle::core
