#include "core/planned/rollout_orders.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/health/agreement.h"
#include "core/health/agreement_hints.h"
#include "core/planned/drills.h"
#include "core/planned/new_version.h"
#include "core/planned/rollouts.h"
#include "core/planned/strategies.h"
#include "core/repair/attempts.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"
#include "core/repair/shares.h"
#include "core/repair/traffic.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

/// Why the step could not run at the node's host; nothing: it can.
std::optional<Error> why_not_there(const State& state, const NodeSpec& node, const std::string& on,
                                   const Declared& act) {
  const std::string& host = on.empty() ? node.host : on;
  const auto member = state.members.find(host);
  if (host.empty()) {
    return Error{Code::Conflict, node.name + " has no `host` in the spec that could change it"};
  }
  if (member == state.members.end()) return Error{Code::Conflict, host + " is not a member"};
  const Status allowed = check_allowed(member->second, act);
  return allowed ? std::nullopt : std::optional(allowed.error());
}

/// Why the node cannot be changed and changed back; nothing: it can. A lost host may return.
std::optional<Error> why_no_change(const State& state, const RolloutSpec& rollout,
                                   const NodeSpec& node) {
  const StepSpec& step = rollout.change.step;
  if (auto why = why_not_there(state, node, step.on, step.declared)) return why;
  if (!step.compensate.action.empty()) {
    if (auto why = why_not_there(state, node, step.on, step.compensate.declared)) return why;
  }
  if (!rollout.restart) return std::nullopt;
  if (node.unit.empty()) {
    return Error{Code::Conflict, node.name +
                                     " has no `unit` that could be restarted. If the change does "
                                     "that itself: `restart: false` at the rollout"};
  }
  auto why = why_no_restart(state, node.name);
  return why && why->code != Code::Unreachable ? why : std::nullopt;
}

/// Why the standbys could not take the place of the others.
std::optional<Error> why_no_places(const ServiceSpec& service, std::int64_t active,
                                   std::int64_t standbys) {
  if (standbys >= active) return std::nullopt;
  return Error{Code::Conflict,
               "with `blue_green` the standbys take the place of the other nodes, "
               "and " +
                   service.name + " has " + std::to_string(standbys) + " for " +
                   std::to_string(active)};
}

/// Why a director could not send so few requests to a node.
std::optional<Error> why_no_share(const State& state, const RolloutSpec& rollout,
                                  std::size_t active) {
  const std::uint32_t smallest = smallest_share(rollout, active);
  for (const auto& [host, views] : state.directors) {
    const auto view = views.find(rollout.service);
    if (view == views.end()) continue;
    for (const auto& [name, server] : view->second.servers) {
      const bool unknown = server.weight == 0;
      if (unknown || server.weight * smallest >= kWholeShare) continue;
      return Error{Code::Conflict, "with `weighted` a node gets " + std::to_string(smallest) +
                                       "% of its requests, and the weight of " + name + " is " +
                                       std::to_string(server.weight) + " at the director on " +
                                       host + ". Give each of its servers `weight 100` there"};
    }
  }
  return std::nullopt;
}

/// Why the limits would never let a node of it go.
std::optional<Error> why_never(const State& state, const RolloutSpec& rollout,
                               const ServiceSpec& service) {
  std::int64_t active = 0, standbys = 0;
  for (const NodeSpec& node : service.nodes) {
    if (node.role == NodeRole::Leaving) continue;
    ++(is_active(node, state.nodes.at(node.name)) ? active : standbys);
  }
  if (rollout.strategy == Strategy::BlueGreen) return why_no_places(service, active, standbys);
  if (rollout.strategy == Strategy::Weighted) {
    if (auto why = why_no_share(state, rollout, std::size_t(active))) return why;
  }
  const std::int64_t needed = std::max<std::int64_t>(service.min_healthy, 1);
  if (active > needed) return std::nullopt;
  return Error{Code::Conflict, service.name + " has " + std::to_string(active) +
                                   " active nodes and needs " + std::to_string(needed) +
                                   " in traffic (`min_healthy`), so none can be changed"};
}

/// Nodes of one unit are changed together, whatever service they are of: all leave traffic first.
std::optional<Error> why_cut(const State& state, const RolloutSpec& rollout,
                             const ServiceSpec& service) {
  const bool leave = rollout.strategy != Strategy::BlueGreen;  // its standbys are out as it is
  std::vector<std::string> nodes;
  for (const NodeSpec& node : service.nodes) nodes.push_back(node.name);
  for (const std::vector<std::string>& group : by_unit(state.spec, nodes)) {
    const auto own = std::ranges::count_if(group, [&](const std::string& name) {
      return state.nodes.at(name).service == service.name;
    });
    if (leave && own > std::int64_t{service.max_isolated}) {
      return Error{Code::Conflict, joined(group) + " are one unit, and `max_isolated` of " +
                                       service.name + " lets only " +
                                       std::to_string(service.max_isolated) + " leave traffic"};
    }
    for (const std::string& name : group) {
      if (!cuts_answers(state, name)) continue;
      return Error{Code::Conflict, "Fettle does not steer the traffic of " + name +
                                       ", so a change would cut its responses"};
    }
  }
  return std::nullopt;
}

