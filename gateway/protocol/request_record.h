// One request as operators see it: in the web UI, in `fettle requests` and in the access log.
// It has no user's text and no key. docs/reference/api.md explains the fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/protocol/messages.h"

namespace fettle::gateway {

enum class RequestResult : std::uint8_t {
  Running,
  Waiting,   // no server can take it
  Rescuing,  // an attempt has failed, and the request goes on
  Ok,
  Saved,
  Lost,
  Refused,   // by the gateway
  Rejected,  // by its server, as the client's mistake
  Left       // its client left while all was well
};
std::string_view name_of(RequestResult result);

/// The views here and below are constants. Times are from the arrival of the request.
struct AttemptRecord {
  std::uint64_t id = 0;  // it is not written
  std::string node;
  double start_ms = 0;
  std::optional<double> first_token_ms;
  std::optional<double> end_ms;  // nothing: it runs
  std::optional<AttemptEnd> end;
  std::optional<std::uint16_t> status;
  std::optional<std::string_view> cause;  // why the gateway gave it up
  std::optional<std::string> error;       // of its connection
  bool continues = false;                 // it asked for the rest of a stream
};

struct RequestRecord {
  std::string id;
  core::WallTime at;
  std::string service;
  Origin origin;
  std::optional<std::string> model;
  RequestResult result = RequestResult::Running;
  std::optional<std::string_view> reason;  // a name of Saved, Lost or RefusalReason
  std::optional<std::uint16_t> status;     // that the client got
  bool streamed = false;
  std::uint64_t response_bytes = 0;
  double took_ms = 0;
  std::optional<double> first_token_ms;
  std::optional<double> pause_ms;  // the longest that a rescue cost
  std::optional<std::uint64_t> prompt_tokens;
  std::optional<std::uint64_t> cached_tokens;
  std::optional<std::uint64_t> output_tokens;
  std::optional<bool> output_tokens_estimated;
  std::vector<AttemptRecord> attempts;
  std::optional<std::uint64_t> attempts_left_out;  // before the last one
};

/// One JSON object without a newline. What is not known is left out.
std::string to_json(const RequestRecord& record);

}  // namespace fettle::gateway
