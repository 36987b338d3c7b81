// DiscoverSpec: where a service takes its nodes from, in the place of `nodes`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace fettle::core {

enum class NodeSource : std::uint8_t { Spec, Compose, LoadBalancer };
constexpr NodeSource enum_last(NodeSource /*any*/) { return NodeSource::LoadBalancer; }

struct DiscoverSpec {
  NodeSource from = NodeSource::Spec;
  // Only for Compose.
  std::vector<std::string> compose;  // services, as PROJECT/SERVICE
  std::uint32_t port = 0;            // inside their containers
  std::string host;                  // the member on their machine
  friend bool operator==(const DiscoverSpec&, const DiscoverSpec&) = default;
};

template <typename Archive>
void fields(Archive& ar, DiscoverSpec& v) {
  ar(v.from, v.compose, v.port, v.host);
}

}  // namespace fettle::core
