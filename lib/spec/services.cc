// Services: their nodes, and how requests reach these.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "core/engine/usable.h"
#include "core/health/slo.h"
#include "core/model/declared.h"
#include "core/model/spec/gateway_watch.h"
#include "core/model/spec/versioned_keys.h"
#include "core/model/unit_name.h"
#include "spec/common_keys.h"
#include "spec/discover.h"
#include "spec/gateway_keys.h"
#include "spec/keys.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

const std::vector<std::string> kLaterDirectors{"nftables", "address", "etcd"};

/// The nodes' addresses in one service, and whose they are.
using Addresses = std::map<core::Address, std::string>;

/// The machines of a node that runs on several. The first one counts as its head, until
/// another one's host reports that it has the address (core/health/part_reports.h).
void parse_parts(Section& section, Reader& reader, core::NodeSpec& node) {
  if (!reader.has("parts")) return;
  std::set<std::pair<std::string, std::string>> taken;
  reader.each("parts", [&](const Value& item, const std::string& path) {
    Reader part(section.report, item, path);
    core::PartSpec& spec = node.parts.emplace_back();
    take_keys(section, part, spec);
    const std::string key = unit_key(part);
    if (!part.has(key)) part.need(key, "its systemd unit there, or else its `container`");
    if (!spec.unit.empty() && !taken.emplace(spec.host, spec.unit).second) {
      part.wrong(*part.take(key), key, part.take(key)->describe() + " is a part already",
                 "each " + key + " of a host once");
    }
  });
  if (node.parts.empty()) return;
  for (const char* key : {"host", "unit", "container", "gpus"}) {
    if (!reader.has(key)) continue;
    reader.wrong(*reader.take(key), key,
                 "the node has `parts`, each with its own " + std::string(key),
                 "either `parts`, or `host` and `unit`");
  }
  if (node.parts.size() > core::kPartsMax) {
    section.report.add(reader.take("parts")->place, reader.path_of("parts"),
                       "more than " + std::to_string(core::kPartsMax) + " parts");
  }
  node.host = node.parts.front().host;
  node.unit = node.parts.front().unit;
}

void check_restart_command(Reader& reader, const core::NodeSpec& node) {
  constexpr const char* kKey = "restart_command";
  if (!reader.has(kKey) && !reader.has("restart_user")) return;
  const Value* command = reader.need(kKey, "what `restart_user` runs");
  const Value* user = reader.need("restart_user", "who runs `restart_command`, such as root");
  if (command == nullptr || user == nullptr) return;
  if (!core::is_user_name(user->text)) {
    reader.wrong(*user, "restart_user", user->describe() + " does not fit",
                 "a login name or a user ID");
  }
  if (node.unit.size() > core::RestartCommand::kBytesMax) {
    reader.wrong(*command, kKey, "the command is larger than 1 KiB", "the path of a script");
  }
  for (const std::string other : {"unit", "container", "parts"}) {
    if (reader.has(other))
      reader.wrong(*command, kKey, "the node has `" + other + "` too", "one of the two");
  }
}

/// `address`, or `port` with a container.
void place_node(Reader& reader, core::NodeSpec& node) {
  if (!reader.has("port")) {
    if (!reader.has("address")) reader.need("address", "host:port, its own in the service");
  } else if (reader.has("address")) {
    reader.wrong(*reader.take("port"), "port", "there is an `address` too",
                 "either `address: HOST:PORT`, or `port` with a `container`");
  } else if (!core::is_container(node.unit) && !reader.has("container")) {
    reader.wrong(*reader.take("port"), "port", "'" + node.name + "' has no `container`",
                 "`address: HOST:PORT`, or `port` with a `container`");
  } else {
    node.address.host = core::host_of_container(core::container_of(node.unit));
  }
}

