#include "daemon/work/container_addresses.h"

#include <utility>

#include "actions/container_facts.h"
#include "core/model/container_name.h"

namespace fettle::daemon {
namespace {

/// The first is the one that is probed.
std::vector<std::string> ips_of(const io::ListedContainer& container) {
  if (container.host_network && container.status == "running") return {"127.0.0.1"};
  std::vector<std::string> ips;
  ips.reserve(container.addresses.size());
  for (const io::ContainerAddress& address : container.addresses) ips.push_back(address.ip);
  return ips;
}

Result<std::string> followed_address(const std::string& name,
                                     const Result<io::ListedContainer>& found) {
  if (!found) {
    const bool missing = found.error().code == Code::NotFound;
    return fail(missing ? Code::Refused : Code::Unreachable, found.error().what);
  }
  const std::vector<std::string> ips = ips_of(*found);
  if (!ips.empty()) return ips.front();
  if (found->status != "running") return fail(Code::Refused, "container " + name + " does not run");
  return fail(Code::Invalid, "container " + name +
                                 " has no IPv4 address of its own: publish its port, and write "
                                 "`address` in the place of `port`");
}

std::optional<Result<std::string>> fixed_address(const std::string& name, const std::string& host,
                                                 const Result<io::ListedContainer>& found) {
  if (!found) return std::nullopt;
  io::Container container;
  container.addresses = found->addresses;
  const std::string why = actions::address_mismatch(container, name, host);
  if (why.empty()) return std::nullopt;
  return fail(Code::Invalid, why);
}

}  // namespace

ContainerAddresses::ContainerAddresses(probes::HostContext& host, Moved moved)
    : host_(host), moved_(std::move(moved)) {}

void ContainerAddresses::watch(const std::vector<core::Watch>& watches) {
  hosts_.clear();
  for (const core::Watch& watch : watches) {
    if (watch.parts.empty() || watch.parts.front().host != host_.settings().member) continue;
    const std::string container = core::container_of(watch.parts.front().unit);
    if (container.empty()) continue;
    Host& host = hosts_[watch.address.host];
    host.container = container;
    host.follows = watch.follows_container;
    host.nodes.push_back(watch.node);
  }
  if (hosts_.empty()) {
    containers_.reset();
  } else if (!containers_) {
    containers_ = host_.containers();
    subscription_ = containers_->subscribe([this] { update_all(); });
  }
  for (auto& [name, host] : hosts_) update(name, host);
}

/// True: it is not as before.
bool ContainerAddresses::update(const std::string& name, Host& host) const {
  const Result<io::ListedContainer> found = containers_->find(host.container);
  host.address = host.follows ? followed_address(host.container, found)
                              : fixed_address(host.container, name, found);
  std::string essence;
  if (host.address) essence = *host.address ? **host.address : host.address->error().what;
  return std::exchange(host.essence, essence) != essence;
}

void ContainerAddresses::update_all() {
  std::vector<std::string> nodes;
  for (auto& [name, host] : hosts_) {
    if (update(name, host)) nodes.insert(nodes.end(), host.nodes.begin(), host.nodes.end());
  }
  if (!nodes.empty()) moved_(nodes);
}

std::optional<Result<std::string>> ContainerAddresses::address_of(const std::string& host) const {
  const auto known = hosts_.find(host);
  return known == hosts_.end() ? std::nullopt : known->second.address;
}

std::optional<directors::ServerContainers> ContainerAddresses::servers_of(
    const core::DirectorWatch& watch) const {
  directors::ServerContainers servers;
  for (const auto& [node, followed] : watch.followed) {
    if (!containers_) return std::nullopt;
    const Result<io::ListedContainer> found = containers_->find(followed.container);
    if (!found && found.error().code != Code::NotFound) return std::nullopt;
    directors::ServerContainer& server = servers[watch.servers.at(node)];
    const std::string port = ":" + std::to_string(followed.port);
    for (const std::string& ip : found ? ips_of(*found) : std::vector<std::string>{}) {
      server.addresses.insert(ip + port);
    }
    if (followed.is_replica) {
      server.replica_of = core::network_name_of(core::without_replica(followed.container)) + port;
    }
    server.admitted = followed.admitted;
    server.judged = followed.judged;
    server.observes = followed.observes;
  }
  return servers;
}

}  // namespace fettle::daemon
