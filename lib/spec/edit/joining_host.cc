#include "spec/edit/joining_host.h"

#include <algorithm>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/ports.h"
#include "core/model/spec/gateway_watch.h"
#include "core/model/unit_name.h"
#include "spec/addresses.h"
#include "spec/edit/joining_parts.h"
#include "spec/edit/new_service.h"
#include "spec/engines.h"
#include "spec/parse.h"

namespace fettle::spec::edit {
namespace {

constexpr std::uint16_t kFirstGatewayPort = 8080;
constexpr std::string_view kOwnService = "fettle";  // of Fettle's own incidents

bool has_gateway(const core::ServiceSpec& service) {
  return service.traffic.kind == core::kGatewayKind;
}

core::Address listener_of(const core::ServiceSpec& service) {
  return core::parse_address(service.traffic.place).value_or(core::Address{});
}

bool is_local_only(const std::string& host) { return core::is_loopback(host) || is_wildcard(host); }

/// Nullopt: the models could not be compared.
std::optional<bool> has_same_model(const OfferedServer& server, const core::ServiceSpec& service) {
  if (server.same_model.contains(service.name)) return server.same_model.at(service.name);
  if (!service.model.id.empty()) {
    return server.traits.model.empty() ? std::nullopt
                                       : std::optional(server.traits.model == service.model.id);
  }
  // These engines load the model that a request names, so their service has none to compare.
  const bool on_demand = profile_of(server.traits.engine).loads_on_demand;
  return on_demand && server.traits.engine == service.engine ? std::optional(true) : std::nullopt;
}

bool can_stand_in(const OfferedServer& server, const core::ServiceSpec& service) {
  const core::ServerTraits& is = server.traits;
  const bool may_be_any = is.engine.empty() && !is.has_own_api;  // as one behind a key
  const bool engine = may_be_any || service.engine == "generic" || is.engine == service.engine;
  return engine && has_same_model(server, service).value_or(true) &&
         server.tls == !service.access.tls.ca.empty();
}

/// A valid name that is close to `wish`, and that `is_taken` does not refuse.
template <typename IsTaken>
std::string free_name(const std::string& wish, const IsTaken& is_taken) {
  constexpr std::size_t kStemBytesMax = 56;
  std::string stem;
  for (const char c : wish.substr(0, kStemBytesMax)) {
    if (core::is_name(stem + c)) {
      stem += c;
    } else if (!stem.empty()) {
      stem += '-';
    }
  }
  if (stem.empty()) stem = "unnamed";
  std::string name = stem;
  for (int i = 2; is_taken(name); ++i) name = stem + "-" + std::to_string(i);
  return name;
}

class Admitter {
 public:
  Admitter(Files files, const HostOffer& offer, const std::vector<std::string>& voters)
      : offer_(offer), voters_(voters), result_{.files = std::move(files)} {}

  Result<Admission> run() && {
    FETTLE_CHECK(read_spec());
    for (const OfferedServer& server : offer_.servers) {
      FETTLE_CHECK(place(server));
      FETTLE_CHECK(read_spec());
    }
    for (const core::OfferedWorker& worker : offer_.workers) {
      FETTLE_CHECK(add_worker(offer_, worker, result_));
      FETTLE_CHECK(read_spec());
    }
    for (const core::ServiceSpec& service : services()) FETTLE_CHECK(share_gateway(service));
    FETTLE_CHECK(read_spec());
    return std::move(result_);
  }

 private:
  const std::vector<core::ServiceSpec>& services() const { return result_.spec.services; }

  Status read_spec() {
    Parsed parsed = parse(result_.files, Strictness::Apply);
    if (!parsed.spec) {
      return fail(Code::Invalid,
                  "the spec would not be valid: " + to_string(parsed.diagnostics.front()));
    }
    result_.spec = std::move(*parsed.spec);
    return {};
  }

  Status leave_out(const OfferedServer& server, const std::string& why) {
    result_.notes.push_back(to_string(server.address) + " is left out: " + why);
    return {};
  }

