#include "io/host/read_command.h"

#include <sys/stat.h>

#include <tuple>

#include "core/model/model.h"
#include "io/host/proc_files.h"
#include "io/host/tcp_table.h"
#include "io/net/whereabouts.h"

namespace fettle::io {
namespace {

std::string variable_of_process(pid_t pid, const std::string& name) {
  const std::string all = text_of_process(pid, "environ");
  for (const std::string_view one : split_at(all, '\0')) {
    if (one.starts_with(name + "=")) return std::string(one.substr(name.size() + 1));
  }
  return "";
}

std::string address_unless_here(const std::string& host) {
  const std::vector<std::string> ips = look_up_names({host})[host];
  if (std::ranges::any_of(ips, is_here)) return "";
  return ips.empty() ? host : ips.front();
}

std::set<std::string> remote_clients(pid_t pid, std::uint16_t port) {
  constexpr std::size_t kClientsMax = 1024;
  constexpr std::string_view kMapped = "::ffff:";
  std::set<std::string> ips;
  std::ignore = visit_tcp_connections(pid, [&](const TcpConnection& one) {
    if (one.listens || one.local_port != port || ips.size() == kClientsMax) return;
    if (const auto at = core::parse_address(one.remote))
      ips.insert(at->host.substr(at->host.starts_with(kMapped) ? kMapped.size() : 0));
  });
  std::erase_if(ips, is_here);
  return ips;
}

}  // namespace

std::string read_file_of_process(pid_t pid, const std::string& path) {
  const std::string file = (path.starts_with('/') ? "root" : "cwd/") + path;
  struct stat entry{};  // any user can name a pipe or a file of the kernel, which would block
  const bool exists = stat(("/proc/" + std::to_string(pid) + "/" + file).c_str(), &entry) == 0;
  return exists && S_ISREG(entry.st_mode) && entry.st_size > 0 ? text_of_process(pid, file) : "";
}

core::RunningCommand read_command(pid_t pid) {
  return {.arguments = arguments_of(pid),
          .variable = std::bind_front(variable_of_process, pid),
          .read_file = std::bind_front(read_file_of_process, pid),
          .remote_address = address_unless_here,
          .clients = std::bind_front(remote_clients, pid)};
}

}  // namespace fettle::io
