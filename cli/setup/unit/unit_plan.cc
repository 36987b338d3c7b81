#include "cli/setup/unit/unit_plan.h"

#include "base/text.h"
#include "cli/setup/gateway.h"
#include "core/model/ip_range.h"
#include "core/model/moved_ports.h"
#include "core/model/unit_name.h"

namespace fettle::cli::setup {
namespace {

/// Empty: a system unit runs the service's only node.
std::string why_no_unit(const Found& found, const Service& service) {
  const Node& node = service.nodes.front();
  const std::string engine = "The engine at " + to_string(node.address);
  const std::string by_up = " Stop it, and run as its user: fettle up --name " + service.name +
                            " --in-place --install --receiver URL -- COMMAND";
  if (service.nodes.size() > 1) {
    return "A load balancer joins the nodes of " + service.name +
           ", so its clients keep their address without --in-place.";
  }
  if (!node.asked.local) return engine + " does not run on this host.";
  if (node.asked.identity.tls)
    return engine + " serves HTTPS, and the gateway does not. Let a proxy in front end TLS.";
  if (!node.asked.container.empty())
    return engine + " runs in a container. Run this command in the folder of its Compose project.";
  if (!node.asked.no_restart.empty())
    return engine + " cannot be moved: " + node.asked.no_restart + ".";
  if (node.asked.unit.empty()) return engine + " has no unit of its own." + by_up;
  if (!found.units.by_name.contains(node.asked.unit))
    return engine + " runs in a user's unit, whose files root does not write." + by_up;
  return "";
}

Status take_address(const Found& found, Service& service, std::set<std::uint16_t>& used,
                    Plan& plan) {
  if (std::string why = why_no_unit(found, service); !why.empty())
    return fail(Code::Invalid, std::move(why));
  Node& node = service.nodes.front();
  if (std::ranges::count(plan.moves, node.asked.unit, &UnitMove::unit) > 0)
    return fail(Code::Invalid, node.asked.unit + " runs several engines. Give each a unit.");
  const EngineUnit& unit = found.units.by_name.at(node.asked.unit);
  FETTLE_TRY(UnitMove move, plan_move(unit, found.units, port_for_engine(node.address.port, used)));
  const core::Address& listen = move.move.listen.front();
  const Listener* holder = listener_at(found.listeners, listen);
  const bool is_followed = holder != nullptr && holder->unit == kGatewayUnit;
  if (listen.port != node.address.port && found.ports.contains(listen.port) && !is_followed) {
    return fail(Code::Invalid, move.unit + " now names the port " + std::to_string(listen.port) +
                                   ", at which another program listens.");
  }
  used.insert(move.move.engine.port);
  node.address = move.move.engine;
  node.follows = false;
  service.in_place = true;
  service.listen = listen;
  service.also_listen.assign(move.move.listen.begin() + 1, move.move.listen.end());
  if (!unit.api_key.empty() && !service.has_key) {
    service.own_secret = key_secret_of(move.unit);
    File secret{kSecretsFolder + service.own_secret, unit.api_key + "\n", true};
    if (std::ranges::count(plan.files, secret.path, &File::path) > 0) {
      return fail(Code::Invalid, move.unit + " and another unit would share " + secret.path +
                                     ". Give them shorter names that differ.");
    }
    if (found.files.contains(secret.path)) secret.before = found.files.at(secret.path);
    plan.files.push_back(std::move(secret));
  }
  plan.moves.push_back(std::move(move));
  return {};
}

void add_move_notes(Plan& plan) {
  for (const UnitMove& one : plan.moves) {
    if (!one.restarts) continue;
    plan.notes.push_back(
        one.unit + " will restart once it has no request, or after 30 s. Its clients keep " +
        addresses_text(one.move.listen) + ". If it does not serve afterwards, setup undoes this.");
    if (core::is_loopback(one.move.listen.front().host)) continue;
    plan.notes.push_back(
        one.unit +
        " will see this host's address for all remote clients. X-Forwarded-For has theirs.");
  }
}

}  // namespace

Found with_units_keys(Found found) {
  for (auto& [address, asked] : found.servers) {
    const auto unit = found.units.by_name.find(asked.unit);
    if (unit != found.units.by_name.end() && !unit->second.api_key.empty())
      asked.identity = unit->second.with_key;
  }
  return found;
}

std::uint16_t port_for_engine(std::uint16_t former, const std::set<std::uint16_t>& used) {
  std::uint16_t port = 0;
  for (int i = 0; i < core::kMovedPorts && (port == 0 || used.contains(port)); ++i)
    port = static_cast<std::uint16_t>(core::kFirstMovedPort + ((former + i) % core::kMovedPorts));
  return port;
}

void take_addresses(const Found& found, Plan& plan) {
  leave_balancers(plan);
  std::set<std::uint16_t> used = found.ports;
  Words obstacles;
  Words movable;
  for (Service& service : plan.services) {
    const std::string url = "http://" + to_string(service.nodes.front().address);
    const Status taken = take_address(found, service, used, plan);
    (taken ? movable : obstacles).push_back(taken ? url : taken.error().what);
  }
  if (!obstacles.empty() && !movable.empty())
    obstacles.push_back("To set up only the other engines, add: " + joined(movable, " "));
  for (const auto& [name, unit] : found.units.by_name) {
    if (!unit.files.drop_in || !obstacles.empty() ||
        std::ranges::count(plan.moves, name, &UnitMove::unit) > 0)
      continue;
    obstacles.push_back(name +
                        " has Fettle's drop-in, but is not among the engines that respond. " +
                        "Start it, or delete " + drop_in_path_of(name) + ".");
  }
  plan.obstacle = joined(obstacles, "\n");
  if (!obstacles.empty()) plan.moves.clear();
  add_move_notes(plan);
}

}  // namespace fettle::cli::setup
