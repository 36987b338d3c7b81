// ServiceList: what the gateway is told of one service, made from the spec and from what this host
// has seen. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/detect/requests/suspicions.h"
#include "core/model/sample.h"
#include "directors/director.h"
#include "gateway/protocol/messages.h"

namespace fettle::directors {

/// What runs at the node by the spec and its rollouts. A restart does not change it.
std::string declared_version(const core::GatewayWatch& watch, const core::GatewayNode& node);
/// The part of ServerConfig::version that is declared_version().
std::string declared_part(const std::string& version);

struct ServiceList {
  using ModelsByServer = std::map<std::string, std::vector<std::string>>;
  /// Of the names of all servers, so that an order stays within kOrderBytesMax. A list that is
  /// larger than its server's share counts as unknown, since a part of it would deny the rest.
  static constexpr std::size_t kModelBytesMax = std::size_t{1} << 20U;

  core::Options options;
  std::map<std::string, std::string> servers;  // by node
  core::GatewayWatch watch;
  /// Nothing: the container runtime has not responded yet.
  std::optional<ServerContainers> containers;
  /// By node, the model and revision that its canary saw last.
  std::map<std::string, std::string> served;
  /// As in ServerConfig. For a server that is not here, the gateway's own stay.
  ModelsByServer models;
  ModelsByServer remote_models;
  ModelsByServer loaded;                                     // as in gateway::Suspicions
  gateway::HostCheck host_check = gateway::HostCheck::None;  // by the engine's profile
  bool proof_ended = false;
  /// Nothing: the gateway's own stays.
  std::optional<gateway::Continuation> continuation;

  /// `saved` is what the gateway has now. It fills in what is not known here yet.
  [[nodiscard]] gateway::ServiceConfig config(const gateway::ServiceConfig& saved) const;
  /// `config` with ServerConfig::starts_as, whose change alone is no reason to send it.
  [[nodiscard]] gateway::ServiceConfig with_states(gateway::ServiceConfig config) const;
  /// `may_return`: a node is down, and a supervisor may be restarting it.
  [[nodiscard]] gateway::Suspicions suspicions(const core::Suspicions& judged,
                                               bool may_return) const;
  /// The server is a replica that must pass its first canary, while another one can serve.
  [[nodiscard]] bool withholds(const std::string& server) const;
};

}  // namespace fettle::directors