void parse_node(Section& section, core::ServiceSpec& service, Addresses& taken, const Value& item,
                const std::string& path) {
  Reader reader(section.report, item, path);
  if (!service.access.tls.ca.empty()) reader.set_scheme(Scheme::Https);
  const std::vector<std::uint16_t>& usual = section.engines.at(service.engine).ports;
  if (!usual.empty()) reader.set_usual_port(usual.front());
  core::NodeSpec node;
  node.name = take_name(section, reader, section.names.nodes);
  take_keys(section, reader, node);
  parse_parts(section, reader, node);
  place_node(reader, node);
  check_restart_command(reader, node);
  if (const char* key = reader.has("restart_command") ? "restart_command" : unit_key(reader);
      reader.has(key) && !node.unit.empty() && node.host.empty()) {
    reader.wrong(*reader.take(key), key, "nobody can restart it: '" + node.name + "' has no host",
                 "`host: MEMBER`, the member on the node's machine");
  }
  if (!node.gpus.empty() && !reader.has("parts") && !reader.has("host")) {
    reader.wrong(*reader.take("gpus"), "gpus",
                 "nobody can probe them: '" + node.name + "' has no host",
                 "`host: MEMBER`, the member on the node's machine");
  }
  if (node.address.port != 0 && !reader.has("port")) {
    const auto [first, fresh] = taken.emplace(node.address, node.name);
    if (!fresh) {
      const Value& address = *reader.take("address");
      section.report.warn(address.place, reader.path_of("address"),
                          address.describe() + " is the address of '" + shown(first->second) +
                              "' too: give each node an address of its own");
    }
  }
  service.nodes.push_back(std::move(node));
}

void parse_traffic(Section& section, core::ServiceSpec& service, const Value& value,
                   const std::string& path) {
  core::TrafficSpec& traffic = service.traffic;
  Reader reader(section.report, value, path);
  const core::KindSpec* kind = take_kind(reader, director_kinds(), kLaterDirectors, "kind");
  if (kind == nullptr) return reader.take_rest();
  take_keys(section, reader, traffic);
  traffic.kind = kind->name;
  traffic.options = take_options(section, reader, *kind, {});
  if (traffic.options.contains("container") && traffic.options.contains("reload")) {
    reader.wrong(*reader.take("reload"), "reload", "with `container`, Fettle reloads nginx itself",
                 "either `container` or `reload`");
  }
  if (traffic.kind == core::kGatewayKind) finish_gateway(section, reader, service);
  traffic.title = kind->title;
  traffic.allow = kind->allow;
  traffic.place = core::used_on_host(*kind, traffic.options);
  for (const core::OptionSpec& option : kind->options) {
    if (option.type != core::OptionType::ServerName) continue;
    traffic.within = joined(core::list_option(traffic.options, option.name));
  }
}

/// Without `server`, a load balancer knows a node by its name or by its address.
void name_servers(core::ServiceSpec& service) {
  const auto& kinds = director_kinds();
  const auto kind = std::ranges::find(kinds, service.traffic.kind, &core::KindSpec::name);
  const bool by_address = kind != kinds.end() && kind->by_address;
  for (core::NodeSpec& node : service.nodes) {
    if (!node.server.empty()) continue;
    core::Address at = node.address;
    if (node.follows_container) at.host = core::network_name_of(core::container_of(node.unit));
    node.server = by_address ? to_string(at) : node.name;
  }
}

/// Its engine is known, or reported and taken for a generic one.
void check_engine(Section& section, Reader& reader, std::string& engine) {
  if (engine.empty()) engine = "generic";
  if (section.engines.contains(engine)) return;
  const std::vector<std::string> names = names_of(section.engines);
  if (auto known = match_word(engine, names)) {
    engine = *std::move(known);
    return;
  }
  for (const auto& [name, profile] : section.engines) {
    if (!match_word(engine, profile.aliases)) continue;
    engine = name;
    return;
  }
  const std::string list = joined(names);
  reader.wrong(*reader.take("engine"), "engine", "'" + shown(engine) + "' is not known here",
               "one of " + list, nearest(engine, names));
  engine = "generic";
}

