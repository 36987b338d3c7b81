// GatewayProxy: the gateway's own rules, with simulated nodes in the place of its sockets.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "gateway/rules/services.h"
#include "tests/sim/fleets/proxy.h"

namespace fettle::sim::fleets {

class GatewayProxy final : public Proxy, public gateway::Outside {
 public:
  static constexpr const char* kListen = "127.0.0.1:8080";

  GatewayProxy(Play& play, Nodes& nodes, std::size_t member);

  Call take(const Request& request, gateway::ClientPort& client) override;
  /// What its control socket does.
  gateway::Reply carry_out(const gateway::Order& order);
  std::function<void(const gateway::Report&)> on_report;

  [[nodiscard]] core::Time now() const override { return play_.now(); }
  void later(std::function<void()> task) override;
  std::unique_ptr<gateway::ServerPort> open(const gateway::ServerConfig& server,
                                            const gateway::RequestHead& head,
                                            std::optional<std::uint64_t> length, bool fresh,
                                            gateway::ServerEvents& events) override;
  void report(const gateway::Report& report) override;
  std::string keyed_hash(std::string_view bytes) override;

 private:
  void tick();

  Play& play_;
  Nodes& nodes_;
  std::string label_;
  std::string listen_ = kListen;
  gateway::Services services_{*this};
};

}  // namespace fettle::sim::fleets
