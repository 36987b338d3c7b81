#include "core/repair/host_maintenance.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/health/history.h"
#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/health/shared_work.h"
#include "core/health/troubles.h"
#include "core/health/votes.h"
#include "core/model/ip_range.h"
#include "core/model/spec/gateway_watch.h"
#include "core/repair/maintenance.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/parts.h"
#include "core/repair/run_history.h"
#include "core/repair/standby.h"
#include "core/state/maintained_hosts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace host_maintenance {
namespace {

WallTime wall_after(const State& state, Duration length) { return {state.wall.ms + to_ms(length)}; }

/// The spec of a single host need not name it.
bool is_on_host(const State& state, const NodeSpec& node, const std::string& host) {
  return runs_on(node, host) ||
         (node.host.empty() && state.members.size() == 1 && is_loopback(node.address.host));
}

Status check_is_member(const State& state, const std::string& host) {
  if (state.members.contains(host)) return {};
  std::vector<std::string> names;
  names.reserve(state.members.size());
  for (const auto& [name, facts] : state.members) names.push_back(name);
  return fail(Code::NotFound, "no member named " + host + ". The cluster has " + few(names));
}

std::optional<std::string> quorum_at_risk(const State& state, const std::string& host) {
  const std::vector<std::string> voters = voting_members(state);
  if (voters.size() < 3 || std::ranges::count(voters, host) == 0) return std::nullopt;
  const std::vector<std::string> left = voters_beside(state, host);
  if (2 * left.size() > voters.size()) return std::nullopt;
  std::vector<std::string> away;
  for (const std::string& name : voters) {
    if (name == host || std::ranges::count(left, name) > 0) continue;
    away.push_back(name +
                   (maintenance_of(state, name) != nullptr ? " is in maintenance" : " is lost"));
  }
  return "without " + host + " the cluster would lose its quorum: " + few(away);
}

/// How many nodes of a service serve on a host, and what is left without it.
struct Remainder {
  std::size_t here = 0;
  std::size_t serving = 0;
  std::size_t standbys = 0;  // warm ones
};

Remainder remainder_of(const State& state, const ServiceSpec& service, const std::string& host) {
  Remainder found;
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& node = state.nodes.at(spec.name);
    const bool is_serving = serves(state, spec.name);
    if (is_on_host(state, spec, host)) {
      found.here += is_serving ? 1U : 0U;
    } else if (node.work || node.stop || is_unfit(node)) {
      continue;
    } else if (is_serving) {
      ++found.serving;
    } else if (node.role == NodeRole::Standby && is_warm(state, spec.name)) {
      ++found.standbys;
    }
  }
  return found;
}

std::optional<std::string> service_at_risk(const State& state, const std::string& host) {
  for (const ServiceSpec& service : state.spec.services) {
    const Remainder rest = remainder_of(state, service, host);
    if (service.nodes.size() < 2 || rest.here == 0) continue;
    const std::size_t left = rest.serving + std::min(rest.standbys, rest.here);
    const std::string without = "without " + host + " the service " + service.name + " would ";
    if (left == 0) return without + "lose its last node";
    if (left < service.min_healthy) {
      return without + "keep " + std::to_string(left) + " of the " +
             std::to_string(service.min_healthy) + " nodes that `min_healthy` asks for";
    }
  }
  return std::nullopt;
}

/// Returns the nodes. One that `fettle drain` keeps out stays that operator's.
std::set<std::string> drain_nodes(Applying& ap, const command::MaintainHost& command) {
  std::set<std::string> names;
  for (const ServiceSpec& service : ap.state.spec.services) {
    const Remainder rest = remainder_of(ap.state, service, command.host);
    const bool awaits_standby = !command.force && rest.serving == 0 && rest.standbys > 0;
    for (const NodeSpec& spec : service.nodes) {
      if (!is_on_host(ap.state, spec, command.host)) continue;
      names.insert(spec.name);
      std::optional<PlannedWork>& work = ap.state.nodes.at(spec.name).work;
      if (work && work->until_restored && !work->of_host) continue;
      const std::string reason = command.reason.empty() ? "" : ", " + command.reason;
      maintain(ap, {.node = spec.name,
                    .by = command.by,
                    .reason = "the host " + command.host + reason,
                    .until_restored = true});
      work.value().of_host = true;
      work.value().at_once = !awaits_standby;
    }
  }
  return names;
}

