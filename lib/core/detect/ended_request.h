// EndedRequest: one request of a user, as the director's own log tells its end. What many of them
// say of a node is decided in detect/requests/.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/request_kind.h"
#include "core/model/time.h"

namespace fettle::core {

enum class Ending : std::uint8_t {
  Whole,    // answered to the end
  Failed,   // no answer, or one of the server's own errors
  Cut,      // the answer began and broke off at the server
  Left,     // the client gave up: it would have taken longer still
  Refused,  // by the server: the client's mistake, or it is full
  NoWord,   // a redirect, or an end that we or HAProxy made
  Repeated  // a try that failed, and was repeated: its client may not have noticed
};

/// A request as an operator would look it up. The texts are short and printable, and only
/// DeathWitness keeps them. Empty: the log does not tell.
struct RequestOrigin {
  std::string client;
  std::string target;                  // `POST /v1/completions`, without a query
  std::optional<std::uint64_t> bytes;  // of the request
  std::optional<bool> reached;         // the server accepted its connection
};

/// Requests are judged by salted hashes of the address and the path.
struct EndedRequest {
  std::string backend;
  std::string server;
  std::uint64_t client = 0;  // who asked
  std::uint64_t kind = 0;    // what was asked for: its method and path
  Ending ending = Ending::NoWord;
  bool speaks = false;      // for the engine: a GET is answered beside one that hangs
  Duration took{0};         // from when the server had it to the last byte; zero: not known
  std::uint64_t bytes = 0;  // of the answer
  RequestKind asks = RequestKind::Unknown;  // by its path, before that is hashed
  std::uint16_t status = 0;                 // 0: there was none, or it is not known
  bool streamed = false;                    // its body took time after its header
  bool killed = false;  // the load balancer ended it on a command, so it is NoWord
  RequestOrigin origin;
};

/// The server had no room for it, or its client gave up before the response began.
constexpr bool is_overload(const EndedRequest& request) {
  constexpr std::uint16_t kTooMany = 429, kUnavailable = 503, kOverloaded = 529;
  if (request.ending == Ending::Left) return !request.streamed;
  return request.ending == Ending::Refused &&
         (request.status == kTooMany || request.status == kUnavailable ||
          request.status == kOverloaded);
}

}  // namespace fettle::core
