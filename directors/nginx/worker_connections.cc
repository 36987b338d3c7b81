#include "directors/nginx/worker_connections.h"

#include <algorithm>
#include <set>

namespace fettle::directors::nginx {

namespace {

/// All by inode.
struct TcpTable {
  std::map<std::uint64_t, ServerConnection> to_servers;
  std::map<std::uint64_t, io::TcpConnection> others;
  std::set<std::uint16_t> listening;
};

/// Without times, a request is taken to arrive still while the worker has more clients that have
/// sent something than connections of its own.
bool receives_request(const std::set<std::uint64_t>& sockets, const TcpTable& table) {
  std::int64_t unpassed = 0;
  for (const std::uint64_t inode : sockets) {
    if (table.to_servers.contains(inode)) --unpassed;
    const auto found = table.others.find(inode);
    if (found == table.others.end()) continue;
    const io::TcpConnection& tcp = found->second;
    if (!table.listening.contains(tcp.local_port)) {
      --unpassed;
    } else if (!tcp.measured) {
      unpassed += tcp.received > 0 ? 1 : 0;
    } else if (tcp.since_received <= tcp.since_sent && tcp.since_received < kUploadPause) {
      return true;
    }
  }
  return unpassed > 0;
}

}  // namespace

Result<WorkerConnections> connections_of(const Master& master, const std::vector<Worker>& workers,
                                         const std::map<std::string, std::string>& servers_at,
                                         bool keeps) {
  const bool any_retires = std::ranges::any_of(workers, &Worker::retiring);
  TcpTable table;
  const auto take = [&](const io::TcpConnection& tcp) {
    const auto server = servers_at.find(tcp.remote);
    if (tcp.listens) {
      table.listening.insert(tcp.local_port);
    } else if (server != servers_at.end()) {
      table.to_servers[tcp.inode] = {.tcp = tcp, .server = server->second, .may_be_idle = false};
    } else if (any_retires) {
      table.others[tcp.inode] = tcp;
    }
  };
  FETTLE_CHECK(master.in_container ? io::visit_tcp_connections_of(master.pid, take)
                                   : io::visit_tcp_connections(take));
  WorkerConnections all;
  for (const Worker& worker : workers) {
    if (table.to_servers.empty() && !worker.retiring) continue;
    FETTLE_TRY(const std::set<std::uint64_t> sockets, sockets_of(worker.pid));
    if (worker.retiring && receives_request(sockets, table)) all.older_receives = true;
    for (const std::uint64_t inode : sockets) {
      auto found = table.to_servers.extract(inode);
      if (found.empty()) continue;
      found.mapped().may_be_idle = keeps && !worker.retiring;
      all.to_servers.push_back(std::move(found.mapped()));
    }
  }
  return all;
}

}  // namespace fettle::directors::nginx
