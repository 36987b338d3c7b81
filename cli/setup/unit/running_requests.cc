#include "cli/setup/unit/running_requests.h"

namespace fettle::cli::setup {

bool carries_request(const io::TcpConnection& connection) {
  constexpr core::Duration kStreamPauseMax = std::chrono::seconds(1);
  if (connection.listens || connection.received == 0) return false;
  return connection.sent == 0 || connection.since_received < connection.since_sent ||
         connection.since_sent < kStreamPauseMax;
}

bool has_running_request(const Move& move) {
  bool found = false;
  std::ignore = io::visit_tcp_connections(0, [&](const io::TcpConnection& one) {
    const bool is_its = one.local_port == move.engine.port ||
                        std::ranges::count(move.listen, one.local_port, &core::Address::port) > 0;
    found = found || (is_its && carries_request(one));
  });
  return found;
}

}  // namespace fettle::cli::setup
