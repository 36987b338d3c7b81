#include "spec/edit/joining_parts.h"

#include <algorithm>
#include <functional>

#include "base/text.h"
#include "core/model/unit_name.h"
#include "spec/edit/new_service.h"

namespace fettle::spec::edit {
namespace {

struct HeadNode {
  const core::ServiceSpec* service;
  const core::NodeSpec* node;
};

bool has_part(const core::NodeSpec& node, const std::string& host, const std::string& unit) {
  return std::ranges::any_of(node.parts, [&](const core::PartSpec& part) {
    return part.host == host && part.unit == unit;
  });
}

/// Setup gives a head `parts` at once. So it shows as one while its workers are missing.
bool awaits_worker(const core::NodeSpec& node, const core::HostOffer& offer,
                   const core::OfferedWorker& worker) {
  if (node.parts.empty() || node.host == offer.member) return false;
  if (worker.ranks > 0) return node.parts.size() < worker.ranks;
  return std::ranges::all_of(node.parts, [&](const core::PartSpec& part) {
    return part.host == node.host || part.host == offer.member;
  });
}

/// The nodes that pass the first of these tests that any passes. Parts often talk through a network
/// of their own, where the head has another address.
std::vector<HeadNode> heads_for(const core::HostOffer& offer, const core::OfferedWorker& worker,
                                const core::Spec& spec) {
  using Test = std::function<bool(const HeadNode&)>;
  const Test is_listed = [&](const HeadNode& one) {
    return has_part(*one.node, offer.member, worker.unit);
  };
  const Test is_named = [&](const HeadNode& one) { return one.node->name == offer.part_of; };
  const Test is_at_address = [&](const HeadNode& one) {
    return one.service->engine == worker.engine && worker.heads.contains(one.node->address.host);
  };
  const Test is_head_at_address = [&](const HeadNode& one) {
    return is_at_address(one) && !one.node->parts.empty();
  };
  const Test awaits_it = [&](const HeadNode& one) {
    return one.service->engine == worker.engine && awaits_worker(*one.node, offer, worker);
  };
  for (const Test& test : {is_listed, is_named, is_head_at_address, is_at_address, awaits_it}) {
    std::vector<HeadNode> heads;
    for (const core::ServiceSpec& service : spec.services) {
      for (const core::NodeSpec& node : service.nodes) {
        if (test({&service, &node})) heads.push_back({&service, &node});
      }
    }
    if (!heads.empty()) return heads;
  }
  return {};
}

/// Empty: it has one node, which can have parts.
std::string objection_to_worker(const std::vector<HeadNode>& heads) {
  std::vector<std::string> names;
  names.reserve(heads.size());
  for (const HeadNode& one : heads) names.push_back(one.node->name);
  if (heads.empty())
    return "no node is known as its head. Add the head's host first, or pass --part-of NODE.";
  if (heads.size() > 1) return "it may work for " + few(names) + ". Choose with --part-of NODE.";
  const core::NodeSpec& node = *heads.front().node;
  const core::UnitKind kind = core::unit_kind(node.unit);
  if (node.unit.empty() || kind == core::UnitKind::ByCommand || kind == core::UnitKind::Up)
    return "its head " + node.name + " has no `unit` or `container`, which all `parts` need.";
  return "";
}

Status append_part(const HeadNode& head, const core::PartSpec& part, Files& files) {
  const core::NodeSpec& node = *head.node;
  const Path path{"services", head.service->name, "nodes", node.name};
  if (node.parts.empty()) {
    FETTLE_CHECK(append(files, path, "parts", build_part({node.host, node.unit, node.gpus})));
    for (const char* key : {"host", "unit", "container", "gpus"})
      FETTLE_CHECK(remove_key(files, path, key));
  }
  return append(files, path, "parts", build_part(part));
}

}  // namespace

Status add_worker(const core::HostOffer& offer, const core::OfferedWorker& worker,
                  core::Admission& admission) {
  const std::vector<HeadNode> heads = heads_for(offer, worker, admission.spec);
  const auto has_named_node = [&](const core::ServiceSpec& service) {
    return std::ranges::count(service.nodes, offer.part_of, &core::NodeSpec::name) > 0;
  };
  if (!offer.part_of.empty() && std::ranges::none_of(admission.spec.services, has_named_node))
    return fail(Code::NotFound, "the spec has no node named " + printable(offer.part_of));
  if (const std::string why = objection_to_worker(heads); !why.empty()) {
    admission.notes.push_back(core::unit_in_words(worker.unit) + " is left out: " + why);
    return {};
  }
  const HeadNode& head = heads.front();
  admission.parts.push_back({head.service->name, head.node->name, worker.unit});
  if (has_part(*head.node, offer.member, worker.unit)) return {};
  return append_part(head, {offer.member, worker.unit}, admission.files);
}

}  // namespace fettle::spec::edit