/// It brings the same: only how it is taken back may have been corrected.
bool is_same_change(const RolloutSpec& a, const RolloutSpec& b) {
  return a.change.step.action == b.change.step.action && a.change.step.input == b.change.step.input;
}

std::optional<Error> why_not_start(const State& state, const RolloutSpec& spec,
                                   const ServiceSpec& service, bool force) {
  if (const Rollout* other = open_rollout(state, spec.service); other != nullptr) {
    return Error{Code::Conflict, "rollout " + other->spec.name + " of " + spec.service +
                                     " goes on. To take it back: fettle rollout abort " +
                                     other->spec.name};
  }
  if (const Drill* drill = open_drill(state);
      drill != nullptr && drill->spec.service == spec.service) {
    return Error{Code::Conflict, "the drill " + drill->spec.name + " goes on at " + drill->node +
                                     ". To end it: fettle drill stop " + drill->spec.name};
  }
  const auto last = state.rollouts.find(spec.service);
  const bool known = last != state.rollouts.end();
  const bool done = known && last->second.state == RolloutState::Succeeded &&
                    last->second.spec.name == spec.name && is_same_change(last->second.spec, spec);
  if (done && !force) {
    return Error{Code::Conflict, spec.name + " has succeeded already: " + last->second.reason +
                                     ". To begin it again: --force"};
  }
  const bool left = known && last->second.state == RolloutState::Failed &&
                    !last->second.fresh.empty() && has_way_back(last->second);
  if (left && !force) {
    const std::string& name = last->second.spec.name;
    return Error{Code::Conflict, joined(changed_nodes(last->second)) + " may still have " + name +
                                     ", which was worse. To take it back: fettle rollout abort " +
                                     name + ". To begin all the same: --force"};
  }
  if (!spec.change.step.declared.means.destructive) {
    return Error{Code::Conflict,
                 "the `change` of " + spec.name + " only reads: it changes nothing"};
  }
  if (spec.change.step.compensate.action.empty() && !force) {
    return Error{Code::Conflict,
                 spec.name +
                     " has no way back: its `change` needs a `compensate`. With --force a version "
                     "that is worse is only taken out of traffic"};
  }
  for (const NodeSpec& node : service.nodes) {
    if (spec.new_model || !is_held_by_warning(state, service, node.name)) continue;
    return Error{Code::Conflict,
                 "the results of " + node.name +
                     " differ already, and would be held against the new version. " +
                     advice_on_difference(node.name)};
  }
  if (auto why = why_cut(state, spec, service)) return why;
  if (auto why = why_never(state, spec, service)) return why;
  for (const NodeSpec& node : service.nodes) {
    const bool active = is_active(node, state.nodes.at(node.name));
    if (active && spec.strategy == Strategy::BlueGreen) continue;  // it keeps what it has
    if (auto why = why_no_change(state, spec, node)) return why;
  }
  return std::nullopt;
}

ClientAnswer start(Applying& ap, const command::SteerRollout& command, const RolloutSpec& spec) {
  const ServiceSpec* service = ap.service(spec.service);
  if (service == nullptr) return refused(Code::NotFound, "no service named " + spec.service);
  if (const auto why = why_not_start(ap.state, spec, *service, command.force)) return refused(*why);
  std::string text = "rollout " + spec.name + " begins";
  if (service->traffic.kind != kGatewayKind &&
      text_option(service->traffic.options, "requests").empty()) {
    text += ". Whether its responses are slower is not compared: `traffic` of " + service->name +
            " names no `requests`";
  }
  ap.state.rollouts[spec.service] = {.spec = spec,
                                     .number = ap.index.value,
                                     .by = who_said(command.by, command.reason),
                                     .moved = has_changed_places(ap.state, spec.service),
                                     .since = ap.state.now,
                                     .started_at = ap.state.wall};
  ap.happened({.kind = "rollout.started",
               .service = spec.service,
               .value = spec.name,
               .reason = "by " + command.by});
  return {.text = text};
}

ClientAnswer pause(Rollout& rollout, const std::string& who) {
  if (rollout.state == RolloutState::GoingBack) {
    return refused(Code::Conflict, "it is being taken back, which cannot be paused");
  }
  if (rollout.paused.empty()) {
    rollout.paused = "paused by " + who;
    rollout.asked_for = RunId{0};
  }
  return {.text = "paused: what is changed now is finished, and no other node is begun"};
}

