// NewService: the one builder of the services that `fettle up`, `setup` and `join` write. Each of
// them only describes what it has found. Pure. The same description gives the same text.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "core/model/spec/server_traits.h"

namespace fettle::spec::edit {

/// A key of a map, or an item of a list, with the reason for it. With only `why`, it is a comment.
struct Entry {
  std::string why;
  std::string key;    // empty: it is an item
  std::string value;  // YAML in flow style; empty: it is the map or list `below`
  std::vector<Entry> below;

  [[nodiscard]] bool is_comment() const { return value.empty() && below.empty(); }
};

/// The entry's value as one line of YAML, without the comments.
std::string one_line(const Entry& entry);
/// `[a, b]`
std::string list_of(std::vector<std::string> texts);

struct NewNode {
  std::string name;
  core::Address address;
  bool follows_container = false;  // only the port of `address` lasts
  std::string server;              // its name at the load balancer; empty: the default
  std::string host;
  std::string unit;
  std::string container;
  bool is_standby = false;
  std::string why;
  bool has_parts = false;                  // it is the head of a model in several parts
  std::vector<std::string> further_parts;  // on the same host, as core::PartSpec::unit
};

struct NewGateway {
  std::vector<core::Address> listen;  // at least one, and several only in place
  bool in_place = false;              // these were the engine's own addresses
  bool is_shared = false;             // other services have the same listener
  std::vector<std::string> paths;     // that it passes beside the usual ones
  std::vector<std::string> hosts;     // the members that run it; empty: the default
};

struct NewTls {
  std::string ca;
  std::string server_name;  // empty: the host of each address
  std::string why;
};

struct NewService {
  std::string name;
  core::ServerTraits servers;
  std::string evidence;  // for the engine, as a clause
  std::vector<NewNode> nodes;
  std::optional<NewGateway> gateway;
  std::optional<NewTls> tls;
  std::string key_secret;  // the name of the servers' API key; empty: the probes send none

  /// The owner may start the server with another model, so the service names none.
  bool model_may_change = false;
  /// The operator has not chosen these servers. One of unknown kind then gets no prompts.
  bool is_only_found = false;
  /// The operator can edit the file, so it may have a probe that some servers must do without.
  bool is_editable = true;
  /// Keys that the operator's own file sets for all services, such as `auth` or
  /// `traffic.keep_alive`. They are left out, so that the file's value wins.
  std::set<std::string> given;
};

/// After their model, or else their engine. It may still need to be made valid and unique.
std::string usual_service_name(const core::ServerTraits& servers);

/// An item of `services`. Without nodes, its `nodes` is an empty comment.
Entry build_service(const NewService& service);
/// The value of an item of `nodes`.
std::string build_node(const NewNode& node);
/// The value of an item of `parts`.
std::string build_part(const core::PartSpec& part);
/// The values of `tls` and `auth`.
std::string build_tls(const NewTls& tls);
std::string build_auth(const std::string& secret);

}  // namespace fettle::spec::edit
