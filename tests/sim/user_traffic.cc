#include "tests/sim/user_traffic.h"

#include <algorithm>
#include <array>

#include "core/repair/weigh.h"
#include "tests/sim/world.h"

namespace fettle::sim {
namespace {

constexpr Instant kForEver = Instant::max();
constexpr Instant kSuspectedAfter = milliseconds(100);
/// After the last request has ended, a canary needs so long to time out once more.
constexpr Instant kCanaryConfirms = milliseconds(1000);
/// After this time, no opinion about an earlier fault is still on its way.
constexpr Instant kWellBefore = std::chrono::seconds(3);

/// The rule that keeps Fettle from restarting the node, whatever proves its hang; empty: none does.
std::string why_left_to_operator(const core::State& state, const Decisions& known,
                                 const std::string& name) {
  const core::NodeState& node = state.nodes.at(name);
  if (!node.proven || !node.canary_passed) return "it was never seen well";
  if (node.verdict != core::Verdict::Down) return "";
  if (node.owner == core::Owner::Person) return "it is an operator's";
  const bool tried = std::ranges::any_of(known.ended(), [&](const auto& run) {
    return run.second.origin == core::Origin::Repair && run.second.incident == node.incident;
  });
  const auto repair = core::next_repair(state, name);
  if (!repair) return tried ? "a restart was tried in this incident" : "";
  for (const core::Hold& hold : repair->holds) {
    const bool for_requests = hold.rule == core::Rule::LastAnswers || hold.rule == core::Rule::Busy;
    if (!for_requests && hold.rule != core::Rule::Stale) return core::to_string(hold);
  }
  return "";
}

}  // namespace

Instant UserTraffic::now() const { return world_.clock().now(); }

Instant UserTraffic::span(std::uint64_t least_ms, std::uint64_t most_ms) {
  return milliseconds(rng_.between(least_ms, most_ms));
}

void UserTraffic::prepare(core::ServiceSpec& service) {
  core::ProbeSpec canary = service.probes.front();
  canary.name = "canary";
  canary.from = core::From::Turn;
  canary.fault_class = core::FaultClass::Quality;
  core::ProbeSpec users = canary;
  users.name = "traffic";
  users.from = core::From::Director;
  users.affects = core::Affects::Degraded;
  service.probes.push_back(std::move(canary));
  service.probes.push_back(std::move(users));
  service.hang_after = span(2000, 5000);
  service.traffic.drain_timeout = span(2000, 6000);
  for (core::NodeSpec& node : service.nodes) {
    node.host = world_.some_founder(rng_);
    node.unit = unit_of(node.name);
  }
  if (rng_.chance(20)) cannot_count_ = service.traffic.hosts.back();
}

void UserTraffic::start() {
  world_.clock().after(span(1500, 3000), [this] { strike(); });
}

void UserTraffic::strike() {
  if (world_.healed()) return;
  world_.clock().after(span(200, 1800), [this] { strike(); });
  const Decisions& known = world_.checks().decisions();
  if (known.revision() == 0) return;
  const core::ServiceSpec& service = known.spec().services.front();
  const auto any = [this](const auto& all) { return all[rng_.between(0, all.size() - 1)]; };
  const std::uint64_t dice = rng_.between(0, 99);
  if (dice < 6) {
    const std::string host = any(service.traffic.hosts);
    world_.note(host, "cannot read its load balancer");
    unreadable_until_[host] = now() + span(500, 3000);
  } else if (dice < 20) {  // more than the limits let go
    for (const core::NodeSpec& node : service.nodes) {
      if (rng_.chance(70)) begin_fault(service, node.name, Kind::FalseSuspicion);
    }
  } else {
    constexpr std::array kKinds{Kind::FalseSuspicion, Kind::FalseSuspicion, Kind::FalseSuspicion,
                                Kind::Hang,           Kind::LongResponse,   Kind::LongResponse,
                                Kind::Errors,         Kind::Unavailable};
    const std::string node = any(service.nodes).name;
    begin_fault(service, node, any(kKinds));
  }
}

void UserTraffic::begin_fault(const core::ServiceSpec& service, const std::string& node,
                              Kind kind) {
  if (fault_of(node) != nullptr) return;
  const auto& hosts = service.traffic.hosts;
  const auto before = faults_.find(node);
  const Instant unwell =
      std::max(called_unwell_[node], before == faults_.end() ? Instant{0} : before->second.until);
  Fault fault{.kind = kind, .since = now(), .convicted_from = kForEver};
  fault.was_well = called_well_.contains(node) && now() - unwell >= kWellBefore;
  for (const std::string& host : hosts) {
    if (!world_.director(host).is_out(node) && rng_.chance(75)) fault.holders.insert(host);
  }
  const bool waits = makes_wait(kind);
  if (!waits && rng_.chance(50)) fault.only_at = hosts[rng_.between(0, hosts.size() - 1)];
  fault.others_have_users = rng_.chance(70);
  if (kind == Kind::FalseSuspicion) {
    fault.cause = static_cast<core::DivertCause>(rng_.between(1, 4));
    fault.until = now() + span(300, 2500);
    ++world_.counts()[Count::FalseSuspicions];
    world_.note(node, "is suspected without a fault");
  } else if (waits) {
    const bool hangs = kind == Kind::Hang;
    fault.cause = core::DivertCause::Waiting;
    fault.blocks_port = rng_.chance(25);
    fault.until = hangs ? kForEver : now() + span(1000, 5000);
    fault.requests_end = hangs && rng_.chance(40) ? now() + span(500, 4000) : fault.until;
    if (rng_.chance(50)) fault.convicted_from = now() + span(500, 2500);
    ++world_.counts()[hangs ? Count::Hangs : Count::LongResponses];
    world_.note(node, hangs ? "hangs with its requests" : "writes a long response");
  } else {
    fault.cause = core::DivertCause::Failures;
    fault.until = now() + span(2000, 9000);
    fault.requests_end = now() + span(0, 7000);  // a stream from before
    fault.convicted_from = now() + span(400, 2000);
    ++world_.counts()[Count::UserErrors];
    world_.note(node, kind == Kind::Errors ? "gives its users errors" : "gives its users 503");
  }
  faults_.insert_or_assign(node, std::move(fault));
}

const UserTraffic::Fault* UserTraffic::fault_of(const std::string& node) const {
  const auto found = faults_.find(node);
  return found == faults_.end() || found->second.until <= now() ? nullptr : &found->second;
}

bool UserTraffic::keeps_waiting(const std::string& node, const core::ProbeSpec& probe) const {
  const Fault* fault = fault_of(node);
  if (fault == nullptr || !makes_wait(fault->kind)) return false;
  return fault->blocks_port || core::is_canary(probe.question());
}

core::Outcome UserTraffic::users_see(const std::string& host, const std::string& node) const {
  core::ServerView view;
  show_fault(host, node, view);
  const bool served = view.serving && !world_.director(host).is_out(node);
  return served ? core::Outcome::Pass : core::Outcome::Nothing;
}

/// Other requests are too short to be seen.
bool UserTraffic::runs(const std::string& host, const std::string& node) const {
  const Health health = world_.health_of(node);
  if (health != Health::Up) return health == Health::Hung;
  const Fault* fault = fault_of(node);
  return fault != nullptr && fault->holders.contains(host) && now() < fault->requests_end;
}

void UserTraffic::show_fault(const std::string& host, const std::string& node,
                             core::ServerView& view) const {
  const Health health = world_.health_of(node);
  if (health != Health::Up) {
    const bool dead = health == Health::Dead;
    view.suspected = dead ? core::DivertCause::Failures : core::DivertCause::Waiting;
    return;
  }
  const Fault* fault = fault_of(node);
  view.serving = fault == nullptr || now() < fault->since + kSuspectedAfter;
  if (view.serving) return;
  if (!fault->only_at.empty() && fault->only_at != host) {
    view.serving = fault->others_have_users;
    return;
  }
  const bool waits = makes_wait(fault->kind);
  const bool seen = !waits || runs(host, node);
  if (view.evidence == core::Evidence::Answers && fault->kind != Kind::FalseSuspicion) {
    view.evidence = !seen   ? core::Evidence::None
                    : waits ? core::Evidence::Waits
                            : core::Evidence::Fails;
  }
  if (!seen) return;
  view.suspected = fault->cause;
  if (now() < fault->convicted_from) return;
  view.convicted = waits                         ? core::Conviction::Stalled
                   : fault->kind == Kind::Errors ? core::Conviction::Errors
                                                 : core::Conviction::Unavailable;
}

core::Pending UserTraffic::pending(const core::DirectorWatch& watch, const std::string& node,
                                   const Server& server, bool running) const {
  if (!server.unfit_since) return core::Pending::Unknown;
  const core::Outcome cause = watch.unfit.at(node);
  const bool waits = cause == core::Outcome::Timeout || cause == core::Outcome::NoProgress;
  if (!running) {
    const bool confirmed = !waits || !server.ran || now() - *server.ran >= kCanaryConfirms;
    return confirmed ? core::Pending::None : core::Pending::Running;
  }
  const Fault* fault = fault_of(node);
  const Instant still = std::max(*server.unfit_since, fault == nullptr ? Instant{0} : fault->since);
  return waits && now() - still >= watch.hang_after ? core::Pending::Hung : core::Pending::Running;
}

void UserTraffic::look(const std::string& host, const core::DirectorWatch& watch,
                       core::DirectorView& view) {
  if (now() < unreadable_until_[host]) {
    view.servers.clear();
    view.problem = "its socket does not answer";
    return;
  }
  auto& servers = balancers_[host];
  std::erase_if(servers, [&](const auto& one) { return !view.servers.contains(one.first); });
  for (auto& [node, shown] : view.servers) {
    Server& server = servers[node];
    shown.diverted = watch.diverted.contains(node);
    if (std::exchange(server.diverted, shown.diverted) != shown.diverted) {
      world_.note(host, (shown.diverted ? "diverts " : "gives the weight back to ") + node);
      if (shown.diverted) ++world_.counts()[Count::WeightsZeroed];
    }
    show_fault(host, node, shown);
    if (host == cannot_count_) continue;
    const bool running = runs(host, node);
    if (running) server.ran = now();
    if (!watch.unfit.contains(node)) {
      server.unfit_since.reset();
    } else if (!server.unfit_since) {
      server.unfit_since = now();
    }
    shown.idle = shown.admin != core::ServerAdmin::Ready && !running;
    shown.pending = pending(watch, node, server, running);
  }
}

void UserTraffic::restart(const std::string& node) {
  world_.note(node, "is restarted");
  ++world_.counts()[Count::Restarts];
  const Fault* fault = fault_of(node);
  if (fault == nullptr) return;
  if (fault->kind == Kind::Hang) ++world_.counts()[Count::HangsRestarted];
  faults_.at(node).until = now();
}

/// RequestChecks goes by the reports in the log. This goes by what really runs at the node.
void UserTraffic::applied(const core::State& state, const core::Applied& applied) {
  for (const core::Effect& effect : applied.effects) {
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    if (perform == nullptr || perform->task.action != "unit.restart") continue;
    const std::string& name = state.runs.at(perform->task.key.run).node;
    const Fault* fault = fault_of(name);
    if (fault == nullptr || fault->kind != Kind::LongResponse || !fault->was_well) continue;
    const core::ServiceSpec& service = state.spec.services.front();
    const bool seen = std::ranges::any_of(service.traffic.hosts, [&](const std::string& host) {
      return fault->holders.contains(host);
    });
    const Instant safe = std::min(service.hang_after, service.traffic.drain_timeout);
    if (!seen || core::is_death(state.nodes.at(name).cause) || now() - fault->since >= safe)
      continue;
    world_.checks().broken("a restart of " + name + " cuts a response that has run for only " +
                           core::to_string(now() - fault->since));
  }
  for (const auto& [name, node] : state.nodes) {
    const bool well =
        node.verdict == core::Verdict::Healthy && world_.health_of(name) == Health::Up;
    const bool was_well = well ? !called_well_.insert(name).second : called_well_.erase(name) > 0;
    if (!well || !was_well) called_unwell_[name] = now();
  }
}

void UserTraffic::heal() {
  unreadable_until_.clear();
  for (auto& [node, fault] : faults_) {
    if (fault.kind != Kind::Hang) fault.until = std::min(fault.until, now());
  }
}

void UserTraffic::call_operator(const core::State& state) {
  for (const auto& [name, node] : state.nodes) {
    if (fault_of(name) == nullptr) continue;
    const bool dead = world_.health_of(name) == Health::Dead;  // so it hangs no more
    const std::string why =
        dead ? "it is dead" : why_left_to_operator(state, world_.checks().decisions(), name);
    if (why.empty()) continue;
    world_.note(name, "is restarted by an operator: " + why);
    faults_.at(name).until = now();
    if (!dead) ++world_.counts()[Count::HangsLeftToOperator];
  }
}

std::string UserTraffic::not_converged(const core::State& state) const {
  for (const auto& [name, node] : state.nodes) {
    if (fault_of(name) != nullptr) return name + " hangs, and is not restarted";
    const auto diversion = state.diversions.find(name);
    const bool diverted = diversion != state.diversions.end() && diversion->second.active;
    if (diverted && world_.health_of(name) == Health::Up) return name + " is well and diverted";
    for (const std::string& host : state.spec.services.front().traffic.hosts) {
      const auto servers = balancers_.find(host);
      const bool zero = servers != balancers_.end() && servers->second.contains(name) &&
                        servers->second.at(name).diverted;
      if (zero != diverted) return "a weight of " + name + " is not as the log has it";
    }
  }
  return "";
}

}  // namespace fettle::sim
