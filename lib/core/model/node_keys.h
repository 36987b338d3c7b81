// The keys of a node, as spec_keys.h describes those of everything else.
#pragma once

#include <string>

#include "core/model/kind.h"
#include "core/model/model.h"
#include "core/model/unit_name.h"

namespace fettle::core {

inline constexpr std::int64_t kPortMax = 65535;

/// `unit` and `container` are two keys for one field (unit_name.h).
template <typename Visitor>
void describe_unit(Visitor& v, std::string& field) {
  std::string container = container_of(field);
  std::string unit = container.empty() ? field : "";
  v.key({.name = "unit",
         .type = OptionType::Unit,
         .doc = "what Fettle restarts; `USER/UNIT` for a user's unit"},
        unit);
  v.key({.name = "container",
         .type = OptionType::Container,
         .doc = "instead of `unit`: a name, or Compose's `PROJECT/SERVICE`"},
        container);
  field = container.empty() ? unit : unit_of_container(container);
}

/// A node has two more keys for that field.
template <typename Visitor>
void describe_restart(Visitor& v, std::string& field) {
  RestartCommand command = restart_command_of(field);
  if (unit_kind(field) == UnitKind::ByCommand) field.clear();
  describe_unit(v, field);
  v.key({.name = "restart_command",
         .type = OptionType::Argv,
         .doc = "a program's absolute path and its arguments, instead of `unit`"},
        command.argv);
  v.key({.name = "restart_user", .doc = "who runs `restart_command`"}, command.user);
  if (!command.argv.empty() || !command.user.empty()) field = unit_of_command(command);
}

template <typename Visitor>
void describe(Visitor& v, PartSpec& part) {
  v.key({.name = "host",
         .type = OptionType::Member,
         .required = true,
         .doc = "the member on that machine"},
        part.host);
  describe_unit(v, part.unit);
  v.key({.name = "gpus", .doc = "indexes or UUIDs"}, part.gpus);
}

template <typename Visitor>
void describe(Visitor& v, NodeSpec& node) {
  v.key({.name = "address", .doc = "unique in the service; required without `port`"}, node.address);
  std::uint32_t port = node.follows_container ? node.address.port : 0;
  v.key({.name = "port",
         .min = 1,
         .max = kPortMax,
         .doc =
             "instead of `address`: the port inside its `container`, whose address Fettle follows"},
        port);
  node.follows_container = port != 0;
  if (node.follows_container) node.address.port = static_cast<std::uint16_t>(port);
  v.key({.name = "host", .type = OptionType::Member, .doc = "the member on its machine"},
        node.host);
  v.key({.name = "zone", .doc = "its failure domain"}, node.zone);
  v.key({.name = "server",
         .type = OptionType::ServerName,
         .doc = "its name at the load balancer; default: `name` for HAProxy, else `address`"},
        node.server);
  describe_restart(v, node.unit);
  v.key({.name = "gpus", .doc = "indexes or UUIDs, if its processes do not show them"}, node.gpus);
  v.key({.name = "role", .doc = "a standby is a warm spare", .words = {"active", "standby"}},
        node.role);
  v.list("parts", "its machines, if it spans several", node.parts, false);
  v.later({"ports"});
}

template <typename Visitor>
void describe(Visitor& v, DiscoverSpec& discover) {
  v.key({.name = "from",
         .default_text = "compose",
         .doc = "the source; nodes: the list in the spec",
         .words = {"nodes", "compose", "load_balancer"}},
        discover.from);
  v.key({.name = "compose",
         .type = OptionType::Container,
         .doc = "Compose's `PROJECT/SERVICE`, whose containers become nodes"},
        discover.compose);
  v.key({.name = "port", .min = 1, .max = kPortMax, .doc = "the port inside those containers"},
        discover.port);
  v.key({.name = "host", .type = OptionType::Member, .doc = "the member on their machine"},
        discover.host);
  v.later({"kind", "path", "max_nodes", "keep"});
}

}  // namespace fettle::core
