#include "core/repair/limits.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/text.h"
#include "core/health/hangs.h"
#include "core/health/panic.h"
#include "core/health/standing.h"
#include "core/health/verdicts.h"
#include "core/repair/census.h"
#include "core/repair/drain.h"
#include "core/repair/maintenance.h"
#include "core/repair/parts.h"
#include "core/state/in_place.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

/// What the run's step stops for a while: the parts of its node, or the unit that it names.
std::vector<PartSpec> stopped_by(const State& state, const Run& run) {
  const StepSpec& step = playbook_of(state, run).steps[run.step];
  const Declared& declared = step.declared;
  const NodeSpec* node = spec_of(state, run.steps[run.step].node);
  if (declared.what != Uses::Unit || !declared.means.lowers || node == nullptr) return {};
  if (declared.uses.empty() && step.on.empty()) return parts_of(*node);
  return {PartSpec{.host = step.on.empty() ? node->host : step.on,
                   .unit = declared.uses.empty() ? node->unit : declared.uses,
                   .gpus = {}}};
}

/// The host on which the run's step stops everything; empty: there is none.
std::string host_stopped_by(const State& state, const Run& run) {
  const StepProgress& step = run.steps[run.step];
  if (!step.means.whole_host) return "";
  const NodeSpec* own = spec_of(state, step.node);
  const std::string& on = playbook_of(state, run).steps[run.step].on;
  return !on.empty() ? on : own == nullptr ? "" : own->host;
}

/// The nodes that the present steps of these runs touch.
Taken taken_by(const State& state, const std::vector<const Run*>& runs) {
  Taken taken;
  const auto add = [&](const std::string& node, const Run& run) {
    taken.nodes.emplace_back(node);
    taken.only_their_own = taken.only_their_own && node == run.node;
  };
  using Runs = std::multimap<std::string, const Run*>;
  Runs by_host;
  std::map<std::string, Runs> by_unit;  // by host, unit
  for (const Run* run : runs) {
    add(run->steps[run->step].node, *run);
    if (run->steps[run->step].means.does == Does::TakeOut) continue;
    if (auto host = host_stopped_by(state, *run); !host.empty()) by_host.emplace(host, run);
    for (const PartSpec& part : stopped_by(state, *run)) {
      if (!part.unit.empty()) by_unit[part.host].emplace(part.unit, run);
    }
  }
  if (by_host.empty() && by_unit.empty()) return taken;
  const auto add_all = [&](const NodeSpec& node, const Runs& known, const std::string& key) {
    for (auto [at, end] = known.equal_range(key); at != end; ++at) add(node.name, *at->second);
  };
  const auto look_at = [&](const NodeSpec& node, const std::string& host, const std::string& unit) {
    add_all(node, by_host, host);
    if (const auto at = by_unit.find(host); at != by_unit.end()) add_all(node, at->second, unit);
  };
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (node.parts.empty()) {
        look_at(node, node.host, node.unit);
        continue;
      }
      add_all(node, by_host, node.host);
      for (const PartSpec& part : node.parts) look_at(node, part.host, part.unit);
    }
  }
  return taken;
}

bool isolating(const State& state, const std::string& node) {
  const Taken taken = taken_by_runs(state);
  return std::ranges::find(taken.nodes, node) != taken.nodes.end();
}

/// A run takes the node out of traffic: its limits were asked already. One that restarts it where
/// it is does not.
bool leaves(const State& state, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    return takes_capacity(run) && step->means.does == Does::TakeOut && step->node == node;
  });
}

/// A planned stop takes no share of `max_isolated`, unless that lets no node out at all.
bool has_room_out(const ServiceSpec& service, const NodeState& node, const Census::Others& others) {
  return (is_planned_stop(node) ? 0 : others.out) < service.max_isolated;
}

Hold too_many_out(const ServiceSpec& service, const Census::Others& others) {
  const std::string most = std::to_string(service.max_isolated);
  return {Rule::MaxIsolated,
          others.out == 0
              ? "at most " + most + " node may be out of traffic"
              : others.who + " is out of traffic already, and at most " + most + " may be"};
}

Hold never_answered(const std::string& name) {
  return {Rule::NeverAnswered, name +
                                   " has never been healthy with this address and these probes, "
                                   "and no request has failed there: the spec may be wrong"};
}

