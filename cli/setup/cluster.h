// What a first host needs before others can join: an address that they reach, for itself and for
// its nodes. Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

struct Interface {
  std::string name;
  std::string ip;
};

/// The address of the interface with the default route, or else of the only one that is neither
/// loopback nor a bridge of containers. `routes`: /proc/net/route.
Result<std::string> choose_own_address(const std::vector<Interface>& interfaces,
                                       const std::string& routes);

/// True if each host means itself by it: loopback, or `0.0.0.0`.
bool means_this_host(const std::string& host);

/// True if the server at `local`, an address that means this host, also listens on `ip`.
bool also_listens_on(const Found& found, const core::Address& local, const std::string& ip);

/// How to open a server that listens only on loopback, as a sentence.
std::string loopback_advice(const Found& found, const core::Address& local);

/// Gives such nodes of the proposal the address `ip`, unless a load balancer of the operator lists
/// them.
void open_nodes(const Found& found, const std::string& ip, Plan& plan);

/// The same for the spec files that exist. Adds those that change to the plan.
void open_nodes_in_files(const Found& found, const std::string& ip, Plan& plan);

/// The host on which an engine may listen for members that reach this one at `ip`, if its clients
/// reach it at `listen`. Absent: that would open it further than it is.
std::optional<std::string> host_for_cluster(const std::vector<core::Address>& listen,
                                            const std::string& ip);

/// In the planned spec files, for the node on loopback that has this unit.
void set_address_of_unit(const Found& found, const std::string& unit, const core::Address& address,
                         Plan& plan);

/// Sets the obstacle if a new cluster would have no service, although an engine runs on this host.
void check_cluster_has_engines(const Found& found, Plan& plan);

/// Names the nodes that other members would not reach: in a note, or with --invite as the obstacle.
void check_nodes_are_open(const Found& found, const Options& options, Plan& plan);

}  // namespace fettle::cli::setup
