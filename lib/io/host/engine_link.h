// EngineLink: a connection to the process that owns the engine of `fettle up -- COMMAND`
// (cli/up/engine_parent.h). The socket is of type SOCK_SEQPACKET. A client sends the bytes of an
// EngineOrder. The parent sends an EngineState after each order and each change.
#pragma once

#include <sys/un.h>

#include <optional>
#include <string>
#include <vector>

#include "io/host/unit_link.h"
#include "io/loop/descriptor.h"
#include "io/loop/timer.h"

namespace fettle::io {

struct LoggedLine {
  core::WallTime at;
  std::string text;
};

struct EngineOrder {
  core::UnitWork::Ask ask = core::UnitWork::Ask::Nothing;
  bool by_operator = false;
  std::uint16_t kill_after_s = 0;  // 0: the parent chooses the time of a stop
};

struct EngineState {
  /// With these, several messages fit into a socket's default buffer.
  static constexpr std::size_t kLogBytesMax = 32768, kLogLinesMax = 500;

  core::UnitFacts facts;
  std::vector<LoggedLine> log;  // the newest lines, the oldest first
  std::uint64_t orders = 0;     // that the parent has taken from this client
  core::WallTime started;       // of the newest process
  std::string spool;            // LogSpool::path()
};
std::string to_message(const EngineState& state);

/// The newest lines from `since` until before `until`, which is zero for no bound. The spool has
/// those that a long traceback has pushed out of `state.log`. It may block.
std::vector<std::string> engine_log(const EngineState& state, std::size_t lines_max,
                                    core::WallTime since, core::WallTime until);

/// A path that is too long is cut.
sockaddr_un unix_socket_at(const std::string& path);

class EngineLink final : public UnitLink {
 public:
  /// `fettle up` gives its fettled the socket's path in this variable.
  static constexpr const char* kSocketVariable = "FETTLE_ENGINE_SOCKET";
  static std::string inherited_socket();

  EngineLink(Loop& loop, const std::string& path, Heard heard);

  /// The reports that follow are of after the order.
  void ask(EngineOrder order);
  void read_again() override { ask({}); }
  /// As reported last.
  [[nodiscard]] const EngineState& state() const { return state_; }

 private:
  void receive();
  void disconnect();

  Heard heard_;
  Timer soon_;
  std::optional<Watched> socket_;
  std::uint64_t orders_ = 0;
  EngineState state_;
};

}  // namespace fettle::io
