// ProcessExit: does the end of a main process mean that its node is down? Pure; it has no clock.
//
// It does unless something else serves the node's port: a wrapper may end once it has started the
// server, and a server may hand its socket to a successor. So the port is tried first, unless the
// process is known to be the server. A clean exit of one that never served counts for nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/model/process_ends.h"
#include "core/model/time.h"

namespace fettle::core {

/// A main process that was seen alive, and whose successor is not watched yet.
struct EndedProcess {
  int pid = 0;
  bool gone = false;  // false: it is still ending, and may hold its sockets
  ExitCause cause;
  /// It is a worker that has ended by itself. The port is another part's, and shows nothing.
  bool failed_worker = false;
  /// It is no wrapper, and no second instance that lost the port to another.
  bool is_server = true;
  /// Its runtime's restart policy has started another, which shows a crash of unknown cause too.
  bool is_replaced = false;
};

class ProcessExit {
 public:
  /// A smaller process may be a wrapper, such as `docker run`. It closes its sockets quickly
  /// anyway.
  static constexpr std::uint64_t kServerBytesMin = std::uint64_t{256} << 20U;
  /// A process that found its port in use has ended by this time.
  static constexpr Duration kSurvivesFor = std::chrono::minutes(1);
  /// A runtime's proxy accepts connections for a moment after its container has ended.
  static constexpr Duration kServesFor = std::chrono::seconds(2);

  /// Nothing: the main process lives. `served`: the port was open in its lifetime.
  void update(const std::optional<EndedProcess>& ended, bool served);
  /// Whether the port is to be tried now.
  [[nodiscard]] bool asks_for_port() const { return ended_ && ended_->gone && !dismissed_; }
  /// The result of a try that began while asks_for_port() held.
  void port_tried(Time at, bool accepts);

  /// Something else serves the port.
  [[nodiscard]] bool is_dismissed() const { return dismissed_; }

  /// Why the node is down; empty: it is not.
  [[nodiscard]] std::string fault() const;

 private:
  [[nodiscard]] bool crashed() const;

  std::optional<EndedProcess> ended_;
  bool served_ = false;
  bool down_ = false;
  bool dismissed_ = false;
  Time accepts_since_ = kNever;
};

}  // namespace fettle::core
