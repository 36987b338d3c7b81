// Whose failure is an error response? The canary and the gateway both ask here. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace fettle::gateway {

enum class Failure : std::uint8_t {
  None,
  Request,  // the server does not take this request, and no peer would
  Full,     // the server has no room now
  Died,     // the engine or its runner has ended, although the web server may live
  Server    // any other error. Only the server's other requests show whether it is faulty
};

/// `error`: the body of the response, or an error event of a stream, whose status is 200. Empty: it
/// has not come yet, or there is none. The cost is linear.
Failure failure_of(int status, std::string_view error = {});

/// Of a Failure::Died: it was no runner, so the server fails every request until it exits.
bool precedes_exit(std::string_view error);

/// The message in such a body or event, printable and of at most 200 bytes.
std::string message_of_error(std::string_view error);

}  // namespace fettle::gateway
