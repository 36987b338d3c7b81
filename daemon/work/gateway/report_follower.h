// ReportFollower: the connection on which the gateway reports each attempt and rescue. An upgrade
// of the gateway closes it, and it is opened again at once. Work loop only.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "io/loop/timer.h"
#include "io/net/line_client.h"

namespace fettle::daemon {

class ReportFollower {
 public:
  static constexpr std::size_t kLineBytesMax = std::size_t{64} << 10U;
  /// It must not destroy the follower.
  using Take = std::function<void(std::string_view line)>;

  ReportFollower(io::Loop& loop, std::string socket, Take take);

  /// Connects, unless it is connected. For when the gateway is known to run.
  void open();

 private:
  io::LineClient client_;
  io::Timer again_;
};

}  // namespace fettle::daemon
