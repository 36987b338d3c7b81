// RunningRequests: the requests that run at nginx's servers. nginx does not tell them, so they are
// read from its workers' TCP connections. Pure.
//
// Without `keepalive` each connection is one request. With it, a connection that has received last
// may be idle or a stream that pauses, and then a request only may run there. A retiring worker
// closes its idle connections, so after a reload the count is exact for a server that is down.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "directors/director.h"
#include "io/host/tcp_table.h"

namespace fettle::directors::nginx {

struct ServerConnection {
  io::TcpConnection tcp;
  std::string server;
  bool may_be_idle = false;  // its worker keeps connections between requests
};

class RunningRequests {
 public:
  /// A connection that may be idle counts as a stream for so long after its last byte.
  static constexpr core::Duration kQuietAfter = std::chrono::seconds(1);
  /// A request that vanishes without a byte seen was answered between two polls, or given up. It is
  /// not taken for answered if it was seen to wait for this long,
  static constexpr core::Duration kDoubtfulAfter = std::chrono::seconds(1);
  /// or if it may have waited for this long until the next poll. A slow reload delays that poll.
  static constexpr core::Duration kDoubtfulUnseen = std::chrono::milliseconds(1500);

  /// Sets `running`, `may_run`, `counts` and `requests` of the survey.
  void take(const std::vector<ServerConnection>& connections, Survey& survey, core::Time now);

 private:
  struct Tracked {
    std::uint64_t id = 0;
    std::string server;
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
    std::uint64_t received_before = 0;  // its request began
    core::Duration waited{0};
    bool responding = false;
    bool tunnel = false;  // the client has sent more after the response began
    bool runs = false;
  };

  Tracked follow(const ServerConnection& connection);
  void ended(const Tracked& request, bool answered);

  std::map<std::uint64_t, Tracked> tracked_;  // by inode
  std::map<std::string, core::ServerCounts> counts_;
  std::uint64_t ids_ = 0;
  core::Time polled_at_;
};

}  // namespace fettle::directors::nginx
