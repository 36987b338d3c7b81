#include "cli/setup/first_balancer.h"

#include "base/text.h"
#include "cli/setup/access_advice.h"
#include "core/model/ip_range.h"
#include "io/net/system_ca.h"

namespace fettle::cli::setup {
namespace {

/// A test compares the settings with those of etc/haproxy/haproxy.cfg.
constexpr const char* kOfferStart =
    R"(# The reason for each line: /usr/share/doc/fettle/examples/haproxy/haproxy.cfg

global
    stats socket /run/haproxy/admin.sock mode 660 level admin
    log /dev/log local0
    log /fettle.sock len 2048 format raw local0
    chroot /var/lib/haproxy
    user haproxy
    group haproxy

defaults
    mode http
    log global
    option httplog
    retries 3
    option redispatch 1
    retry-on conn-failure
    option http-server-close
    option http-no-delay
    option abortonclose
    timeout connect 2s
    timeout http-request 10s
    timeout client 1m
    timeout server 10m
)";

constexpr const char* kOfferBackend = R"(    balance leastconn
    default-server observe layer4 error-limit 1 on-error mark-down fastinter 100ms downinter 100ms
    default-server weight 100
)";

/// The frontend is plain HTTP without a login, so it listens on loopback unless the network can
/// already reach the engines in that way.
std::string bind_address(const Service& service, std::uint16_t port) {
  const bool closed = service.identity.tls || std::ranges::any_of(service.nodes, [](auto& node) {
                        return core::is_loopback(node.address.host);
                      });
  return (closed ? "127.0.0.1:" : ":") + std::to_string(port);
}

std::string sections_for(const Service& service, const std::string& bind) {
  std::string text = "\nfrontend fe_" + service.name + "\n";
  if (!bind.starts_with(':')) text += "    # To serve other hosts, remove 127.0.0.1.\n";
  text += "    bind " + bind + "\n    default_backend be_" + service.name + "\n";
  text += "\nbackend be_" + service.name + "\n" + kOfferBackend;
  const auto& tls = service.identity.tls;
  for (const Node& node : service.nodes) {
    text += "    server " + node.name + " " + to_string(node.address) + " check";
    if (tls) {
      text += " ssl verify required ca-file " + io::local_ca_path(ca_file(service.name, *tls));
    }
    text += "\n";
  }
  return text;
}

Change how_to_start(const std::string& path, const Words& binds) {
  Change change{"Fettle needs a load balancer to take a failed node out of traffic. " + path +
                    " is a complete HAProxy configuration for these engines. To use it, run these "
                    "commands (repeat your options of setup), then send clients to " +
                    joined(binds) + ":",
                {"apt install -o Dpkg::Options::=--force-confold haproxy"}};
  if (path != kHaproxyPath) {
    change.lines.push_back("echo CONFIG=" + path + " >>/etc/default/haproxy");
  }
  change.lines.insert(change.lines.end(), {"systemctl restart haproxy", "fettle setup --replace"});
  return change;
}

void offer_haproxy(const Found& found, const std::vector<Service>& services, Plan& plan) {
  std::set<std::uint16_t> ports = found.ports;
  std::string text = std::string(kOfferHeading) + kOfferStart;
  Words binds;
  for (const Service& service : services) {
    const std::uint16_t port = spare_port(ports);
    ports.insert(port);
    const std::string bind = bind_address(service, port);
    text += sections_for(service, bind);
    binds.push_back((bind.starts_with(':') ? found.host_name : "") + bind);
  }
  const bool foreign = found.files.contains(kHaproxyPath) &&
                       !found.files.at(kHaproxyPath).starts_with(kOfferHeading);
  File file{foreign ? kHaproxyBesidePath : kHaproxyPath, text};
  if (found.files.contains(file.path)) file.before = found.files.at(file.path);
  if (file.before && file.changes()) {
    plan.notes.push_back(file.path +
                         " exists, and setup never replaces it. Start HAProxy with it " +
                         "and run setup again, or move it away to get a new one.");
    return;
  }
  plan.balancers.push_back({.kind = "haproxy",
                            .title = "HAProxy",
                            .config = file.path,
                            .changes = {how_to_start(file.path, binds)}});
  plan.files.push_back(std::move(file));
}

std::string single_note(const Service& service) {
  const std::string start = service.name + " has one node, so it needs no load balancer. Fettle ";
  const Asked& asked = service.nodes.front().asked;
  if (asked.auto_removed) return start + "watches it and alerts.";
  const std::string unit = asked.restarts();
  return start + (unit.empty() ? "watches it and alerts. A restart needs a unit or a container."
                               : "watches it, and restarts " + unit + " when it fails.");
}

}  // namespace

void offer_balancer(const Found& found, Plan& plan) {
  std::vector<Service> several;
  for (const Service& service : plan.services) {
    if (!service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr) {
      continue;
    }
    if (service.nodes.size() == 1) {
      plan.notes.push_back(single_note(service));
    } else {
      several.push_back(service);
    }
  }
  if (several.empty()) return;
  std::erase_if(several, [](const Service& service) {  // HAProxy would not follow their addresses
    return std::ranges::any_of(service.nodes, &Node::follows);
  });
  if (!several.empty() && found.balancers.empty() && found.haproxy.proxies.empty() &&
      !found.other_balancer) {
    offer_haproxy(found, several, plan);
  }
  plan.notes.emplace_back(
      "To steer traffic at a load balancer that you have, list the engines there and run setup "
      "again. A gateway of your own can read them from a file: `traffic: {kind: file}`.");
}

}  // namespace fettle::cli::setup
