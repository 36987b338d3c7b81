// Discovery: a service takes its nodes from Compose or from its load balancer, in the place of
// `nodes`. Plain data: its keys in the spec, and what a host is asked and reports.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace fettle::core {

enum class NodeSource : std::uint8_t { Spec, Compose, LoadBalancer };
constexpr NodeSource enum_last(NodeSource /*any*/) { return NodeSource::LoadBalancer; }
constexpr std::string_view to_string(NodeSource source) {
  if (source == NodeSource::Spec) return "nodes";
  return source == NodeSource::Compose ? "compose" : "load_balancer";
}

struct DiscoverSpec {
  NodeSource from = NodeSource::Spec;
  // Only for Compose.
  std::vector<std::string> compose;  // services, as PROJECT/SERVICE
  std::uint32_t port = 0;            // inside their containers
  std::string host;                  // the member on their machine
  friend bool operator==(const DiscoverSpec&, const DiscoverSpec&) = default;
};

/// A report names at most so many replicas, or servers that are no nodes.
inline constexpr std::size_t kFoundMax = 256;

/// What a host finds of a service's replicas.
struct Replicas {
  std::map<std::string, std::string> containers;  // by PROJECT/SERVICE/NUMBER, the name
  std::string problem;                            // the runtime could not be asked, and why
  friend bool operator==(const Replicas&, const Replicas&) = default;
};

/// A node that follows its container, for the load balancer on the same host.
struct FollowedNode {
  std::string container;
  std::uint16_t port = 0;
  bool is_replica = false;  // it was discovered
  bool admitted = true;     // to traffic
  bool judged = true;       // it has a verdict
  bool observes = false;    // as its service does
  friend bool operator==(const FollowedNode&, const FollowedNode&) = default;
};

template <typename Archive>
void fields(Archive& ar, DiscoverSpec& v) {
  ar(v.from, v.compose, v.port, v.host);
}
template <typename Archive>
void fields(Archive& ar, Replicas& v) {
  ar(v.containers);
  prose(ar, v.problem);
}
template <typename Archive>
void fields(Archive& ar, FollowedNode& v) {
  ar(v.container, v.port, v.is_replica, v.admitted, v.judged, v.observes);
}

}  // namespace fettle::core