/// Sentences on the clients that the maintenance does not protect.
std::string warnings_for(const State& state, const std::string& host) {
  std::string text;
  for (const ServiceSpec& service : state.spec.services) {
    const Remainder rest = remainder_of(state, service, host);
    const auto stays = [&](const std::string& one) {
      return is_live(state, one) && maintenance_of(state, one) == nullptr;
    };
    if (rest.here > 0 && service.traffic.kind.empty()) {
      text += " " + service.name + " has no `traffic`, so its clients still reach this host.";
    } else if (rest.here > 0 && rest.serving + rest.standbys == 0) {
      text += " " + service.name + " has no other node, so it serves nobody meanwhile.";
    } else if (has_director(state, service, host) &&
               std::ranges::none_of(director_hosts(state, service), stays)) {
      text += " " + service.name + " has no other load balancer, so it serves nobody while " +
              host + " is off.";
    }
  }
  return text;
}

/// Ends the work at each node that no host's maintenance needs any more.
void release_nodes(Applying& ap) {
  std::set<std::string> needed;
  for (const auto& [host, one] : ap.state.maintained) {
    if (!one.ended) needed.insert(one.nodes.begin(), one.nodes.end());
  }
  for (const ServiceSpec& service : ap.state.spec.services) {
    for (const NodeSpec& spec : service.nodes) {
      const auto& work = std::as_const(ap.state.nodes).at(spec.name).work;
      if (work && work->of_host && !needed.contains(spec.name))
        ap.state.nodes.at(spec.name).work.value().until = ap.state.now;
    }
  }
  ap.watches_changed = true;
  renew_all(ap);
}

/// A head may pass its probes without its workers, until their hosts report them.
bool is_a_part_unknown(const State& state, const std::string& name) {
  const std::vector<PartSpec> parts = parts_of(*spec_of(state, name));
  const auto is_reported = [&](const PartSpec& part) {
    return said_by(state.nodes.at(name), part.host, kProcess) != nullptr;
  };
  return std::ranges::any_of(parts, is_reported) && !std::ranges::all_of(parts, is_reported);
}

/// It serves, or is not meant to, or its start has failed, of which an operator must hear.
bool has_settled(const State& state, const std::string& name) {
  if (!state.nodes.contains(name)) return true;
  const NodeState& node = state.nodes.at(name);
  if (node.work) return node.work->until > state.now;
  if (kept_out_by_person(node) || node.stop) return true;
  if (node.incident) return failed_restarts(state.incidents.at(*node.incident)) > 0;
  return node.verdict == Verdict::Healthy && !is_a_part_unknown(state, name) &&
         (node.admin == Admin::InService || node.role == NodeRole::Standby);
}

/// The services whose load balancer on that host is in the way, by `waits`.
template <typename Waits>
std::vector<std::string> balancers_where(const State& state, const std::string& host, Waits waits) {
  std::vector<std::string> names;
  for (const ServiceSpec& service : state.spec.services) {
    if (!has_director(state, service, host)) continue;
    const DirectorView* view = live_view(state, host, service.name);
    if (view != nullptr && waits(service, *view)) names.push_back(service.name);
  }
  return names;
}

std::vector<std::string> waits_to_return(const State& state, const std::string& host) {
  std::vector<std::string> waits;
  if (!is_live(state, host)) waits.push_back(host + " is lost");
  for (const std::string& name : state.maintained.at(host).nodes)
    waits.push_back(name + " does not serve yet");
  const auto is_behind = [&](const ServiceSpec& service, const DirectorView& view) {
    return !view.problem.empty() || state.troubles.contains(about_director(host, service.name));
  };
  for (const std::string& service : balancers_where(state, host, is_behind))
    waits.push_back("the load balancer of " + service + " is not ready");
  return waits;
}

/// The alert that follows says why it comes only now.
void note_overdue(Applying& ap, const std::string& host) {
  const auto lost = ap.state.troubles.find(about_member(host));
  if (lost == ap.state.troubles.end()) return;
  const Incident& incident = ap.state.incidents.at(lost->second);
  update_trouble(ap, about_member(host), incident.reason + ". Its maintenance has expired",
                 incident.severity);
}

void announce(Applying& ap, const std::string& host, const std::string& reason) {
  ap.happened({.kind = "member.changed", .value = host, .reason = reason});
}

}  // namespace
}  // namespace host_maintenance

ClientAnswer maintain_host(Applying& ap, const command::MaintainHost& command) {
  using namespace host_maintenance;
  State& state = ap.state;
  const std::string& host = command.host;
  if (const Status known = check_is_member(state, host); !known) return refused(known.error());
  // A second order only moves the end, and a lost host has nothing left to take away.
  if (!command.force && maintenance_of(state, host) == nullptr && is_live(state, host)) {
    auto risk = quorum_at_risk(state, host);
    if (!risk) risk = service_at_risk(state, host);
    if (risk) return refused(Code::Conflict, *risk + ". To do it all the same: --force");
  }
  const HostMaintenance* before = maintenance_of(state, host);
  const WallTime until =
      wall_after(state, command.length > Duration{0} ? command.length : kHostMaintenanceDefault);
  HostMaintenance order{.by = who_said(command.by),
                        .reason = command.reason,
                        .since = before == nullptr ? state.wall : before->since,
                        .until = until};
  order.nodes = drain_nodes(ap, command);
  state.maintained.insert_or_assign(host, std::move(order));
  ap.watches_changed = true;
  renew_all(ap);
  const std::string text = host + " is in maintenance until " + clock_time(until, state.wall);
  announce(ap, host, text + ", by " + who_said(command.by, command.reason));
  return {.text = text + "." + warnings_for(state, host)};
}