ClientAnswer resume(Applying& ap, Rollout& rollout) {
  if (rollout.paused.empty()) {
    return refused(
        Code::Conflict,
        rollout.spec.name + " does not wait for an operator. What it does: fettle rollout status");
  }
  rollout.trusted = std::exchange(rollout.unsure, false) || rollout.trusted;
  const std::string asked = std::exchange(rollout.paused, "");
  const std::vector<RunId> runs = rollout.runs;
  for (const RunId id : runs) {
    const auto run = ap.state.runs.find(id);
    const bool open = run != ap.state.runs.end() && !is_over(run->second.state);
    if (!open || run->second.awaits == Awaits::Nothing) continue;
    const bool meant =
        ap.state.level >= kGateFreeWording ? id == rollout.asked_for : run->second.reason == asked;
    if (meant) proceed(ap, id);  // of any other one people are asked next
  }
  return {.text = "goes on"};
}

/// What the rollout keeps out of traffic is tried again.
void let_out_go(Applying& ap, Rollout& rollout) {
  for (ChangedNode& node : rollout.fresh) {
    const auto known = ap.state.nodes.find(node.name);
    const bool own = node.out && known != ap.state.nodes.end() && kept_out_by_person(known->second);
    node.out = false;
    if (own) hand_to_fettle(ap, node.name, "its old version comes back");
  }
}

/// It has ended, and some of its nodes can still get the old version back: they could not before,
/// or others stand by with it.
bool can_be_undone(const Rollout& rollout) {
  if (rollout.fresh.empty()) return false;
  return rollout.state == RolloutState::Failed ||
         (rollout.state == RolloutState::Succeeded && rollout.switched);
}

/// Also one that could not be taken back: perhaps somebody has mended what was in the way.
ClientAnswer abort(Applying& ap, Rollout& rollout, const std::string& who) {
  if (rollout.state == RolloutState::GoingBack) return {.text = "it is being taken back already"};
  if (is_over(rollout.state)) {
    const auto& known = ap.state.spec.rollouts;
    const auto spec = std::ranges::find(known, rollout.spec.name, &RolloutSpec::name);
    if (spec != known.end() && is_same_change(*spec, rollout.spec)) {
      rollout.spec.change = spec->change;
    }
    let_out_go(ap, rollout);
    rollout.finished_at.reset();
  }
  rollout.aborted = true;
  turn_back(ap, rollout, "aborted by " + who);
  if (has_way_back(rollout) || rollout.fresh.empty()) {
    return {.text = "its nodes get the old version back"};
  }
  return {.text =
              "it stops. Nothing says how to take it back (`compensate`), so these keep the new "
              "version: " +
              joined(changed_nodes(rollout))};
}

/// No rollout of that name goes on. Who mistyped it in a hurry reads which one does.
Error why_not_steer(const State& state, const std::string& name) {
  std::vector<std::string> open;
  for (const auto& [service, rollout] : state.rollouts) {
    if (!is_over(rollout.state)) open.push_back(rollout.spec.name);
  }
  const auto& specs = state.spec.rollouts;
  const bool known = std::ranges::find(specs, name, &RolloutSpec::name) != specs.end();
  return {known ? Code::Conflict : Code::NotFound,
          (known ? "rollout " + name + " is not running" : "no rollout named " + name) +
              (open.empty() ? "" : ". What is running: " + joined(open))};
}

}  // namespace

ClientAnswer steer_rollout(Applying& ap, const command::SteerRollout& command) {
  if (command.order == RolloutOrder::Start) {
    const auto& known = ap.state.spec.rollouts;
    const auto spec = std::ranges::find(known, command.rollout, &RolloutSpec::name);
    if (spec == known.end()) {
      return refused(Code::NotFound, "no rollout named " + command.rollout + " in the spec");
    }
    ap.touched.insert(spec->service);
    return start(ap, command, *spec);
  }
  const auto its = std::ranges::find_if(ap.state.rollouts, [&](const auto& entry) {
    const Rollout& rollout = entry.second;
    return rollout.spec.name == command.rollout &&
           (!is_over(rollout.state) ||
            (command.order == RolloutOrder::Abort && can_be_undone(rollout)));
  });
  if (its == ap.state.rollouts.end()) return refused(why_not_steer(ap.state, command.rollout));
  ap.touched.insert(its->first);
  Rollout& rollout = its->second;
  const std::string who = who_said(command.by, command.reason);
  if (command.order == RolloutOrder::Pause) return pause(rollout, who);
  if (command.order == RolloutOrder::Resume) return resume(ap, rollout);
  return abort(ap, rollout, who);
}

}  // namespace fettle::core
