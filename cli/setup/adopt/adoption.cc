#include "cli/setup/adopt/adoption.h"

#include "base/text.h"
#include "cli/setup/adopt/engine_unit.h"
#include "cli/setup/cluster.h"
#include "cli/setup/unit/unit_plan.h"
#include "core/model/ip_range.h"
#include "core/model/unit_name.h"
#include "spec/addresses.h"

namespace fettle::cli::setup::adopt {
namespace {

Status check_description(const Candidate& candidate) {
  const Description& it = candidate.description;
  const auto refuse = [](const std::string& why) { return fail(Code::Conflict, why); };
  if (it.command.empty() || !core::is_name(it.node) || !it.folder.starts_with('/') ||
      !core::is_user_name(candidate.user))
    return refuse("Its files are damaged. Run its `fettle up --install` again.");
  if (has_control(it.folder) || std::ranges::any_of(it.command, has_control))
    return refuse("Its command or folder has a control character. Put the command into a script.");
  if (it.https || candidate.identity.tls) return refuse("Its engine serves HTTPS.");
  if (!candidate.identity.answers || candidate.identity.starting)
    return refuse("Its engine does not serve now. Wait until it does.");
  const std::string& engine = candidate.identity.engine;
  if (!engine.empty() && !spec::builtin_engines().contains(engine))
    return refuse("Its file has a profile of its own under `engines`.");
  return {};
}

/// Only those that its gateway really holds, since the system's may bind any port.
std::vector<core::Address> clients_addresses(const Candidate& candidate, const Found& found) {
  std::vector<core::Address> all;
  for (const Listener& one : found.listeners) {
    if (candidate.description.has_gateway && one.unit == candidate.up_unit &&
        one.address.port == candidate.description.listen_port)
      all.push_back(one.address);
  }
  return all;
}

/// The command with `address` as its own. Absent: it runs no known engine.
std::optional<InPlace> command_at(const Description& it, const core::Address& address,
                                  InPlaceHost host) {
  host.environment = it.environment;
  host.read_file = [](const std::string&) { return std::string(); };
  InPlaceWish wish{it.command, address.port, address};
  wish.engine_host = address.host;
  const auto moved = plan_in_place(wish, host);
  return moved && !moved->profile.empty() ? std::optional(*moved) : std::nullopt;
}

/// The command has kHostPlaceholder, so it listens on the host that it is given.
bool takes_host(const Description& it) {
  const InPlace one = fill_placeholders(it.command, it.environment, {"127.0.0.1", 1});
  const InPlace other = fill_placeholders(it.command, it.environment, {"0.0.0.0", 1});
  return it.in_place && (one.command != other.command || one.variables != other.variables);
}

/// Where the engine listens afterwards. It is open to the network only if it or, in place, its
/// clients' address has been, or if the operator says so.
Result<std::string> engine_host_for(const Adoption& adoption, const core::Address& now,
                                    bool is_movable, bool is_opened, const Options& options) {
  const Description& it = adoption.from.description;
  const auto& listen = adoption.move.move.listen;
  if (const auto host = host_for_cluster({now}, options.address)) return *host;
  const auto host = host_for_cluster(listen, options.address);
  if (host && is_movable && (it.in_place || is_opened)) return *host;
  std::string text = "Other hosts cannot reach its engine at " + options.address + ". ";
  if (!is_movable) {
    text += it.in_place ? "Write {host} for the address at which its command listens"
                        : "Let its command listen on 0.0.0.0";
    text += ", and run its `fettle up --install` again.";
  } else {
    text += "To open it to the network, without a login unless it has an API key, add: --listen " +
            ("0.0.0.0:" + std::to_string(listen.front().port));
  }
  return fail(Code::Conflict, text);
}

/// The unit by itself serves at the clients' address, wherever the command can be told so.
void add_unit_files(const std::optional<InPlace>& known, const std::string& program,
                    Adoption& adoption) {
  const Candidate& from = adoption.from;
  const Description& it = from.description;
  UnitMove& move = adoption.move;
  EngineStart start{from.name, from.user, it.folder, known ? known->command : it.command};
  Variables variables = it.environment;
  const core::Address& own = move.move.listen.front();
  if (!known && it.in_place) start.port = own.port;
  if (!known && takes_host(it)) start.host = own.host;
  if (known || it.in_place) {
    const Variables set =
        known ? known->variables : fill_placeholders(it.command, variables, own).variables;
    for (const auto& [name, value] : set) {
      start.command.insert(start.command.begin(), name + "=" + (known ? value : variables[name]));
      variables.erase(name);
    }
  }
  // Any word of the command may be a secret, and the user kept it in a private file.
  const File unit{std::string(kUnitFolder) + move.unit, engine_unit_text(start), true};
  adoption.files = {{variables_path_of(from.name), variables_text(variables), true}, unit};
  move.drop_in.before = "";
  if (!known && !it.in_place) return;
  const UnitFiles files{move.unit, {{unit.path, unit.text, unit.secret}}};
  move.drop_in = {drop_in_path_of(move.unit),
                  move_text(files, start_line_of(files).value_or(StartLine{}), move.move, program),
                  unit.secret};
}

Service adopted_service(const Adoption& adoption, const Options& options) {
  const Description& it = adoption.from.description;
  const Move& move = adoption.move.move;
  Service service{.name = adoption.from.name};
  service.nodes = {{.name = it.node,
                    .address = {options.address, move.engine.port},
                    .asked = {adoption.from.identity, true, adoption.move.unit}}};
  service.identity = common_identity(service.nodes);
  service.no_drill = "no other active server would carry the load";
  service.has_key = it.secrets.contains("api_key");
  service.sleeps = it.sleeps;
  if (!it.has_gateway) return service;
  service.at_gateway = true;
  service.in_place = it.in_place;
  service.paths = it.paths;
  service.listen = move.listen.front();
  service.also_listen.assign(move.listen.begin() + 1, move.listen.end());
  return service;
}

}  // namespace

const Listener* engine_listener(const Candidate& candidate, const Found& found) {
  const auto held = std::ranges::find_if(found.listeners, [&](const Listener& one) {
    return one.unit == candidate.up_unit && one.address.port == candidate.description.engine_port;
  });
  return held == found.listeners.end() ? nullptr : &*held;
}

Result<Adoption> plan_adoption(const Candidate& candidate, const Options& options,
                               const std::optional<core::Address>& opened, Found& found) {
  FETTLE_CHECK(check_description(candidate));
  const Description& it = candidate.description;
  const Listener* engine = engine_listener(candidate, found);
  Adoption adoption{.from = candidate};
  adoption.move = {.unit = engine_unit_of(candidate.name), .restarts = true, .is_new = true};
  Move& move = adoption.move.move;
  move.listen = clients_addresses(candidate, found);
  if (engine == nullptr || (it.has_gateway && move.listen.empty()))
    return fail(Code::Conflict, "It does not serve now. Wait until it does.");
  if (opened) move.listen = {*opened};
  const auto known =
      it.has_gateway ? command_at(it, move.listen.front(), found.units.host) : std::nullopt;
  FETTLE_TRY(move.engine.host, engine_host_for(adoption, engine->address, known || takes_host(it),
                                               opened.has_value(), options));
  // In place it gets a new port, so that fettled cannot take the old process for the new one.
  // One that leaves loopback gets one too, since only such a port is closed to other hosts.
  const bool gets_port = it.in_place || core::is_loopback(engine->address.host);
  move.engine.port =
      gets_port ? port_for_engine(it.listen_port, found.ports) : engine->address.port;
  found.ports.insert(move.engine.port);
  if (!it.has_gateway) move.listen = {move.engine};
  add_unit_files(known, found.units.program, adoption);
  adoption.service = adopted_service(adoption, options);
  return adoption;
}

}  // namespace fettle::cli::setup::adopt
