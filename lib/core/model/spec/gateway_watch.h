// GatewayWatch: what a host needs beside DirectorWatch to give Fettle's own gateway its list. The
// other load balancers have a configuration of their own. Plain data.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/model/model.h"

namespace fettle::core {

/// TrafficSpec::kind of the gateway.
inline constexpr const char* kGatewayKind = "gateway";

struct GatewayNode {
  Address address;
  bool follows_container = false;  // as NodeSpec has it
  std::uint64_t rollout = 0;       // NodeState::version
  bool out = false;                // it is out of traffic, or stands by
  bool healthy = false;
  bool hangs = false;  // its hang is proven (health/hangs.h)
  /// It has served, is down now, and has no `unit`: a supervisor may be restarting it unseen.
  bool may_return = false;
  /// Fettle has taken it out of traffic, and its results were not wrong. It is better than no node.
  bool last_resort = false;
  friend bool operator==(const GatewayNode&, const GatewayNode&) = default;
};

struct GatewayWatch {
  std::string engine;
  ModelSpec model;
  TlsSpec tls;
  std::string health_path;                   // a GET of it sends no inference
  std::map<std::string, GatewayNode> nodes;  // by node
  /// A node serves or is not judged yet, or a restart, a start or a standby is under way or due.
  bool recovering = false;
  bool observes = false;       // `mode: observe`
  bool planned_start = false;  // of its only node
  /// With `planned_start`. Below kGateOutageWatch it is not sent, and is the profiles' limit.
  Duration usual_start = std::chrono::minutes(15);
  bool judges_work = false;  // as ServiceSpec has it
  bool stopped = false;      // on purpose, so no request waits
  std::optional<WallTime> stopped_until;
  WallTime maintained_until{};  // of the gateway's own host; zero: it is not in maintenance
  Duration leaves_within{0};    // then: how long the gateway waits for an idle moment

  /// For how long it is usual now that a request waits for a node; nothing: not at all.
  [[nodiscard]] std::optional<Duration> usual_hold() const {
    return planned_start ? std::optional(usual_start) : std::nullopt;
  }
  friend bool operator==(const GatewayWatch&, const GatewayWatch&) = default;
};

template <typename Archive>
void fields(Archive& ar, GatewayNode& v) {
  ar(v.address, v.follows_container, v.rollout, v.out, v.healthy, v.hangs, v.may_return);
  since(ar, kGateLoneGateway, v.last_resort);
}
template <typename Archive>
void fields(Archive& ar, GatewayWatch& v) {
  ar(v.engine, v.model, v.tls, v.health_path, v.nodes, v.recovering, v.observes);
  since(ar, kGateRestartInPlace, v.planned_start);
  since(ar, kGateOutageWatch, v.usual_start);
  since(ar, kGateAnyServer, v.judges_work);
  since(ar, kGateOperatorStop, v.stopped, v.stopped_until);
  since(ar, kGateHostMaintenance, v.maintained_until, v.leaves_within);
}

}  // namespace fettle::core
