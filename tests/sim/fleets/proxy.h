// Proxy: what stands between the users and the nodes.
#pragma once

#include <memory>
#include <vector>

#include "gateway/rules/ports.h"
#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {

class Proxy {
 public:
  /// One try of a client. Destroying it closes the connection; not within a call of its port.
  using Call = std::unique_ptr<gateway::Pinned>;

  virtual ~Proxy() = default;
  virtual Call take(const Request& request, gateway::ClientPort& client) = 0;
};

/// By member.
using Proxies = std::vector<Proxy*>;

enum class Balance : std::uint8_t {
  LeastConnections,
  Sticky  // a consistent hash of the conversation; least connections for a request without one
};

/// HAProxy with `option httpchk`, `option redispatch` and no timeouts.
std::unique_ptr<Proxy> make_plain_proxy(Play& play, Nodes& nodes, Balance balance);

}  // namespace fettle::sim::fleets
