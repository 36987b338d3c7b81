// RequestKind: what a request asks of a model. A canary asks for the kind that users ask for.
#pragma once

#include <cstdint>
#include <string_view>

namespace fettle::core {

enum class RequestKind : std::uint8_t { Unknown, Chat, Completions, Embeddings, Rerank };
constexpr RequestKind enum_last(RequestKind /*any*/) { return RequestKind::Rerank; }

/// What a POST to `path` (without its query) asks for, by how the path ends.
constexpr RequestKind request_kind_of(std::string_view path) {
  const auto ends = [path](auto... endings) { return (path.ends_with(endings) || ...); };
  if (ends("/chat/completions", "/api/chat", "/v1/messages", "/v1/responses")) {
    return RequestKind::Chat;
  }
  if (ends("/completions", "/completion", "/generate", "/generate_stream", "/infill")) {
    return RequestKind::Completions;
  }
  if (ends("/embeddings", "/embedding", "/embed")) return RequestKind::Embeddings;
  if (ends("/rerank", "/reranking")) return RequestKind::Rerank;
  return RequestKind::Unknown;
}

/// What the group knows of a node that its canary needs.
struct CanaryHints {
  /// What most users of the service ask for, by the request log.
  RequestKind kind = RequestKind::Unknown;
  /// The node is down or out of traffic, or its users fail: the canary may load a model there if
  /// none is loaded.
  bool must_prove = false;
  /// Nodes died after this canary, and it has never passed: it must not be sent.
  bool stopped = false;
  /// The canary of an observer has failed there, so the others must ask too.
  bool in_doubt = false;
  /// A canary or users' requests wait there in vain, so the node has work.
  bool has_work = false;
  /// An operator works on the node, and may put its engine to sleep: it must get no request.
  bool paused = false;
  /// The node is healthy and no standby, so canaries may be skipped (detect/footprint/).
  bool may_skip = false;
  /// What the service's load balancers have seen at the node within the last minute.
  enum class Users : std::uint8_t {
    Unknown,  // there is no load balancer, or the node has only one observer
    None,
    Served,
    Checked  // by gateways, whose hosts send a canary if a response looks wrong
  };
  Users users = Users::Unknown;
  /// Its service has an outage: the canary may load a model at which a user has just failed.
  bool in_outage = false;
  friend bool operator==(const CanaryHints&, const CanaryHints&) = default;
};
constexpr CanaryHints::Users enum_last(CanaryHints::Users /*any*/) {
  return CanaryHints::Users::Checked;
}

}  // namespace fettle::core
