#include "core/engine/discovery.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/text.h"
#include "core/engine/apply_spec.h"
#include "core/engine/node_sources.h"
#include "core/health/canaries.h"
#include "core/health/part_reports.h"
#include "core/health/troubles.h"
#include "core/model/container_name.h"
#include "core/model/spec_keys.h"

namespace fettle::core {
namespace {

Concern about_source(const std::string& service) {
  return {.trouble = Trouble::Discovery, .service = service};
}
Concern about_vanished(const std::string& node) {
  return {.trouble = Trouble::Discovery, .node = node};
}

/// A replica that has never served is no loss.
bool had_failed(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  return is_unfit(node) && !is_planned_stop(node) && !kept_out_by_person(node) &&
         !state.newcomers.contains(name);
}

/// A canary that has passed nowhere may be the wrong question, and keeps no replica out.
bool is_admissible(const State& state, const ServiceSpec& service, const NodeState& node) {
  if (node.verdict != Verdict::Degraded) return node.verdict == Verdict::Healthy;
  return node.canary_passed || !canary_ever_passed(state, service);
}

void admit_newcomers(Applying& ap, const ServiceSpec& service) {
  for (const NodeSpec& spec : service.nodes) {
    if (!ap.state.newcomers.contains(spec.name)) continue;
    if (!is_admissible(ap.state, service, ap.state.nodes.at(spec.name))) continue;
    ap.state.newcomers.erase(spec.name);
    ap.watches_changed = true;
  }
}

struct NodeChanges {
  std::vector<NodeSpec> nodes;
  std::vector<std::string> added;
  std::vector<std::string> left;
  std::set<std::string> vanished;
  std::string problem;
};

void add_new_nodes(const State& state, std::map<std::string, NodeSpec> found,
                   NodeChanges& changes) {
  for (auto& [name, node] : found) {
    if (!is_name(name) || state.nodes.contains(name)) {
      changes.problem = "the server " + node.server + " cannot become a node: its name " + name +
                        (is_name(name) ? " is another node's" : " is not valid");
    } else if (changes.nodes.size() >= kNodesMax) {
      changes.problem = "there are more than " + std::to_string(kNodesMax) + " servers";
    } else {
      changes.added.push_back(name);
      changes.nodes.push_back(std::move(node));
    }
  }
}

NodeChanges changes_of(const State& state, const ServiceSpec& service) {
  FoundNodes found = find_nodes(state, service);
  const bool removes = found.complete && !found.nodes.empty();
  NodeChanges changes;
  changes.problem = found.problem;
  const auto leaving = service.nodes.begin() + static_cast<std::ptrdiff_t>(staying_of(service));
  for (const NodeSpec& node : std::ranges::subrange(service.nodes.begin(), leaving)) {
    if (auto listed = found.nodes.extract(node.name); !listed.empty()) {
      changes.nodes.push_back(std::move(listed.mapped()));
    } else if (removes && !had_failed(state, node.name)) {
      changes.left.push_back(node.name);
    } else {
      const bool known = state.troubles.contains(about_vanished(node.name));
      if (removes || known) changes.vanished.insert(node.name);
      changes.nodes.push_back(node);
    }
  }
  for (const NodeSpec& node : std::ranges::subrange(leaving, service.nodes.end())) {
    found.nodes.erase(node.name);
  }
  add_new_nodes(state, std::move(found.nodes), changes);
  changes.nodes.insert(changes.nodes.end(), leaving, service.nodes.end());
  return changes;
}

void warn_of_source(Applying& ap, const ServiceSpec& service, const NodeChanges& changes) {
  if (changes.problem.empty()) {
    close_trouble(ap, about_source(service.name), "the nodes of " + service.name + " are found");
  } else {
    keep_warning(ap, about_source(service.name),
                 "cannot discover the nodes of " + service.name + ": " + changes.problem);
  }
  for (const NodeSpec& node : service.nodes) {
    const Concern about = about_vanished(node.name);
    if (!changes.vanished.contains(node.name)) {
      close_trouble(ap, about, node.name + " is no longer missing");
    } else if (!ap.state.troubles.contains(about)) {
      const std::string id = std::to_string(ap.state.next_incident);
      open_trouble(ap, about,
                   node.name + " failed, and then vanished from " + source_in_words(service) +
                       ". It stays down. If it is gone for good: fettle resolve " + id);
    }
  }
}

void set_nodes(Applying& ap, const std::string& name, std::vector<NodeSpec> nodes) {
  Spec next = ap.state.spec;
  std::ranges::find(next.services, name, &ServiceSpec::name)->nodes = std::move(nodes);
  take_found_nodes(ap, std::move(next));
}

void tell_found(Applying& ap, const char* kind, const std::string& service, const std::string& node,
                const std::string& what) {
  ap.happened({.kind = kind, .service = service, .node = node, .reason = node + what});
}

void follow_source(Applying& ap, const std::string& name) {
  const ServiceSpec& service = *ap.service(name);
  admit_newcomers(ap, service);
  NodeChanges changes = changes_of(ap.state, service);
  warn_of_source(ap, service, changes);
  if (changes.nodes == service.nodes) return;
  const std::string source = source_in_words(service);
  // The first replicas have their traffic already.
  const bool wait = service.discover.from == NodeSource::Compose && staying_of(service) > 0;
  if (wait) ap.state.newcomers.insert(changes.added.begin(), changes.added.end());
  for (const std::string& node : changes.left) {
    tell_found(ap, "node.left", name, node, " has left " + source);
  }
  set_nodes(ap, name, std::move(changes.nodes));
  for (const std::string& node : changes.added) {
    ap.state.nodes.at(node).traffic_index = ap.index;  // older polls could not show it
    tell_found(ap, "node.found", name, node, " was found in " + source);
  }
}

}  // namespace

std::map<std::string, Replicas> new_replicas(const State& state,
                                             const command::ReportDirectors& report) {
  std::map<std::string, Replicas> news;
  for (const auto& [name, replicas] : report.replicas) {
    const ServiceSpec* service = find_service(state.spec, name);
    if (service == nullptr || service->discover.host != report.host) continue;
    const auto known = state.replicas.find(name);
    const bool same = known != state.replicas.end() && known->second == replicas;
    if (!same && replicas.containers.size() <= kFoundMax) news.emplace(name, replicas);
  }
  return news;
}

void take_replicas(Applying& ap, const command::ReportDirectors& report) {
  for (auto& [service, replicas] : new_replicas(ap.state, report)) {
    ap.state.replicas[service] = std::move(replicas);
    ap.touched.insert(service);
  }
}

Spec with_found_nodes(const Spec& before, Spec next) {
  keep_heads(before, next);
  for (ServiceSpec& service : next.services) {
    const ServiceSpec* old = find_service(before, service.name);
    const NodeSource from = service.discover.from;
    if (from == NodeSource::Spec || old == nullptr || old->discover.from != from) continue;
    service.nodes = old->nodes;
    service.nodes.resize(staying_of(*old));
    std::erase_if(service.nodes, [&](const NodeSpec& node) {
      const std::string of = without_replica(container_of(node.unit));
      const DiscoverSpec& now = service.discover;
      return from == NodeSource::Compose &&
             (node.host != now.host || std::ranges::count(now.compose, of) == 0);
    });
    // The spec's own nodes keep their names.
    std::erase_if(service.nodes, [&](const NodeSpec& node) {
      return std::ranges::any_of(next.services, [&](const ServiceSpec& other) {
        return other.discover.from == NodeSource::Spec &&
               std::ranges::count(other.nodes, node.name, &NodeSpec::name) > 0;
      });
    });
  }
  return next;
}

void follow_sources(Applying& ap) {
  for (const std::string& name : std::set(ap.touched)) {
    const ServiceSpec* service = ap.service(name);
    if (service != nullptr && service->discover.from != NodeSource::Spec) follow_source(ap, name);
  }
}

std::optional<ClientAnswer> resolve_vanished(Applying& ap, const command::Resolve& command) {
  const auto is_it = [&](const auto& trouble) {
    const auto& [about, id] = trouble;
    if (about.trouble != Trouble::Discovery || about.node.empty()) return false;
    return id == command.incident || ap.state.nodes.at(about.node).incident == command.incident;
  };
  const auto open = std::ranges::find_if(ap.state.troubles, is_it);
  if (open == ap.state.troubles.end()) return std::nullopt;
  const std::string name = open->first.node;
  const std::string service = ap.state.nodes.at(name).service;
  std::vector<NodeSpec> nodes = ap.service(service)->nodes;
  std::erase_if(nodes, [&](const NodeSpec& node) { return node.name == name; });
  tell_found(ap, "node.left", service, name,
             " was removed by " + who_said(command.by, command.reason));
  set_nodes(ap, service, std::move(nodes));
  return ClientAnswer{.text = "closed: " + name + " is no longer a node of " + service};
}

}  // namespace fettle::core
