#include "cli/logs/logs.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>

#include "cli/client/node_tables.h"
#include "cli/commands/names.h"
#include "cli/commands/stored_history.h"
#include "cli/commands/system_fettled.h"
#include "cli/logs/sources.h"
#include "cli/up/folder.h"
#include "cli/up/stored.h"
#include "core/model/unit_name.h"

namespace fettle::cli::logs {
namespace {

bool has_output(const up::Paths& paths) { return access(paths.output().c_str(), F_OK) == 0; }

bool has_engine(const up::Paths& paths, const std::string& name) {
  const auto record = up::read_record(paths);
  if (paths.name == name || (record && record->server.name == name)) return true;
  if (!up::holder_of(paths)) return false;
  const auto services = read_services({.socket = paths.socket()});
  return services && has_name(*services, name);
}

/// The caller's `fettle up` that is meant. Nothing: the daemon of `common` is. One that has ended
/// counts only if neither another one nor that daemon could be meant.
Result<std::optional<up::Paths>> find_own_up(const Common& common, const Options& options) {
  if (!options.up_name.empty()) {
    FETTLE_TRY(up::Paths paths, up::paths_of_name(options.up_name));
    if (up::is_private(paths.folder)) return paths;
    return fail(Code::NotFound, "You have no `fettle up --name " + paths.name + "`.");
  }
  if (options.names_daemon) return std::nullopt;
  std::vector<up::Paths> all = up::paths_of_all_names();
  if (up::holder_of(up::paths_of_user())) all.insert(all.begin(), up::paths_of_user());
  std::erase_if(all, [&](const up::Paths& one) {
    return (!up::holder_of(one) && !has_output(one)) ||
           (!options.name.empty() && !has_engine(one, options.name));
  });
  const auto has_ended = [](const up::Paths& one) { return !up::holder_of(one); };
  const auto services = read_services({.socket = common.socket});
  const bool is_daemons = services && (options.name.empty() || has_name(*services, options.name));
  if (is_daemons || !std::ranges::all_of(all, has_ended)) std::erase_if(all, has_ended);
  if (all.empty()) return std::nullopt;
  if (all.size() == 1 || all.front().name.empty()) return all.front();
  std::vector<std::string> names;
  names.reserve(all.size());
  for (const up::Paths& one : all) names.push_back(one.name);
  return fail(Code::Invalid, "There are several engines. Name one: " + joined(names, ", ") + ".");
}

/// Of the node's parts on `host`, the one that has failed, or else the first. Else the node itself.
ordered_json part_to_read(const ordered_json& node, const std::string& host) {
  std::optional<ordered_json> found;
  for (const ordered_json& part : node.value("parts", ordered_json::array())) {
    if (part.value("host", "") == host && (!found || part.value("failed", false))) found = part;
  }
  return found.value_or(node);
}

/// On the standard error, so that the output stays the engine's own.
void name_other_parts(const ordered_json& node, const ordered_json& shown,
                      const std::string& name) {
  for (const ordered_json& part : node.value("parts", ordered_json::array())) {
    if (part == shown) continue;
    const std::string container = part.value("container", "");
    const std::string by_hand =
        container.empty() ? "journalctl -u " + part.value("unit", "") : "docker logs " + container;
    const bool is_here = part.value("host", "") == shown.value("host", "");
    std::fprintf(stderr, "%s is %s. To read it there: %s\n",
                 part.value("failed", false) ? "The part that has failed" : "Another part",
                 runs_as(part).c_str(),
                 printable(is_here ? by_hand : "fettle logs " + name).c_str());
  }
}

Status print_of_node(const Daemon& daemon, const Options& options) {
  FETTLE_TRY(const ordered_json services, read_services(daemon));
  FETTLE_TRY(const ResolvedName name, resolve_name(services, options.name, Takes::Node));
  Client client(daemon);
  FETTLE_TRY(const ordered_json node,
             client.get("/v1/nodes/" + key_part(name.name) + "?consistency=stale"));
  if (node.value("unit", "").empty() && node.value("container", "").empty()) {
    return fail(Code::Conflict, name.for_user +
                                    " has no `unit` or `container` in the spec, so Fettle does not "
                                    "know where its output is.");
  }
  FETTLE_TRY(const ordered_json status, client.get("/v1/status?consistency=stale"));
  std::string own_host = status.value("member", "");  // the stored data does not have it
  if (own_host.empty()) own_host = system_configuration().value_or(spec::MemberFile{}).name;
  const ordered_json part = part_to_read(node, own_host);
  const std::string host = part.value("host", "");
  if (!daemon.server.empty() || host != own_host) {
    return fail(Code::Conflict, "An engine's output can only be read on its host. Run on " + host +
                                    ": fettle logs " + name.for_user);
  }
  name_other_parts(node, part, name.for_user);
  const std::string unit = part.value("unit", "");
  const std::string container = part.value("container", "");
  if (!container.empty()) return print_of_container(container, options);
  if (unit != core::kUpUnit) return print_of_unit(unit, options);
  up::Paths paths{daemon.socket.substr(0, daemon.socket.rfind("/run/"))};
  if (!has_output(paths)) paths.name = name.for_user;
  return print_of_up(paths, options);
}

/// While the system's fettled does not run, its stored data still names each node's unit.
Daemon with_stored_spec(const Daemon& given) {
  Daemon daemon = given;
  daemon.when_absent = [explain = daemon.when_absent](
                           const std::string& socket, const std::string& target,
                           const Error& error) -> Result<io::HttpAnswer> {
    if (const auto system = system_configuration(); system && system->listen_socket == socket) {
      if (auto stored = read_history(system->data_dir, target)) return std::move(stored->response);
    }
    return explain ? explain(socket, target, error) : std::unexpected(error);
  };
  return daemon;
}

Status print_logs(const Common& common, const Options& options) {
  if (common.format != Format::Table)
    return fail(Code::Invalid, "`fettle logs` prints the engine's text. Leave --output out.");
  FETTLE_TRY(const std::optional<up::Paths> own, find_own_up(common, options));
  if (!own) return print_of_node(with_stored_spec(common), options);
  if (has_output(*own) || !up::holder_of(*own)) return print_of_up(*own, options);
  return print_of_node({.socket = own->socket()}, options);  // it may have URLs, and no command
}

}  // namespace

void print_line(const std::string& line) {
  std::string text = line;
  const auto is_control = [](unsigned char c) { return std::iscntrl(c) != 0 && c != '\t'; };
  std::ranges::replace_if(text, is_control, ' ');
  std::puts(text.c_str());
}

Status await_more() {
  std::fflush(stdout);
  pollfd reader{.fd = STDOUT_FILENO};  // only an error or a hangup ends the wait early
  if (poll(&reader, 1, static_cast<int>(kPollEvery.count())) <= 0) return {};
  return fail(Code::Cancelled, "");
}

int run(const Common& common, const Options& options) {
  const Status printed = print_logs(common, options);
  std::fflush(stdout);
  return printed || printed.error().code == Code::Cancelled ? 0 : say(printed.error());
}

}  // namespace fettle::cli::logs
