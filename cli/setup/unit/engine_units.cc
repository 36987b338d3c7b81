#include "cli/setup/unit/engine_units.h"

#include "base/text.h"
#include "cli/setup/found.h"
#include "cli/setup/listeners.h"
#include "cli/setup/unit/other_commands.h"
#include "core/model/ip_range.h"
#include "spec/addresses.h"

namespace fettle::cli::setup {
namespace {

std::string property_of(const EngineUnit& unit, const char* name) {
  return unit.properties.contains(name) ? unit.properties.at(name) : "";
}

bool has_setting(const EngineUnit& unit, const char* key) {
  const std::string value = lower_case(setting_of(unit.files, key));
  return !has({"", "no", "false", "off", "0"}, value) || !property_of(unit, key).empty();
}

/// The first key that keeps some clients from the unit, but not from the gateway. Empty: none.
std::string bypassed_protection(const EngineUnit& unit) {
  for (const char* key : {"IPAddressAllow", "IPAddressDeny", "IPIngressFilterPath", "NFTSet",
                          "RestrictNetworkInterfaces", "PrivateNetwork", "NetworkNamespacePath"}) {
    if (has_setting(unit, key)) return std::string("`") + key + "=`";
  }
  return "";
}

/// Invalid, as a clause: the unit has a setting with which the gateway cannot stand in for it.
Status check_settings(const EngineUnit& unit) {
  const auto refuse = [](const std::string& why) { return fail(Code::Invalid, why); };
  if (property_of(unit, "Transient") == "yes" || !property_of(unit, "SourcePath").empty())
    return refuse("it is transient or generated. Write it as a file in /etc/systemd/system");
  if (!unit.problem.empty()) return refuse(unit.problem);
  if (property_of(unit, "TriggeredBy").contains(".socket") || has_setting(unit, "Sockets"))
    return refuse("it has socket activation, so systemd holds its address. Use --gateway");
  if (const std::string key = bypassed_protection(unit); !key.empty()) {
    return refuse("the gateway would bypass its " + key +
                  ". Move that protection to a firewall, or use --gateway");
  }
  for (const char* key : {"SocketBindDeny", "RootDirectory", "RootImage"}) {
    if (has_setting(unit, key))
      return refuse(std::string("its `") + key + "=` would prevent the move. Use --gateway");
  }
  const auto lines = settings_of(unit.files, "ExecStart");
  const std::string last = lines.empty() ? "" : lines.back().file->path;
  if (last.ends_with(".conf") && last.substr(last.rfind('/') + 1) > kMoveFileName) {
    return refuse(last + " sets `ExecStart=` after " + std::string(kMoveFileName) +
                  ". Give that file an earlier name");
  }
  return {};
}

struct OwnersCommand {
  StartLine line;
  Words words;
  InPlaceHost host;  // with the unit's variables and working directory
};

Result<OwnersCommand> owners_command(const UnitFiles& unit, const InPlaceHost& host) {
  OwnersCommand command{.host = host};
  FETTLE_TRY(command.line, start_line_of(unit));
  command.host.environment = variables_of(unit, host.read_file);
  FETTLE_TRY(command.words, expand_command(command.line, unit.name, command.host.environment));
  std::string folder =
      core::with_specifiers(setting_of(unit, "WorkingDirectory"), unit.name).value_or("");
  if (folder.starts_with('-')) folder.erase(0, 1);
  command.host.read_file = [folder, read = host.read_file](const std::string& path) {
    return read(path.starts_with('/') ? path : folder + "/" + path);
  };
  return command;
}

/// The files among the command's words that are scripts, by path.
std::map<std::string, std::string> scripts_of(const OwnersCommand& command) {
  std::map<std::string, std::string> scripts;
  for (const std::string& word : split(joined(command.words, " "), " ;&")) {
    std::string text = command.host.read_file(word);
    if (!text.empty() && (text.starts_with("#!") || word.ends_with(".sh") || word.ends_with(".py")))
      scripts[word] = std::move(text);
  }
  return scripts;
}

/// The command or one of its scripts names that variable, and not only in a line of comment.
bool reads_variable(const OwnersCommand& command, const char* name) {
  Words lines{command.line.command};
  for (const auto& [path, script] : scripts_of(command)) lines.append_range(split(script, "\n"));
  return std::ranges::any_of(lines, [&](const std::string& line) {
    return line.contains(name) && line[line.find_first_not_of(" \t")] != '#';
  });
}

/// How the profile's server is told an address. A profile that does not say gets the usual flags.
std::string address_example(const spec::Engine& profile, const std::string& host,
                            const std::string& port) {
  Words variables;
  Words flags;
  const auto add = [&](const spec::EngineSetting& setting, const std::string& value) {
    if (!setting.flags.empty()) {
      flags.push_back(setting.flags.front() + " " + value);
    } else if (!setting.variable.empty()) {
      variables.push_back(setting.variable + "=" + value);
    }
  };
  add(profile.host, host);
  add(profile.port, port);
  add(profile.address, host + ":" + port);
  if (!variables.empty()) {
    const std::string program = profile.commands.empty() ? "COMMAND" : profile.commands.front();
    flags.insert(flags.begin(), {joined(variables, " "), joined(split(program, "*"), "")});
  }
  return flags.empty() ? "--host " + host + " --port " + port : joined(flags, " ");
}

/// The defaults keep the engine at its address whenever Fettle does not start it.
std::string edit_for(const OwnersCommand& command, const std::string& engine,
                     const core::Address& now) {
  const std::string port = std::to_string(now.port);
  std::string place = "the `ExecStart=` of " + command.line.file->path;
  std::string text = command.line.command;
  bool in_script = false;
  for (const auto& [path, script] : scripts_of(command)) {
    const bool names_it = script.contains(port) || names_engine(script);
    if (in_script || command.line.command.contains(port) || !names_it) continue;
    std::tie(place, text, in_script) = std::tuple(path, script, true);
  }
  const spec::Engine& profile = spec::profile_of(engine.empty() ? engine_named_in(text) : engine);
  const bool runs_container = text.contains("docker ") || text.contains("podman ");
  const bool takes_both = profile.binding.wildcard == "both" && !runs_container;
  const std::string host = takes_both && now.host == "::" ? "0.0.0.0" : now.host;
  const auto read = [&](const std::string& name, const std::string& otherwise) {
    if (place.ends_with(".py")) return "os.environ.get(\"" + name + "\", \"" + otherwise + "\")";
    return "${" + name + (in_script ? ":-" + otherwise : "") + "}";
  };
  const std::string at_host = read(kHostVariable, host), at_port = read(kPortVariable, port);
  std::string line = address_example(profile, at_host, at_port);
  if (runs_container) line = "-p " + at_host + ":" + at_port + ":PORT_IN_THE_CONTAINER";
  if (place.ends_with(".py")) line = "host=" + at_host + ", port=int(" + at_port + ")";
  std::string edit = "In " + place + ", give the server its address like this:\n    " + line;
  if (in_script) return edit + "\nThen run this command again.";
  return edit + "\nAdd this line above it:\n    Environment=" + kHostVariable + "=" + host + " " +
         kPortVariable + "=" + port +
         "\nThen run `systemctl daemon-reload`, and this command again.";
}

/// What the command gets for one of the two variables without Fettle: the unit's value, or else the
/// default in a script, written as edit_for() advises. Empty: neither has one.
std::string own_value_of(const OwnersCommand& command, const std::string& name) {
  if (command.host.environment.contains(name)) return command.host.environment.at(name);
  for (const auto& [path, script] : scripts_of(command)) {
    for (const std::string& before : {name + ":-", name + "\", \""}) {
      const std::size_t at = script.find(before);
      if (at == std::string::npos) continue;
      const std::string rest = script.substr(at + before.size());
      return rest.substr(0, rest.find_first_of("}\""));
    }
  }
  return "";
}

/// For a command that reads the two variables. `before` stands for what it does not show.
Result<InPlace> addresses_by_variables(const OwnersCommand& command,
                                       std::vector<core::Address> before) {
  std::string host = own_value_of(command, kHostVariable);
  if (host == "localhost") host = core::is_loopback(before.front().host) ? "" : "127.0.0.1";
  if (spec::is_wildcard(host) && spec::is_wildcard(before.front().host)) host.clear();
  if (!host.empty()) before = {{host, before.front().port}};
  const std::string port = own_value_of(command, kPortVariable);
  const auto named = core::parse_address("host:" + port);
  if (!spec::is_numeric(before.front().host) || (!port.empty() && (!named || named->port == 0))) {
    return fail(Code::Invalid, std::string("its ") + kHostVariable + " and " + kPortVariable +
                                   " are no numeric address and port");
  }
  for (core::Address& at : before) at.port = port.empty() ? at.port : named.value().port;
  return InPlace{.listen = before};
}

/// InPlace::listen is where the engine would listen without the drop-in.
Result<InPlace> own_addresses(const EngineUnit& unit, const OwnersCommand& command,
                              const Move& move) {
  InPlaceWish wish{.command = command.words, .free_port = move.engine.port};
  // The command may rely on the engine's default port. Root runs no program of the unit to ask.
  wish.help = EngineHelp{.default_port = move.listen.front().port};
  auto stated = plan_unit_command(wish, command.host);
  if (stated || stated.error().code == Code::Refused) return stated;
  wish.listen = move.listen.front();
  const auto moved = plan_unit_command(wish, command.host);
  // A command with a host of its own could open the new port past the owner's firewall, and the
  // gateway would not follow an edit of that host. In a cluster, the port filter closes that port.
  const bool stays_closed = reads_variable(command, kHostVariable) ||
                            (moved && !moved->profile.empty()) ||
                            !core::is_loopback(move.engine.host);
  if (stays_closed && reads_variable(command, kPortVariable))
    return addresses_by_variables(command, move.listen);
  if (moved && !unit.is_moved && wish.listen->host == "::")
    return fail(Code::Invalid, "it may take only IPv6 at `::`. Name 0.0.0.0 as its host.");
  // The engine could be moved, but no later start would notice an edit of its address.
  if (moved) return stated;
  return fail(Code::Invalid, "Fettle cannot set the address in its command. " +
                                 edit_for(command, unit.engine, move.listen.front()));
}

/// Before a start, no response tells the engine. So unless the command does, the unit's name and
/// folder count too.
Status check_trust_of_unit(const EngineUnit& unit, const InPlace& planned) {
  FETTLE_CHECK(check_trust(spec::profile_of(unit.engine), planned.listen));
  if (!planned.profile.empty()) return {};
  const std::string names = unit.files.name + " " + setting_of(unit.files, "WorkingDirectory");
  return check_trust(spec::profile_of(engine_named_in(names)), planned.listen);
}

}  // namespace

Result<UnitMove> plan_move(const EngineUnit& unit, const EngineUnits& all,
                           std::uint16_t engine_port) {
  const std::string& name = unit.files.name;
  const auto refuse = [&](const std::string& why) {
    return fail(Code::Invalid, name + " cannot be moved: " + why + (why.ends_with('.') ? "" : "."));
  };
  if (const Status fits = check_settings(unit); !fits) return refuse(fits.error().what);
  auto command = owners_command(unit.files, all.host);
  if (!command) return refuse(command.error().what);
  if (!unit.home.empty()) command->host.environment.try_emplace("HOME", unit.home);
  if (unit.listening.empty()) return refuse("setup does not see where it listens");
  Move move = move_of(unit.files).value_or(Move{.engine = {"127.0.0.1", engine_port}});
  move.listen = unit.listening;
  const auto planned = own_addresses(unit, *command, move);
  if (!planned) return refuse(planned.error().what);
  const std::vector<core::Address>& own = planned->listen;
  if (const Status safe = check_trust_of_unit(unit, *planned); !safe)
    return refuse(safe.error().what);
  if (const Status alone = check_other_commands(unit.files, own.front().port, command->host);
      !alone)
    return refuse(alone.error().what);
  const auto is_open = [](const core::Address& at) { return spec::is_wildcard(at.host); };
  if (!unit.is_moved && (own.front().port != move.listen.front().port ||
                         is_open(own.front()) != is_open(move.listen.front()))) {
    return refuse("it listens at " + addresses_text(move.listen) + ", but its files say " +
                  addresses_text(own) + ". Run `systemctl daemon-reload`, and restart it");
  }
  move.listen = own;
  return UnitMove{
      .unit = name,
      .move = move,
      .drop_in = {drop_in_path_of(name), move_text(unit.files, command->line, move, all.program),
                  command->line.file->is_private, unit.files.drop_in},
      .restarts = !unit.is_moved,
      .profile = planned->profile};
}

std::string api_key_of(const UnitFiles& unit, const InPlaceHost& host) {
  const auto command = owners_command(unit, host);
  if (!command) return "";
  return spec::EngineSettings::of(command_on(command->host, command->words),
                                  spec::builtin_engines(), spec::SettingsFiles::Fixed)
      .api_key()
      .key;
}

std::string key_secret_of(const std::string& unit) {
  return name_from(unit.substr(0, unit.rfind('.'))) + "_unit_key";
}

}  // namespace fettle::cli::setup
