// What the rules need of sockets and the clock. No call here calls back into the rules before it
// returns. gateway/relay implements them, and the tests do so without sockets.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/protocol/messages.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/http.h"

namespace fettle::gateway {

/// A base of classes whose address others keep.
class Pinned {
 public:
  Pinned() = default;
  virtual ~Pinned() = default;
  Pinned(const Pinned&) = delete;
  Pinned& operator=(const Pinned&) = delete;
  Pinned(Pinned&&) = delete;
  Pinned& operator=(Pinned&&) = delete;
};

class ServerEvents;

/// One request at a server. Destroying it, also inside one of its events, closes the connection
/// unless the response has ended. No event follows.
class ServerPort : public Pinned {
 public:
  /// If it is so at once, it has carried an earlier request, and no ServerEvents::connected()
  /// comes.
  [[nodiscard]] virtual bool is_connected() const = 0;
  /// Once it is connected. The head leaves with the first call.
  virtual void send(std::string_view body, bool last) = 0;
  /// The same for a whole body, which the caller keeps for as long as backlog() is above zero.
  virtual void send_whole(std::string_view body) { send(body, true); }
  /// Bytes that wait to be written.
  [[nodiscard]] virtual std::size_t backlog() const = 0;
  /// ServerEvents::caught_up() follows.
  [[nodiscard]] bool is_behind() const { return backlog() > kBacklogBytes; }
  virtual void hold_response(bool held) = 0;
  /// After a head with status 101: `events` gets what follows, as a body.
  virtual void redirect(ServerEvents& /*events*/) {}
};

/// The way to the client of one request. Nothing follows end(), abort() or cut().
class ClientPort : public Pinned {
 public:
  virtual void head(const ResponseHead& head) = 0;
  virtual void body(std::string_view bytes) = 0;
  virtual void end() = 0;
  /// Breaks the connection, so that the client cannot take the response for whole.
  virtual void abort() = 0;
  /// The same, after the client has got all that was written.
  virtual void cut() = 0;
  /// Too much waits to be written. Intake::client_caught_up() follows.
  [[nodiscard]] virtual bool is_behind() const = 0;
  virtual void hold_upload(bool held) = 0;
  /// After a head with status 101, in the place of end(): joins the two connections.
  virtual void tunnel(std::unique_ptr<ServerPort> /*server*/) { cut(); }
};

/// Why a connection to a server has ended before its response did.
struct Break {
  enum class Cause : std::uint8_t {
    Shortage,     // the gateway lacks descriptors, ports or memory
    Refused,      // nothing listens there
    Unreachable,  // no connection in time, no address, or no TLS
    Closed        // the server closed or reset it, or its response is no HTTP
  };
  Cause cause = Cause::Closed;
  std::string text;  // for operators. It has no user's text
};

class ServerEvents : public Pinned {
 public:
  virtual void connected() = 0;
  virtual void caught_up() = 0;
  virtual void head(ResponseHead head) = 0;
  virtual void body(std::string_view bytes) = 0;
  virtual void end() = 0;
  virtual void broken(const Break& why) = 0;
};

class Outside : public Pinned {
 public:
  [[nodiscard]] virtual Time now() const = 0;
  /// Only for the records of requests.
  [[nodiscard]] virtual core::WallTime wall_now() const { return {}; }
  /// Runs `task` when the events at hand are done.
  virtual void later(std::function<void()> task) = 0;
  /// Runs `task` after the sockets that are ready have been served.
  virtual void in_next_turn(std::function<void()> task) { later(std::move(task)); }
  /// `length` replaces that of `head`. `fresh`: on a new connection.
  virtual std::unique_ptr<ServerPort> open(const ServerConfig& server, const RequestHead& head,
                                           std::optional<std::uint64_t> length, bool fresh,
                                           ServerEvents& events) = 0;
  virtual void report(const Report& report) = 0;
  /// A hash with a secret key of this process.
  virtual std::string keyed_hash(std::string_view bytes) = 0;
};

}  // namespace fettle::gateway