/// It answers, and not as the spec wants it. That may be the spec's mistake until it was well once.
bool is_mistrusted(const State& state, const std::string& name, const NodeState& node) {
  if (node.proven || standing_of(node) != Standing::Faulty || node.convicted != Conviction::None)
    return false;
  const auto users = node.answers.find(kUsers);
  const bool users_see_it = users != node.answers.end() && is_bad(users->second.verdict);
  return !users_see_it && !witness_of(state, name).against(Standing::Faulty);
}

/// It is down and still responds, but with nothing that users can take.
bool serves_no_user(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateNoDeadEnd || node.verdict != Verdict::Down) return false;
  const bool fails = node.cause == Outcome::BadStatus || node.cause == Outcome::BadBody;
  return node.cause == Outcome::Nonsense || (fails && !witness_of(state, name).answers);
}

/// It is down, no request is answered there, and its hang or its end is proven. That needs no
/// failed request, which a load balancer that avoids the node would never bring.
bool is_no_capacity(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateWhatIsLeft || node.verdict != Verdict::Down || !node.proven) return false;
  if (witness_of(state, name).answers) return false;
  return node.cause == Outcome::Exited || is_hung(state, service, name);
}

/// Users' requests show what the probes have found. Of a stall that takes a conviction.
bool is_avoided(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateWhatIsLeft || !is_unfit(node)) return false;
  const Witness witness = witness_of(state, name);
  if (witness.answers) return false;
  return is_stalled(node) ? node.convicted == Conviction::Stalled : witness.avoids || witness.fails;
}

/// Of a node that may still answer: its answers are capacity.
void guard_capacity(const State& state, const ServiceSpec& service, const std::string& name,
                    const Census::Others& others, std::vector<Hold>& holds) {
  if (is_mistrusted(state, name, state.nodes.at(name)))
    holds.push_back(never_answered(name));
  if (others.able == 0) {
    holds.push_back({Rule::LastNode, name + " is the last node in service that may answer"});
    return;
  }
  // A standby leaves because others serve, however many of them were sick.
  const bool spare = state.nodes.at(name).role == NodeRole::Standby;
  auto panic = panic_hold(state, service.name);
  if (panic && !spare) holds.push_back(*panic);
  const auto away = directors_away_since(state, service);
  if (away && state.now >= *away + kDirectorsAway) {
    holds.push_back({Rule::NoDirector, "no load balancer of " + service.name +
                                           " can be asked, so nobody knows who gets traffic"});
  }
  const bool fails_all = serves_no_user(state, name) && is_avoided(state, name);
  if (!fails_all && !has_room_out(service, state.nodes.at(name), others)) {
    holds.push_back(too_many_out(service, others));
  }
  if (state.nodes.at(name).verdict == Verdict::Healthy && others.healthy < service.min_healthy) {
    holds.push_back({Rule::MinHealthy, "only " + std::to_string(others.healthy) +
                                           " healthy nodes would stay in service, and at least " +
                                           std::to_string(service.min_healthy) + " must"});
  }
}

/// The newest isolation of another node of the service whose health checks had timed out; now, if
/// one is under way.
Time last_silent_out(const State& state, const ServiceSpec& service, const std::string& name,
                     const Census& census) {
  Time newest;
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    if (spec.name == name || node.cause != Outcome::Timeout) continue;
    const bool under_way = census.is_leaving(node.place);
    newest = std::max(newest, under_way ? state.now : node.isolated_time);
  }
  return newest;
}

/// Most nodes of the service do not answer their newest look in time, and some have no verdict yet:
/// they may all be busy.
bool most_are_late(const State& state, const ServiceSpec& service) {
  std::size_t late = 0;
  bool undecided = false;
  std::size_t active = 0;
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    if (!is_active(spec, node)) continue;
    ++active;
    const bool waits = std::ranges::any_of(node.opinions, [](const auto& held) {
      return std::ranges::any_of(held.second.classes, &ClassOpinion::late);
    });
    if (!waits && standing_of(node) != Standing::Silent) continue;
    ++late;
    undecided = undecided || standing_of(node) != Standing::Silent;
  }
  return undecided && late * 2 > active;
}

