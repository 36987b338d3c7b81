#include "core/repair/standby.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "core/health/agreement_hints.h"
#include "core/health/calm.h"
#include "core/health/liveness.h"
#include "core/health/observed.h"
#include "core/health/standing.h"
#include "core/repair/node_version.h"
#include "core/repair/parts.h"
#include "core/repair/restarts.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

bool is_called(const State& state, const std::string& node) {
  return std::ranges::any_of(runs_at(state, node), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    if (step == nullptr || step->means.does != Does::Promote || step->node != node) return false;
    return state.level < kGateSwitch || (step->started_at && run.awaits == Awaits::Nothing);
  });
}

bool is_maintained(const State& state, const NodeState& node) {
  return state.level >= kGateSwitch && node.work &&
         (!node.work->left || node.admin != Admin::InService);
}

/// Its traffic is to move although it has not failed.
bool is_relieved(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return state.level >= kGateSwitch && node.role == NodeRole::Active &&
         (is_maintained(state, node) || is_called(state, name)) &&
         !only_observes(state, node.service);
}

/// The node is a standby because its traffic was switched to another.
bool is_switched(const State& state, const std::string& name) {
  return state.level >= kGateSwitch &&
         std::ranges::any_of(state.nodes.rows(), [&](const NodeRow& row) {
           return row.stands_in && row.value().stands_for == name;
         });
}

/// Whoever serves in the place of `node` does so for `heir` from now on; empty: for nobody.
void pass_place_on(State& state, const std::string& node, const std::string& heir) {
  if (state.level < kGateSwitch) return;
  for (const NodeRow& row : state.nodes.rows()) {
    if (row.stands_in && row.value().stands_for == node) state.nodes.at(row.key).stands_for = heir;
  }
}

/// The node needs a standby in its place.
bool has_failed(const NodeState& node) {
  return node.role == NodeRole::Active && is_unfit(node) && node.proven &&
         node.owner != Owner::Person;
}

/// The node is down, but it never ran, or somebody stopped it on purpose.
bool is_no_crash(const State& state, const NodeState& node) {
  const bool planned = node.incident && state.incidents.at(*node.incident).planned;
  const bool out_before = kept_out_by_person(node) && node.admin_since.ms < node.since.ms;
  return !node.proven || planned || out_before || is_planned_stop(node);
}

/// Who is missing, and who can help, in the order of the spec: the first helps the first.
struct Match {
  std::vector<std::string> missing;
  std::vector<std::string> warm;
};
Match match(const State& state, const std::string& service_name) {
  Match found;
  const ServiceSpec* service = find_service(state.spec, service_name);
  if (service == nullptr) return found;
  std::set<std::string> warm;
  std::set<std::string> replaced;
  for (const NodeRow& node : state.nodes.rows()) {
    const bool spare = node.role == NodeRole::Standby;
    if ((!spare && !node.stands_in) || node.service != service_name) continue;
    if (node.stands_in) replaced.insert(node.value().stands_for);
    if (spare && is_warm(state, node.key)) warm.insert(node.key);
  }
  found.warm = in_order(state, warm);
  for (const NodeSpec& node : service->nodes) {
    if (found.missing.size() == found.warm.size()) break;  // no standby is left for the others
    if (!has_failed(state.nodes.at(node.name)) || replaced.contains(node.name)) continue;
    const bool wanted = service->builtin != BuiltIn::Off || is_called(state, node.name);
    if (wanted) found.missing.push_back(node.name);
  }
  for (const NodeSpec& node : service->nodes) {  // failed nodes come first
    if (found.missing.size() == found.warm.size()) break;
    const bool is_listed =
        replaced.contains(node.name) || std::ranges::count(found.missing, node.name) > 0;
    if (!is_listed && is_relieved(state, node.name)) found.missing.push_back(node.name);
  }
  return found;
}

std::optional<std::string> partner(const std::vector<std::string>& from,
                                   const std::vector<std::string>& to, const std::string& name) {
  const auto at = std::ranges::find(from, name) - from.begin();
  if (at >= std::ssize(from) || at >= std::ssize(to)) return std::nullopt;
  return to[static_cast<std::size_t>(at)];
}

}  // namespace

bool is_warm(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (service == nullptr || node.role != NodeRole::Standby || node.owner == Owner::Person) {
    return false;
  }
  if (planned_run_at(state, name) != nullptr) return false;  // somebody works on it
  if (is_maintained(state, node)) return false;
  if (has_unwanted_version(state, name)) return false;
  if (is_held_by_warning(state, *service, name) && !needs_every_node(state, *service)) return false;
  const bool canary = std::ranges::any_of(
      service->probes, [](const ProbeSpec& probe) { return is_canary(probe.question()); });
  return node.verdict == Verdict::Healthy && (!canary || node.canary_passed);
}

std::optional<std::string> place_for(const State& state, const std::string& standby) {
  const Match found = match(state, state.nodes.at(standby).service);
  return partner(found.warm, found.missing, standby);
}

std::optional<std::string> standby_for(const State& state, const std::string& node) {
  const Match found = match(state, state.nodes.at(node).service);
  return partner(found.missing, found.warm, node);
}

