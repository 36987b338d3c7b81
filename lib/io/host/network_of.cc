#include "io/host/network_of.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>

#include <filesystem>
#include <string>
#include <thread>

namespace fettle::io {

Result<Descriptor> socket_in_network_of(int pid, int domain, int type, int protocol) {
  const auto make = [&]() -> Result<Descriptor> {
    Descriptor made(socket(domain, type | SOCK_CLOEXEC, protocol));
    if (made.get() < 0) return system_error("open a socket");
    return made;
  };
  const std::string path = "/proc/" + std::to_string(pid) + "/ns/net";
  std::error_code unknown;
  if (pid == 0 || std::filesystem::equivalent(path, "/proc/self/ns/net", unknown)) return make();
  const Descriptor network(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (network.get() < 0) return system_error("open " + path);
  // A socket stays in the namespace in which it was made, so a thread enters that only to make it.
  Result<Descriptor> made = Descriptor();
  std::thread([&] {
    made = setns(network.get(), CLONE_NEWNET) == 0 ? make()
                                                   : system_error("enter the container's network");
  }).join();
  return made;
}

}  // namespace fettle::io
