#include "core/repair/preflight.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "core/health/director_hosts.h"
#include "core/health/gateway_downtime.h"
#include "core/health/liveness.h"
#include "core/health/outage_reports.h"
#include "core/health/standing.h"
#include "core/health/troubles.h"
#include "core/model/allow.h"
#include "core/repair/limits.h"
#include "core/repair/runs.h"
#include "core/repair/spec_files.h"
#include "core/state/maintained_hosts.h"

namespace fettle::core {
namespace {

Concern about(const std::string& service) {
  return {.trouble = Trouble::Steer, .service = service};
}

std::string could_not(const std::vector<std::string>& nodes, const std::string& why) {
  if (nodes.empty()) return "could not isolate a node: " + why;
  return "could not isolate " + few(nodes) + " if " + (nodes.size() == 1 ? "it" : "they") +
         " died now: " + why;
}

const DirectorView* view_of(const State& state, const std::string& host,
                            const std::string& service) {
  const auto of_host = state.directors.find(host);
  if (of_host == state.directors.end()) return nullptr;
  const auto view = of_host->second.find(service);
  return view == of_host->second.end() ? nullptr : &view->second;
}

std::vector<std::string> names_of(const ServiceSpec& service) {
  std::vector<std::string> names;
  for (const NodeSpec& node : service.nodes) names.push_back(node.name);
  return names;
}

/// What the members allow by this word; for the eye that looks for its typing error.
std::string allowed_sockets(const State& state, const std::string& word) {
  constexpr std::size_t kListBytesMax = 200;
  std::string list;
  for (const auto& [name, facts] : state.members) {
    const auto allowed = facts.allow.find(word);
    if (allowed == facts.allow.end() || list.size() > kListBytesMax) continue;
    for (const std::string& socket : allowed->second) {
      list += (list.empty() ? "" : ", ") + socket + " (" + name + ")";
    }
  }
  return list;
}

/// What the place of a load balancer is.
std::string sort_of_place(const ServiceSpec& service) {
  if (service.traffic.kind == kGatewayKind) return "address";
  return service.traffic.options.contains("file") ? "file" : "socket";
}

/// An agent has no director of the service before the spec names it.
std::string unnamed_agent(const State& state, const ServiceSpec& service,
                          const std::vector<std::string>& hosts) {
  if (!service.traffic.hosts.empty()) return "";
  const std::string& socket = service.traffic.place;
  for (const auto& [name, facts] : state.members) {
    if (facts.role != MemberRole::Agent || !allows(facts.allow, service.traffic.allow, socket)) {
      continue;
    }
    std::string named;
    for (const std::string& host : hosts) named += host + ", ";
    return "the agent " + name + " may steer " + socket + ", but the spec does not name it. If " +
           service.name + " has a load balancer there, add `hosts: [" + named + name +
           "]` to its traffic; if not, take the " + sort_of_place(service) + " out of " + name +
           "'s `allow`";
  }
  return "";
}

/// The load balancer need not show the node: its list is the source, or the node is newer.
bool is_not_due(const State& state, const ServiceSpec& service, const NodeSpec& node,
                const DirectorView& view) {
  if (service.discover.from != NodeSource::Compose && !writes_list(state, service))
    return service.discover.from != NodeSource::Spec;
  return view.seen < state.nodes.at(node.name).traffic_index;
}

/// Empty: every living director is there and knows every node, as far as it was looked at.
std::string problem_of(const State& state, const ServiceSpec& service) {
  const std::vector<std::string> hosts = director_hosts(state, service);
  const std::string unnamed = unnamed_agent(state, service, hosts);
  if (!unnamed.empty()) return hosts.empty() ? could_not(names_of(service), unnamed) : unnamed;
  // A voter that has just founded or recovered the group has not said yet what it allows.
  const auto is_unheard = [&](const auto& member) {
    return member.second.incarnation.empty() && is_live(state, member.first);
  };
  if (hosts.empty() && state.level >= kGateQuietChanges &&
      std::ranges::any_of(state.members, is_unheard)) {
    return "";
  }
  if (hosts.empty()) {
    const std::string& socket = service.traffic.place;
    const std::string others = allowed_sockets(state, service.traffic.allow);
    return could_not(names_of(service), "no member may steer " + socket +
                                            (others.empty() ? "" : ", only " + others) +
                                            ". If that is the right " + sort_of_place(service) +
                                            ", add `allow: {" + service.traffic.allow + ": [" +
                                            socket + "]}` to the file of the member beside it");
  }
  for (const std::string& host : hosts) {
    const DirectorView* view = view_of(state, host, service.name);
    if (view == nullptr || !is_live(state, host) || is_host_quiet(state, host)) continue;
    if (!view->problem.empty()) {
      if (state.now < view->at + kAwayAfter) continue;
      return could_not(names_of(service), view->problem + " (on " + host + ")");
    }
    if (view->servers.size() == service.nodes.size()) continue;  // it has every node
    std::vector<std::string> missing;
    std::string servers;
    for (const NodeSpec& node : service.nodes) {
      if (view->servers.contains(node.name) || is_not_due(state, service, node, *view)) continue;
      missing.push_back(node.name);
      servers += (servers.empty() ? "" : ", ") + server_of(node);
    }
    if (missing.empty()) continue;
    return could_not(missing, "the load balancer on " + host + " has no server " + servers +
                                  (service.traffic.within.empty() ? "" : " in ") +
                                  service.traffic.within);
  }
  return "";
}

/// No director that was there before can be asked for a while: users may get errors, and nobody
/// knows. Empty: it is not so. `known`: it was so before, and then it lasts until one answers.
std::string nobody_knows(const State& state, const ServiceSpec& service, bool known) {
  const auto away = directors_away_since(state, service);
  if (!away || (!known && state.now < *away + kDirectorsAway)) return "";
  const bool was_there = std::ranges::any_of(service.nodes, [&](const NodeSpec& node) {
    return !state.nodes.at(node.name).holds.empty();
  });
  const auto is_planned = [&](const std::string& host) { return is_host_quiet(state, host); };
  if (!was_there || std::ranges::all_of(director_hosts(state, service), is_planned)) return "";
  std::string text;
  bool down = state.level >= kGateNoDeadEnd;
  for (const std::string& host : director_hosts(state, service)) {
    const DirectorView* view = view_of(state, host, service.name);
    const bool heard = view != nullptr && is_live(state, host);
    down = down && heard && is_balancer_down(state, *view);
    text += (text.empty() ? "" : "; ") + host + ": " + (heard ? view->problem : "the host is lost");
  }
  if (down) return service.name + " gets no requests. On " + text;
  // The cause may also be a configuration that a running load balancer rejects.
  return "users of " + service.name +
         " may get errors: its load balancer is down, or Fettle cannot steer it (" + text + ")";
}

}  // namespace

void check_directors(Applying& ap, const std::string& name) {
  const ServiceSpec* service = ap.service(name);
  if (service == nullptr) return;
  const auto open = ap.state.troubles.find(about(name));
  const bool is_open = open != ap.state.troubles.end();
  const bool known = is_open && ap.state.incidents.at(open->second).severity == Severity::Critical;
  const bool steered = !service->traffic.kind.empty();
  std::string problem = steered ? nobody_knows(ap.state, *service, known) : "";
  const Severity severity = problem.empty() ? Severity::Warning : Severity::Critical;
  if (problem.empty() && steered) problem = problem_of(ap.state, *service);
  if (problem.empty()) {
    return close_trouble(ap, about(name), "Fettle can steer the traffic of " + name + " again");
  }
  if (known && severity != Severity::Critical) {
    close_trouble(ap, about(name), "the load balancer of " + name + " responds again");
  }
  open_trouble(ap, about(name), problem, severity);
  update_trouble(ap, about(name), problem, severity);
}

Time preflight_due(const State& state) {
  Time due = kNever;
  const auto wake_at = [&](Time at) {
    if (at > state.now) due = std::min(due, at);
  };
  for (const auto& [host, services] : state.directors) {
    for (const auto& [service, view] : services) {
      if (view.problem.empty()) continue;
      wake_at(view.at + kAwayAfter);
      wake_at(view.at + kDirectorsAway);
      static_assert(kGatewayDownAfter == kDirectorsAway, "the same timer serves both");
    }
  }
  for (const auto& [host, lost] : state.lost) {
    if (state.directors.contains(host)) wake_at(lost.since + kDirectorsAway);
  }
  return due;
}

}  // namespace fettle::core