  Status place(const OfferedServer& server) {
    for (const core::ServiceSpec& service : services()) {
      const auto known = std::ranges::find(service.nodes, server.address, &core::NodeSpec::address);
      if (known != service.nodes.end()) return complete(service, *known, server);
    }
    if (!offer_.new_service.empty()) return place_in_new_service(server);
    std::vector<const core::ServiceSpec*> fitting;
    for (const core::ServiceSpec& service : services()) {
      if (can_stand_in(server, service)) fitting.push_back(&service);
    }
    const auto narrow = [&](const auto& preferred) {
      if (std::ranges::any_of(fitting, preferred)) std::erase_if(fitting, std::not_fn(preferred));
    };
    narrow([&](const core::ServiceSpec* one) { return one->name == offer_.service; });
    narrow([&](const core::ServiceSpec* one) {
      return !server.traits.model.empty() && one->model.id == server.traits.model;
    });
    const auto is_certain = [&](const core::ServiceSpec* one) {
      return one->name == offer_.service || has_same_model(server, *one).has_value();
    };
    narrow(is_certain);
    if (fitting.empty()) {
      const std::string name = free_service_name(server);
      result_.notes.push_back(to_string(server.address) + " becomes the new service " + name +
                              ", because no other has its engine and model.");
      return add_service(name, server);
    }
    const bool certain = is_certain(fitting.front());
    if (certain && fitting.size() == 1) return add_node(*fitting.front(), server);
    std::vector<std::string> names;
    names.reserve(fitting.size());
    for (const core::ServiceSpec* one : fitting) names.push_back(one->name);
    if (certain)
      return leave_out(server, "it fits " + few(names) + ". Choose with --service NAME.");
    return leave_out(server, "its model could not be compared with that of " + few(names) +
                                 ". Pass this server's URL, with --service NAME if it is the same, "
                                 "or else with --new-service NAME.");
  }

  /// That service exists already after the first of the offered servers.
  Status place_in_new_service(const OfferedServer& server) {
    const std::string& name = offer_.new_service;
    const auto service = std::ranges::find(services(), name, &core::ServiceSpec::name);
    if (service == services().end()) return add_service(name, server);
    if (std::ranges::count(result_.nodes, name, &core::PlacedNode::service) == 0) {
      return fail(Code::Invalid, "the spec has a service named " + name +
                                     " already. Choose another name, or pass --service " + name);
    }
    if (can_stand_in(server, *service)) return add_node(*service, server);
    return leave_out(server, "it has another engine or model than " + name + ".");
  }

  /// The spec has the server already, as a remote one or from an earlier run.
  Status complete(const core::ServiceSpec& service, const core::NodeSpec& node,
                  const OfferedServer& server) {
    if (!node.host.empty() && node.host != offer_.member) {
      return leave_out(server, "the spec has it as " + node.name + ", on another host.");
    }
    const Path path{"services", service.name, "nodes", node.name};
    if (node.host.empty()) FETTLE_CHECK(set_key(result_.files, path, "host", host()));
    if (const auto [key, value] = runner_of(server); node.unit.empty() && !value.empty()) {
      FETTLE_CHECK(set_key(result_.files, path, key, scalar(value)));
    }
    result_.nodes.push_back({service.name, node.name, server});
    for (const core::PartSpec& part : node.parts) {
      if (part.host == offer_.member && std::ranges::count(server.further_parts, part.unit) > 0)
        result_.parts.push_back({service.name, node.name, part.unit});
    }
    return {};
  }

  Status add_node(const core::ServiceSpec& service, const OfferedServer& server) {
    if (service.discover.from == core::NodeSource::Compose) {
      return leave_out(server, service.name +
                                   " discovers its nodes on one host. Publish their ports, and "
                                   "list them under `nodes` in the spec.");
    }
    if (!service.traffic.kind.empty() && !has_gateway(service)) {
      return leave_out(server, "the requests of " + service.name + " pass through " +
                                   service.traffic.title +
                                   ". Add the server there, and its address to the spec.");
    }
    return append(result_.files, {"services", service.name}, "nodes",
                  build_node(new_node(service.name, server)));
  }

