// Server: what users and observers see of a simulated inference server.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "core/model/value.h"
#include "tests/sim/clockwork.h"

namespace fettle::sim::noise {

/// What a request costs. ModelServer reads `size`, and BatchingServer the tokens.
struct Work {
  double size = 1;  // times the work of a usual request
  std::uint32_t prompt_tokens = 0;
  std::uint32_t output_tokens = 0;
};

/// What sets one server apart from its peers.
struct Flaws {
  double slower = 1;  // times as slow
  double errors = 0;  // share of its responses that are errors
};

/// What may happen to a BatchingServer, as in `./dev bench traffic`.
enum class Fault : std::uint8_t { None, Hang, KeepAlive, Slow, Garbage, Errors };
inline constexpr std::array kFaultNames{"none", "hang", "keepalive", "slow", "garbage", "errors"};

/// Who sent a request. `ticket` is the asker's own.
class Asker {
 public:
  virtual ~Asker() = default;
  /// The header is out, if the response is a stream. It may come from within Server::ask().
  virtual void answer_begins(std::uint64_t ticket) = 0;
  /// One more token is written. It must not call the server.
  virtual void answer_grows(std::uint64_t ticket) = 0;
  virtual void answer_ends(std::uint64_t ticket, bool ok) = 0;
};

class Server {
 public:
  virtual ~Server() = default;
  /// False: it is full.
  virtual bool ask(Asker& asker, std::uint64_t ticket, const Work& work) = 0;
  /// The asker hung up and is told nothing more.
  virtual void give_up(const Asker& asker, std::uint64_t ticket) = 0;

  virtual Instant health_takes() = 0;
  virtual Instant metrics_take() = 0;
  /// As the probe `engine` reads them.
  virtual core::Values counters() const = 0;
  /// Those that wait or run now.
  virtual std::size_t requests() const = 0;
  /// It writes several responses at once.
  virtual bool batches() const = 0;

  /// A fault never ends.
  void fail(Fault fault, Instant now) {
    fault_ = fault;
    failed_at_ = now;
  }
  Fault fault() const { return fault_; }
  Instant failed_at() const { return failed_at_; }

 private:
  Fault fault_ = Fault::None;
  Instant failed_at_{0};
};

using Servers = std::vector<std::unique_ptr<Server>>;

}  // namespace fettle::sim::noise
