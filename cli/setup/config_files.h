// ConfigFiles: the readers of the configurations of nginx, Traefik and LiteLLM. They change
// nothing, and block. An error names the file and the line.
#pragma once

#include <set>

#include "base/result.h"
#include "cli/setup/containers.h"
#include "spec/document.h"

namespace fettle::cli::setup {

/// How a load balancer was started.
struct Started {
  std::string config;                    // an absolute path; empty: Traefik has only its flags
  Words arguments;                       // of its process; empty: it does not run
  std::string folder;                    // its working directory
  std::optional<unsigned> user;          // absent: it does not run
  const Container* container = nullptr;  // that it runs in; the paths above are then its own
  // Only for nginx.
  int pid = 0;         // of its master; 0: it does not run
  Words command;       // its program, and the flags that name its files
  bool edits = false;  // setup may edit its files, so Fettle's folder may be the project's

  /// What to put before its paths to read them.
  std::string root() const { return container == nullptr ? "" : container->root; }
};

Result<Balancer> read_nginx(const Started& started);
/// `ports`: those in use on this host.
Result<Balancer> read_traefik(const Started& started, const std::set<std::uint16_t>& ports,
                              Words& notes);
Result<Balancer> read_litellm(const Started& started, Words& notes);

/// Turns the paths in what a reader found in a container into those that an operator edits.
void show_host_paths(const Container& container, Result<Balancer>& balancer);

// What the readers share.

/// The value of `--flag VALUE` or `--flag=VALUE`, in any case; empty: it is not there.
std::string flag_value(const Words& arguments, const std::string& flag);

/// `path`, made absolute by `folder`, without `.` and `..`.
std::string path_from(const std::string& folder, const std::string& path);
std::string folder_of(const std::string& path);

/// Only a regular file is opened: a pipe would block.
Result<spec::Value> read_yaml(const std::string& path);

/// The value below these keys, in any case; a null value if there is none.
const spec::Value& value_at(const spec::Value& root, const Words& keys);

/// A server, from its URL. Its name holds no user name, password or path.
Server server_at_url(const std::string& url);

/// True for HTTPS at port 443. Setup takes that for a hosted API, and sends it no request.
bool is_hosted(const Server& server);

/// A name for a file or socket that is close to `name`, and not yet in `taken`.
std::string unique_stem(const std::string& name, std::set<std::string>& taken);

/// Fettle will only watch the pool's servers. `why` begins with the file and line.
void refuse(Pool& pool, const std::string& why);

/// Why fettled would refuse to write in this folder, which need not exist; empty: it would not.
std::string reason_not_to_write(const std::string& folder);

/// Adds what would keep fettled from rewriting the pool's file, and sets `sandbox`.
void check_writable(Pool& pool);

}  // namespace fettle::cli::setup
