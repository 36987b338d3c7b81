// Haproxy: the parts of HAProxy's configuration that matter to Fettle. Pure. Any text is accepted:
// lines that are not understood are skipped, because HAProxy is the judge of its own file.
#pragma once

#include <optional>

#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup {

/// The options of a `server` line, after those of `default-server`.
struct ServerOptions {
  bool check = false;
  bool tls = false;
  bool backup = false;
  bool cuts_sessions = false;  // on-marked-down shutdown-sessions
  bool observes = false;       // observe
  bool marks_down = false;     // on-error mark-down
  std::string ca_file;         // empty: none, or no absolute path
  std::string server_name;     // of `verifyhost` or `sni str(…)`
  std::string weight;          // empty: the default
  bool limited = false;        // it has a limit of connections
};

struct Server {
  std::string name;
  std::optional<core::Address> address;  // absent: a unix socket, a variable, or no fixed port
  ServerOptions options;
  std::optional<core::Address> resolved;  // where HAProxy sends now, if `address` has a name
  bool slot = false;  // of a `server-template`: DNS decides which replica it stands for
  std::optional<core::Address> listed;  // in the file of a container, if `address` differs from it
};

/// A `frontend`, `backend` or `listen` section, with the settings of its `defaults`.
struct Proxy {
  std::string name;
  bool in_file = true;  // false: only the running HAProxy has it; its settings are unknown
  bool frontend = false;
  bool http = false;
  bool logs = false;         // log global
  bool http_log = false;     // option httplog or httpslog, and no log-format after it
  bool errors_only = false;  // option dontlog-normal
  bool redispatch = false;
  bool http_check = false;
  bool leastconn = false;
  bool no_delay = false;          // option http-no-delay
  bool aborts = false;            // option abortonclose
  bool repeats_requests = false;  // retry-on names more than conn-failure
  ServerOptions default_server;
  Words backends;  // that it sends to
  std::vector<Server> servers;
};

struct Haproxy {
  Words admin_sockets;  // each is a path or host:port
  std::string chroot;
  std::string request_log;   // Fettle's log socket, as HAProxy sees it from its chroot
  bool conditional = false;  // has `.if`; all branches were read
  std::vector<Proxy> proxies;
};

inline constexpr std::size_t kProxiesMax = 4096;
inline constexpr std::size_t kServersMax = 1024;  // of one backend

/// `text`: all files of the configuration, joined in their order.
Haproxy parse_haproxy(std::string_view text);

/// Replaces the servers by those in the answer to `show servers state`. The running HAProxy knows
/// more than its file: variables, templates, and servers that were added since its start.
void take_servers_state(Haproxy& haproxy, std::string_view answer);

/// True if HAProxy reports each request of this backend to Fettle's log socket.
bool reports_requests(const Haproxy& haproxy, const Proxy& backend);

/// The part of advise() that is about streamed responses and clients that leave.
Words advise_on_streams(const Haproxy& haproxy, const Words& backends);

/// The changes that the configuration needs for these backends: each says why, and names the line.
/// `socket`: the admin socket in use; empty: there is none.
Words advise(const Haproxy& haproxy, const Words& backends, const std::string& socket);

}  // namespace fettle::cli::setup