std::optional<std::string> stands_in_for(const State& state, const std::string& name) {
  for (const NodeRow& row : state.nodes.rows()) {
    if (!row.stands_in || row.admin != Admin::InService) continue;
    const NodeState& standby = row.value();
    if (standby.stands_for == name && standing_of(standby) == Standing::Serves) return row.key;
  }
  return std::nullopt;
}

std::optional<Hold> crash_hold(const State& state, const std::string& service) {
  const auto panic = state.panics.find(service);
  if (panic == state.panics.end()) {
    return std::nullopt;
  }
  std::vector<Time> crashes;
  for (const auto& [name, since] : panic->second.downs) {
    const auto node = state.nodes.find(name);
    const NodeSpec* spec = spec_of(state, name);
    if (node == state.nodes.end() || spec == nullptr || is_no_crash(state, node->second)) continue;
    const bool host_lives = std::ranges::all_of(parts_of(*spec), [&](const PartSpec& part) {
      return part.host.empty() || is_live(state, part.host);
    });
    if (host_lives && standing_of(node->second) == Standing::Dead) crashes.push_back(since);
  }
  std::ranges::sort(crashes);
  for (std::size_t i = 1; i < crashes.size(); ++i) {
    if (crashes[i] - crashes[i - 1] > kCrashTogether) continue;
    return Hold{Rule::CrashedTogether,
                std::to_string(crashes.size()) + " servers of " + service +
                    " crashed one after the other: a request may be killing them, and would kill "
                    "the standby too"};
  }
  return std::nullopt;
}

std::optional<Hold> failback_hold(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (service == nullptr || service->failback != Failback::Manual || node.wanted_back ||
      needs_every_node(state, *service)) {
    return std::nullopt;
  }
  const auto standby = stands_in_for(state, name);
  if (!standby) return std::nullopt;
  return Hold{Rule::Failback,
              *standby + " serves in its place until an operator runs: fettle restore " + name};
}

std::optional<Hold> place_hold(const State& state, const std::string& standby) {
  const std::string& service = state.nodes.at(standby).service;
  for (const auto& [name, node] : state.nodes) {
    const bool comes = node.service == service && node.role == NodeRole::Active &&
                       node.admin != Admin::InService && node.owner == Owner::Fettle &&
                       node.verdict == Verdict::Healthy;
    if (comes) return Hold{Rule::StandbyFirst, name + " comes into traffic first"};
  }
  return std::nullopt;
}

std::optional<std::string> why_no_standby(const State& state, const std::string& name) {
  const std::string& service = state.nodes.at(name).service;
  if (const auto hold = crash_hold(state, service)) return to_string(*hold);
  if (state.level >= kGateSwitch && only_observes(state, service) &&
      !has_failed(state.nodes.at(name)))
    return service + " is in observe mode, where no standby takes over";
  if (match(state, service).warm.empty()) return "no_standby: none of its service is warm";
  return std::nullopt;
}

void took_over(Applying& ap, const std::string& standby, const Run& run) {
  NodeState& node = ap.state.nodes.at(standby);
  const auto place = place_for(ap.state, standby);
  if (!is_builtin(run.origin)) reclaim_place(ap, standby);
  if (place || run.deliberate) node.role = NodeRole::Active;
  if (!place) return;  // if nobody is missing any more it leaves again
  const ServiceSpec* service = ap.service(node.service);
  NodeState& failed = ap.state.nodes.at(*place);
  const bool returns = ap.state.level >= kGateSwitch && failed.stands_for == standby;
  pass_place_on(ap.state, standby, "");
  const bool maintained = is_maintained(ap.state, failed);
  const bool switches = ap.state.level >= kGateSwitch && !maintained && !has_failed(failed);
  // One with another version only helps out.
  const bool swaps = !maintained && !switches && service != nullptr &&
                     service->failback == Failback::Swap &&
                     have_same_version(ap.state, standby, *place);
  if (swaps || switches) {
    failed.role = NodeRole::Standby;
    ap.watches_changed = true;  // a standby is compared before it returns
  }
  if (swaps && ap.state.level >= kGateSwitch)
    node.stands_for = std::exchange(failed.stands_for, "");
  if (!swaps && !(switches && returns)) node.stands_for = *place;
  const std::string text = standby + " took over for " + *place;
  if (failed.incident) note(ap, *failed.incident, "standby.promoted", text);
  ap.happened({.kind = "standby.promoted",
               .service = node.service,
               .node = standby,
               .incident = failed.incident,
               .value = *place,
               .reason = text});
}

void reclaim_place(Applying& ap, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  if (node.role != NodeRole::Standby || !is_switched(ap.state, name)) return;
  node.role = NodeRole::Active;
  ap.watches_changed = true;
  ap.touched.insert(node.service);
}

void stand_down(Applying& ap, const std::string& standby) {
  NodeState& node = ap.state.nodes.at(standby);
  if (node.stands_for.empty()) return;
  const auto other = ap.state.nodes.find(node.stands_for);
  if (other != ap.state.nodes.end()) {
    const NodeState& own = other->second;
    const bool switched = ap.state.level >= kGateSwitch && own.role == NodeRole::Standby;
    const bool serves = own.admin == Admin::InService && own.verdict == Verdict::Healthy;
    if (!serves || switched || is_maintained(ap.state, own)) return;
  }
  pass_place_on(ap.state, standby, std::exchange(node.stands_for, ""));
  node.role = NodeRole::Standby;
  ap.watches_changed = true;
}

}  // namespace fettle::core
