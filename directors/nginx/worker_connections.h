// Which TCP connections of their network namespace belong to nginx's workers. It blocks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "directors/nginx/processes.h"
#include "directors/nginx/running_requests.h"

namespace fettle::directors::nginx {

/// An upload that has paused for longer is not seen.
inline constexpr core::Duration kUploadPause = std::chrono::seconds(3);

struct WorkerConnections {
  std::vector<ServerConnection> to_servers;
  /// A retiring worker still receives a request, and may send it to a server that is down by now.
  bool older_receives = false;
};

/// `servers_at`: by numeric address. `keeps`: active workers keep connections between requests.
Result<WorkerConnections> connections_of(const Master& master, const std::vector<Worker>& workers,
                                         const std::map<std::string, std::string>& servers_at,
                                         bool keeps);

}  // namespace fettle::directors::nginx
