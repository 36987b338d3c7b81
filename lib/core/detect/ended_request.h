// EndedRequest: one request of a user, as the director's own log tells its end. What many of them
// say of a node is decided in detect/requests/.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/gateway/text_kind.h"
#include "core/model/gateway/tokens_due.h"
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
///
/// The gateway reports attempts (`is_attempt`). Their ends map to Ending as follows:
///   whole, failed, cut, refused, left   the Ending of that name
///   not_connected                       Failed, with `origin.reached` false (else it is true)
///   overtaken                           Left, with `overtaken`
///   dropped                             NoWord, with `killed`
/// `speaks` is set for inference, and `bytes` is the attempt's progress.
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
  /// One attempt of the gateway. It speaks of its server, and says nothing of what the user got:
  /// if it failed, a RescuedRequest follows.
  bool is_attempt = false;
  bool overtaken = false;  // its node was stalled or slow, and a second attempt won
  std::optional<std::uint64_t> request_bytes;  // of an attempt's body
  Duration first_token{0};                     // from an attempt's start; zero: there was none
  TokensDue due = TokensDue::Never;            // of an attempt
  std::uint64_t model = 0;                     // as in RequestLook
  bool looks_wrong = false;  // of an attempt: its text ended in a loop, or its stream had none
  std::uint64_t tokens = 0;  // of an attempt that was no stream; 0: not known
  TextKind text = TextKind::Unknown;
  std::string load_options{};  // as in RequestLook
};

/// What became of a request that the gateway had to rescue.
enum class Rescue : std::uint8_t {
  Moved,       // saved: it began anew at another server, or at a restarted one
  Continued,   // saved: its stream went on where it had stopped
  Waited,      // saved: no server could take it at first
  Lost,        // for a reason that is not listed below
  NoServer,    // it waited in vain, or too many waited
  Fatal,       // it ran at two servers when they died, and had no token at either
  Refused,     // such a request came again
  ClientLeft,  // while it was being rescued
  Unserved,    // its client left with nothing after kUnservedAfter
  Ended        // by an operator
};

constexpr bool is_saved(Rescue result) {
  return result == Rescue::Moved || result == Rescue::Continued || result == Rescue::Waited;
}

/// The end of a user's request that had a failed attempt, waited, or was refused as fatal.
struct RescuedRequest {
  std::string server;  // of its first failed attempt; empty: it had none
  Rescue result = Rescue::Lost;
  bool had_begun = false;  // the client had got tokens before the first failure
  Duration pause{0};       // the longest time between tokens that the rescue cost
  RequestOrigin origin;
  // Of one that is lost:
  bool speaks = true;  // as in EndedRequest, like the next
  std::uint64_t model = 0;
  std::uint64_t identity = 0;  // equal for equal bodies; 0: not known
  Duration took{0};
  std::uint16_t status = 0;  // of the newest error of a node; 0: there was none
  std::string error{};       // its message, which may repeat a user's text
};

/// The server had no room for it, or its client gave up before the response began.
constexpr bool is_overload(const EndedRequest& request) {
  constexpr std::uint16_t kTooMany = 429, kUnavailable = 503, kOverloaded = 529;
  if (request.ending == Ending::Left) return !request.streamed && !request.overtaken;
  return request.ending == Ending::Refused &&
         (request.status == kTooMany || request.status == kUnavailable ||
          request.status == kOverloaded);
}

}  // namespace fettle::core
