#include "cli/commands/container_checks.h"

#include <map>

#include "cli/commands/system_fettled.h"
#include "io/clients/container_api.h"

namespace fettle::cli {
namespace {

/// The service of each, by the container's name in the spec.
std::map<std::string, std::string> containers_of_member(const ordered_json& status) {
  std::map<std::string, std::string> found;
  const ordered_json none = ordered_json::array();
  for (const ordered_json& service : status.value("services", none)) {
    for (const ordered_json& node : service.value("nodes", none)) {
      for (const ordered_json& part : node.value("parts", ordered_json::array({node}))) {
        const std::string container = part.value("container", "");
        if (!container.empty() && part.value("host", none) == status.value("member", ""))
          found[container] = service.value("name", "");
      }
    }
  }
  return found;
}

Result<io::Container> inspect_container(const std::string& socket, const std::string& name) {
  io::Loop loop;
  io::ContainerApi runtime(loop, io::container_sockets(socket), name);
  Result<io::Container> found;
  runtime.inspect([&](const Result<io::Container>& container) {
    found = container;
    loop.stop();
  });
  loop.run();
  return found;
}

}  // namespace

void add_container_checks(const Common& common, ordered_json& doctor) {
  const Daemon& daemon = common;
  const auto status = Client(daemon).get("/v1/status?consistency=stale");
  if (!status) return;
  const std::string socket = system_configuration().value_or(spec::MemberFile{}).container_socket;
  for (const auto& [name, service] : containers_of_member(*status)) {
    const auto container = inspect_container(socket, name);
    if (!container && container.error().code != Code::NotFound) return;
    if (!container || !container->auto_remove) continue;
    doctor["checks"].push_back(
        {{"about", service},
         {"well", nullptr},
         {"text", "the container " + name +
                      " was started with --rm. A crash removes it, and Fettle cannot "
                      "create it again. Start it with `--restart unless-stopped` instead"},
         {"warning", true},
         {"pending", false}});
  }
}

}  // namespace fettle::cli
