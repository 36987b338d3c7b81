// The inputs of a proposal: the options of `fettle setup`, and the facts about this host.
#pragma once

#include <map>
#include <set>

#include "cli/setup/balancer.h"
#include "cli/setup/containers.h"
#include "cli/setup/engines.h"
#include "cli/setup/haproxy.h"
#include "cli/setup/host_access.h"
#include "cli/setup/listeners.h"
#include "cli/setup/unit/engine_units.h"
#include "core/model/container_name.h"
#include "core/model/ports.h"
#include "spec/part_roles.h"

namespace fettle::cli::setup {

inline constexpr const char* kMemberPath = "/etc/fettle/fettled.yaml";
inline constexpr const char* kSpecPattern = "/etc/fettle/conf.d/*.yaml";
inline constexpr const char* kSpecPath = "/etc/fettle/conf.d/services.yaml";
inline constexpr const char* kSecretPath = "/etc/fettle/secrets/oncall_url";
inline constexpr const char* kSecretsFolder = "/etc/fettle/secrets/";
inline constexpr const char* kKeyPath = "/etc/fettle/secrets/api_key";
inline constexpr const char* kTlsFolder = "/etc/fettle/tls/";
inline constexpr const char* kOriginalsFolder = "/etc/fettle/originals";
inline constexpr const char* kDropInPath = "/etc/systemd/system/fettled.service.d/setup.conf";
inline constexpr const char* kGatewayUnit = "fettle-gateway.service";
inline constexpr const char* kHaproxyPath = "/etc/haproxy/haproxy.cfg";

/// Ends the note on an engine that a `fettle up` guards.
inline constexpr const char* kLeftToUp =
    " is left to the `fettle up` that runs it. A first `fettle setup --invite NAME` takes it over.";

/// docs/reference/commands.md explains each option.
struct Options {
  bool yes = false;
  bool dry_run = false;
  bool replace = false;
  bool allows_gpu_loss = false;
  std::string name;
  std::string receiver;
  std::string receiver_kind;
  std::string cluster;
  std::string address;
  Words haproxy_configs;
  std::string haproxy_socket;
  std::string nginx_config;
  std::string traefik_config;
  std::string litellm_config;
  Words backends;
  Words nodes;
  std::string container_socket;
  bool edit = false;
  std::optional<std::string> gateway;  // empty: at any free port on loopback
  bool observe = false;

  std::string invite;  // the name of a second host
  bool no_gateway = false;
  bool in_place = false;  // the gateway takes each engine's address
  Words compose_files;
  Words paths;
  std::string api_key;        // of `nodes`
  std::string tls_ca;         // of `tls_nodes`
  Words tls_nodes;            // those of `nodes` that were named by https
  bool only_nodes = false;    // they were named by URL
  bool one_listener = false;  // for all services, as `fettle up` has it
  bool three_voters = false;
  bool recommends = false;  // an operator at a terminal has named no way, so setup chooses one
  bool with_ray = false;

  /// The option that named `gateway`, for messages.
  std::string listen_flag() const { return one_listener ? "--listen" : "--gateway"; }
};

/// A local server that has no unit or container of its own.
struct BareProcess {
  Words arguments;
  std::string program;  // its absolute path
  std::string folder;
  std::string user;
};

/// A server that was asked what it is.
struct Asked {
  Identity identity;
  bool local = false;            // it listens on this host
  std::string unit;              // that exists to run it
  std::string other_unit;        // that it merely runs in
  std::string container;         // as the spec names it; empty if a unit wraps it
  std::string no_restart;        // why what it runs in is not proposed, as a clause
  bool auto_removed = false;     // its container is removed when it ends
  bool lacks_lingering = false;  // `unit` is of a user whose systemd ends at the last logout
  std::optional<BareProcess> bare;
  bool has_parts = false;  // it is the head of a model in several parts
  Words further_parts;     // on this host, as core::PartSpec::unit
  bool is_of_up = false;   // it is the engine or the gateway of a running `fettle up`

  /// Setup and `join` take it without being told to.
  bool is_unguarded_engine() const {
    return !is_of_up && (!identity.engine.empty() || identity.hidden_by_key);
  }

  /// Its unit or container, as core::PartSpec::unit.
  std::string runner() const {
    return container.empty() ? unit : core::unit_of_container(container);
  }

  /// What Fettle would restart, for messages. Empty: nothing.
  std::string restarts() const { return container.empty() ? unit : "container " + container; }
};

/// A process that may be a part of a model on several hosts.
struct PartProcess {
  spec::PartRole role;
  int pid = 0;
  std::string unit;        // that exists to run it, as core::PartSpec::unit
  std::string no_restart;  // why it has none, as a clause
};

struct Found {
  std::string host_name;
  std::map<std::string, std::string> files;  // those that setup may write and that exist, by path
  Words haproxy_files;
  Haproxy haproxy;
  std::string socket;  // HAProxy's admin socket; empty: none
  std::map<core::Address, Asked> servers;
  std::vector<core::Address> loose;  // the servers that are in no backend
  Words gpus;                        // the model of each
  std::vector<HostAccess> access;
  Words notes;                      // problems while looking
  Words socket_notes;               // why admin sockets of HAProxy cannot be used
  std::vector<Balancer> balancers;  // other than HAProxy
  bool other_balancer = false;      // one runs that setup cannot read, such as Caddy
  std::set<std::uint16_t> ports;    // on which this host listens, but for Fettle's gateway
  Containers containers;
  std::vector<Listener> listeners;
  std::string container_socket;  // for the member file; empty: the default finds the same
  EngineUnits units;             // only with `in_place`, `recommends` or an adoption
  bool has_up = false;           // a `fettle up` has an engine, also a stopped one
  Words containers_of_up;        // the IDs of those that have a `fettle up` inside
  Words ups;                     // outside of containers: "anna's `fettle up --name chat`"
  bool has_up_in_container = false;
  std::vector<PartProcess> workers;  // of models whose heads are on other hosts; one for each unit
};

/// The first port from 8080 that is not in use.
inline std::uint16_t spare_port(const std::set<std::uint16_t>& used) {
  std::uint16_t port = 8080;
  while (port < UINT16_MAX && used.contains(port)) ++port;
  return port;
}

}  // namespace fettle::cli::setup