  std::string free_service_name(const OfferedServer& server) const {
    return free_name(usual_service_name(server.traits), [&](const std::string& one) {
      return one == kOwnService ||
             std::ranges::count(services(), one, &core::ServiceSpec::name) > 0;
    });
  }

  /// Also notes what the operator must still do.
  NewService describe(const std::string& name, const OfferedServer& server) {
    NewService service{.name = name, .servers = server.traits, .nodes = {new_node(name, server)}};
    const auto has_its_key = [&](const core::ServiceSpec& one) {
      return one.access.auth.secret == server.secret;
    };
    if (std::ranges::any_of(services(), has_its_key)) service.key_secret = server.secret;
    if (server.tls) {
      service.tls = {.ca = "/etc/fettle/" + name + "-ca.pem"};
      result_.notes.push_back(name + " speaks TLS. Copy the certificate of its CA to " +
                              service.tls->ca + " on each host. Until then it is not probed.");
    }
    const auto listen = spare_listener();
    if (!listen) return service;
    if (!offer_.listen) {
      result_.notes.push_back("The gateway of " + name +
                              " serves only its own host. For clients on others, pass --listen " +
                              to_string(core::Address{"0.0.0.0", listen->port}) + ".");
    }
    service.gateway = {.listen = {*listen}, .hosts = {offer_.member}};
    if (server.traits.has_own_api && !core::is_loopback(listen->host)) {
      result_.notes.push_back(
          "The gateway of " + name +
          " passes only known inference paths, since it is open to the network. "
          "Add yours to the service's `traffic.paths`.");
    }
    return service;
  }

  Status add_service(const std::string& name, const OfferedServer& server) {
    const std::string yaml = one_line(build_service(describe(name, server)));
    const bool listed = !services().empty();
    Files& files = result_.files;
    const auto has_services = [](const auto& one) { return has_key({one}, {}, "services"); };
    const auto file = listed ? std::ranges::find_if(files, has_services) : files.begin();
    Files one{file == files.end() ? files.front() : *file};
    FETTLE_CHECK(append(one, {}, "services", yaml));
    *std::ranges::find(files, one[0].name, &core::SourceFile::name) = std::move(one[0]);
    return {};
  }

  /// A port of its own, since a shared one would refuse model names that pass today. It is open to
  /// the network only if the operator says so.
  std::optional<core::Address> spare_listener() const {
    std::set<std::uint16_t> used = offer_.ports_in_use;
    used.insert({core::kApiPort, core::kClusterPort});
    core::Address at = offer_.listen.value_or(core::Address{"127.0.0.1", kFirstGatewayPort});
    for (const core::ServiceSpec& service : services()) {
      if (has_gateway(service)) used.insert(listener_of(service).port);
    }
    while (at.port < UINT16_MAX && used.contains(at.port)) ++at.port;
    const bool wanted = services().empty() || std::ranges::any_of(services(), has_gateway);
    return offer_.gateway && wanted ? std::optional(at) : std::nullopt;
  }

  NewNode new_node(const std::string& service, const OfferedServer& server) {
    const std::string wish = offer_.member + "-" + std::to_string(server.address.port);
    const std::string name = free_name(wish, [&](const std::string& one) {
      return std::ranges::any_of(services(), [&](const core::ServiceSpec& other) {
        return std::ranges::count(other.nodes, one, &core::NodeSpec::name) > 0;
      });
    });
    result_.nodes.push_back({service, name, server});
    for (const std::string& unit : server.further_parts)
      result_.parts.push_back({service, name, unit});
    return {.name = name,
            .address = server.address,
            .host = offer_.member,
            .unit = server.container.empty() ? server.unit : "",
            .container = server.container,
            .has_parts = server.has_parts,
            .further_parts = server.further_parts};
  }

