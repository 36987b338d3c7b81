#include "core/health/canary_hints.h"

#include <algorithm>
#include <utility>

#include "core/health/assignment.h"
#include "core/health/canaries.h"
#include "core/health/check_deaths.h"
#include "core/health/hangs.h"
#include "core/health/troubles.h"
#include "core/health/votes.h"
#include "core/model/spec/gateway_watch.h"

namespace fettle::core {
namespace {

Concern about_canary(const std::string& service) {
  return {.trouble = Trouble::Canary, .service = service};
}

RequestKind usual_kind(const State& state, const std::string& service) {
  for (const auto& [host, views] : state.directors) {
    const auto view = views.find(service);
    if (view != views.end() && view->second.kind != RequestKind::Unknown) return view->second.kind;
  }
  return RequestKind::Unknown;
}

bool run_awaits_probes(const State& state, const std::string& name) {
  return std::ranges::any_of(runs_at(state, name), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && step->node == name && step->means.does == Does::AwaitPasses;
  });
}

/// An engine that has reported its sleep also reports when it wakes, and the observers heed that.
bool is_canary_paused(const State& state, const std::string& name, const NodeState& node) {
  return state.level >= kGateSafeChecks && node.work && node.work->left && !node.work->was_down &&
         !node.work->slept && !run_awaits_probes(state, name);
}

bool must_prove(const State& state, const std::string& name, const NodeState& node) {
  const HeldAnswer users = answer_to(node, kUsers);
  return run_awaits_probes(state, name) || node.verdict == Verdict::Down ||
         is_bad(answer_to(node, kCanary).verdict) ||
         (is_bad(users.verdict) && users.cause == Outcome::BadStatus);
}

}  // namespace

CanaryHints::Users users_at(const State& state, const NodeState& node) {
  using enum CanaryHints::Users;
  const auto& balancers = lookers_from(node, From::Director);
  if (state.level < kGateFootprint || node.observers.size() < 2 || balancers.empty())
    return Unknown;
  const ServiceSpec& service = *find_service(state.spec, node.service);
  if (!has_canary(service)) return Unknown;
  const auto sees_users = [&](const std::string& host) {
    const ClassOpinion* said = said_by(node, host, kUsers);
    return said != nullptr && !said->blind;
  };
  if (!std::ranges::all_of(balancers, sees_users)) return Unknown;
  const bool has_gateways = service.traffic.kind == kGatewayKind;
  CanaryHints::Users users = None;
  for (const std::string& host : balancers) {
    if (said_by(node, host, kUsers)->grade == Verdict::Unknown) continue;
    if (has_gateways && std::ranges::count(node.observers, host) > 0) return Checked;
    users = Served;
  }
  return users;
}

bool has_canary(const ServiceSpec& service) {
  return std::ranges::any_of(service.probes,
                             [](const ProbeSpec& probe) { return is_canary(probe.question()); });
}

CanaryHints hints_for(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return {.kind = usual_kind(state, node.service),
          .must_prove = must_prove(state, name, node),
          .stopped = is_canary_stopped(state, node.service),
          .in_doubt = is_in_doubt(node.canary),
          .has_work = state.level >= kGateHostReports && has_waiting_work(node),
          .paused = is_canary_paused(state, name, node),
          .may_skip = state.level >= kGateFootprint && node.verdict == Verdict::Healthy &&
                      node.role == NodeRole::Active,
          .users = users_at(state, node)};
}

bool is_canary_stopped(const State& state, const std::string& service) {
  const auto deaths = state.canary_deaths.find(service);
  return deaths != state.canary_deaths.end() && deaths->second >= kCanaryDeathsMax;
}

void count_canary_death(Applying& ap, const ServiceSpec& service, const std::string& name) {
  if (ap.state.level < kGateCanaryHints) return;
  NodeState& node = ap.state.nodes.at(name);
  if (node.verdict != Verdict::Down) node.death_counted = false;
  if (node.verdict != Verdict::Down || node.death_counted) return;
  const bool after_canary = std::ranges::any_of(node.answers, [&](const auto& answer) {
    return is_bad(answer.second.verdict) &&
           count_finding(node, answer.first, &Findings::after_canary) > 0;
  });
  if (!after_canary) return;
  if (is_canary_stopped(ap.state, service.name) || canary_ever_passed(ap.state, service)) return;
  node.death_counted = true;
  if (is_planned_stop(node) || is_stopped_by_plan(ap.state, name)) return;
  if (++ap.state.canary_deaths[service.name] < kCanaryDeathsMax) return;
  ap.watches_changed = true;
  open_trouble(ap, about_canary(service.name),
               "nodes of " + service.name + " died twice right after its canary, which has never " +
                   "passed there. It is not sent again until the spec changes: set its " +
                   "`request.kind` to what these servers take");
}

void forget_canary_deaths(Applying& ap) {
  for (const auto& [service, deaths] : std::exchange(ap.state.canary_deaths, {})) {
    close_trouble(ap, about_canary(service), "the canary of " + service + " is sent again");
  }
}

}  // namespace fettle::core
