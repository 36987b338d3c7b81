#include "directors/nginx/worker_connections.h"

#include <set>

namespace fettle::directors::nginx {

Result<WorkerConnections> connections_of(const Master& master, const std::vector<Worker>& workers,
                                         const std::map<std::string, std::string>& servers_at,
                                         bool keeps) {
  std::map<std::uint64_t, ServerConnection> candidates;  // by inode, like the next
  std::map<std::uint64_t, std::uint16_t> receiving;      // the local port
  std::set<std::uint16_t> listening;
  FETTLE_CHECK(io::visit_tcp_connections(
      master.in_container ? master.pid : 0, [&](const io::TcpConnection& tcp) {
        const auto server = servers_at.find(tcp.remote);
        if (tcp.listens) {
          listening.insert(tcp.local_port);
        } else if (server != servers_at.end()) {
          candidates[tcp.inode] = {.tcp = tcp, .server = server->second, .may_be_idle = false};
        } else if (tcp.since_received <= tcp.since_sent && tcp.since_received < kUploadPause) {
          receiving[tcp.inode] = tcp.local_port;
        }
      }));
  WorkerConnections all;
  for (const Worker& worker : workers) {
    if (candidates.empty() && !worker.retiring) continue;
    FETTLE_TRY(const std::set<std::uint64_t> sockets, sockets_of(worker.pid));
    for (const std::uint64_t inode : sockets) {
      const auto client = receiving.find(inode);
      if (worker.retiring && client != receiving.end() && listening.contains(client->second)) {
        all.older_receives = true;
      }
      auto found = candidates.extract(inode);
      if (found.empty()) continue;
      found.mapped().may_be_idle = keeps && !worker.retiring;
      all.to_servers.push_back(std::move(found.mapped()));
    }
  }
  return all;
}

}  // namespace fettle::directors::nginx
