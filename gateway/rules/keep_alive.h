// KeepAlive: the way to a client whose event stream the gateway may open before any node has
// responded, so that no proxy ends the wait. The rules go on as if the client had nothing. If their
// response is then no event stream, it becomes the API's error event. Pure.
#pragma once

#include <optional>
#include <string>

#include "gateway/rules/ports.h"
#include "gateway/rules/request.h"

namespace fettle::gateway {

/// It asks for server-sent events of a known API. A page of another origin is left out, because
/// only the node knows whether that may read the response.
bool may_open_early(const Request& request);

class KeepAlive {
 public:
  /// No empty line follows: OpenAI's Go SDK before 3.43 would take that for an event, and fail.
  static constexpr std::string_view kComment = ": waiting for a server\n";

  /// `client` outlives each call.
  explicit KeepAlive(ClientPort& client) : client_(client) {}

  /// Before head(). The first call opens the stream, with that X-Request-Id.
  void comment(Api api, const std::string& id);
  [[nodiscard]] bool has_opened() const { return api_.has_value(); }

  // As in ClientPort.
  void head(const ResponseHead& head);
  void body(std::string_view bytes);
  void end();

 private:
  ClientPort& client_;
  std::optional<Api> api_;
  std::uint16_t unfit_status_ = 0;  // of a response that cannot follow; 0: there is none
  std::string unfit_body_;          // at most kAlwaysKeptBytes of it
};

}  // namespace fettle::gateway
