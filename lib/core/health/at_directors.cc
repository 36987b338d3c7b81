#include "core/health/at_directors.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/health/troubles.h"

namespace fettle::core {
namespace {

using Hosts = std::vector<std::string>;  // of a service's directors

Concern about(Trouble trouble, const std::string& node) {
  return {.trouble = trouble, .node = node};
}

/// `HAProxy`, and which one where there are several.
std::string name_of(const ServiceSpec& service, const Hosts& hosts, const std::string& host) {
  const std::string& name = service.traffic.title;
  return hosts.size() > 1 ? name + " on " + host : name;
}

/// Why the director would not send to a node that the log has in service; empty: it would.
std::string why_unsent(const ServerView& server) {
  if (server.sends || !server.why_not.empty()) return server.why_not;
  if (server.admin == ServerAdmin::Mixed) return "one of its backends holds it out";
  return (server.steered ? "its agent check set it to " : "somebody set it to ") +
         std::string(to_string(server.admin));
}

/// Names are left alone: the director knows only what they resolve to.
bool is_ipv4(const std::string& host) {
  return std::ranges::count(host, '.') == 3 &&
         host.find_first_not_of("0123456789.") == std::string::npos;
}

bool differs(const Address& spec, const std::string& at_director) {
  if (at_director.empty()) return false;
  const std::size_t colon = at_director.rfind(':');
  const std::string host = at_director.substr(0, colon);
  if (at_director.substr(colon + 1) != std::to_string(spec.port)) return true;
  return is_ipv4(spec.host) && is_ipv4(host) && host != spec.host;
}

/// The first thing that a fresh look at one of the node's directors says; nothing: none does.
template <typename Say>
std::optional<std::string> first_of(const State& state, const ServiceSpec& service,
                                    const Hosts& hosts, const std::string& name, Say say) {
  const NodeState& node = state.nodes.at(name);
  for (const std::string& host : hosts) {
    const DirectorView* view = fresh_view(state, host, node);
    if (view == nullptr || !is_live(state, host) || node.pending_hosts.contains(host)) continue;
    const auto server = view->servers.find(name);
    if (server == view->servers.end()) continue;
    if (const std::string said = say(server->second); !said.empty()) {
      return name_of(service, hosts, host) + said;
    }
  }
  return std::nullopt;
}

void tell_unsent(Applying& ap, const ServiceSpec& service, const Hosts& hosts,
                 const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  std::optional<std::string> unsent;
  if (node.verdict == Verdict::Healthy && node.admin == Admin::InService) {
    unsent = first_of(ap.state, service, hosts, name, [&](const ServerView& server) {
      const std::string why = why_unsent(server);
      return why.empty() ? "" : " does not send to " + name + ": " + why;
    });
  }
  if (!unsent) {
    node.unsent_since = Time{};
    return close_trouble(ap, about(Trouble::Unsent, name),
                         "nothing keeps requests from " + name + " now");
  }
  if (node.unsent_since.ns == 0) node.unsent_since = ap.state.now;
  if (ap.state.now - node.unsent_since < kUnsentAfter) return;
  open_trouble(ap, about(Trouble::Unsent, name), *unsent);
}

void tell_address(Applying& ap, const ServiceSpec& service, const Hosts& hosts,
                  const std::string& name) {
  const NodeSpec* spec = ap.node_spec(name);
  if (spec == nullptr) return;
  const auto other = first_of(ap.state, service, hosts, name, [&](const ServerView& server) {
    return differs(spec->address, server.address) ? " sends to " + server.address : "";
  });
  if (!other)
    return close_trouble(ap, about(Trouble::Address, name), name + " has one address again");
  open_trouble(ap, about(Trouble::Address, name),
               name + ": the spec says " + to_string(spec->address) + ", " + *other);
}

}  // namespace

const DirectorView* readable_view(const State& state, const std::string& host,
                                  const std::string& service) {
  const auto of_host = state.directors.find(host);
  if (of_host == state.directors.end()) return nullptr;
  const auto view = of_host->second.find(service);
  return view == of_host->second.end() || !view->second.problem.empty() ? nullptr : &view->second;
}

const DirectorView* fresh_view(const State& state, const std::string& host, const NodeState& node) {
  const DirectorView* view = readable_view(state, host, node.service);
  return view == nullptr || view->seen < node.traffic_index ? nullptr : view;
}

void tell_of_directors(Applying& ap, const ServiceSpec& service, const Hosts& hosts,
                       const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  tell_unsent(ap, service, hosts, name);
  tell_address(ap, service, hosts, name);
  if (node.admin != Admin::InService || node.undone == 0) return;
  node.undone = 0;
  close_trouble(ap, about(Trouble::TwoMasters, name), name + " is in service again");
}

void tell_undone(Applying& ap, const std::string& name, const std::string& host) {
  NodeState& node = ap.state.nodes.at(name);
  const ServiceSpec* service = ap.service(node.service);
  if (service == nullptr || ++node.undone < kUndoneMax) return;
  open_trouble(ap, about(Trouble::TwoMasters, name),
               "two masters fight over " + name +
                   ": Fettle takes it out of traffic, and its agent "
                   "check puts it back at " +
                   name_of(*service, director_hosts(ap.state, *service), host) +
                   ". Let the agent check report load only, or remove it from the configuration");
}

Time unsent_due(const State& state, const std::string& name, const NodeState& node) {
  if (node.unsent_since.ns == 0 || state.troubles.contains(about(Trouble::Unsent, name)))
    return kNever;
  return node.unsent_since + kUnsentAfter;
}

}  // namespace fettle::core
