// Servers: names the servers of `fettle up`, and decides from a server's responses whether it can
// get requests. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/engines.h"
#include "core/model/model.h"
#include "spec/addresses.h"

namespace fettle::cli::up {

struct Server {
  std::string name;  // of its node: the host, with the port if another server has that host too
  core::Address address;
  bool https = false;
  setup::Identity identity;
  core::Address numeric;    // where it responded; port 0: its name has no address
  bool sleeps = false;      // it is a local llama-server with `--sleep-idle-seconds`
  bool is_foreign = false;  // with a command: none of its processes owns the port

  [[nodiscard]] std::string url() const { return spec::ServerUrl{address, https}.url(); }
};

std::vector<Server> named_servers(const std::vector<spec::ServerUrl>& urls);

/// By `server.identity`. Empty: it can get requests. Else the text says why it is not up yet.
/// Invalid: waiting would not help.
Result<std::string> why_not_up(const Server& server);

/// How long `up` must be up at another port, while that of the engine `before` is closed, until it
/// counts as the engine. `other_ports`: where the command has had further servers.
core::Duration wait_for_earlier_port(const Server& before,
                                     const std::vector<std::uint16_t>& other_ports,
                                     const Server& up);

}  // namespace fettle::cli::up
