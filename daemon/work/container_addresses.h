// ContainerAddresses: where the containers of this host's nodes are now, for the resolvers and the
// load balancers. A node that follows its container gets the address that the runtime shows. A node
// whose fixed `address` has passed to another container gets none, so no container is judged by
// another's responses. Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/model/sample.h"
#include "directors/director.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

class ContainerAddresses {
 public:
  using Moved = std::function<void(const std::vector<std::string>& nodes)>;

  /// `host` outlives it. `moved` is called when these nodes have got, lost or changed an address.
  ContainerAddresses(probes::HostContext& host, Moved moved);

  /// The nodes that this member probes.
  void watch(const std::vector<core::Watch>& watches);

  /// For io::Resolver::use(). Refused: the container does not run. Another error: it is not known.
  [[nodiscard]] std::optional<Result<std::string>> address_of(const std::string& host) const;
  /// Nothing: the runtime does not respond.
  [[nodiscard]] std::optional<directors::ServerContainers> servers_of(
      const core::DirectorWatch& watch) const;

 private:
  struct Host {
    std::string container;
    bool follows = false;
    std::vector<std::string> nodes;
    std::optional<Result<std::string>> address;
    std::string essence;  // of the container; another one is news
  };
  bool update(const std::string& name, Host& host) const;
  void update_all();

  probes::HostContext& host_;
  Moved moved_;
  std::map<std::string, Host> hosts_;  // by the host of a node's address
  std::shared_ptr<io::ContainerWatch> containers_;
  std::shared_ptr<void> subscription_;
};

}  // namespace fettle::daemon
