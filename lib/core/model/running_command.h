// RunningCommand: what can be read of a process that may be a part of a model on several hosts. The
// functions can block, and give an empty result if they cannot read. It is not replicated.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace fettle::core {

struct RunningCommand {
  std::vector<std::string> arguments;
  std::function<std::string(const std::string& name)> variable;
  /// As the process sees that path.
  std::function<std::string(const std::string& path)> read_file;
  /// The IP address of a host, or its name if it has none. Empty: it is this host.
  std::function<std::string(const std::string& host)> remote_address;
  /// The IP addresses of the other hosts that are connected to this port of the process's network.
  std::function<std::set<std::string>(std::uint16_t port)> clients;
};

}  // namespace fettle::core
