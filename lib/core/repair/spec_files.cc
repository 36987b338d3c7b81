#include "core/repair/spec_files.h"

#include <algorithm>
#include <span>

#include "base/bytes.h"
#include "core/health/troubles.h"
#include "core/repair/limits.h"
#include "core/repair/traffic.h"

namespace fettle::core {
namespace {

/// Tells a server from all others.
std::vector<std::string> server_key(const ServiceSpec& service, const NodeSpec& node) {
  return {service.traffic.kind, service.traffic.place, service.traffic.within, server_of(node)};
}

bool same_director(const ServiceSpec& a, const ServiceSpec& b) {
  return a.traffic.kind == b.traffic.kind && a.traffic.options == b.traffic.options;
}

/// A run is about to put it back.
bool returns(const State& state, const std::string& name) {
  return std::ranges::any_of(runs_at(state, name), [&](const Run& run) {
    const StepProgress* step = step_of(run);
    return step != nullptr && !run.cancelling && step->node == name &&
           step->means.does == Does::PutBack;
  });
}

}  // namespace

std::uint64_t digest_of(const std::vector<SourceFile>& files) {
  if (files.empty()) return 0;
  std::vector<std::uint64_t> texts;
  for (const SourceFile& file : files) texts.push_back(stable_hash(file.text));
  std::ranges::sort(texts);
  return std::max<std::uint64_t>(1, stable_hash(encode(texts)));
}

NodesByName nodes_by_name(const Spec& spec) {
  NodesByName nodes;
  for (const ServiceSpec& service : spec.services) {
    for (const NodeSpec& node : service.nodes) nodes.emplace(node.name, &node);
  }
  return nodes;
}

std::string why_owed(const State& state, const std::string& name) {
  const auto found = state.nodes.find(name);
  if (found == state.nodes.end()) return "";
  const NodeState& node = found->second;
  const bool promised = node.work.has_value() || node.out_until != kNever || returns(state, name);
  if (is_out(state, name) && (promised || !kept_out_by_person(node))) {
    return name + " is held isolated by Fettle";
  }
  if (!node.shares.empty() && !kept_out_by_person(node)) {
    return name + " gets a part of its requests only at the director on " +
           node.shares.begin()->first;
  }
  if (node.pending_hosts.empty() || kept_out_by_person(node)) return "";
  return name + " may still be isolated at the director on " + *node.pending_hosts.begin() +
         ", which could not be asked";
}

const NodeSpec* heir_of(const State& state, const std::string& name, const Spec& next) {
  const ServiceSpec* before = find_service(state.spec, state.nodes.at(name).service);
  const NodeSpec* node = spec_of(state, name);
  if (before == nullptr || node == nullptr || before->traffic.kind.empty()) return nullptr;
  for (const ServiceSpec& service : next.services) {
    if (!same_director(service, *before)) continue;
    for (const NodeSpec& one : service.nodes) {
      if (server_of(one) == server_of(*node) && spec_of(state, one.name) == nullptr) {
        return &one;
      }
    }
  }
  return nullptr;
}

const std::string& server_of(const NodeSpec& node) {
  return node.server.empty() ? node.name : node.server;
}

ServerMoves server_moves(const State& state, const Spec& next) {
  ServerMoves moves;
  std::map<std::vector<std::string>, std::string> given_up;  // by server: the node that had it
  for (const ServiceSpec& service : next.services) {
    for (const NodeSpec& node : service.nodes) {
      const auto known = state.nodes.find(node.name);
      if (known == state.nodes.end() || service.traffic.kind.empty()) continue;
      const ServiceSpec& before = *find_service(state.spec, known->second.service);
      const NodeSpec& old = *spec_of(state, node.name);
      // Another socket may lead to the same director. If not, its process tells that.
      const bool same =
          before.traffic.within == service.traffic.within && server_of(old) == server_of(node);
      if (same || before.traffic.kind.empty()) continue;
      moves.nodes.try_emplace(node.name);
      given_up.emplace(server_key(before, old), node.name);
    }
  }
  if (given_up.empty()) return moves;
  const auto done_for = [&](const std::string& name) {
    ServerMoves::Done done{state.nodes.at(name).holds, state.nodes.at(name).shares};
    std::erase_if(done.holds, [](const auto& hold) { return !is_fettles(hold.second); });
    return done;
  };
  for (const ServiceSpec& service : next.services) {
    for (const NodeSpec& node : service.nodes) {
      const auto from = given_up.extract(server_key(service, node));
      if (!from.empty()) moves.nodes[node.name] = done_for(from.mapped());
    }
  }
  for (const auto& [server, name] : given_up) {
    const ServerMoves::Done done = done_for(name);
    if ((done.holds.empty() && done.shares.empty()) || why_owed(state, name).empty()) continue;
    moves.stranded = name + " gets another server or backend, so Fettle cannot give its old " +
                     "server " + server.back() + " its traffic back";
  }
  return moves;
}

void follow_servers(Applying& ap, const ServerMoves& moves) {
  for (const auto& [name, done] : moves.nodes) {
    NodeState& node = ap.state.nodes.at(name);
    node.holds = done.holds;
    node.shares = done.shares;
    node.traffic_index = ap.index;
    if (node.admin == Admin::InService) node.pending_hosts.clear();
    for (auto& [host, views] : ap.state.directors) {
      for (auto& [service, view] : views) view.servers.erase(name);
    }
  }
}

Spec with_owed_nodes(const State& state, Spec next, bool persons) {
  std::set<std::string> named;  // copies: `next` grows
  for (const auto& [name, node] : nodes_by_name(next)) named.emplace(name);
  for (const ServiceSpec& before : state.spec.services) {
    std::vector<NodeSpec> owed;
    for (const NodeSpec& node : before.nodes) {
      if (named.contains(node.name)) continue;
      const bool held = persons && kept_out_by_person(state.nodes.at(node.name));
      if (!held && why_owed(state, node.name).empty()) continue;
      if (heir_of(state, node.name, next) != nullptr) continue;
      owed.push_back(node);
      owed.back().role = NodeRole::Leaving;
    }
    if (owed.empty()) continue;
    auto service = std::ranges::find(next.services, before.name, &ServiceSpec::name);
    if (service == next.services.end()) {
      next.services.push_back(before);
      service = std::prev(next.services.end());
      service->nodes.clear();
      service->discover = {};
    } else if (!same_director(*service, before)) {
      continue;  // nobody steers its old director any more
    }
    service->nodes.insert(service->nodes.end(), owed.begin(), owed.end());
  }
  return next;
}

std::optional<Spec> without_leavers(const State& state, const std::set<std::string>& services) {
  const auto leaves = [&](const NodeSpec& node) {
    return node.role == NodeRole::Leaving && why_owed(state, node.name).empty();
  };
  const bool any = std::ranges::any_of(services, [&](const std::string& name) {
    const ServiceSpec* service = find_service(state.spec, name);
    return service != nullptr &&
           std::ranges::any_of(std::span(service->nodes).subspan(staying_of(*service)), leaves);
  });
  if (!any) return std::nullopt;
  Spec spec = state.spec;
  for (ServiceSpec& service : spec.services) std::erase_if(service.nodes, leaves);
  std::erase_if(spec.services, [](const ServiceSpec& service) {
    return service.nodes.empty() && service.discover.from == NodeSource::Spec;
  });
  return spec;
}

void update_file_troubles(Applying& ap) {
  std::vector<Concern> over;
  for (const auto& [about, id] : ap.state.troubles) {
    if (about.trouble != Trouble::Files) continue;
    const auto member = ap.state.members.find(about.host);
    const bool same = member != ap.state.members.end() &&
                      ap.state.incidents.at(id).reason == member->second.problem;
    if (!same) over.push_back(about);
  }
  for (const Concern& about : over) {
    close_trouble(ap, about, "the files of " + about.host + " were read again");
  }
  for (const auto& [name, facts] : ap.state.members) {
    if (facts.role == MemberRole::Agent) continue;  // its files are no spec
    if (!facts.problem.empty()) open_trouble(ap, {Trouble::Files, name}, facts.problem);
  }
}

}  // namespace fettle::core
