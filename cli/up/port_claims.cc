#include "cli/up/port_claims.h"

#include <sys/un.h>

#include <filesystem>

#include "cli/setup/override/container_command.h"
#include "cli/up/folder.h"
#include "cli/up/stored.h"
#include "io/net/address.h"
#include "io/net/lingering_port.h"
#include "spec/addresses.h"

namespace fettle::cli::up {
namespace {

constexpr int kPortsTried = 80;

/// A name keeps its ports while it does not run, since its clients know them.
std::set<std::uint16_t> ports_of_other_names(const std::string& own) {
  std::set<std::uint16_t> ports;
  for (const Paths& paths : paths_of_all_names()) {
    const auto record = own.empty() || paths.name == own ? std::nullopt : read_record(paths);
    if (record) ports.insert({record->listen.port, record->ui_port, record->server.address.port});
  }
  return ports;
}

/// An ordinary bind fails only for an engine's closed connections, which do not stop the gateway.
bool only_lingers(const core::Address& at) {
  const auto address = io::parse_numeric(at.host, at.port);
  return address && io::is_lingering_port(*address);
}

/// `option`: the one with which the user can choose another address.
Status claim_port(PortClaims& claims, const core::Address& at, const std::string& option) {
  const int code = claims.claim(at);
  if (code == 0) return {};
  std::string why = std::strerror(code);
  if (code == EADDRINUSE) why = "the port is in use";
  if (code == EADDRNOTAVAIL) why = "it is no address of this host";
  if (code == EACCES) why = "only root may use that port";
  return fail(
      code == EADDRINUSE ? Code::Conflict : Code::Invalid,
      "Cannot listen on " + to_string(at) + ": " + why + ". Choose another with " + option + ".");
}

}  // namespace

int try_to_bind(const core::Address& at) {
  const auto address = io::parse_numeric(at.host, at.port);
  if (!address) return EINVAL;
  const io::Descriptor probe(socket(address->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  const bool bound = probe.get() >= 0 &&
                     setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                     bind(probe.get(), address->raw(), sizeof address->storage) == 0;
  return bound ? 0 : errno;
}

int PortClaims::claim(const core::Address& at) {
  if (const int code = try_to_bind(at); code != 0) return code;
  const std::string name = "fettle-up/" + to_string(at);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  io::Descriptor held(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto* raw = reinterpret_cast<const sockaddr*>(&address);
  if (bind(held.get(), raw, sizeof address) != 0 && errno == EADDRINUSE) return EADDRINUSE;
  held_.push_back(std::move(held));
  return 0;
}

Status move_engine(PortClaims& claims, const Options& options, std::uint16_t earlier,
                   Settings& settings) {
  constexpr std::uint16_t kFirstPort = 17800;  // below those that the kernel hands out
  const auto reserved = ports_of_other_names(options.name);
  core::Address at{"127.0.0.1", earlier > kFirstPort && earlier < kFirstPort + kPortsTried
                                    ? earlier
                                    : kFirstPort};
  while (reserved.contains(at.port) || at.port == settings.listen.port || claims.claim(at) != 0) {
    if (++at.port == kFirstPort + kPortsTried)
      return fail(Code::Conflict, "--in-place finds no free port below " + to_string(at) + ".");
  }
  return move_engine_to(at.port, options, settings);
}

Status move_engine_to(std::uint16_t port, const Options& options, Settings& settings) {
  setup::InPlaceWish wish{
      .command = settings.command, .free_port = port, .engines = settings.engines()};
  if (options.listen_is_given) wish.listen = settings.listen;
  const auto planner = settings.container ? setup::plan_in_container : setup::plan_in_place;
  FETTLE_TRY(const setup::InPlace plan, planner(wish, setup::this_host()));
  settings.listen = plan.listen.front();
  settings.in_place = plan;
  settings.listen_is_given = options.listen_is_given;
  return {};
}

bool has_other_address(const Settings& settings) {
  const setup::InPlace& before = settings.in_place.value();
  setup::InPlaceHost host = setup::this_host();
  for (const std::string& entry : settings.environment) {
    const std::string name = entry.substr(0, entry.find('='));
    if (name != entry && !before.variables.contains(name))
      host.environment[name] = entry.substr(name.size() + 1);
  }
  host.read_file = [&settings, read = host.read_file](const std::string& path) {
    return read(std::filesystem::path(settings.folder) / path);
  };
  setup::InPlaceWish wish{
      .command = settings.command, .free_port = before.engine.port, .engines = settings.engines()};
  // What the engine's help shows has not changed, and asking for it could take seconds.
  wish.help = setup::EngineHelp{settings.listen.port, before.ignores_files};
  if (settings.listen_is_given) wish.listen = settings.listen;
  const auto planner = settings.container ? setup::plan_in_container : setup::plan_in_place;
  const auto now = planner(wish, host);
  return now ? now->listen != before.listen : now.error().code == Code::Refused;
}

Status claim_fixed_ports(PortClaims& claims, const Settings& settings) {
  if (!settings.has_gateway || settings.chooses_port) return {};
  if (!settings.in_place) return claim_port(claims, settings.listen, "--listen");
  for (const core::Address& at : settings.in_place->listen) {
    if (try_to_bind(at) == EADDRINUSE) {
      if (only_lingers(at)) continue;
      return fail(Code::Conflict,
                  "Another program listens at " + to_string(at) +
                      ". If that is the engine, stop it first, and disable its own unit.");
    }
    FETTLE_CHECK(claim_port(claims, at, "--listen"));
  }
  return {};
}

Status claim_beside_engine(PortClaims& claims, Settings& settings) {
  core::Address& at = settings.listen;
  if (!settings.has_gateway || (!settings.chooses_port && try_to_bind(at) == 0)) return {};
  if (settings.in_place && only_lingers(at)) return {};
  const auto reserved = ports_of_other_names(settings.paths.name);
  for (int i = 0; settings.chooses_port && i < kPortsTried; ++i, ++at.port) {
    if (!reserved.contains(at.port) && claims.claim(at) == 0) return {};
  }
  return claim_port(claims, at, "--listen");
}

Result<core::Address> choose_web_ui(PortClaims& claims, const Options& options,
                                    const core::Address& listen, std::uint16_t earlier) {
  if (!options.ui_listen.empty()) {
    FETTLE_TRY(core::Address named,
               spec::read_listen_option("--ui-listen", options.ui_listen, kFirstUiPort));
    if (named.port == listen.port)
      return fail(Code::Invalid, "--ui-listen has the port of --listen.");
    FETTLE_CHECK(claim_port(claims, named, "--ui-listen"));
    return named;
  }
  const std::uint16_t wanted = options.ui_port;
  core::Address at{"127.0.0.1", wanted == 0 ? std::max(earlier, kFirstUiPort) : wanted};
  const auto reserved = ports_of_other_names(options.name);
  for (int i = 0; wanted == 0 && i < kPortsTried; ++i, ++at.port) {
    if (at.port != listen.port && !reserved.contains(at.port) && claims.claim(at) == 0) return at;
  }
  if (at.port == listen.port) return fail(Code::Invalid, "--ui-port is the port of --listen.");
  FETTLE_CHECK(claim_port(claims, at, "--ui-port"));
  return at;
}

}  // namespace fettle::cli::up