  /// Empty: nothing speaks against it.
  std::string objection_to_gateway(const core::ServiceSpec& service) const {
    const core::Address listen = listener_of(service);
    if (!is_local_only(listen.host)) {
      return "only one host has the address " + listen.host +
             ". Set `listen` to 0.0.0.0:" + std::to_string(listen.port) +
             ", also in `allow.gateway`.";
    }
    if (offer_.ports_in_use.contains(listen.port)) {
      return "port " + std::to_string(listen.port) + " is in use there.";
    }
    const auto is_hidden = [](const core::NodeSpec& node) {
      return node.follows_container || is_local_only(node.address.host);
    };
    if (service.discover.from != core::NodeSource::Spec ||
        std::ranges::any_of(service.nodes, is_hidden)) {
      return "it could not reach all nodes. Publish their ports, and give each an `address`.";
    }
    if ((service.traffic.hosts.empty() && voters_.size() != 1) ||
        has_key(result_.files, {"services", service.name, "traffic"}, "host")) {
      return "first list the members that have one in `traffic.hosts`.";
    }
    // That address is an engine's own, and only its host's firewall may be guarding it.
    if (is_wildcard(listen.host) && core::flag_option(service.traffic.options, "transparent") &&
        offer_.listen != listen) {
      return "it would serve all who reach that host. To allow that, pass --listen " +
             to_string(listen) + ".";
    }
    return "";
  }

  Status share_gateway(const core::ServiceSpec& service) {
    if (!has_gateway(service)) return {};
    const std::vector<std::string>& hosts = service.traffic.hosts;
    if (std::ranges::count(hosts, offer_.member) == 0) {
      if (!offer_.gateway) return {};
      if (const std::string why = objection_to_gateway(service); !why.empty()) {
        result_.notes.push_back(offer_.member + " gets no gateway for " + service.name + ": " +
                                why);
        return {};
      }
      const Path path{"services", service.name, "traffic"};
      if (hosts.empty()) FETTLE_CHECK(append(result_.files, path, "hosts", scalar(voters_[0])));
      FETTLE_CHECK(append(result_.files, path, "hosts", host()));
    }
    result_.listeners.insert(service.traffic.place);
    return {};
  }

  std::string host() const { return scalar(offer_.member); }

  static std::pair<std::string, std::string> runner_of(const OfferedServer& server) {
    if (server.container.empty()) return {"unit", server.unit};
    return {"container", server.container};
  }

  const HostOffer& offer_;
  const std::vector<std::string>& voters_;
  Admission result_;
};

}  // namespace

Result<Admission> admit_host(Files files, const HostOffer& offer,
                             const std::vector<std::string>& voters) {
  if (files.empty()) return fail(Code::Conflict, "there is no spec file");
  if (offer.servers.size() + offer.workers.size() > kOfferedServersMax) {
    return fail(Code::Invalid,
                "a host adds at most " + std::to_string(kOfferedServersMax) + " nodes at a time");
  }
  if (const std::string& name = offer.new_service;
      name == kOwnService || (!name.empty() && !core::is_name(name))) {
    return fail(
        Code::Invalid,
        "a service's name has at most 63 letters, digits, '.', '_' and '-', and is not `fettle`");
  }
  if (!std::ranges::all_of(offer.workers, core::is_valid_unit, &core::OfferedWorker::unit))
    return fail(Code::Invalid, "a worker's `unit` is no unit and no container");
  for (const OfferedServer& server : offer.servers) {
    if (!is_wildcard(server.address.host) && !core::is_loopback(server.address.host) &&
        !core::is_hosts_own(server.address.host)) {
      continue;
    }
    return fail(Code::Invalid, "other hosts cannot reach " + to_string(server.address));
  }
  FETTLE_TRY(Admission admission, Admitter(std::move(files), offer, voters).run());
  const auto& services = admission.spec.services;
  if (!offer.service.empty() &&
      std::ranges::count(services, offer.service, &core::ServiceSpec::name) == 0) {
    return fail(Code::NotFound, "the spec has no service named " + printable(offer.service));
  }
  return admission;
}

}  // namespace fettle::spec::edit
