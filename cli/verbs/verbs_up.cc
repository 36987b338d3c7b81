// The verb `fettle up`, and how other commands find its member.
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "base/text.h"
#include "cli/commands/system_fettled.h"
#include "cli/setup/override/project_commands.h"
#include "cli/setup/plan.h"
#include "cli/up/entrypoint.h"
#include "cli/up/folder.h"
#include "cli/up/hand_over.h"
#include "cli/up/sentences.h"
#include "cli/up/stored.h"
#include "cli/up/up.h"
#include "cli/verbs/verbs.h"
#include "io/loop/files.h"
#include "spec/up_service.h"

namespace fettle::cli {
namespace {

/// For transform(): the number of bytes.
std::string rewrite_size(std::string& text) {
  const auto bytes = spec::read_size(text);
  if (!bytes) return "not a size such as 512MiB";
  text = std::to_string(*bytes);
  return "";
}

void add_lasting_options(CLI::App& verb, Chosen& chosen, up::Options& options) {
  verb.add_option("--name", chosen.up_name,
                  "keep the command's history under this name; alone: run what was installed")
      ->type_name("NAME");
  verb.add_flag(
      "--install", options.install,
      "with --name: write and start a unit of your user's systemd; repeat it to try a change");
  verb.add_option("--drop", options.drop,
                  "a repeated --install keeps what you leave out, except this option or variable; "
                  "may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false)
      ->needs("--install");
  verb.add_flag(
      "--in-place", options.in_place,
      "the gateway takes the engine's address; for a script, write {port} and give --listen");
  verb.add_flag("--no-gateway", options.no_gateway, "only watch and restart the command")
      ->excludes("--in-place", "--listen", "--path", "--gateway-memory", "--access-log");
  verb.add_flag("--entrypoint", options.entrypoint,
                "as a container's entrypoint; `fettle setup --in-place` writes this for Compose")
      ->needs("--in-place", "--name")
      ->excludes("--install");
  verb.add_flag("--prepare-volume", options.prepares_volume,
                "only open the container's history volume to its user; setup runs this")
      ->needs("--entrypoint");
}

bool is_installed(const up::Paths& paths) {
  return access(paths.installation().c_str(), F_OK) == 0;
}

/// This user can ask the system's fettled, or is the one to start it.
bool has_system_fettled(const std::string& socket) {
  return access(socket.c_str(), W_OK) == 0 || (geteuid() == 0 && system_configuration());
}

/// For when none runs: the installed names, or else all names, or else the one without a name.
std::vector<up::Paths> stopped_members_of_up() {
  std::vector<up::Paths> all = up::paths_of_all_names();
  if (std::ranges::any_of(all, is_installed)) std::erase_if(all, std::not_fn(is_installed));
  const up::Paths unnamed = up::paths_of_user();
  if (all.empty() && up::is_private(unnamed.folder) && access(unnamed.lock().c_str(), F_OK) == 0)
    all.push_back(unnamed);
  return all;
}

/// The members that a command may mean: the named one, the one without a name, or all others.
/// Empty: the system's fettled is meant.
Result<std::vector<up::Paths>> members_of_up(const Chosen& chosen, bool shows_all) {
  if (const std::string& name = chosen.up_name; !name.empty()) {
    FETTLE_TRY(const up::Paths paths, up::paths_of_name(name));
    if (up::is_private(paths.folder)) return std::vector{paths};
    return fail(Code::Unreachable, "No `fettle up --name " + name + "` of yours runs.");
  }
  std::vector<up::Paths> running = up::paths_of_all_names();
  std::erase_if(running, [&](const up::Paths& one) { return !up::holder_of(one); });
  if (up::holder_of(up::paths_of_user())) {
    if (!shows_all) running.clear();
    running.insert(running.begin(), up::paths_of_user());
  }
  if (!running.empty() || has_system_fettled(chosen.common.socket)) return running;
  return stopped_members_of_up();
}

/// The `fettle up --name` whose engine has that name. One without a name comes first, and one that
/// is stopped comes after the system's fettled.
std::string up_name_of_engine(const std::string& engine, const std::string& system_socket) {
  const auto is_known_at = [&](const std::string& socket) {
    const auto services = read_services({.socket = socket});
    return services && has_name(*services, engine);
  };
  for (const up::Paths& one : up::paths_of_all_names()) {
    const auto record = up::read_record(one);
    if (engine.empty() || (one.name != engine && (!record || record->server.name != engine)))
      continue;
    if (up::holder_of(up::paths_of_user()) && is_known_at(up::paths_of_user().socket())) return "";
    if (up::holder_of(one) || !is_known_at(system_socket)) return one.name;
  }
  return "";
}

/// A good report on `shown` must not pass for one on all of the user's engines.
void note_names_left_out(const std::vector<up::Paths>& shown) {
  for (const up::Paths& one : up::paths_of_all_names()) {
    if (std::ranges::count(shown, one.name, &up::Paths::name) > 0) continue;
    const char* name = one.name.c_str();
    if (up::holder_of(one)) {
      std::fprintf(stderr, "This leaves out %s. For that, add --name %s.\n", name, name);
    } else if (is_installed(one)) {
      std::fprintf(stderr, "%s is installed, and does not run. See why: fettle why %s\n", name,
                   name);
    }
  }
}

/// Only `status` is for all of them.
int act_at_several(const std::vector<up::Paths>& all, const std::function<int()>& status,
                   Chosen& chosen) {
  if (!status) {
    std::vector<std::string> names;
    names.reserve(all.size());
    for (const up::Paths& one : all) names.push_back("--name " + one.name);
    const std::string add = " Add " + joined(names, " or ") + ".";
    if (up::holder_of(all.front()))
      return say({Code::Invalid, "Several of your engines run." + add});
    return say({Code::Unreachable, "None of your engines runs; `fettle status` says why." + add});
  }
  int worst = 0;
  for (const up::Paths& one : all) {
    if (&one != all.data()) std::puts("");
    std::fflush(stdout);
    chosen.common.socket = one.socket();
    worst = std::max(worst, status());
  }
  return worst;
}

void note_system_fettled(const std::string& socket) {
  if (access(socket.c_str(), W_OK) == 0) {
    std::fprintf(stderr,
                 "This is the member of your `fettle up`. For the system's fettled: --socket %s\n",
                 socket.c_str());
  } else if (errno == EACCES) {
    std::fprintf(stderr, "This is about your `fettle up`. %s\n", kNoAccessToSystem);
  }
}

}  // namespace

void add_up(CLI::App& app, Chosen& chosen) {
  const auto options = std::make_shared<up::Options>();  // shared by the parser and the act
  auto* verb = app.add_subcommand(
      "up", "run an engine's command and heal it, or watch several; needs no root");
  verb->add_option(
      "url", options->urls,
      "the inference servers, such as http://gpu1:8000; or `--` and the command that starts one");
  verb->add_option("--receiver", options->receiver, "where alerts go")->type_name("URL");
  verb->add_option("--receiver-kind", options->receiver_kind,
                   setup::choice_of_receiver_kinds() + "; default: by the URL")
      ->type_name("KIND");
  verb->add_option("--file", options->file,
                   "a spec file with playbooks, receivers or a service's keys; it is reloaded when "
                   "it changes")
      ->type_name("FILE");
  verb->add_option("--listen", options->listen,
                   "where clients send requests: IP:PORT, or PORT; with a command, the default "
                   "gives way to a port in use")
      ->type_name("ADDR")
      ->capture_default_str();
  verb->add_option("--api-key-file", options->api_key_file,
                   "a file with the servers' API key, for the probes; default: $FETTLE_API_KEY")
      ->type_name("FILE");
  verb->add_option("--tls-ca", options->tls_ca, "the CA of https servers; default: the system's")
      ->type_name("FILE");
  verb->add_option(
          "--path", options->paths,
          "another path that the gateway passes; a final * matches any rest; may be repeated")
      ->type_name("PATH")
      ->allow_extra_args(false);
  verb->add_option("--ui-port", options->ui_port,
                   "the web UI's port on 127.0.0.1; default: the first free one from " +
                       std::to_string(up::kFirstUiPort))
      ->type_name("PORT");
  verb->add_option("--ui-listen", options->ui_listen,
                   "the web UI's address, as in a container; beyond loopback it has TLS, and asks "
                   "for a token")
      ->type_name("ADDR")
      ->excludes("--ui-port");
  verb->add_option(
          "--gateway-memory", options->gateway_memory,
          "the gateway's memory budget, such as 512MiB; default: by its limits, up to 2GiB")
      ->transform(CLI::Validator(rewrite_size, ""))
      ->check(CLI::Range(up::kMemoryBudgetMin, up::kMemoryBudgetMax).description(""))
      ->type_name("SIZE");
  verb->add_option("--access-log", options->access_log, "append a line of JSON for each request")
      ->type_name("FILE");
  verb->add_flag("--verbose", options->verbose,
                 "also print each event, and the logs of both programs");
  add_lasting_options(*verb, chosen, *options);
  verb->add_option("--hand-over", chosen.id)->group("");  // only `fettle setup` passes it
  verb->callback([&chosen, options, verb] {
    options->name = chosen.up_name;
    options->listen_is_given = verb->count("--listen") > 0;
    options->after_dashes = chosen.after_dashes;
    chosen.act = [&chosen, options]() -> int {
      if (chosen.id.empty()) up::run(chosen.common, *options);
      const Status done = up::hand_over(options->name, chosen.id);
      return done ? 0 : say(done.error());
    };
  });
}

int take_command_of_up(const CLI::App& app, const std::vector<std::string>& arguments,
                       Chosen& chosen) {
  const auto is_verb = [&](const std::string& word) {
    return !app.get_subcommands([&](const CLI::App* one) { return one->check_name(word); }).empty();
  };
  const auto dashes = std::ranges::find(arguments, "--");
  const auto verb = std::find_if(arguments.begin(), dashes, is_verb);
  if (dashes == arguments.end() || *verb != "up") return static_cast<int>(arguments.size());
  chosen.after_dashes = {dashes + 1, arguments.end()};
  return static_cast<int>(dashes - arguments.begin());
}

std::function<int()> act_in_compose_project(const CLI::App& app, const Chosen& chosen,
                                            const std::vector<std::string>& arguments) {
  // These read no file that the command line names.
  const setup::Words verbs{
      "status",   "doctor",    "why",    "logs",   "stop",     "start",    "restart", "nodes",
      "requests", "incidents", "runs",   "events", "audit",    "slo",      "alert",   "silence",
      "ack",      "resolve",   "accept", "freeze", "unfreeze", "maintain", "token",   "restore",
      "run",      "approve",   "cancel", "retry",  "resume",   "spec",     "report"};
  const std::string verb = app.get_subcommands().front()->get_name();
  if (!setup::has(verbs, verb) || app.count("--socket") > 0 || !chosen.common.server.empty())
    return nullptr;
  std::string name = chosen.names.empty() ? chosen.logs.name : *chosen.names.front().name;
  if (!chosen.up_name.empty()) name = chosen.up_name;
  return setup::act_in_project(
      {arguments, name,
       (verb == "status" || verb == "doctor") && chosen.common.format == Format::Table});
}

void prefer_member_of_up(const CLI::App& app, Chosen& chosen) {
  const bool is_named = !chosen.up_name.empty();
  if (!is_named && (app.count("--socket") > 0 || !chosen.common.server.empty())) return;
  // These set up or undo the system's member, or need none, or find theirs themselves.
  for (const char* verb :
       {"up", "setup", "join", "uninstall", "release", "init", "validate", "test", "schema",
        "completion", "logs", "check-reload", "reload-systemd"}) {
    if (app.got_subcommand(verb)) return;
  }
  const bool shows_all =
      app.got_subcommand("status") && !chosen.check && chosen.common.format == Format::Table;
  if (!is_named && !chosen.names.empty())
    chosen.up_name = up_name_of_engine(*chosen.names.front().name, chosen.common.socket);
  const auto members = members_of_up(chosen, shows_all);
  if (!members) {
    note_other_users(app);
    chosen.act = [error = members.error()] { return say(error); };
    return;
  }
  if (!is_named && (app.got_subcommand("status") || app.got_subcommand("doctor")))
    note_names_left_out(*members);
  // Otherwise the error about the missing fettled names them.
  if (!members->empty() || has_system_fettled(chosen.common.socket)) note_other_users(app);
  if (members->empty()) return;
  const std::string system = chosen.common.socket;
  chosen.common.server.clear();
  if (app.got_subcommand("member") && app.get_subcommand("member")->got_subcommand("invite")) {
    const Error advice{Code::Conflict, up::how_to_invite(members->front(), chosen.token.name)};
    chosen.act = [advice] { return say(advice); };
  } else if (members->size() == 1) {
    chosen.common.socket = members->front().socket();
  } else {
    chosen.act = [&chosen, all = *members, status = shows_all ? chosen.act : nullptr] {
      return act_at_several(all, status, chosen);
    };
  }
  if (chosen.up_name.empty()) note_system_fettled(system);
}

bool adapt_checks_to_up(const std::string& socket, nlohmann::ordered_json& doctor) {
  const up::Paths paths{socket.substr(0, socket.rfind("/run/"))};
  if (paths.socket() != socket) return false;
  const auto text = io::read_file(paths.spec(), spec::kFileBytesMax);
  if (text) up::adapt_checks(doctor, spec::up_comments({{"", *text}}, "warning"));
  return text.has_value();
}

}  // namespace fettle::cli