/// Of a node that serves nobody: it leaves within the limits at once, beyond them with proof.
void guard_mistakes(const State& state, const ServiceSpec& service, const std::string& name,
                    const Census& census, std::vector<Hold>& holds) {
  const Census::Others others = census.without(name);
  const NodeState& node = state.nodes.at(name);
  const Standing standing = is_stalled(node) ? Standing::Silent : standing_of(node);
  // An engine that has lost its GPU may leave its requests waiting.
  const bool seen =
      witness_of(state, name).against(node.cause == Outcome::GpuLost ? Standing::Silent : standing);
  const bool proof = seen || (node.proven && is_avoided(state, name));
  const bool silent = standing == Standing::Silent;
  if (!node.proven && !proof) {
    holds.push_back(never_answered(name));
  }
  if (others.in_service == 0 && !has_backup(state, service)) {
    holds.push_back({Rule::LastNode, name + " is the last node in service"});
    return;
  }
  const bool may_be_busy =
      silent && (state.level < kGateAssessment || !is_hung(state, service, name));
  if (may_be_busy && node.verdict_at + kVerdictsWithin > state.now &&
      most_are_late(state, service)) {
    holds.push_back(
        {Rule::MostAreLate,
         "most nodes of " + service.name + " are late: the verdicts on the others come first",
         node.verdict_at + kVerdictsWithin});
  }
  if (has_room_out(service, node, others) || is_no_capacity(state, service, name)) return;
  if (!proof) {
    Hold hold = too_many_out(service, others);
    hold.reason += "; " + name + " follows as soon as a request fails there";
    holds.push_back(std::move(hold));
  } else if (silent && others.able < others.in_service) {
    holds.push_back({Rule::MaxIsolated, "not every other node in service answers"});
  } else if (silent) {
    const Time next = last_silent_out(state, service, name, census) + kSilentEvery;
    if (next <= state.now) return;
    holds.push_back({Rule::OneSilentNode, "another silent node has just left traffic", next});
  }
}

std::vector<Hold> why_not(const State& state, const std::string& name, const TakeCensus& taken,
                          bool decided_counts, const std::set<std::string>& together = {}) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (service == nullptr) return {{Rule::NoService, "its service is not in the spec"}};
  const bool surely_out = node.admin != Admin::InService;  // one in doubt may still be in service
  if (surely_out || (decided_counts && leaves(state, name))) return {};
  std::vector<Hold> holds;
  std::optional<Census> own;
  const Census& census = taken ? taken(*service) : own.emplace(state, *service, together);
  const bool left_waiting =
      is_stalled(node) &&
      (witness_of(state, name).against(Standing::Silent) || is_avoided(state, name));
  if (serves_nobody(standing_of(node)) || left_waiting || is_no_capacity(state, *service, name)) {
    guard_mistakes(state, *service, name, census, holds);
  } else {
    guard_capacity(state, *service, name, census.without(name), holds);
  }
  return holds;
}

/// A check on its host, such as a script probe, fails at a node that no peer will ever relieve.
bool is_condemned_alone(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return state.level >= kGateTriggers && node.verdict == Verdict::Down &&
         node.cause == Outcome::BadBody && node.cause_of.from == From::Host &&
         is_only_node(state, name);
}

/// Then even the last node is repaired where it is.
bool has_nothing_to_lose(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  return serves_nobody(standing_of(node)) || serves_no_user(state, name) ||
         is_condemned_alone(state, name) ||
         (service != nullptr && is_no_capacity(state, *service, name));
}

}  // namespace

bool is_out(const State& state, const std::string& node) {
  return state.nodes.contains(node) && is_out(state.nodes.row(node), isolating(state, node));
}

std::set<std::string> touched_by(const State& state, const Run& run) {
  std::set<std::string> names;
  const Taken taken = taken_by(state, {&run});
  for (const std::string_view name : taken.nodes) names.emplace(name);
  return names;
}

Taken taken_by_runs(const State& state) {
  std::vector<const Run*> runs;
  std::vector<std::string_view> own;
  for (const RunRow& row : state.runs.rows()) {
    if (!row.takes_capacity) continue;
    row.takes_out.empty() ? runs.push_back(&row.value()) : own.push_back(row.takes_out);
  }
  Taken taken = taken_by(state, runs);
  taken.nodes.insert(taken.nodes.end(), own.begin(), own.end());
  return taken;
}

std::vector<Hold> why_not_isolate(const State& state, const std::string& name,
                                  const TakeCensus& census) {
  return why_not(state, name, census, true);
}

std::vector<Hold> why_not_order_isolation(const State& state, const std::string& name,
                                          const TakeCensus& census) {
  return why_not(state, name, census, false);
}

std::vector<Hold> why_not_lower(const State& state, const Run& run) {
  std::vector<Hold> holds;
  const std::set<std::string> touched = touched_by(state, run);
  for (const std::string& name : touched) {
    if (!state.nodes.contains(name)) continue;
    const bool lost = has_nothing_to_lose(state, name);
    for (Hold& hold : why_not(state, name, nullptr, run.steps[run.step].attempt == 0, touched)) {
      if (!lost || hold.rule != Rule::LastNode) holds.push_back(std::move(hold));
    }
  }
  return holds;
}