ClientAnswer restore_host(Applying& ap, const command::RestoreHost& command) {
  using namespace host_maintenance;
  State& state = ap.state;
  const std::string& host = command.host;
  if (const Status known = check_is_member(state, host); !known) return refused(known.error());
  if (maintenance_of(state, host) == nullptr) return {.text = host + " is not in maintenance"};
  HostMaintenance& order = state.maintained.at(host);
  Duration longest_start = std::chrono::minutes(1);
  for (const std::string& name : order.nodes) {
    if (!state.nodes.contains(name)) continue;
    if (const ServiceSpec* service = ap.service(std::as_const(state.nodes).at(name).service))
      longest_start = std::max(longest_start, start_period_of(*service));
  }
  order.ended = true;
  order.until = std::min(order.until, wall_after(state, longest_start));
  release_nodes(ap);
  const std::string text = "the maintenance of " + host + " has ended";
  announce(ap, host, text + ", by " + who_said(command.by, command.reason));
  return {.text = text};
}

void continue_host_maintenance(Applying& ap) {
  using namespace host_maintenance;
  State& state = ap.state;
  for (auto next = state.maintained.begin(); next != state.maintained.end();) {
    const std::string host = next->first;
    HostMaintenance& order = (next++)->second;
    const auto is_back = [&](const std::string& name) { return has_settled(state, name); };
    if (order.ended && std::erase_if(order.nodes, is_back) > 0) {
      ap.watches_changed = true;
      touch_all(ap);
    }
    const bool has_returned = order.ended && waits_to_return(state, host).empty();
    if (!has_returned && order.until > state.wall && state.members.contains(host)) continue;
    state.maintained.erase(host);
    note_overdue(ap, host);
    release_nodes(ap);
    announce(ap, host,
             has_returned ? host + " has returned from its maintenance"
                          : "the maintenance of " + host + " has expired");
  }
}

Time host_maintenance_due(const State& state) {
  Time due = kNever;
  for (const auto& [host, order] : state.maintained) {
    const std::chrono::milliseconds left(std::max<std::int64_t>(order.until.ms - state.wall.ms, 0));
    due = std::min(due, state.now + left);
  }
  return due;
}

std::vector<std::string> maintenance_waits_for(const State& state, const std::string& host) {
  using namespace host_maintenance;
  const HostMaintenance* order = maintenance_of(state, host);
  if (order == nullptr) return waits_to_return(state, host);
  std::vector<std::string> waits;
  for (const std::string& name : order->nodes) {
    if (!state.nodes.contains(name) || work_can_begin(state, name)) continue;
    const bool is_out = state.nodes.at(name).admin != Admin::InService;
    waits.push_back(name + (is_out ? " still has requests" : " still gets traffic"));
  }
  const auto has_clients = [&](const ServiceSpec& service, const DirectorView& view) {
    return service.traffic.kind == kGatewayKind && view.problem.empty() &&
           view.left_until != order->until;
  };
  if (!balancers_where(state, host, has_clients).empty())
    waits.emplace_back("its gateway has not been drained");
  return waits;
}

std::vector<std::string> undrained_nodes(const State& state, const std::string& host) {
  std::vector<std::string> names;
  const HostMaintenance* order = maintenance_of(state, host);
  if (order == nullptr) return names;
  std::ranges::copy_if(order->nodes, std::back_inserter(names), [&](const std::string& name) {
    return state.nodes.contains(name) && !state.nodes.at(name).work &&
           state.nodes.at(name).admin == Admin::InService && open_runs_of(state, name).empty();
  });
  return names;
}

Duration host_drain_timeout(const State& state, const std::string& host) {
  Duration longest{0};
  const auto is_here = [&](const NodeSpec& node) {
    return host_maintenance::is_on_host(state, node, host);
  };
  for (const ServiceSpec& service : state.spec.services) {
    if (has_director(state, service, host) || std::ranges::any_of(service.nodes, is_here))
      longest = std::max(longest, service.traffic.drain_timeout);
  }
  return longest;
}

}  // namespace fettle::core