bool names_model(const core::ProbeSpec& probe) {
  return core::text_option(probe.options, "request.path").find("{model}") != std::string::npos;
}

bool reads_revision(const core::ProbeSpec& probe) {
  return !core::text_option(probe.options, "revision.path").empty() &&
         !core::text_option(probe.options, "revision.json").empty();
}

/// A path that names the model needs one; a revision needs a probe that reads it.
void check_model(Section& section, Reader& reader, const core::ServiceSpec& service) {
  if (!service.model.revision.empty() && std::ranges::none_of(service.probes, reads_revision)) {
    section.report.add(reader.take("model")->place, reader.path_of("model.revision"),
                       "no probe reads the revision that the nodes serve",
                       "a probe of kind inference with `revision: {path: …, json: …}`");
  }
  if (reader.has("model.previous") && !reader.has("model.id")) {
    section.report.add(reader.take("model")->place, reader.path_of("model"), "'id' is missing",
                       "the model's new name, beside `previous`");
  }
  const auto probe = std::ranges::find_if(service.probes, names_model);
  if (probe == service.probes.end() || !service.model.id.empty()) return;
  section.report.add(reader.value().place, reader.path_of("model"),
                     "'model' is missing, and the probe '" + shown(probe->name) + "' needs it",
                     "the model's name, as {id: NAME}");
}

/// What the engine's probes need and the service does not have.
void leave_out(core::ServiceSpec& service, const std::vector<core::ProbeSpec>& of_engine) {
  const bool directed = !service.traffic.kind.empty();
  std::erase_if(service.probes, [&](const core::ProbeSpec& probe) {
    if (std::ranges::find(of_engine, probe) == of_engine.end()) return false;
    return (probe.from == core::From::Director && !directed) ||
           (names_model(probe) && service.model.id.empty());
  });
}

/// What a service has of its profile beside the probes.
void add_profile(Section& section, Reader& reader, core::ServiceSpec& service) {
  const Engine& profile = section.engines.at(service.engine);
  if (!reader.has("judge_by_work")) service.judges_work = profile.judges_work;
  const auto has_queue = [](const core::ProbeSpec& one) { return one.options.contains("queue"); };
  if (service.judges_work || std::ranges::any_of(service.probes, has_queue))
    section.spec.gates["judge_by_work"] = core::kGateAnyServer;
  if (service.traffic.kind != core::kGatewayKind || profile.paths.empty()) return;
  std::vector<std::string> paths = core::list_option(service.traffic.options, "paths");
  paths.insert(paths.end(), profile.paths.begin(), profile.paths.end());
  service.traffic.options["paths"] = std::move(paths);
}

/// A probe that looks from the director needs one.
void check_director(Section& section, Reader& reader, const core::ServiceSpec& service) {
  const auto from = std::ranges::find(service.probes, core::From::Director, &core::ProbeSpec::from);
  if (from == service.probes.end() || reader.has("traffic")) return;
  section.report.add(reader.value().place, reader.path_of("traffic"),
                     "'traffic' is missing, and the probe '" + shown(from->name) + "' needs it",
                     "how requests reach the nodes");
}

/// `auth` and `tls`: keys that need each other.
void check_access(Section& section, Reader& reader, const core::AccessSpec& access) {
  const auto needs = [&](const std::string& part, const std::string& key, const char* expected) {
    if (reader.has(part + "." + key)) return;
    section.report.add(reader.take(part)->place, reader.path_of(part), "'" + key + "' is missing",
                       expected);
  };
  if (access.auth.type == core::AuthType::None &&
      (!access.auth.secret.empty() || !access.auth.name.empty()))
    needs("auth", "type", "bearer, basic or header");
  if (access.auth.type != core::AuthType::None) needs("auth", "secret", "the name of a secret");
  if (access.auth.type == core::AuthType::Header) needs("auth", "name", "the name of the header");
  if (lower_case(access.auth.name) == "host") {
    section.report.add(reader.take("auth")->place, reader.path_of("auth.name"),
                       "'host' cannot carry credentials", "the name of another header");
  }
  const std::string& name = access.tls.server_name;
  if (!name.empty() && !core::is_host(name, /*bracketed=*/true)) {
    section.report.add(reader.take("tls")->place, reader.path_of("tls.server_name"),
                       "'" + shown(name) + "' is not a valid host name",
                       "the name in a certificate");
  }
  if (!access.tls.client_cert.empty()) needs("tls", "client_key", "the certificate's key, a file");
  if (!access.tls.client_key.empty()) needs("tls", "client_cert", "the key's certificate, a file");
}

