#include "spec/gateway_keys.h"

#include <algorithm>

#include "core/model/spec/gateway_watch.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

void take_gateway_host(Reader& reader, core::TrafficSpec& traffic) {
  const std::string host = core::text_option(traffic.options, "host");
  traffic.options.erase("host");
  if (host.empty()) return;
  if (reader.has("hosts")) {
    reader.wrong(*reader.take("host"), "host", "there are `hosts` too", "either `host` or `hosts`");
  }
  traffic.hosts = {host};
}

void check_gateway_paths(Reader& reader, const core::TrafficSpec& traffic) {
  for (const std::string& path : core::list_option(traffic.options, "paths")) {
    if (path.contains(',')) {
      reader.report().warn(reader.take("paths")->place, reader.path_of("paths"),
                           "'" + shown(path) + "' is one path; begin each path with /");
    }
    const std::size_t star = path.find('*');
    const bool inner_star = star != std::string::npos && star + 1 < path.size();
    if (!inner_star && path.find_first_of("?#") == std::string::npos) continue;
    reader.wrong(*reader.take("paths"), "paths",
                 "'" + shown(path) + (inner_star ? "' has a * before its end" : "' has a query"),
                 "a path such as /metrics, or one that ends with * such as /v1/files*");
  }
}

bool may_share_host(const core::TrafficSpec& one, const core::TrafficSpec& other) {
  return one.hosts.empty() || other.hosts.empty() ||
         std::ranges::find_first_of(one.hosts, other.hosts) != one.hosts.end();
}

/// They differ, and the kernel lets only one of them listen.
bool listeners_collide(const std::string& one, const std::string& other) {
  const auto a = parse_address(one);
  const auto b = parse_address(other);
  if (!a || !b || a->port != b->port || a->host.contains(':') != b->host.contains(':'))
    return false;
  return is_wildcard(a->host) != is_wildcard(b->host);
}

std::vector<std::string> gateway_listeners(const core::Options& options) {
  std::vector<std::string> all = core::list_option(options, "also_listen");
  all.push_back(core::text_option(options, "listen"));
  return all;
}

bool listeners_overlap(const std::string& one, const std::string& other) {
  return one == other || listeners_collide(one, other);
}

void check_further_listeners(Reader& reader, const core::Options& options) {
  const std::vector<std::string> all = gateway_listeners(options);
  if (all.size() > 1 && !core::flag_option(options, "transparent")) {
    reader.wrong(*reader.take("also_listen"), "also_listen", "the service is not transparent",
                 "`transparent: true` beside it");
  }
  for (auto one = all.begin(); one != all.end(); ++one) {
    if (std::find_first_of(all.begin(), one, one, one + 1, listeners_overlap) == one) continue;
    reader.wrong(*reader.take("also_listen"), "also_listen", *one + " overlaps another address",
                 "each address once");
  }
}

void check_gateway_neighbour(Reader& reader, const core::ServiceSpec& service,
                             const core::ServiceSpec& other) {
  const core::Options& own = service.traffic.options;
  const std::string name = core::text_option(own, "service_name");
  const std::string listen = core::text_option(own, "listen");
  const std::string others = "the service '" + shown(other.name) + "'";
  if (name == other.traffic.within && service.name != other.name) {
    const Value* given = reader.take("service_name");
    reader.wrong(given == nullptr ? reader.value() : *given, "service_name",
                 others + " is called '" + shown(name) + "' at the gateway too", "another name");
  }
  if (listen.empty()) return;  // reported already
  if (core::flag_option(own, "transparent") ||
      core::flag_option(other.traffic.options, "transparent")) {
    const std::vector<std::string> taken = gateway_listeners(other.traffic.options);
    const auto shared =
        std::ranges::find_first_of(taken, gateway_listeners(own), listeners_overlap);
    if (shared == taken.end()) return;
    reader.wrong(*reader.take("listen"), "listen", others + " listens on " + *shared,
                 "another port, because a transparent service shares none");
    return;
  }
  if (listeners_collide(listen, other.traffic.place)) {
    reader.wrong(*reader.take("listen"), "listen", others + " listens on " + other.traffic.place,
                 "the same address, or another port");
  }
  if (listen == other.traffic.place && service.model.id == other.model.id) {
    const std::string& model = service.model.id;
    reader.wrong(*reader.take("listen"), "listen",
                 others + " listens on " + listen + " too, and " +
                     (model.empty() ? "neither names a model"
                                    : "both have the model '" + shown(model) + "'"),
                 "a different `model` at each service, by which the gateway routes, or another "
                 "port");
  }
}

}  // namespace

void finish_gateway(const Section& section, Reader& traffic, core::ServiceSpec& service) {
  take_gateway_host(traffic, service.traffic);
  service.traffic.options.try_emplace("service_name", service.name);
  check_gateway_paths(traffic, service.traffic);
  check_further_listeners(traffic, service.traffic.options);
  for (const core::ServiceSpec& other : section.spec.services) {
    if (other.traffic.kind == core::kGatewayKind && may_share_host(service.traffic, other.traffic))
      check_gateway_neighbour(traffic, service, other);
  }
}

}  // namespace fettle::spec