std::vector<Hold> why_not_restart(const State& state, const std::string& name) {
  std::vector<Hold> holds = why_not(state, name, nullptr, true);
  if (has_nothing_to_lose(state, name)) {
    std::erase_if(holds, [](const Hold& hold) { return hold.rule == Rule::LastNode; });
  }
  return holds;
}

namespace {

/// What a stop of the node would cut off now.
std::optional<Hold> answers_hold(const State& state, const std::string& name) {
  const auto found = state.nodes.find(name);
  if (found == state.nodes.end()) return std::nullopt;
  if (found->second.verdict == Verdict::Down) return drain_hold(state, name);
  const ServiceSpec* service = find_service(state.spec, found->second.service);
  if (service == nullptr) return std::nullopt;
  if (service->traffic.kind.empty()) {
    return Hold{Rule::LastAnswers,
                name + " would be stopped too, and Fettle does not steer its traffic"};
  }
  if (found->second.admin == Admin::InService) {
    return Hold{Rule::LastAnswers, name + " is in traffic: its responses would be cut off"};
  }
  if (work_can_begin(state, name)) return std::nullopt;
  return Hold{Rule::LastAnswers, "the last responses of " + name + " have not ended yet"};
}

/// The run has waited for the node's last answers, and goes on without them as it was told to.
bool gave_up_waiting(const Run& run, const std::string& node) {
  return std::ranges::any_of(run.steps, [&](const StepProgress& step) {
    return step.means.does == Does::AwaitIdle && step.node == node &&
           step.state == StepState::Failed;
  });
}

}  // namespace

std::optional<Hold> why_not_stop(const State& state, const Run& run) {
  if (stopped_by(state, run).empty()) return std::nullopt;
  const std::string& own = run.steps[run.step].node;
  const ServiceSpec* service = find_service(state.spec, state.nodes.at(own).service);
  const bool unsteered = service == nullptr || service->traffic.kind.empty();
  for (const std::string& name : touched_by(state, run)) {
    if (name == own && unsteered) continue;  // whoever wrote the playbook knows that
    if (gave_up_waiting(run, name)) continue;
    if (auto hold = answers_hold(state, name)) return hold;
  }
  return std::nullopt;
}

std::optional<Hold> shared_unit_hold(const State& state, const std::string& name) {
  const NodeSpec* node = spec_of(state, name);
  if (node == nullptr) return std::nullopt;
  const std::vector<PartSpec> parts = parts_of(*node);
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& other : service.nodes) {
      const bool shares = other.name != name && runs_as(other, parts);
      auto hold = shares ? answers_hold(state, other.name) : std::nullopt;
      if (!hold) continue;
      hold->reason = name + " and " + other.name + " run as the same unit: " + hold->reason;
      return hold;
    }
  }
  return std::nullopt;
}

std::optional<Hold> stale_hold(const State& state, const std::string& name) {
  if (!is_stale(state, state.nodes.at(name))) return std::nullopt;
  return Hold{Rule::Stale, "the observers of " + name +
                               " changed, and no quorum of the new ones has reported yet"};
}

std::optional<Hold> why_not_restore(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  if (is_fit_to_return(state, name)) return stale_hold(state, name);
  return Hold{Rule::OnlyHealthy, name + " is " + std::string(to_string(node.verdict)) +
                                     (node.reason.empty() ? "" : " (" + node.reason + ")") +
                                     "; its traffic returns once it is healthy"};
}

std::optional<Hold> freeze_hold(const State& state, const std::string& service) {
  for (const FreezeState& freeze : state.freezes) {
    if (!freeze.service.empty() && freeze.service != service) continue;
    return Hold{Rule::Freeze,
                "frozen until " + to_string(freeze.wall_until) + " by " + freeze.by +
                    (freeze.reason.empty() ? "" : ": " + freeze.reason),
                freeze.until};
  }
  return std::nullopt;
}

std::optional<Hold> hold_down(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (node.relapses == 0 || service == nullptr) return std::nullopt;
  const Duration wait =
      std::min<Duration>(kHoldDown * (1U << std::min(node.relapses - 1, 7U)), kHoldDownMax);
  const Time until = node.verdict_at + wait;
  const bool needed = needs_every_node(state, *service);
  if (until <= state.now || needed) return std::nullopt;
  return Hold{Rule::HoldDown,
              name + " failed again within an hour, so it must stay healthy for " + to_string(wait),
              until};
}

}  // namespace fettle::core