/// More healthy nodes than there are: then nothing planned could ever begin.
void check_min_healthy(Reader& reader, const core::ServiceSpec& service) {
  const Value* nodes = reader.take("nodes");
  if (nodes == nullptr || !reader.has("min_healthy")) return;
  const std::size_t count = nodes->list.size();
  if (count == 0 || service.min_healthy <= count) return;
  reader.report().warn(reader.take("min_healthy")->place, reader.path_of("min_healthy"),
                       "the service has only " + std::to_string(count) +
                           " nodes, so no planned work can begin: write at most " +
                           std::to_string(count));
}

/// The comparison of results is part of a canary.
void check_agreement(Reader& reader, const core::ServiceSpec& service) {
  if (service.agreement != core::Agreement::Enforce) return;
  if (std::ranges::any_of(service.probes, &core::ProbeSpec::asks_model)) return;
  reader.report().warn(reader.take("agreement")->place, reader.path_of("agreement"),
                       "the service has no canary, so no results are compared: set `engine`");
}

void apply_version(Section& section, Reader& reader, core::ServiceSpec& service,
                   const std::string& path) {
  for (const core::VersionedKey& key : core::kVersionedKeys) {
    if (section.version == 1 && !reader.has(key.name)) continue;
    service.chosen_keys.insert(key.name);
    if (!reader.has(key.name)) service.*key.value = true;
  }
  for (const std::string& warning : core::old_default_warnings(service)) {
    section.report.warn(reader.value().place, path, warning);
  }
}

void check_slo(Reader& reader, const core::SloSpec& slo) {
  const Value* value = reader.take("slo");
  if (value == nullptr || slo.availability.empty() || core::allowed_loss(slo.availability)) return;
  reader.wrong(*value, "slo.availability",
               "'" + shown(slo.availability) + "' is not a valid availability",
               "a share from 50% up to 99.9999%, such as 99.99%");
}

}  // namespace

void parse_service(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::ServiceSpec service;
  service.name = take_name(section, reader, section.names.services);
  take_keys(section, reader, service);
  check_engine(section, reader, service.engine);
  Addresses addresses;
  reader.each("nodes", [&](const Value& node, const std::string& at) {
    parse_node(section, service, addresses, node, at);
  });
  if (service.nodes.size() > core::kNodesMax) {
    section.report.add(item.place, path + ".nodes",
                       "more than " + std::to_string(core::kNodesMax) + " nodes");
  }
  service.probes = section.engines.at(service.engine).probes;
  parse_common_probes(section, service.probes);
  parse_probes(section, reader, service.probes);
  if (const Value* traffic = reader.take("traffic")) {
    parse_traffic(section, service, *traffic, path + ".traffic");
  }
  name_servers(service);
  check_discover(reader, service);
  leave_out(service, section.engines.at(service.engine).probes);
  add_profile(section, reader, service);
  apply_version(section, reader, service, path);
  if (std::ranges::count(service.probes, "exec", &core::ProbeSpec::kind) > 0)
    section.references.hosts.push_back({.file = section.report.file,
                                        .place = item.place,
                                        .path = path + ".probes",
                                        .service = service.name});
  check_min_healthy(reader, service);
  check_agreement(reader, service);
  check_slo(reader, service.slo);
  check_access(section, reader, service.access);
  check_model(section, reader, service);
  check_director(section, reader, service);
  section.spec.services.push_back(std::move(service));
}

}  // namespace fettle::spec
