#include "cli/commands/names.h"

#include <algorithm>

#include "cli/client/output.h"

namespace fettle::cli {
namespace {

struct NamedNode {
  std::string node;
  std::string service;
  std::string for_user;
  bool is_only_node = false;
};

std::vector<NamedNode> named_nodes(const ordered_json& services) {
  std::vector<NamedNode> all;
  for (const ordered_json& service : services) {
    const ordered_json& nodes = service.at("nodes");
    for (const ordered_json& node : nodes) {
      const std::string name = cell(node.at("name"));
      all.push_back({name, cell(service.at("name")), name, nodes.size() == 1});
    }
  }
  for (NamedNode& one : all) {
    // A node's name wins over that of a service.
    if (one.is_only_node && std::ranges::count(all, one.service, &NamedNode::node) == 0)
      one.for_user = one.service;
  }
  return all;
}

std::string choice_among(const std::vector<NamedNode>& nodes) {
  constexpr std::size_t kListedMax = 20;
  std::vector<std::string> names;
  for (std::size_t i = 0; i < std::min(nodes.size(), kListedMax); ++i)
    names.push_back(nodes[i].for_user);
  return joined(names, ", ") + (nodes.size() > kListedMax ? ", or another of `fettle nodes`" : "");
}

Result<ResolvedName> only_engine(const std::vector<NamedNode>& all, Takes takes) {
  if (all.empty()) return fail(Code::Invalid, "A name is needed, but the spec has no node yet.");
  if (all.size() > 1)
    return fail(Code::Invalid, "There are several nodes. Name one: " + choice_among(all) + ".");
  return ResolvedName{takes == Takes::Node ? all[0].node : all[0].for_user, all[0].for_user};
}

}  // namespace

Result<ResolvedName> resolve_name(const ordered_json& services, const std::string& given,
                                  Takes takes) {
  ResolvedName unchanged{given, given};
  std::vector<NamedNode> all = named_nodes(services);
  if (given.empty()) return only_engine(all, takes);
  if (takes == Takes::NodeOrService) return unchanged;
  const auto node = std::ranges::find(all, given, &NamedNode::node);
  const bool is_service = std::ranges::count(all, given, &NamedNode::service) > 0;
  if (takes == Takes::ServiceFilter) {
    if (is_service || node == all.end() || !node->is_only_node) return unchanged;
    return ResolvedName{node->service, node->service};
  }
  if (node != all.end()) return ResolvedName{given, node->for_user};
  if (!is_service) return unchanged;
  std::erase_if(all, [&](const NamedNode& one) { return one.service != given; });
  if (all.size() == 1) return ResolvedName{all[0].node, given};
  return fail(Code::Conflict,
              "The service " + given + " has several nodes. Name one: " + choice_among(all) + ".");
}

bool has_name(const ordered_json& services, const std::string& name) {
  return std::ranges::any_of(named_nodes(services), [&](const NamedNode& one) {
    return one.node == name || one.service == name;
  });
}

Result<ordered_json> read_services(const Daemon& daemon) {
  FETTLE_TRY(ordered_json response, Client(daemon).get("/v1/services?consistency=stale"));
  if (response.contains("services")) return std::move(response["services"]);
  return fail(Code::Corrupt, "the daemon's response lists no services");
}

}  // namespace fettle::cli
