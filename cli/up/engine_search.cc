#include "cli/up/engine_search.h"

#include <filesystem>

#include "base/text.h"
#include "cli/setup/ask.h"
#include "cli/setup/in_place.h"
#include "cli/setup/look.h"
#include "cli/setup/named_servers.h"
#include "cli/up/engine_command.h"
#include "io/host/proc_files.h"
#include "io/host/read_command.h"
#include "io/host/watched_process.h"
#include "io/loop/files.h"
#include "io/loop/loop.h"
#include "spec/engine_settings.h"
#include "spec/part_roles.h"

namespace fettle::cli::up {
namespace {

/// For processes at which no API is to be tried.
void explain_no_address(Findings& all, pid_t guard) {
  setup::Words ports;
  ports.reserve(all.ports.size());
  for (const std::uint16_t one : all.ports) ports.push_back(std::to_string(one));
  if (!ports.empty()) {
    all.awaited = "it listens at " + few(ports) +
                  ", which Fettle takes for internal ports. If its API is there, put "
                  "http://127.0.0.1:PORT before the `--`";
    return;
  }
  all.may_load = std::ranges::none_of(io::processes_below(guard), setup::is_container_client,
                                      io::arguments_of);
  all.awaited =
      all.may_load
          ? "it has opened no port yet"
          : "it runs a container, which `fettle up` cannot see or restart. Use `fettle setup`";
}

setup::Words environment_of(pid_t pid) {
  return setup::split(io::text_of_process(pid, "environ"), std::string_view("\0", 1));
}

bool starts_chat_engine(const setup::Words& words) {
  const auto starts_one = [](const std::string& program, const std::string& argument) {
    const std::string engine = spec::engine_started_by(program, argument);
    return !engine.empty() && !spec::profile_of(engine).judges_work;
  };
  return std::ranges::adjacent_find(words, starts_one) != words.end();
}

core::RunningCommand command_as_given(const Settings& settings) {
  constexpr std::size_t kFileBytesMax = std::size_t{1} << 20U;
  return {.arguments = settings.command,
          .variable =
              [&settings](const std::string& name) {
                return value_in_command(settings.environment, name);
              },
          .read_file =
              [&settings](const std::string& path) {
                return io::read_file(std::filesystem::path(settings.folder) / path, kFileBytesMax)
                    .value_or("");
              }};
}

/// A process may overwrite its arguments and variables, and a script may add to them. So both the
/// process and the command count, and the command comes first if it shows the engine.
std::string key_for(const Settings& settings, const spec::Engines& engines, pid_t pid) {
  std::string key = setup::read_api_key(settings.api_key_file).value_or(settings.api_key);
  std::vector<core::RunningCommand> sources{io::read_command(pid), command_as_given(settings)};
  if (starts_chat_engine(settings.command)) std::ranges::reverse(sources);
  for (const core::RunningCommand& source : sources) {
    if (key.empty()) key = spec::EngineSettings::of(source, engines).api_key().key;
  }
  return key;
}

std::optional<core::Address> exposed_address(const Settings& settings,
                                             const std::vector<setup::Listener>& listeners) {
  if (!settings.in_place) return std::nullopt;
  for (const setup::Listener& one : listeners) {
    if (one.address.port == settings.in_place->engine.port && !core::is_loopback(one.address.host))
      return one.address;
  }
  return std::nullopt;
}

auto unlikeliness(const FoundServer& found) {
  const setup::Identity& is = found.server.identity;
  return std::tuple(is.has_own_api, is.has_own_api && is.engine.empty(), is.health_path.empty(),
                    is.health_path == "/");
}

}  // namespace

bool may_hold_gpu(pid_t pid) {
  std::error_code failed, closed;
  std::filesystem::directory_iterator file("/proc/" + std::to_string(pid) + "/fd", failed);
  for (; !failed && file != std::filesystem::directory_iterator(); file.increment(failed)) {
    if (may_be_gpu(std::filesystem::read_symlink(file->path(), closed))) return true;
  }
  return failed == std::errc::permission_denied;
}

bool is_set_to_sleep(const core::Address& numeric) {
  if (!core::is_loopback(numeric.host)) return false;
  const std::vector<setup::Listener> all = setup::listeners_below(1);
  const setup::Listener* listener = setup::listener_at(all, numeric);
  if (listener == nullptr || listener->opener.empty()) return false;
  return spec::EngineSettings::of(io::read_command(std::stoi(listener->opener))).sleeps();
}

/// A script may start other servers first, and a known engine may respond before it shows what it
/// is.
std::string EngineSearch::why_not_the_engine(const Server& server,
                                             const setup::Listener* listener) const {
  const setup::Identity& is = server.identity;
  if (listener != nullptr) {
    const auto role = spec::role_of(io::read_command(setup::pid_of("/" + listener->opener)));
    if (role && role->kind != spec::PartRole::Kind::Server)
      return "it is a worker, and serves no API (docs/guide/several-hosts.md)";
    if (settings_.in_place && core::is_loopback(listener->address.host)) {
      const Status fits =
          setup::check_trust(spec::profile_of(is.engine), settings_.in_place->listen);
      if (!fits) return fits.error().what.substr(0, fits.error().what.size() - 1);
    }
  }
  if (!is.has_own_api) return "";
  if (listener != nullptr && is.engine.empty() && is.health_path.empty() &&
      setup::names_chat_engine(listener->command))
    return "it does not respond as the engine of its command yet";
  if (!settings_.urls.empty() && settings_.urls.front().address == server.address) return "";
  const std::string name_it = ". If it is the server, put its URL before the `--`";
  if (is.only_metrics) return "it has only metrics" + name_it;
  return std::ranges::any_of(io::processes_below(guard_), starts_chat_engine, io::arguments_of)
             ? "the command also starts a chat engine, which Fettle waits for" + name_it
             : "";
}

void EngineSearch::ask(const spec::ServerUrl& url, const setup::Listener* listener,
                       Asked& asked) const {
  const pid_t pid = listener == nullptr ? 0 : setup::pid_of("/" + listener->opener);
  const spec::Engines engines = settings_.engines();
  FoundServer found{.api_key = key_for(settings_, engines, pid), .pid = pid};
  const setup::Servers one{{url.address, {.tls = url.https, .ca_file = settings_.tls_ca}}};
  const setup::Reached reached = setup::ask_servers(one, found.api_key, engines).at(url.address);
  Server& server = found.server;
  server = {settings_.engine_node, url.address, url.https, reached.identity, reached.numeric};
  Result<std::string> why = why_not_up(server);
  if (why && why->empty()) why = why_not_the_engine(server, listener);
  if (!why || !why->empty()) {
    asked.awaited = why ? server.url() + ": " + *why : why.error().what;
    if (!server.identity.starting) ++asked.refusals;
    asked.is_unknown = listener != nullptr && !server.identity.starting &&
                       (server.identity.answers || server.identity.tls);
    return;
  }
  server.is_foreign = listener == nullptr;
  // A descendant may have opened the port since the sockets were read.
  if (server.is_foreign && setup::read_listening("/proc/self") != sockets_) return;
  server.sleeps = spec::EngineSettings::of(io::read_command(pid)).sleeps();
  found.gpu_request = gpu_request_in(io::arguments_of(pid), environment_of(pid));
  found.holds_gpu =
      may_hold_gpu(pid) || std::ranges::any_of(io::processes_below(pid), may_hold_gpu);
  asked.found = std::move(found);
}

Findings EngineSearch::search(pid_t main) {
  constexpr int kRefusalsMax = 120;  // then a port beside a server that is up is left alone
  if (auto now = setup::read_listening("/proc/self"); now != sockets_) {
    sockets_ = std::move(now);
    listeners_ = setup::listeners_below(guard_);
  }
  Findings all;
  for (const setup::Listener& one : listeners_) all.ports.push_back(one.address.port);
  all.exposed_at = exposed_address(settings_, listeners_);
  std::vector<spec::ServerUrl> urls = settings_.urls;
  for (const core::Address& at : addresses_to_ask(listeners_)) {
    if (settings_.urls.empty() || at.port != urls.front().address.port) urls.push_back({at, false});
  }
  auto before = std::exchange(asked_, {});
  const bool one_is_up =
      std::ranges::any_of(before, [](const auto& one) { return one.second.found.has_value(); });
  for (const spec::ServerUrl& url : urls) {
    const auto place =
        std::size_t(std::ranges::find(all.ports, url.address.port) - all.ports.begin());
    const setup::Listener* listener = place < listeners_.size() ? &listeners_[place] : nullptr;
    const std::string opener = listener == nullptr ? "" : listener->opener;
    const auto is_same = [&](const FoundServer& one) { return std::to_string(one.pid) == opener; };
    if (std::ranges::any_of(all.servers, is_same)) continue;
    Asked& asked = asked_[url.url() + " " + opener] = before[url.url() + " " + opener];
    if (!asked.found && (!one_is_up || asked.refusals < kRefusalsMax)) ask(url, listener, asked);
    if (asked.found) all.servers.push_back(*asked.found);
    if (!asked.found && all.awaited.empty())
      std::tie(all.awaited, all.is_unknown) = std::pair(asked.awaited, asked.is_unknown);
    if (!settings_.urls.empty() && all.servers.empty()) break;  // the named one comes first
  }
  if (settings_.urls.empty()) std::ranges::stable_sort(all.servers, {}, unlikeliness);
  // Beside a chat engine, other servers are taken for its helpers.
  std::erase_if(all.servers, [&, first = all.servers.empty() ? Server{} : all.servers[0].server](
                                 const FoundServer& one) {
    const setup::Identity& is = one.server.identity;
    return one.server.address != first.address && is.engine.empty() && is.has_own_api &&
           (!first.identity.has_own_api || is.health_path.empty());
  });
  if (urls.empty()) explain_no_address(all, guard_);
  if (settings_.in_place && all.servers.empty() && urls.size() > 1 &&
      std::ranges::count(all.ports, urls[0].address.port) == 0) {
    all.awaited = "it listens at port " + std::to_string(urls[1].address.port) +
                  ", but --in-place gave it " + std::to_string(urls[0].address.port) +
                  ". Check that the command passes {port} on to the engine";
  }
  if (!all.servers.empty()) return all;
  all.start = start_.assess(io::ProcessGroup(main, "", core::UnitKind::Up));
  all.idle_for = start_.idle_for();
  return all;
}

}  // namespace fettle::cli::up
