// ControlClient: one kept connection to the gateway's control socket, and one order at a time.
// Each order gets exactly one response by its deadline, on the loop, never from within. Destroying
// the client is silent, also inside a response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "directors/director.h"
#include "gateway/protocol/messages.h"
#include "io/loop/timer.h"
#include "io/net/stream.h"

namespace fettle::directors {

/// `gateway_socket` of the host configuration, or its default.
std::string gateway_socket_of(const DirectorContext& context);

class ControlClient {
 public:
  /// About 200,000 running attempts fit.
  static constexpr std::size_t kReplyBytesMax = std::size_t{32} << 20U;
  /// A longer reply is parsed on the worker. About 100 running attempts fit.
  static constexpr std::size_t kParsedOnLoopBytesMax = std::size_t{16} << 10U;
  /// A reply may hold an error of the gateway. A failure is Unreachable, Timeout or Corrupt.
  using Done = std::function<void(Result<gateway::Reply>)>;

  explicit ControlClient(const DirectorContext& context);

  /// An earlier order that is still open gets no response.
  void ask(const gateway::Order& order, core::Duration timeout, Done done);
  /// The same for an order whose reply has no data. NotFound or Refused: the gateway says so.
  void command(const gateway::Order& order, core::Duration timeout,
               std::function<void(Status)> done);
  [[nodiscard]] bool busy() const { return done_ != nullptr; }

 private:
  void connect();
  void take(std::string_view bytes);
  void parsed(Result<gateway::Reply> reply);
  void ended(io::End end, const std::string& text);
  void finish(Result<gateway::Reply> reply);

  DirectorContext context_;
  io::Timer deadline_;
  io::Timer again_;
  std::unique_ptr<io::Stream> stream_;
  std::string socket_;    // that `stream_` leads to
  std::string line_;      // of the open order
  std::string received_;  // of its reply
  bool awaits_bytes_ = false;
  bool reused_ = false;  // the order went out on a kept connection
  Done done_;
  std::shared_ptr<void> open_;  // lives as long as the open order
};

}  // namespace fettle::directors
