#include "api/views/probe_causes.h"

#include <optional>

#include "core/detect/signals.h"
#include "core/model/metrics_flag.h"

namespace fettle::api {
namespace {

using core::Obstacle;
using core::Outcome;

bool has_status(const ProbeResult& result, std::uint32_t status) {
  return result.cause && result.cause->status == status;
}

Obstacle obstacle_in(const ProbeResult& result) {
  return result.cause ? result.cause->obstacle : Obstacle::None;
}

std::optional<Cause> key_cause(const core::ServiceSpec& service, const ProbeResult& result) {
  const core::AuthSpec& auth = service.access.auth;
  const bool refused = has_status(result, 401) || has_status(result, 403);
  const bool unreadable = obstacle_in(result) == Obstacle::Secret;
  if (!refused && !unreadable) return std::nullopt;
  const std::string secret = auth.secret.empty() ? service.name + "_key" : auth.secret;
  const std::string file = "the file " + secret +
                           " (mode 600) in each member's folder of secrets, by default "
                           "/etc/fettle/secrets";
  if (auth.type == core::AuthType::None) {
    return Cause{"auth", "The node asks for an API key. Add `auth: {type: bearer, secret: " +
                             secret + "}` to the service, and put the key in " + file + "."};
  }
  if (unreadable) return Cause{"auth", "Put the API key of `auth` in " + file + "."};
  return Cause{"auth", "The node got no API key that it accepts. Check the `type` of `auth`, and " +
                           file + "."};
}

/// For a service with `tls`.
std::optional<Cause> handshake_cause(const ProbeResult& result) {
  switch (obstacle_in(result)) {
    case Obstacle::TlsFiles:
      return Cause{"tls", "Put the files that `tls` names on each member, readable for fettled."};
    case Obstacle::TlsName:
      return Cause{"tls", "Set `tls.server_name` to the name in the node's TLS certificate."};
    case Obstacle::TlsExpired:
      return Cause{"tls", "Renew the node's TLS certificate, or the CA in `tls.ca`."};
    case Obstacle::TlsUntrusted:
      return Cause{"tls", "The node's TLS certificate is not trusted. Set `tls.ca` to its CA."};
    case Obstacle::TlsClient:
      return Cause{"tls",
                   "The node wants a valid TLS client certificate. Set `tls.client_cert` and "
                   "`tls.client_key`."};
    default:
      break;
  }
  if (result.outcome != Outcome::Reset && result.outcome != Outcome::Timeout) return std::nullopt;
  return Cause{"tls", "If the node speaks plain HTTP and not TLS, remove `tls` from the service."};
}

std::optional<Cause> tls_cause(const core::ServiceSpec& service, const ProbeResult& result) {
  if (!service.access.tls.ca.empty()) return handshake_cause(result);
  const bool hung_up = result.outcome == Outcome::Reset || obstacle_in(result) == Obstacle::NotHttp;
  if (!hung_up && !has_status(result, 400)) return std::nullopt;
  return Cause{"tls",
               "A node that speaks TLS reacts to plain HTTP like this. If this one does, add `tls: "
               "{ca: FILE}` to the service."};
}

/// Of a probe that every observer runs: the port, or the health path.
std::optional<Cause> health_cause(const core::ServiceSpec& service, const core::ProbeSpec& probe,
                                  const ProbeResult& result) {
  if (result.outcome == Outcome::Refused && service.discover.from == core::NodeSource::Compose) {
    return Cause{"",
                 "Nothing listens at port " + std::to_string(service.discover.port) +
                     ". Check `discover.port`: it is the port inside the container, not a "
                     "published one. Some engines open their port only when the model is loaded."};
  }
  if (result.outcome == Outcome::Refused) {
    return Cause{"",
                 "Nothing listens there. Check the node's `address` or `port`, and that its engine "
                 "runs. Some engines open their port only when the model is loaded."};
  }
  if (has_status(result, 503)) {
    return Cause{"loading", "The node may still load its model. Run `fettle doctor` again later."};
  }
  if (has_status(result, 404)) {
    return Cause{"", "The node has no such path. Check `engine`, or the probe's `path`."};
  }
  return probe.kind == "tcp" ? std::nullopt : tls_cause(service, result);
}

std::optional<Cause> canary_cause(const core::ProbeSpec& probe, const ProbeResult& result) {
  if (result.outcome == Outcome::WrongModel) {
    return Cause{"model", "Correct `model` in the spec, or start the node with that model."};
  }
  if (result.outcome == Outcome::Full) {
    return Cause{"", "The node is full. Run `fettle doctor` again later."};
  }
  // The probe's own text says what to do.
  if (obstacle_in(result) == Obstacle::NoModel) return Cause{"model", ""};
  if (!result.cause) return std::nullopt;
  const bool refused = result.cause->obstacle == Obstacle::Request ||
                       (result.outcome == Outcome::CannotProbe && result.cause->status >= 400);
  const bool errs = result.outcome == Outcome::BadStatus || result.outcome == Outcome::BadBody;
  if (!refused && !errs) return std::nullopt;
  if (!probe.asks_model())
    return Cause{"request", "Send the same request yourself, and correct the probe's keys."};
  return Cause{"request",
               "The node does not take the canary's request. If it writes no text, as a node for "
               "embeddings or reranking, set `request.kind` or `request.path` at the canary. "
               "Otherwise see the node's log."};
}

std::optional<Cause> metrics_cause(const core::ServiceSpec& service, const ProbeResult& result) {
  const bool off = !result.cause || result.cause->obstacle == Obstacle::NoMetrics;
  if (result.outcome != Outcome::Nothing || !off) return std::nullopt;
  return Cause{"metrics", core::metrics_advice(service.engine)};
}

}  // namespace

Cause cause_of(const core::ServiceSpec& service, const core::ProbeSpec& probe,
               const ProbeResult& result) {
  const bool canary = core::is_canary(probe.question());
  const bool nothing = result.outcome == Outcome::Nothing;
  const bool rests = obstacle_in(result) == Obstacle::Resting || (canary && !result.cause);
  if ((nothing && rests) || result.outcome == Outcome::Asleep) {
    return {"resting", "Fettle does not load or wake a model for a probe."};
  }
  std::optional<Cause> cause = key_cause(service, result);
  if (!cause && probe.from == core::From::Each) cause = health_cause(service, probe, result);
  if (!cause && canary) cause = canary_cause(probe, result);
  if (!cause && core::is_progress(probe.question())) cause = metrics_cause(service, result);
  return cause.value_or(Cause{});
}

}  // namespace fettle::api
