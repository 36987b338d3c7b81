// Services: groups the servers that were found into services, and names them. Pure.
#pragma once

#include "cli/setup/found.h"
#include "core/model/spec/server_traits.h"

namespace fettle::cli::setup {

struct Node {
  std::string name;
  std::string server;  // its name at HAProxy; empty: it is in no backend
  core::Address address;
  bool backup = false;
  Asked asked;
  bool slot = false;     // of a `server-template`
  bool by_name = false;  // the load balancer resolves a name to its container's address
  bool follows = false;  // it gets `port`; `address` is only where its container is now
};

struct Service {
  std::string name;
  Words backends;        // that have exactly these servers
  std::string socket;    // empty: Fettle cannot steer the traffic
  std::string requests;  // the path of the log socket; empty: HAProxy does not report requests
  Identity identity;     // as far as the nodes agree
  std::vector<Node> nodes;
  std::string no_drill;    // why it gets no drill; empty: it gets one
  std::string drill_node;  // empty: the drill may kill any node

  Words discover;  // the Compose services that give it its nodes; `nodes` has those of now

  bool at_gateway = false;
  std::optional<core::Address> listen;  // of the gateway; set by the plan
  std::vector<core::Address> also_listen;
  bool in_place = false;   // `listen` and `also_listen` were the addresses of its only node
  Words paths;             // that it passes beside the usual ones
  bool has_key = false;    // setup was given the servers' API key
  std::string own_secret;  // the name of the secret with the key from its unit; empty: none
  bool sleeps = false;     // its servers unload their model when idle

  std::string drill() const { return name + "-kill"; }
  std::string hang_drill() const { return name + "-hang"; }
};

/// What the nodes agree on, and all that any of them needs.
Identity common_identity(const std::vector<Node>& nodes);

/// What a service of these nodes is built from. Its model is the one that all of them list.
core::ServerTraits traits_of(const std::vector<Node>& nodes);
core::ServerTraits traits_of(const Identity& identity);

/// A valid name close to `wish` that is not in `taken`. Adds it there.
std::string unique_name(const std::string& wish, std::set<std::string>& taken);

/// True if the servers of this backend may get HTTP requests from setup.
bool is_candidate(const Proxy& backend, const Options& options);

/// Where HAProxy sends, for the servers that were asked by name and did not answer. HAProxy may
/// know names that this host does not: it has its own `resolvers`, or runs in a container.
std::map<core::Address, ServerOptions> addresses_of_silent_names(const Found& found);

/// Adds to `notes` what was left out, and what a person must still do. No node gets a name that
/// one of `earlier` has.
std::vector<Service> choose_services(const Found& found, const Options& options, Words& notes,
                                     const std::vector<Service>& earlier = {});

/// Gives the service `discover`, and its nodes the containers that the daemon will find.
void set_discovery(const Containers& containers, Words discover, Service& service);

}  // namespace fettle::cli::setup
