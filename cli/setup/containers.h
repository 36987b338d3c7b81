// Containers: decides which container serves an address, which unit wraps it, and what its paths
// and addresses are on the host. Pure.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "cli/setup/balancer.h"

namespace fettle::cli::setup {

struct PublishedPort {
  core::Address host;  // `0.0.0.0` and `::` stand for every address
  std::uint16_t inside = 0;
  bool lasting = true;  // false: the runtime picks the host's port at each start
};

struct ContainerNetwork {
  std::string ip;
  Words aliases;       // the names by which other containers in this network reach it
  bool fixed = false;  // the runtime shows that `ip` was asked for
};

/// One that runs.
struct Container {
  std::string id;
  std::string name;
  std::string spec_name;  // for `container` in the spec: `PROJECT/SERVICE`, or its name
  std::string project;    // of Compose; empty: it is no Compose service
  std::string service;
  std::string image;
  int pid = 0;  // of its first process
  Words command;
  Words variables;  // the names of those that have a value
  std::string network_mode;
  std::vector<PublishedPort> ports;                  // TCP
  std::map<std::string, ContainerNetwork> networks;  // by name
  std::map<std::string, std::string> mounts;         // the host's path, by the path inside
  bool auto_remove = false;

  std::string socket;  // of its runtime
  bool podman = false;
  std::string root;        // its root directory, as this host sees it
  std::string unit;        // that runs it and no other container; empty: none
  std::string no_restart;  // why the runtime's list forbids a restart, as a predicate

  std::map<std::string, std::string> labels;
  std::uint32_t number = 0;           // among the replicas of its Compose service; 0: it has none
  bool joins_network = false;         // it lives in the network namespace of another container
  std::set<std::uint16_t> listening;  // the ports in its network namespace, without loopback
  bool is_swapped = false;            // llama-swap runs it, and stops it for another model

  /// Its Compose service has other containers too.
  bool is_replica() const { return !service.empty() && spec_name == name; }
};
using Containers = std::vector<Container>;

struct HostProcess {
  int parent = 0;
  Words arguments;
  std::string unit;  // the system service that it runs in; empty: none
};
using ProcessTable = std::map<int, HostProcess>;

/// Gives a container that joined another's network namespace, as in a pod, its ports and networks.
void share_networks(Containers& containers);

/// Sets `unit` where a unit's main process is the container's monitor or an attached client.
void find_wrapping_units(Containers& containers, const ProcessTable& processes,
                         const std::function<int(const std::string& unit)>& main_pid_of);

/// Sets `is_swapped` where llama-swap is the parent or grandparent of an attached client.
void find_swapped(Containers& containers, const ProcessTable& processes);

/// The container whose first process is `pid` or its ancestor. Null: none. A process of
/// `docker exec` has none, and would not come back after a restart.
const Container* container_of(const Containers& containers, const ProcessTable& processes, int pid);

/// The container that has this numeric address, or publishes it if it is `on_host`. Null: none.
const Container* container_at(const Containers& containers, const core::Address& address,
                              bool on_host);

/// Why Fettle must not restart this container for an engine, as a clause. Empty: it may.
std::string reason_not_to_restart(const Container& container);

/// True if a node can have `container` and `port`, so that Fettle follows this one's address.
bool can_follow(const Container& container);

/// True if the runtime shows that this IP address of the container was asked for.
bool is_fixed_at(const Container& container, const std::string& ip);

/// For `discover`: the Compose services of the containers with these addresses. Empty unless they
/// have one port and can be scaled, and one of them has replicas or there is only one.
Words services_to_discover(const Containers& containers,
                           const std::vector<core::Address>& addresses);

/// Where this container probably serves an engine's HTTP. Other ports must not be queried.
std::vector<core::Address> engine_addresses(const Containers& containers,
                                            const Container& container);

/// Names a container that runs a known engine and has none of those addresses. Else empty.
std::string note_if_unpublished(const Containers& containers, const Container& container);

/// What to change if `node` has a container's IP address that is not fixed. It adds the port that
/// it proposes to `used_ports`.
std::optional<Change> stable_address_wanted(const Containers& containers, const std::string& node,
                                            const core::Address& address,
                                            std::set<std::uint16_t>& used_ports);

/// For a load balancer in the container `from`: replaces each server's address by the one at which
/// the host reaches it, and keeps the other in `listed`. Where nginx lists Compose services that
/// can be discovered, each replica becomes a server.
void translate_servers(const Containers& containers, const Container& from, Balancer& balancer,
                       Words& notes);

/// The host's address for a port of the container. Absent: it is not published.
std::optional<core::Address> published_address(const Container& container, std::uint16_t port);

/// The host's path for a path in the container. Empty: it is not mounted.
std::string host_path(const Container& container, const std::string& inside);

/// Replaces each path below `container.root` by the host's path, or else by `NAME:PATH`.
std::string with_host_paths(const Container& container, std::string text);

/// Asks for a mount or a published port, in the form of Compose or of `docker run`.
Change mount_wanted(const Container& container, const std::string& why, const std::string& mount);
Change port_wanted(const Container& container, const std::string& why, std::uint16_t host,
                   std::uint16_t inside);

}  // namespace fettle::cli::setup
