#include "gateway/rules/refusal.h"

#include <algorithm>
#include <utility>

namespace fettle::gateway {

Refusal refusal_for(Lost why) {
  const auto with = [why](std::uint16_t status, const char* message) {
    return Refusal{status, name_of(why), message};
  };
  switch (why) {
    case Lost::NotRepeatable:
      return with(status::kBadGateway,
                  "The server failed during this request, which may have had effects already or "
                  "was too large to repeat. Check its result before you retry.");
    case Lost::NotContinuable:
    case Lost::Unproven:
      return with(
          status::kBadGateway,
          "The server failed during this response, which cannot be continued. Please retry.");
    case Lost::TwoDeaths:
      return with(status::kBadGateway,
                  "The server failed twice during this request. Please retry later.");
    case Lost::Fatal:
    case Lost::Refused:
      return with(status::kUnprocessable,
                  "The server failed twice while it read this request, so it is refused for 10 "
                  "minutes. Please change the request.");
    case Lost::Attempts:
      return with(status::kBadGateway,
                  "Three attempts to serve this request failed. Please retry later.");
    case Lost::NoServer:
      return with(status::kUnavailable, "The server is not available now. Please retry later.");
    case Lost::Shutdown:
      return with(status::kUnavailable, "The server is restarting. Please retry.");
    case Lost::Ended:
      return with(status::kUnprocessable, "An operator has ended this request.");
    case Lost::ServerError:
    case Lost::Unserved:
    case Lost::ClientLeft:
      break;
  }
  return with(status::kBadGateway, "The server failed to serve this request. Please retry.");
}

Refusal refusal_for_memory() {
  return {status::kUnavailable, "no_memory",
          "The server's gateway is short of memory. Please retry later."};
}

Refusal refusal_for_evicted_request() {
  return {status::kUnavailable, name_of(Lost::Shutdown), refusal_for_memory().message};
}

Refusal refusal_for_overlong_request() {
  return {status::kUnavailable, name_of(Lost::Shutdown),
          "This request has reached the limit of four hours. Please send a shorter one."};
}

Refusal refusal_for_maintenance() {
  return {status::kUnavailable, "maintenance", "This host is in maintenance. Please retry."};
}

Refusal refusal_for_stop(std::optional<Duration> starts_in) {
  Refusal refusal{status::kUnavailable, "stopped", "An operator has stopped this server.", {}};
  if (!starts_in) return refusal;
  using std::chrono::seconds;
  refusal.retry_after = std::max(std::chrono::ceil<seconds>(*starts_in), seconds(1));
  const auto minutes = std::chrono::ceil<std::chrono::minutes>(refusal.retry_after).count();
  refusal.message += " It starts again in about " + std::to_string(minutes) +
                     (minutes == 1 ? " minute." : " minutes.");
  return refusal;
}

void respond(ClientPort& client, std::uint16_t status, std::string_view json, Headers headers) {
  headers.push_back({"Content-Type", "application/json"});
  headers.push_back({"Access-Control-Allow-Origin", "*"});  // as vLLM and llama.cpp do
  client.head({.status = status, .headers = std::move(headers), .length = json.size()});
  client.body(json);
  client.end();
}

void refuse(ClientPort& client, Api api, const Refusal& refusal) {
  Headers headers;
  if (refusal.status == status::kUnavailable && refusal.retry_after.count() > 0)
    headers.push_back({"Retry-After", std::to_string(refusal.retry_after.count())});
  if (refusal.status == status::kUnprocessable) headers.push_back({"x-should-retry", "false"});
  respond(client, refusal.status, error_body(api, refusal.status, refusal.code, refusal.message),
          std::move(headers));
}

}  // namespace fettle::gateway
